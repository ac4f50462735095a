//! The released commands.

use clap::Subcommand;
use jam_commands::calibrate::CalibrateArgs;
use jam_commands::queue::history::HistoryArgs;
use jam_commands::rooms::list::RoomsArgs;
use jam_commands::rooms::status::StatusArgs;
use jam_commands::rooms::wait::WaitArgs;
use jam_commands::shell::completions::Shell;
use jam_listener::options::{RoomArg, SeekTo, complete};

use super::args::{AddArgs, JoinArgs, MoveArgs, PlayArgs, QueueArgs, RepeatArgs};
use super::cluster::ClusterVerb;
use super::people::PersonVerb;
use super::rules::RuleVerb;

/// What `jam` does.
#[derive(Subcommand, Debug)]
pub enum Verb {
    /// Create a room and print its code
    #[command(after_help = "Example:\n  jam create \"Friday night\"")]
    Create {
        /// The room's name
        name: String,
    },
    /// Set the default room for later commands
    #[command(
        after_help = "Examples:\n  jam use \"Friday night\"\n  jam use          show which room it is"
    )]
    Use(RoomArg),
    /// Rename a room; its code stays the same
    #[command(
        allow_missing_positional = true,
        after_help = "Examples:\n  jam rename \"Saturday night\"\n  jam rename ABCD-EFGH-JKMN \"Saturday night\""
    )]
    Rename {
        /// Which room
        #[command(flatten)]
        room: RoomArg,
        /// The room's name
        #[arg(required = true)]
        name: String,
    },
    /// List your rooms and the listed ones, those with listeners first
    Rooms(RoomsArgs),
    /// Show the current song, the next songs, and the listeners
    Status(StatusArgs),
    /// Upload songs, folders (album by album) or M3U playlists, and add them to the queue
    #[command(
        override_usage = "jam add [OPTIONS] [ROOM] <FILE>...",
        after_help = "Examples:\n  jam add song.flac\n  jam add ABCD-EFGH-JKMN --next song.mp3 album/\n  jam add party.m3u8 --dry-run"
    )]
    Add(AddArgs),
    /// Start the music, or play a song, an album, an artist or a playlist now
    #[command(
        override_usage = "jam play [OPTIONS] [ROOM] [ENTRY|ID|FILE|WORDS]...",
        after_help = "Examples:\n  jam play\n  jam play 17       play this song of the queue now\n  jam play ABCD-EFGH-JKMN 17\n  jam play blue hour\n  jam play 80s --shuffle\n  jam play --shuffle     the whole library\n  jam play song-12\n\nWords search the library only at a terminal, and a number is always an entry. Otherwise, use\n`jam play --find WORDS`."
    )]
    Play(PlayArgs),
    /// Pause the music
    #[command(after_help = "Example:\n  jam pause")]
    Pause(RoomArg),
    /// Pause the music, or start it if it is paused
    #[command(after_help = "Example:\n  jam toggle")]
    Toggle(RoomArg),
    /// Move to a position in the current song
    #[command(
        allow_missing_positional = true,
        after_help = "Examples:\n  jam seek 1:30\n  jam seek +10\n  jam seek -5\n  jam seek 50%\n  jam seek ABCD-EFGH-JKMN 90.250"
    )]
    Seek {
        /// Which room
        #[command(flatten)]
        room: RoomArg,
        /// A position (90, 1:30 or 1:30.250), an offset from the current one (+10 or -5), or a
        /// percentage of the song (50%)
        #[arg(required = true, allow_negative_numbers = true)]
        position: SeekTo,
    },
    /// Skip the current song; two people who skip at the same time skip one song
    #[command(
        visible_alias = "next",
        after_help = "Examples:\n  jam skip\n  jam skip ABCD-EFGH-JKMN --entry 17"
    )]
    Skip {
        /// Which room
        #[command(flatten)]
        room: RoomArg,
        /// Skip only if this entry is still the current one [default: the entry that is current
        /// now]
        #[arg(long, value_name = "ENTRY", value_parser = clap::value_parser!(u64).range(1..))]
        entry: Option<u64>,
    },
    /// Go back to the start of the previous song
    #[command(visible_alias = "prev", alias = "previous", after_help = "Example:\n  jam back")]
    Back(RoomArg),
    /// List the queue, the current song first
    #[command(
        visible_alias = "ls",
        after_help = "Examples:\n  jam queue\n  jam queue --all\n  jam queue --stale\n  jam queue --format '{entry} {artist}: {title}'"
    )]
    Queue(QueueArgs),
    /// Remove songs from the queue
    #[command(
        visible_alias = "rm",
        override_usage = "jam remove [OPTIONS] [ROOM] <ENTRY>...",
        after_help = "Examples:\n  jam remove 17\n  jam remove wooden orchard\n  jam remove ABCD-EFGH-JKMN 3 5-8 l45\n  jam remove --group 17"
    )]
    Remove {
        /// Entry numbers (3), ranges of them (5-8), row ids from `jam queue --all`, or a song's
        /// title. A room may come before them
        #[arg(required = true, value_name = "ENTRY", add = complete::entries())]
        words: Vec<String>,
    },
    /// Move a song within the queue
    #[command(
        visible_alias = "mv",
        allow_missing_positional = true,
        after_help = "Examples:\n  jam move 17 --next\n  jam move \"wooden orchard\" --before 12\n  jam move 17 --after 12\n  jam move ABCD-EFGH-JKMN 17 --to-end"
    )]
    Move(MoveArgs),
    /// Remove the requests, the list and the radio; the current song plays on
    #[command(after_help = "Examples:\n  jam clear\n  jam clear --undo")]
    Clear(RoomArg),
    /// Shuffle the whole list that is playing, or else the requests
    #[command(after_help = "Examples:\n  jam shuffle\n  jam shuffle --off")]
    Shuffle(RoomArg),
    /// Repeat all songs, the current song, or nothing
    #[command(
        allow_missing_positional = true,
        after_help = "Examples:\n  jam repeat          show the mode\n  jam repeat all\n  jam repeat one      until somebody skips the song\n  jam repeat ABCD-EFGH-JKMN off"
    )]
    Repeat(RepeatArgs),
    /// List the songs that were played, oldest first
    History(HistoryArgs),
    /// Print all that will play as an M3U8 playlist for `jam add` and for other players
    #[command(
        after_help = "Example:\n  jam export > party.m3u8 && mpv party.m3u8\n\nWhere the nodes need a login, it lists the paths of this machine's music, and otherwise addresses that work for 8 hours."
    )]
    Export(RoomArg),
    /// Wait until something happens in the room, and print it
    Wait(WaitArgs),
    /// Listen to a room
    #[command(
        after_help = "Examples:\n  jam join\n  jam join 'https://jam.example.net/j/ABCD-EFGH-JKMN#…' --user Sam     as a guest\n  jam join ABCD-EFGH-JKMN --output wav:heard.wav --headless --for 20s\n\nIn a terminal it fills the screen: 1 to 5 choose a view, ? shows all keys, q quits.\nKeys for everybody in the room: Space pauses, n skips, v votes to skip, b goes back, the arrows ← and → move by 10 s.\nKeys for you alone: + and - change the volume, m mutes."
    )]
    Join(JoinArgs),
    /// List the audio devices for `jam join --output`
    #[command(after_help = "Example:\n  jam outputs")]
    Outputs {
        /// The audio backend: alsa, or pulseaudio (also for PipeWire)
        #[arg(long)]
        host: Option<String>,
    },
    /// Measure an audio device's latency and save the correction
    Calibrate(CalibrateArgs),
    /// The rules of a room
    #[command(flatten)]
    Rule(RuleVerb),
    /// Logins, accounts and invites
    #[command(flatten)]
    Person(PersonVerb),
    /// Inspect, resize, upgrade and back up the cluster
    #[command(subcommand, after_help = "Example:\n  jam cluster status")]
    Cluster(ClusterVerb),
    /// Print a shell completion script for commands, rooms and songs
    #[command(
        after_help = "Examples:\n  source <(jam completions bash)\n  source <(jam completions zsh)\n  jam completions fish | source"
    )]
    Completions {
        /// The shell
        #[arg(value_enum)]
        shell: Shell,
    },
    /// Print the manual page of a command
    #[command(
        after_help = "Examples:\n  jam man | man -l -\n  jam man add | man -l -\n  jam man cluster-backup | man -l -"
    )]
    Man {
        /// The command [default: `jam` itself]
        command: Option<String>,
    },
}
