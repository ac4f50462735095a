//! Builds the edits that play, pause and skip a room's current sound.

use jam_listener::error::Failure;
use jam_listener::listener::reaction::{live_meant_by_skip, meant_by_skip};
use jam_listener::print::playing::name;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::playing::Sound;

use super::{Edit, RefusalMessage, nothing_current, song_of};
use crate::common::view::View;

pub(super) fn play(view: &View) -> Result<Edit, Failure> {
    let playing = view.playing();
    let done = match name(&playing.sound) {
        Some(name) => format!("playing {name}"),
        None => "nothing is queued; the first song that is added starts at once".to_owned(),
    };
    Edit::new(Command::Play { entry: playing.queue.entry.map(|entry| entry.id) }, done)
}

pub(super) fn pause(view: &View) -> Result<Edit, Failure> {
    let playing = view.playing();
    let done = match name(&playing.sound) {
        Some(name) => format!("paused {name}"),
        None => format!("paused; nothing is queued in '{}'", text::clean(view.room.name())),
    };
    Edit::new(Command::Pause { entry: playing.queue.entry.map(|entry| entry.id) }, done)
}

/// Skips `entry`, or else the live sound or the song that `user` means. `awaited` names the song
/// that becomes current once it is copied.
pub(super) fn skip(
    view: &View,
    entry: Option<EntryId>,
    user: &str,
    awaited: Option<&str>,
) -> Result<Edit, Failure> {
    let live = match entry {
        Some(id) => Sound::with_id(&view.room, id).live(),
        None => live_meant_by_skip(&view.room, user, view.now()),
    };
    if let Some(live) = live {
        let done = format!("skipped {}", text::clean(&live.name));
        return Edit::new(Command::Skip { entry: live.stream }, done);
    }

    let meant = meant_by_skip(&view.room, user, view.now());
    let id = match entry {
        Some(id) => id,
        None if meant.is_none() && view.current().entry.is_some() => {
            let message = "the live sound is already skipped; nothing else was skipped";
            return Err(Failure::refused(ErrorCode::AlreadySkipped, message));
        }
        None if meant.is_none() && awaited.is_some() => {
            let message = "the next song is still being copied; try again, or choose one from `jam queue --all`";
            return Err(Failure::refused(ErrorCode::NotCurrent, message));
        }
        None => meant.as_ref().ok_or_else(|| nothing_current(view, "skip"))?.id,
    };

    let song = song_of(id, meant.or_else(|| view.room.entry(id)));
    let message = format!("{song} is already skipped; nothing else was skipped");
    Ok(Edit {
        command: Command::Skip { entry: id },
        done: format!("skipped {}", awaited.unwrap_or(song.as_str())),
        refusal: Some(RefusalMessage { code: ErrorCode::AlreadySkipped, message }),
    })
}
