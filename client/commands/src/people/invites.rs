//! `jam invites`, and how the other commands make an invite.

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
    Invite, InviteReply, InviteRequest, ListInvitesRequest, WithdrawRequest,
};
use jam_screen::commands::JobKind;
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use serde_json::{Value, json};

use super::calls::{ask, change, is_id, only, short, show_all};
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
    show_all(options, &open(options).await?, invite_json, |invite| {
        let (purpose, room) = purpose_of(invite);
        let left = format!("{} left", text::count(invite.uses_left as usize, "use"));
        let until = format!("until {}", minute(invite.expires_unix));
        vec![short(&invite.id), purpose.to_owned(), room.unwrap_or_default(), left, until]
    });
    Ok(())
}

async fn withdraw(options: &Options, word: &str) -> Result<(), Failure> {
    let linked = word.parse::<InviteLink>().ok().map(|link| link.secret.id().to_wire());
    let ids = open(options).await?.into_iter().map(|invite| invite.id);
    let id =
        only(ids.filter(|id| is_id(word, id) || linked.as_ref() == Some(id)), word, "invites")?;
    let request = WithdrawRequest { invite: id.clone() };
    change(options, "the withdrawal", async |mut node| node.withdraw(request.clone()).await)
        .await?;
    let text = || "The invite is withdrawn. People who have already used it stay.".to_owned();
    options.output().show(|| json!({"withdrawn": hex::encode(&id)}), text);
    Ok(())
}

/// Prints the link of a new invite, and for a person its QR code and how to use it.
pub(super) async fn make(
    options: &Options,
    purpose: &Purpose,
    lifetime: Duration,
    uses: u32,
) -> Result<(), Failure> {
    make_with(options, purpose, lifetime, uses, false, invite_json, "").await
}

/// As [`make`]. `describe` gives the JSON object that gets the link, and `heading` goes before the
/// text. With `is_shared`, it is the guest link that `jam host` and walls show too, which may have
/// other terms.
pub(super) async fn make_with(
    options: &Options,
    purpose: &Purpose,
    lifetime: Duration,
    uses: u32,
    is_shared: bool,
    describe: impl FnOnce(&Invite) -> Value,
    heading: &str,
) -> Result<(), Failure> {
    let mut secret = InviteSecret(rand::random());
    let request = InviteRequest {
        secret: if is_shared { Vec::new() } else { secret.0.to_vec() },
        purpose: Some(purpose.to_wire()),
        lifetime_secs: lifetime.as_secs() as u32,
        uses,
    };
    let mut cluster = options.find_for_operator().await?;
    let asked = async |node: NodeClient, _| node.accounts().invite(request.clone()).await;
    let reply = cluster.edit("the invite", &mut false, asked).await?;
    if is_shared {
        secret = secret_in(&reply)?;
    }
    let node = reply.public_url.is_empty().then(|| address_for_guests(&cluster)).transpose()?;
    let base = match &node {
        Some(node) if options.reach()?.tls => format!("https://{node}"),
        Some(node) => format!("http://{node}"),
        None => text::clean(&reply.public_url),
    };
    let warning = reachable::warning(&base, node.as_deref(), cluster.dialer()).await;
    let (link, invite) =
        (invite_link::write(&base, purpose, secret), reply.invite.unwrap_or_default());
    let mut object = describe(&invite);
    object["link"] = link.clone().into();
    if let Some(warning) = &warning {
        object["warning"] = warning.as_str().into();
    }
    let is_seen = stdout().is_terminal() && !options.quiet;
    let code = qr_code(&link).filter(|_| is_seen).unwrap_or_default();
    options.output().show(|| object, || format!("{heading}{code}{link}"));
    let command = match purpose {
        Purpose::Room(..) => "jam join 'LINK' --user NAME",
        Purpose::Reset(_) => "jam passwd --reset 'LINK'",
        Purpose::Account | Purpose::Operator | Purpose::Claim => {
            "jam register NAME --invite 'LINK'"
        }
    };
    let uses = if is_shared { invite.uses_left } else { uses };
    let (uses, until) = (text::count(uses as usize, "time"), minute(invite.expires_unix));
    options.output().remark(&format!("`{command}` works {uses}, until {until}"));
    if let Some(warning) = warning {
        options.output().quiet(false).remark(&format!("warning: {warning}"));
    }
    Ok(())
}

/// Of a shared link.
pub fn secret_in(reply: &InviteReply) -> Result<InviteSecret, Failure> {
    InviteSecret::from_wire(&reply.secret).map_err(|_| malformed("a link without a secret"))
}

/// What the answering node advertises, or another one if that is drained. The first of `--servers`
/// may be down, or an admin port.
pub(super) fn address_for_guests(cluster: &ClusterConnection) -> Result<String, Failure> {
    let status = cluster.status();
    let running = status.nodes.iter().filter(|node| node.alive || node.id == status.answered_by);
    let node = running.min_by_key(|node| (node.is_drained, node.id != status.answered_by));
    let node = node.ok_or_else(|| malformed("a node that is not a member"))?;
    Ok(text::clean(&node.address))
}

/// Lines of black on white, whatever colours the terminal has.
pub fn qr_code(link: &str) -> Option<String> {
    let code = QrCode::with_error_correction_level(link, EcLevel::L).ok()?;
    let drawn = code.render::<Dense1x2>().build();
    Some(drawn.lines().map(|line| format!("\x1b[30;107m{line}\x1b[0m\n")).collect())
}

/// The one that ends first comes first.
pub async fn open(options: &Options) -> Result<Vec<Invite>, Failure> {
    let asked = ask(options, "the invites", async |mut node| {
        node.list_invites(ListInvitesRequest {}).await
    });
    let mut invites = asked.await?.invites;
    invites.sort_by_key(|invite| invite.expires_unix);
    Ok(invites)
}

pub(super) fn invite_json(invite: &Invite) -> Value {
    let (purpose, room) = purpose_of(invite);
    json!({"invite": hex::encode(&invite.id), "as": purpose, "room": room, "uses": invite.uses_left, "expires_unix": invite.expires_unix})
}

/// What it is for, and its room.
fn purpose_of(invite: &Invite) -> (&'static str, Option<String>) {
    match Purpose::from_wire(invite.purpose.as_ref()) {
        Ok(Purpose::Room(room, role)) => (role.as_str(), Some(room.to_string())),
        Ok(purpose) => (purpose.as_str(), None),
        Err(_) => ("unknown", None),
    }
}

pub fn uses() -> impl TypedValueParser<Value = u32> {
    clap::value_parser!(u32).range(1..=Cap::InviteUses.ceiling() as i64)
}
