//! `jam invites`, and the code with which other commands create an invite.

use std::io::{IsTerminal, stdout};
use std::time::Duration;

use clap::builder::TypedValueParser;
use clap::{Args, Subcommand};
use jam_listener::error::{Failure, malformed};
use jam_listener::net::connection::{ClusterConnection, NodeClient};
use jam_listener::net::invite_link::{self, InviteLink};
use jam_listener::net::reachable;
use jam_listener::options::Options;
use jam_listener::print::dates::minute;
use jam_listener::print::text;
use jam_proto::people::Purpose;
use jam_proto::people::secrets::InviteSecret;
use jam_proto::settings::Cap;
use jam_proto::wire::v1::{
    Invite, InviteReply, InviteRequest, LinkKind, ListInvitesRequest, WithdrawRequest,
};
use jam_screen::commands::JobKind;
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use serde_json::{Value, json};

use super::calls::{ask, change, is_id, only_match, short_id, show_all};
use crate::common::run::{Context, Run};

/// List your open invites, or withdraw one
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam invites\n  jam invites withdraw 3f9a1c20")]
pub struct InvitesArgs {
    #[command(subcommand)]
    pub verb: Option<InvitesVerb>,
}

#[derive(Subcommand, Debug)]
pub enum InvitesVerb {
    /// Withdraw an invite; people who have already used it stay
    #[command(visible_alias = "remove", after_help = "Example:\n  jam invites withdraw 3f9a1c20")]
    Withdraw {
        /// The invite's link, or its id (or a prefix) from `jam invites`
        invite: String,
    },
    /// List them, as `jam invites` does
    #[command(after_help = "Example:\n  jam invites list")]
    List,
}

