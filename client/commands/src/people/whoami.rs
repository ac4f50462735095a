//! `jam whoami`

use clap::Args;
use jam_listener::error::Failure;
use jam_screen::commands::JobKind;

use super::account::me;
use super::calls::{person_json, person_text};
use crate::common::run::{Context, Run};

/// Show who you are logged in as
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam whoami")]
pub struct WhoamiArgs;

impl Run for WhoamiArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let person = me(options).await?.person.unwrap_or_default();
        options.output().show(|| person_json(&person), || person_text(&person));
        Ok(())
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}
