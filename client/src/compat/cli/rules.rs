//! The released commands about the rules of a room.

use clap::Subcommand;
use jam_commands::people::member::MemberArgs;
use jam_listener::options::{RoomArg, complete};

/// Commands about settings, members, votes and notes.
#[derive(Subcommand, Debug)]
pub enum RuleVerb {
    /// Vote to skip the current song
    #[command(
        after_help = "Examples:\n  jam vote\n  jam vote --undo\n\nVotes needed: 2 of 2, half of the people in a room of up to ten, 7 of 20, and 9 of 40."
    )]
    Vote {
        /// Which room
        #[command(flatten)]
        room: RoomArg,
        /// Vote only if this entry is still the current one [default: the entry that is current
        /// now]
        #[arg(long, value_name = "ENTRY", value_parser = clap::value_parser!(u64).range(1..))]
        entry: Option<u64>,
    },
    /// Write a note on a song that you added
    #[command(
        override_usage = "jam note [OPTIONS] [ROOM] <ENTRY> <TEXT>",
        after_help = "Examples:\n  jam note 17 \"for Sam's birthday\"\n  jam note 17 \"\"          remove the note"
    )]
    Note {
        /// The entry number from `jam queue`, and a note of up to 140 characters. A room may come
        /// before them
        #[arg(required = true, value_name = "WORD", num_args = 2..=3, add = complete::rooms_and_entries())]
        words: Vec<String>,
    },
    /// Show a room's settings and members, or change a setting
    #[command(
        override_usage = "jam room [OPTIONS] [ROOM] [SETTING VALUE]",
        after_help = "Examples:\n  jam room\n  jam room fair-turns on\n  jam room waiting 3\n  jam room explicit off\n  jam room open-sources Vinyl,Tapes     or none\n  jam room \"Friday night\" access listed"
    )]
    Room {
        /// A setting and its new value. A room may come before them
        #[arg(value_name = "WORD", num_args = 0..=3, add = complete::rooms())]
        words: Vec<String>,
    },
    /// Give somebody a role in a room
    #[command(
        override_usage = "jam role [OPTIONS] [ROOM] <PERSON> <ROLE>",
        after_help = "Examples:\n  jam role sam dj\n  jam role \"Friday night\" bob owner      hand the room over; you stay as a DJ"
    )]
    Role {
        /// The person, by name or by the id that `jam room` shows, and listener, guest, dj or
        /// owner. A room may come before them
        #[arg(required = true, value_name = "WORD", num_args = 2..=3, add = complete::rooms())]
        words: Vec<String>,
    },
    /// Remove somebody from a room; they can return with an invite
    #[command(
        allow_missing_positional = true,
        after_help = "Example:\n  jam kick sam\n\nName yourself to leave a room."
    )]
    Kick(MemberArgs),
    /// Ban somebody from a room, and replace its guest links
    #[command(allow_missing_positional = true, after_help = "Example:\n  jam ban sam")]
    Ban(MemberArgs),
    /// Lift a ban
    #[command(allow_missing_positional = true, after_help = "Example:\n  jam unban sam")]
    Unban(MemberArgs),
    /// Close a room permanently, with its queue, history, invites and schedule
    #[command(
        after_help = "Example:\n  jam close \"Friday night\"\n\nThis can't be undone. If that deletes scheduled times, jam asks first on a terminal, unless you give --json. The times of your personal room pass to your next one."
    )]
    Close {
        /// The room: its code or its whole name
        #[arg(value_name = "ROOM", add = complete::rooms())]
        room: String,
    },
}
