//! `jam invite`

use std::time::Duration;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::room_arg::RoomArg;
use jam_listener::options::target::Target;
use jam_listener::print::text;
use jam_proto::people::{Purpose, Role};
use jam_screen::commands::JobKind;

use super::invites;
use crate::common::run::{Context, Run};
use crate::common::values;
use crate::common::view::View;

/// The warning beside a link to a room whose setting `admit` is off.
pub const NOT_ADMITTING: &str = "this link lets nobody in now, because the room admits no new people; `jam room admit on` changes that";

/// Create an invite link and a QR code for guests
#[derive(Args, Debug, Clone)]
#[command(
    after_help = "Examples:\n  jam invite\n  jam invite \"Friday night\" --as dj --for 6h --uses 1\n\nRoles:\n  listener  listens and views the queue\n  guest     also adds songs, and removes or skips their own\n  dj        also plays, pauses, seeks, and edits the whole queue"
)]
pub struct InviteArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// What the guests may do
    #[arg(long = "as", value_name = "ROLE", default_value = "guest", value_parser = role())]
    pub role: Role,
    /// How long the link is valid, such as 30m, 24h or 7d; guests who have joined stay
    #[arg(long = "for", value_name = "TIME", default_value = "24h", value_parser = values::lifetime)]
    pub lifetime: Duration,
    /// How many guests can use it
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = invites::uses())]
    pub uses: u32,
}

impl Run for InviteArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let target = Target::find(options, self.room.word()).await?;
        let purpose = Purpose::Room(target.room.clone(), self.role);
        invites::make(options, &purpose, self.lifetime, self.uses).await?;

        name_room(options, target).await;
        Ok(())
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Invite)
    }
}

/// Says which room the link opens, because the default room may not be the one that the user has in
/// mind, and warns if that room admits nobody. The link exists already, so a failure only leaves
/// these remarks out.
async fn name_room(options: &Options, target: Target) {
    if !options.output().is_text() || options.quiet {
        return;
    }

    let mut target = Target::for_one_command(target.cluster, target.room);
    if let Ok(view) = View::of(&mut target).await {
        options.output().remark(&format!("the link opens '{}'", text::clean(view.room.name())));
        if !view.room.settings().admits() {
            options.output().warn(NOT_ADMITTING);
        }
    }
}

fn role() -> impl TypedValueParser<Value = Role> {
    PossibleValuesParser::new(Role::INVITED.map(Role::as_str))
        .try_map(|name| Role::parse(&name).ok_or("is not a role"))
}
