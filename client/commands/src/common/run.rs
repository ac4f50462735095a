//! The trait that each command implements, and the context that it runs in.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_screen::commands::{Commands, JobKind};

use super::room_hint::RoomHint;

/// A command. It is implemented by the struct of the command's arguments.
pub trait Run {
    #[allow(
        async_fn_in_trait,
        reason = "commands run on one thread, so their futures need no Send"
    )]
    async fn run(self, context: Context<'_>) -> Result<(), Failure>
    where
        Self: Sized;

    /// Whether it changes something that lasts, so that it must not be run again to see its result.
    fn changes_something(&self) -> bool;

    /// How the full screen treats the command. `None` means that it needs a shell, because it reads
    /// the keyboard, never ends, changes who the user is, or is not about the screen's room.
    fn on_screen(&self) -> Option<JobKind> {
        None
    }

    /// Refuses a combination of arguments that clap's attributes cannot rule out.
    fn check_usage(&self) -> Result<(), &'static str> {
        Ok(())
    }

    /// Advice for a room argument that is more likely a guess at the syntax.
    fn room_hint(&self) -> Option<RoomHint> {
        None
    }
}

/// What a command gets besides its own arguments.
#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// The global options without a login, since a link may lead to another cluster than the last
    /// login's.
    pub typed: &'a Options,
    /// The commands that the full screen offers, for a command that starts a player.
    pub screen: Commands,
    /// Builds the parser of all commands.
    pub parser: fn() -> clap::Command,
}

impl Context<'_> {
    /// The global options with the login that they lead to.
    pub fn logged_in(&self) -> Options {
        self.typed.logged_in()
    }

    pub fn output(&self) -> Output {
        self.typed.output()
    }
}
