//! Edits of the order in which songs are played: one out of turn, a shuffle, and what comes again.

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Repeat;
use jam_proto::ids::EntryId;

use super::{Edit, Editor, song_of};
use crate::common::room_library::warn_of_unqueued;
use crate::common::view::View;
use crate::error::Failure;
use crate::print::text;

impl Editor<'_> {
    /// `jam play ENTRY`
    pub(crate) async fn jump(&mut self, id: EntryId) -> Result<(), Failure> {
        let jump = |view: &View| {
            let song = song_of(id, view.room.entry(id));
            Edit::new(Command::Jump { entry: id }, format!("playing {song}"))
        };
        self.edit(&format!("play {id}"), "playing it", jump).await
    }

    /// Why `jam back` is refused in a room with a list, where later songs of the list may well have been played.
    pub(super) async fn at_start_of_list(&mut self) -> Option<Failure> {
        let title = text::clean(&self.order().await?.list?.title);
        let message = format!("{title} starts here, and there is no earlier song to go back to");
        Some(Failure::refused(ErrorCode::NoHistory, message))
    }

    /// `jam shuffle`
    pub(crate) async fn shuffle(&mut self) -> Result<(), Failure> {
        let shuffle = |view: &View| {
            let current = view.room.at(view.settled()).entry.map(|entry| entry.id);
            let queue = view.room.queue_at(view.settled());
            let waiting = queue.iter().filter(|entry| Some(entry.id) != current).count();
            Edit::new(Command::Shuffle { seed: rand::random() }, shuffled(waiting))
        };
        let (settled, mut done) = self.settle("shuffle", "shuffled the queue", shuffle).await?;
        if let Some(order) = self.order().await.filter(|_| !settled.earlier) {
            let songs = text::count(order.from_list as usize, "song");
            done = match order.list.map(|list| (text::clean(&list.title), list.shuffle)) {
                Some((title, true)) => format!("shuffle is on: {songs} to come from {title}"),
                Some((title, false)) => {
                    format!("{title} keeps its order: episodes and chapters are never shuffled")
                }
                None => shuffled(order.requests as usize),
            };
        }
        self.show(&settled, done);
        warn_of_unqueued(&mut self.target, self.output).await;
        Ok(())
    }

    /// `jam repeat`
    pub(crate) async fn repeat(&mut self, repeat: Repeat) -> Result<(), Failure> {
        let list = self.order().await.and_then(|order| order.list);
        let set = |view: &View| {
            let current = view.room.at(view.settled()).entry;
            let done = match (repeat, current) {
                (Repeat::Off, _) => "nothing is repeated".to_owned(),
                (Repeat::All, _) => match &list {
                    Some(list) => format!("all songs of {} are repeated", text::clean(&list.title)),
                    None => "all songs are repeated".to_owned(),
                },
                (Repeat::One, Some(entry)) => {
                    format!("{} is repeated until somebody skips it", text::entry_song(&entry))
                }
                (Repeat::One, None) => {
                    "the next song is repeated until somebody skips it".to_owned()
                }
            };
            Edit::new(Command::Repeat { repeat }, done)
        };
        self.edit(&format!("repeat {repeat:?}"), "set the repeat mode", set).await
    }
}

fn shuffled(count: usize) -> String {
    match count {
        0 | 1 => "there is nothing to shuffle: fewer than two songs are waiting".to_owned(),
        count => format!("shuffled {}", text::count(count, "song")),
    }
}
