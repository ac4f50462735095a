//! What the controls act on: the current song, or the live sound in its place.

use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_proto::live::Live;

use super::Edit;
use crate::common::view::View;
use crate::error::Failure;
use crate::print::text;

/// The live sound that `entry` names. Without an entry, the one that takes the place of the current song.
pub(super) fn live_named(view: &View, entry: Option<EntryId>) -> Option<&Live> {
    match entry {
        Some(id) => view.room.live().filter(|live| live.stream == id),
        None => view.room.current_live(),
    }
}

/// The name of the live sound, or else of the current song.
fn current_name(view: &View) -> Option<String> {
    let live = view.room.current_live().map(|live| text::clean(&live.name));
    live.or_else(|| view.current().entry.as_ref().map(text::entry_song))
}

pub(super) fn play(view: &View) -> Result<Edit, Failure> {
    let heard = view.current().entry;
    let done = match current_name(view) {
        Some(name) => format!("playing {name}"),
        None => "nothing is queued; the first song that is added starts at once".to_owned(),
    };
    Edit::new(Command::Play { entry: heard.map(|entry| entry.id) }, done)
}

pub(super) fn pause(view: &View) -> Result<Edit, Failure> {
    let heard = view.current().entry;
    let done = match current_name(view) {
        Some(name) => format!("paused {name}"),
        None => format!("paused; nothing is queued in '{}'", text::clean(view.room.name())),
    };
    Edit::new(Command::Pause { entry: heard.map(|entry| entry.id) }, done)
}
