//! `jam privacy`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::wire::v1 as wire;
use jam_screen::commands::JobKind;
use serde_json::json;

use crate::common::run::{Context, Run};

/// Turn your history off, or share what you are listening to
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam privacy\n  jam privacy history off\n  jam privacy listening-now on"
)]
pub struct PrivacyArgs {
    /// What to change
    #[arg(value_parser = ["history", "listening-now"], requires = "value")]
    pub(crate) setting: Option<String>,
    /// Its new value
    #[arg(value_parser = ["on", "off"])]
    pub(crate) value: Option<String>,
}

impl Run for PrivacyArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let change = self.setting.zip(self.value);
        // A setting that the command line does not name is sent as `None`, and stays as it is.
        let new_value = |name: &str| match &change {
            Some((setting, value)) if setting == name => Some(value == "on"),
            _ => None,
        };
        let request = wire::PrivacyRequest {
            history: new_value("history"),
            listening_now: new_value("listening-now"),
            user: options.user()?,
        };

        let mut cluster = options.find().await?;
        let now = cluster
            .edit("the settings", &mut false, async |node, _| {
                node.plays().privacy(request.clone()).await
            })
            .await?;

        let row = |name, is_on, if_on, if_off| {
            let cells = if is_on { [name, "on", if_on] } else { [name, "off", if_off] };
            cells.map(str::to_owned).to_vec()
        };
        let rows = [
            row(
                "history",
                now.history,
                "the cluster records your plays",
                "the cluster does not record your plays",
            ),
            row(
                "listening-now",
                now.listening_now,
                "other accounts see the song that you hear, and your plays count in Popular",
                "other accounts do not see the song that you hear, and your plays do not count in Popular",
            ),
            row(
                "report-private-plays",
                now.private_plays_reported,
                "the operators have set their reports to include what you hear in private, without your name",
                "the operators' reports leave out what you hear in private rooms, offline and in apps",
            ),
        ];
        options.output().show(|| json!(now), || text::table(&rows));
        Ok(())
    }

    fn changes_something(&self) -> bool {
        self.value.is_some()
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}
