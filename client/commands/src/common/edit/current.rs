//! Plays and pauses what a room is playing.

use jam_listener::error::Failure;
use jam_listener::print::playing::name;
use jam_listener::print::text;
use jam_proto::command::Command;

use super::Edit;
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
