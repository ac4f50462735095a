//! `jam friends`

use clap::Args;
use jam_listener::error::Failure;
use jam_proto::wire::v1 as wire;
use jam_screen::commands::JobKind;
use serde_json::json;

use super::{flat, title};
use crate::common::run::{Context, Run};
use crate::common::table::show_rows;

/// Show what people are listening to, if they share it
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam friends")]
pub struct FriendsArgs;

impl Run for FriendsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let mut cluster = options.find().await?;
        let request = wire::ListeningNowRequest {};
        let now = cluster
            .ask("the listeners", async |node, _| node.plays().listening_now(request).await)
            .await?;

        let cells = |person: &wire::ListeningPerson| vec![person.name.clone(), title(&person.song)];
        show_rows(options.output(), &[], &now.people, |person| flat(json!(person), "song"), cells);
        if now.people.is_empty() {
            options.output().remark(
                "nobody who shares it is listening; `jam privacy listening-now on` shares yours",
            );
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
