//! `jam recent`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::{dates, text};
use jam_proto::wire::v1 as wire;
use jam_screen::commands::JobKind;
use serde_json::json;

use super::{NO_PLAYS, connect, flat, title};
use crate::common::run::{Context, Run};
use crate::common::table::show_rows;

/// List the songs that you or a room heard last
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam recent\n  jam recent \"Friday night\" --limit 100")]
pub struct RecentArgs {
    /// A room [default: your own plays, in all rooms]
    #[arg(value_name = "ROOM")]
    pub(crate) room: Option<String>,
    /// List at most this number of songs
    #[arg(long, default_value_t = 20, value_name = "N")]
    pub(crate) limit: usize,
}

impl Run for RecentArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let Self { room, limit } = self;
        let (mut cluster, room) = connect(options, room).await?;
        let mut request =
            wire::RecentPlaysRequest { room, user: options.user()?, ..Default::default() };

        let mut plays = Vec::new();
        while plays.len() < limit {
            request.offset = plays.len() as u32;
            request.limit = u32::try_from(limit - plays.len()).unwrap_or(u32::MAX);
            cluster.extend(options.deadline);
            let page = cluster
                .ask("the history", async |node, _| node.plays().recent(request.clone()).await)
                .await?;

            let is_last =
                page.plays.is_empty() || plays.len() + page.plays.len() >= page.total as usize;
            plays.extend(page.plays);
            if is_last {
                break;
            }
        }

        show_rows(
            options.output(),
            &[],
            &plays,
            |play| flat(json!(play), "song"),
            |play| {
                // A room's plays show their listeners, and the user's own plays their room.
                let detail = if request.room.is_empty() {
                    play.room_name.clone()
                } else {
                    text::count(play.listeners as usize, "listener")
                };
                vec![dates::minute(play.played_unix), title(&play.song), detail]
            },
        );
        if plays.is_empty() {
            options.output().remark(NO_PLAYS);
        }
        Ok(())
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}
