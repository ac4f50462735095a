//! `jam use`: makes a room the default, or says which one is.

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_listener::options::target::Target;
use jam_listener::print::text;
use serde_json::json;

use crate::common::run::{Context, Run};
use crate::common::view::View;

/// Set the default room for later commands
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam use \"Friday night\"\n  jam use          show which room it is"
)]
pub struct UseArgs {
    #[command(flatten)]
    pub room: RoomArg,
}

impl Run for UseArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut target = Target::find(options, self.room.word()).await?.without_remark();
        let view = View::of_or_stale(&mut target).await?;

        let code = view.room.code();
        let name = view.room.name();
        output.show(
            || json!({"room": code.as_str(), "name": name}),
            || format!("the default room is {} ({code})", text::clean(name)),
        );
        Ok(())
    }

    fn changes_something(&self) -> bool {
        false
    }
}
