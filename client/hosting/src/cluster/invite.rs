//! `jam cluster invite`: a token with which another machine joins.

use std::net::SocketAddr;
use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::{FreeAccount, InviteMachineRequest};
use serde_json::json;

use super::party;

const WARNING: &str = "the machine that uses this token gains full control of the cluster, and stores everything: all songs, \
                       private playlists, password hashes and keys. Give it only to a machine that you trust. A friend's laptop \
                       plays along and shares songs without that, with an account from `jam people invite`";
/// Each node obeys only its own flag, and whichever node leads fetches the stations.
const FETCH_ADVICE: &str = "If you use --allow-fetch, add it there too, or those stations go silent when that machine leads.";

/// Creates a join token for one machine, appends the party's room if that is known and the
/// `account` that the machine takes over, and prints the command that uses it.
pub(crate) async fn run(
    options: &Options,
    lifetime: Duration,
    account: Option<&str>,
    output: Output,
) -> Result<(), Failure> {
    let request =
        InviteMachineRequest { lifetime_secs: lifetime.as_secs().try_into().unwrap_or(u32::MAX) };
    let mut cluster = options.find_for_operator().await?;
    // The default room is not used: it may be a private one that the user visited last.
    let typed_room =
        if options.is_room_typed { Some(Target::find(options, None).await?.room) } else { None };

    // The node may first wait for a founder that is gone.
    cluster.allow_slow_answers();
    // A token whose reply is lost expires unused, so repeating is safe.
    let reply = cluster
        .ask("the join token", async |node, _| node.machines().invite(request).await)
        .await?;

    let room = typed_room.or_else(|| RoomCode::parse(&reply.room).ok());
    let mut token = text::clean(&reply.token);
    if let Some(room) = &room {
        token = party::append(&token, room.as_str());
    }
    let account = account.map(|name| find_account(&reply.accounts, name)).transpose()?;
    if let Some(account) = account {
        token = party::append(&token, &hex::encode(&account.id));
    }

    // A shell would read the brackets of an IPv6 address as a pattern.
    let word = shlex::try_quote(&token).unwrap_or_default();
    let lasts = humantime::format_duration(lifetime);
    output.show(
        || json!({"token": token, "expires_unix": reply.expires_unix, "address": reply.address, "room": room.as_ref().map(RoomCode::as_str), "account": account.map(|account| &account.name), "warning": WARNING}),
        || format!("Run this on one other machine within {lasts}:\n\n  jam host --join {word}\n\nIf that machine is your own, add --own, so that it keeps its data after a removal.\nOn a server without speakers, write `jamd` instead of `jam host`.\nFor an edge, which serves listeners and never votes, write `jamd --edge`.\n{FETCH_ADVICE}"),
    );

    if room.is_none() && reply.room.is_empty() {
        output.remark(
            "this token names no room, so `jam host` would open its own; --room ROOM names one",
        );
    }
    if account.is_none() {
        for waiting in reply.accounts.iter().filter(|account| account.has_lost_machine) {
            let name = text::clean(&waiting.name);
            let command = party::invite_command(waiting);
            output
                .remark(&format!("if it replaces the machine of {name}, run `{command}` instead"));
        }
    }
    let output = output.quiet(false);
    output.remark(&format!("warning: {WARNING}"));
    if reply.address.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_loopback()) {
        output.remark("warning: the machine that made this token has only a loopback address, so other machines can't use this token; check its network and its --listen");
    }
    Ok(())
}

fn find_account<'a>(free: &'a [FreeAccount], name: &str) -> Result<&'a FreeAccount, Failure> {
    let named = free.iter().find(|account| account.name.to_lowercase() == name.to_lowercase());
    named.ok_or_else(|| {
        let mut why = format!(
            "no account called \"{name}\" is without a machine; remove its machine first, with `jam cluster remove`"
        );
        if !free.is_empty() {
            let names = Vec::from_iter(free.iter().map(|account| account.name.as_str()));
            why += &format!(", or name one of: {}", names.join(", "));
        }
        Failure::refused(ErrorCode::PersonUnknown, text::clean(&why))
    })
}
