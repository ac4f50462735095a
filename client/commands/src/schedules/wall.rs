//! `jam wall`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::target::Target;
use jam_listener::print::text;
use serde_json::json;

use super::{Change, Editor};
use crate::common::run::{Context, Run};

/// Show or set the line of text on the room's wall
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam wall Happy hour until 8\n  jam wall --clear")]
pub struct WallArgs {
    /// The new text [default: show the present one]
    #[arg(value_name = "TEXT")]
    pub(crate) words: Vec<String>,
    /// Remove the text
    #[arg(long, conflicts_with = "words")]
    pub(crate) clear: bool,
}

impl Run for WallArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let mut editor = Editor::new(options, Target::find(options, None).await?)?;
        editor.wall(self.words.join(" "), self.clear).await
    }

    fn changes_something(&self) -> bool {
        self.clear || !self.words.is_empty()
    }
}

impl Editor<'_> {
    async fn wall(&mut self, words: String, clear: bool) -> Result<(), Failure> {
        let schedule = match words.is_empty() && !clear {
            true => self.read().await?,
            false => self.send(Change::Wall(words)).await?.schedule.unwrap_or_default(),
        };
        let shown = schedule.wall_text;
        self.output.show(
            || json!({"wall_text": shown}),
            || match shown.is_empty() {
                true => "the wall has no text".to_owned(),
                false => format!("the wall says: {}", text::clean(&shown)),
            },
        );
        Ok(())
    }
}