impl Run for InvitesArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        match self.verb {
            None | Some(InvitesVerb::List) => list(options).await,
            Some(InvitesVerb::Withdraw { invite }) => withdraw(options, &invite).await,
        }
    }

    fn changes_something(&self) -> bool {
        !matches!(self.verb, None | Some(InvitesVerb::List))
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

async fn list(options: &Options) -> Result<(), Failure> {
    let invites = list_open(options).await?;
    show_all(options, &invites, invite_json, |invite| {
        let (purpose, room) = purpose_of(invite);
        let left = format!("{} left", text::count(invite.uses_left as usize, "use"));
        let until = format!("until {}", minute(invite.expires_unix));
        let name = match invite.kind() {
            LinkKind::Ordinary => invite.name.clone(),
            LinkKind::Standing => "standing link".to_owned(),
            LinkKind::Wall => "wall screen".to_owned(),
        };
        vec![short_id(&invite.id), purpose.to_owned(), room.unwrap_or_default(), left, until, name]
    });
    Ok(())
}

async fn withdraw(options: &Options, word: &str) -> Result<(), Failure> {
    // The word is either a link or an id.
    let id_of_link = word.parse::<InviteLink>().ok().map(|link| link.secret.id().to_wire());
    let ids = list_open(options).await?.into_iter().map(|invite| invite.id);
    let matching = ids.filter(|id| is_id(word, id) || id_of_link.as_ref() == Some(id));
    let id = only_match(matching, word, "invites")?;

    let request = WithdrawRequest { invite: id.clone() };
    change(options, "the withdrawal", async |mut node| node.withdraw(request.clone()).await)
        .await?;

    let text = || "The invite is withdrawn. People who have already used it stay.".to_owned();
    options.output().show(|| json!({"withdrawn": hex::encode(&id)}), text);
    Ok(())
}

/// Creates an invite and prints its link. At a terminal it also prints a QR code, and how to use
/// the link.
pub(super) async fn make(
    options: &Options,
    purpose: &Purpose,
    lifetime: Duration,
    uses: u32,
) -> Result<(), Failure> {
    let heading = "";
    make_with(options, purpose, lifetime, uses, Link::Own, invite_json, heading).await
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Link {
    Own,
    /// The guest link that `jam host` and walls show too. Its lifetime and uses may differ from the
    /// requested ones.
    Shared,
}

/// Like [`make`]. `describe` builds the JSON object to which the link is added, and `heading` is
/// printed before the text.
pub(super) async fn make_with(
    options: &Options,
    purpose: &Purpose,
    lifetime: Duration,
    uses: u32,
    kind: Link,
    describe: impl FnOnce(&Invite) -> Value,
    heading: &str,
) -> Result<(), Failure> {
    let mut secret = InviteSecret(rand::random());
    let request = InviteRequest {
        secret: if kind == Link::Shared { Vec::new() } else { secret.0.to_vec() },
        purpose: Some(purpose.to_wire()),
        lifetime_secs: lifetime.as_secs() as u32,
        uses,
        ..Default::default()
    };
    let mut cluster = options.find_for_operator().await?;
    let call = async |node: NodeClient, _| node.accounts().invite(request.clone()).await;
    let mut maybe_applied = false;
    let reply = cluster.edit("the invite", &mut maybe_applied, call).await?;
    if kind == Link::Shared {
        secret = shared_secret(&reply)?;
    }

    // The link leads to the cluster's public URL, or to a node if there is none.
    let node = if reply.public_url.is_empty() { Some(address_for_guests(&cluster)?) } else { None };
    let base = match &node {
        Some(node) if options.reach()?.tls => format!("https://{node}"),
        Some(node) => format!("http://{node}"),
        None => text::clean(&reply.public_url),
    };
    let warning = reachable::warning(&base, node.as_deref(), cluster.dialer()).await;
    let link = invite_link::write(&base, purpose, secret);

    let invite = reply.invite.unwrap_or_default();
    let mut object = describe(&invite);
    object["link"] = link.clone().into();
    if let Some(warning) = &warning {
        object["warning"] = warning.as_str().into();
    }
    let shows_code = stdout().is_terminal() && !options.quiet;
    let code = if shows_code { qr_code(&link).unwrap_or_default() } else { String::new() };
    options.output().show(|| object, || format!("{heading}{code}{link}"));

    let uses = if kind == Link::Shared { invite.uses_left } else { uses };
    options.output().remark(&usage_hint(purpose, uses, invite.expires_unix));
    if let Some(warning) = warning {
        options.output().quiet(false).remark(&format!("warning: {warning}"));
    }
    Ok(())
}

/// Says which command takes a link, how often, and until when.
fn usage_hint(purpose: &Purpose, uses: u32, expires_unix: i64) -> String {
    let command = match purpose {
        Purpose::Room(..) => "jam join 'LINK' --user NAME",
        Purpose::Reset(_) => "jam passwd --reset 'LINK'",
        Purpose::Account | Purpose::Operator | Purpose::Claim => {
            "jam register NAME --invite 'LINK'"
        }
    };
    let uses = text::count(uses as usize, "time");
    let next_steps = match purpose {
        Purpose::Account => {
            ". After that, `jam join 'LINK'` with a room's link plays along, and `jam library add DIR` shares songs"
        }
        _ => "",
    };
    format!("`{command}` works {uses}, until {}{next_steps}", minute(expires_unix))
}

/// The secret of a shared link, which the node chooses.
pub fn shared_secret(reply: &InviteReply) -> Result<InviteSecret, Failure> {
    InviteSecret::from_wire(&reply.secret).map_err(|_| malformed("a link without a secret"))
}

/// The address that the answering node advertises, or another node's if it is drained. The first of
/// `--servers` is not used, because it may be down or an admin port.
pub(super) fn address_for_guests(cluster: &ClusterConnection) -> Result<String, Failure> {
    let status = cluster.status();
    let running = status.nodes.iter().filter(|node| node.alive || node.id == status.answered_by);
    let node = running.min_by_key(|node| (node.is_drained, node.id != status.answered_by));
    let node = node.ok_or_else(|| malformed("a node that is not a member"))?;
    Ok(text::clean(&node.address))
}

/// Draws a QR code in black on white, whatever colours the terminal has. Returns `None` if the link
/// does not fit into one.
pub fn qr_code(link: &str) -> Option<String> {
    let code = QrCode::with_error_correction_level(link, EcLevel::L).ok()?;
    let drawn = code.render::<Dense1x2>().build();
    Some(drawn.lines().map(|line| format!("\x1b[30;107m{line}\x1b[0m\n")).collect())
}

/// The open invites, ordered by their expiry.
pub async fn list_open(options: &Options) -> Result<Vec<Invite>, Failure> {
    let asking = ask(options, "the invites", async |mut node| {
        node.list_invites(ListInvitesRequest {}).await
    });
    let mut invites = asking.await?.invites;
    invites.sort_by_key(|invite| invite.expires_unix);
    Ok(invites)
}

pub(super) fn invite_json(invite: &Invite) -> Value {
    let (purpose, room) = purpose_of(invite);
    json!({
        "invite": hex::encode(&invite.id),
        "as": purpose,
        "room": room,
        "uses": invite.uses_left,
        "expires_unix": invite.expires_unix,
        "name": invite.name,
    })
}

/// The name of an invite's purpose or role, and its room if it has one.
fn purpose_of(invite: &Invite) -> (&'static str, Option<String>) {
    match Purpose::from_wire(invite.purpose.as_ref()) {
        Ok(Purpose::Room(room, role)) => (role.as_str(), Some(room.to_string())),
        Ok(purpose) => (purpose.as_str(), None),
        Err(_) => ("unknown", None),
    }
}

/// The parser for `--uses`.
pub fn uses() -> impl TypedValueParser<Value = u32> {
    clap::value_parser!(u32).range(1..=Cap::InviteUses.ceiling() as i64)
}
