//! The commands for the end of a party.

use clap::Subcommand;

#[derive(Subcommand, Debug)]
pub(crate) enum PartyVerb {
    /// Close requests, and end the evening after the current song
    #[command(after_help = "Examples:\n  jam last-song\n  jam last-song --cancel")]
    LastSong {
        /// The room's code or name [default: the current room]
        #[arg(value_name = "ROOM")]
        room: Option<String>,
        /// Open requests again, and bring back what was waiting
        #[arg(long)]
        cancel: bool,
    },
    /// Show the set list and the most upvoted songs of the last evening
    #[command(after_help = "Examples:\n  jam recap\n  jam recap --save Friday")]
    Recap {
        /// The room's code or name [default: the current room]
        #[arg(value_name = "ROOM")]
        room: Option<String>,
        /// Save the set list as a playlist
        #[arg(long, value_name = "NAME")]
        save: Option<String>,
    },
    /// List or clear the songs that your guests have wished for
    #[command(
        after_help = "Examples:\n  jam wishes\n  jam wishes --remove 3\n  jam wishes --clear"
    )]
    Wishes {
        /// Remove the wishes with these numbers
        #[arg(long, value_name = "NUMBER", num_args = 1..)]
        remove: Vec<u64>,
        /// List all wishes, and remove them
        #[arg(long, conflicts_with = "remove")]
        clear: bool,
    },
}

impl PartyVerb {
    pub fn changes_something(&self) -> bool {
        match self {
            Self::LastSong { .. } => true,
            Self::Recap { save, .. } => save.is_some(),
            Self::Wishes { remove, clear } => *clear || !remove.is_empty(),
        }
    }
}
