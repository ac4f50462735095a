//! What a shell is told when it completes a word: rooms by what this machine knows, entries by what
//! the cluster says.

use std::ffi::OsStr;
use std::sync::OnceLock;
use std::time::Duration;

use clap::{Args, Command, FromArgMatches};
use clap_complete::engine::{ArgValueCompleter, CompletionCandidate};
use jam_proto::ids::EntryId;

use super::known_rooms::KnownRooms;
use super::{Options, config_file};

/// Who waits for a completion at a prompt waits no longer.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(700);

/// Looks up the queue of the default room: each song with its number.
pub type LookUp = fn(&Options, Duration) -> Option<Vec<(EntryId, String)>>;

/// Set once, since this layer knows nothing of the commands.
static QUEUE: OnceLock<LookUp> = OnceLock::new();

/// Set once, for the same reason.
static PARSER: OnceLock<fn() -> Command> = OnceLock::new();

/// Says how the line that is being completed is parsed.
pub fn parse_by(parser: fn() -> Command) {
    // A second one would be the same.
    let _ = PARSER.set(parser);
}

/// Says how entries are looked up when a shell asks for them.
pub fn look_up_entries_by(queue: LookUp) {
    // A second one would be the same.
    let _ = QUEUE.set(queue);
}

/// Completes the room of a command.
pub fn rooms() -> ArgValueCompleter {
    ArgValueCompleter::new(known_rooms)
}

/// Completes an entry of the room that `--room` names, or of the default one.
pub fn entries() -> ArgValueCompleter {
    ArgValueCompleter::new(queued)
}

/// Completes a word that may be either.
pub fn rooms_and_entries() -> ArgValueCompleter {
    ArgValueCompleter::new(|begun: &OsStr| {
        let mut words = known_rooms(begun);
        words.extend(queued(begun));
        words
    })
}

fn known_rooms(begun: &OsStr) -> Vec<CompletionCandidate> {
    let Some(state_dir) = options().and_then(|options| options.state_dir().ok()) else {
        return Vec::new();
    };
    let rooms = KnownRooms::all(&state_dir).into_iter();
    rooms.filter_map(|room| candidate(begun, &room.name, &room.room)).collect()
}

fn queued(begun: &OsStr) -> Vec<CompletionCandidate> {
    let entries = options()
        .zip(QUEUE.get())
        .and_then(|(options, queue)| queue(&options, ANSWER_TIMEOUT))
        .unwrap_or_default();
    let numbered = entries.into_iter().map(|(id, song)| (id.to_string(), song));
    numbered.filter_map(|(id, song)| candidate(begun, &id, &song)).collect()
}

/// The flags that are typed so far, with what the environment and the configuration file say. The
/// line that is completed comes behind a `--`.
fn options() -> Option<Options> {
    let typed = std::env::args_os().skip_while(|word| word != "--").skip(1);
    let global_only = || Options::augment_args(Command::new("jam"));
    let parser = PARSER.get().map_or_else(global_only, |parser| parser());
    let command = jam_cli::with_rules(config_file::apply(parser).ok()?);
    // The line is not whole yet.
    let matches = command.ignore_errors(true).try_get_matches_from(typed).ok()?;
    Options::from_arg_matches(&matches).ok()
}

fn candidate(begun: &OsStr, word: &str, help: &str) -> Option<CompletionCandidate> {
    let begun = begun.to_str()?.to_lowercase();
    let fits = word.to_lowercase().starts_with(&begun);
    fits.then(|| CompletionCandidate::new(word).help(Some(help.to_owned().into())))
}
