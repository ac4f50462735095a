//! Invariants of shuffled and repeated queues, under any sequence of commands.
#![allow(clippy::unwrap_used)]

use std::collections::BTreeMap;
use std::sync::Arc;

use jam_proto::command::{Command, Rejection};
use jam_proto::event::{Event, EventKind, Repeat, Song};
use jam_proto::ids::{EntryId, Revision, RoomCode, TrackId};
use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1::Track;
use proptest::prelude::*;

/// A room in which everything takes effect at once.
struct Live {
    room: Room,
    now: SharedTime,
}

impl Live {
    /// A playing room with one song for each length, in seconds.
    fn new(lengths: &[u64]) -> Self {
        let now = SharedTime(0);
        let kind = EventKind::Created { code: RoomCode::from_random(1), name: "Kitchen".into() };
        let mut live = Self { room: Room::begin(&event(1, now, kind)).unwrap(), now };
        for (number, secs) in (0..).zip(lengths) {
            live.enqueue(number, *secs).unwrap();
        }
        live.ask(&Command::Play { entry: live.current() }).unwrap();
        live
    }

    fn enqueue(&mut self, number: u8, secs: u64) -> Result<(), Rejection> {
        self.ask(&enqueue(number, secs, false))
    }

    fn ask(&mut self, command: &Command) -> Result<(), Rejection> {
        if let Some(kind) = self.validate(command)? {
            self.room.apply(&event(self.room.revision().0 + 1, self.now, kind)).unwrap();
        }
        Ok(())
    }

    fn validate(&self, command: &Command) -> Result<Option<EventKind>, Rejection> {
        let song = match command {
            // Here a song's name says how long it is.
            Command::Enqueue { track, title, .. } => {
                let frames = title.parse::<u64>().unwrap() * 48_000;
                let wire = Track { frames, sample_rate: 48_000, ..Track::default() };
                Some(Arc::new(Song::of(*track, &wire)))
            }
            _ => None,
        };
        self.room.validate(command, &"ann".into(), song, self.now)
    }

    fn wait(&mut self, secs: i64) {
        self.now = self.now + Flicks::from_secs(secs);
    }

    /// Causes an event that does not affect playback.
    fn unrelated_event(&mut self) {
        self.ask(&Command::Rename { name: self.room.revision().0.to_string() }).unwrap();
    }

    fn current(&self) -> Option<EntryId> {
        self.room.at(self.now).entry.map(|entry| entry.id)
    }

    fn queue(&self) -> Vec<(EntryId, TrackId)> {
        self.room.queue_at(self.now).iter().map(|entry| (entry.id, entry.track)).collect()
    }

    fn history(&self) -> Vec<(EntryId, TrackId)> {
        self.room.history_at(self.now).iter().map(|entry| (entry.id, entry.track)).collect()
    }

    fn songs(&self) -> Vec<TrackId> {
        let mut songs: Vec<TrackId> = self.queue().into_iter().map(|(_, track)| track).collect();
        songs.sort_unstable();
        songs
    }
}

fn enqueue(number: u8, secs: u64, next: bool) -> Command {
    Command::Enqueue { track: TrackId([number; 32]), next, title: secs.to_string() }
}

fn event(revision: u64, at: SharedTime, kind: EventKind) -> Event {
    let revision = Revision(revision);
    Event { revision, stamp: at, effective_at: at, by: "ann".into(), kind }
}

/// An action that neither adds nor removes a song.
#[derive(Clone, Debug)]
enum Action {
    Wait(i64),
    Skip,
    Back,
    Jump(usize),
    Move(usize, usize),
    Shuffle(u64),
    Pause,
    Play,
    Seek(i64),
}

fn action() -> impl Strategy<Value = Action> {
    prop_oneof![
        4 => (0..200i64).prop_map(Action::Wait),
        2 => Just(Action::Skip),
        2 => Just(Action::Back),
        1 => (0..9usize).prop_map(Action::Jump),
        1 => (0..9usize, 0..9usize).prop_map(|(entry, before)| Action::Move(entry, before)),
        1 => any::<u64>().prop_map(Action::Shuffle),
        1 => Just(Action::Pause),
        2 => Just(Action::Play),
        1 => (0..20i64).prop_map(Action::Seek),
    ]
}

impl Live {
    /// Performs the action if it is possible.
    fn attempt(&mut self, action: &Action) {
        let (queue, current) = (self.queue(), self.current());
        let entry = |index: usize| queue[index % queue.len()].0;
        let command = match *action {
            Action::Wait(secs) => {
                self.wait(secs);
                None
            }
            Action::Skip => current.map(|entry| Command::Skip { entry }),
            Action::Back => Some(Command::Back { entry: current }),
            Action::Jump(index) => Some(Command::Jump { entry: entry(index) }),
            Action::Move(index, before) => {
                Some(Command::Move { entry: entry(index), before: Some(entry(before)) })
            }
            Action::Shuffle(seed) => Some(Command::Shuffle { seed }),
            Action::Pause => Some(Command::Pause { entry: current }),
            Action::Play => Some(Command::Play { entry: current }),
            Action::Seek(secs) => {
                current.map(|entry| Command::Seek { entry, position: Flicks::from_secs(secs) })
            }
        };
        // No song may be lost, whether the command is refused or not.
        let _ = command.map(|command| self.ask(&command));
    }
}

fn lengths() -> impl Strategy<Value = Vec<u64>> {
    prop::collection::vec(1..30u64, 1..9)
}

proptest! {
    #[test]
    fn a_shuffle_is_another_order_of_the_same_entries(
        lengths in lengths(),
        seeds in prop::collection::vec(any::<u64>(), 1..5),
    ) {
        let mut live = Live::new(&lengths);
        let mut before = live.queue();
        let first = before[0];
        before.sort_unstable();
        for seed in &seeds {
            live.ask(&Command::Shuffle { seed: *seed }).unwrap();
            let shuffled = live.queue();
            prop_assert_eq!(shuffled[0], first, "the current song stays");
            let mut sorted = shuffled.clone();
            sorted.sort_unstable();
            prop_assert_eq!(&sorted, &before);
            // The order follows from the seed, whatever it was before.
            let mut other = Live::new(&lengths);
            other.ask(&Command::Shuffle { seed: *seed }).unwrap();
            prop_assert_eq!(other.queue(), shuffled);
        }
    }

    #[test]
    fn a_queue_that_repeats_neither_loses_a_song_nor_has_it_twice(
        lengths in lengths(),
        actions in prop::collection::vec(action(), 0..60),
    ) {
        let mut live = Live::new(&lengths);
        live.ask(&Command::Repeat { repeat: Repeat::All }).unwrap();
        let songs = live.songs();
        let mut seen: BTreeMap<EntryId, TrackId> = BTreeMap::new();
        for action in &actions {
            live.attempt(action);
            prop_assert_eq!(&live.songs(), &songs, "after {:?}", action);
            for (id, track) in live.queue().into_iter().chain(live.history()) {
                prop_assert_eq!(*seen.entry(id).or_insert(track), track, "an id is one song's for ever");
            }
            prop_assert!(live.current().is_some(), "the music goes on");
            prop_assert_eq!(live.room.queue_len_at(live.now), songs.len());
            prop_assert_eq!(&Room::from_wire(&live.room.to_wire()), &Ok(live.room.clone()));
        }
    }

    /// This includes rooms that have repeated their queue for so long that most rounds are skipped
    /// in one step.
    #[test]
    fn playback_does_not_depend_on_how_often_unrelated_events_happen(
        lengths in lengths(),
        repeat in prop::sample::select(vec![Repeat::All, Repeat::One]),
        waits in prop::collection::vec(0..20_000i64, 1..20),
    ) {
        let mut often = Live::new(&lengths);
        often.ask(&Command::Repeat { repeat }).unwrap();
        let mut once = Live { room: often.room.clone(), now: often.now };
        for secs in waits {
            often.wait(secs);
            often.unrelated_event();
        }
        once.now = often.now;
        // This is the prediction, before any event has advanced the room.
        let (queue, history, sounding) = (once.queue(), once.history(), once.room.at(once.now));
        prop_assert_eq!(&sounding, &often.room.at(often.now));
        let current = once.current();
        let of_entry = |entry| [
            Command::Jump { entry },
            Command::Remove { entry },
            Command::Move { entry, before: Some(queue[queue.len() / 2].0) },
        ];
        let edits = queue.iter().flat_map(|(entry, _)| of_entry(*entry));
        let others = [
            enqueue(98, 5, true),
            enqueue(98, 5, false),
            Command::Back { entry: current },
            Command::Clear,
            Command::Shuffle { seed: 1 },
        ];
        for command in edits.chain(others) {
            prop_assert_eq!(once.validate(&command), often.validate(&command), "{:?}", command);
        }
        for live in [&mut once, &mut often] {
            prop_assert_eq!(&live.queue(), &queue);
            prop_assert_eq!(&live.history(), &history);
            let ahead = live.room.next_after(live.now, 20);
            live.unrelated_event();
            prop_assert_eq!(&live.queue(), &queue);
            prop_assert_eq!(&live.history(), &history);
            prop_assert_eq!(live.room.next_after(live.now, 20), ahead, "what was foretold comes");
            live.enqueue(99, 5).unwrap();
        }
        prop_assert_eq!(once.queue(), often.queue(), "the new song has the same number");
    }
}

#[test]
fn the_song_that_comes_next_keeps_its_number_when_others_are_added() {
    for repeat in [Repeat::All, Repeat::One] {
        let mut live = Live::new(&[60]);
        live.ask(&Command::Repeat { repeat }).unwrap();
        let next = |live: &Live| live.room.next_after(live.now, 1)[0].1.id;
        let foretold = next(&live);
        live.wait(59);
        if repeat == Repeat::One {
            live.enqueue(7, 60).unwrap();
        } else {
            live.unrelated_event();
        }
        // A player that has prepared the next song need not load it again.
        assert_eq!(next(&live), foretold);
        live.wait(1);
        assert_eq!(live.current(), Some(foretold));
        live.ask(&Command::Skip { entry: foretold }).unwrap();
        let follows = live.room.at(live.now).entry.unwrap().track;
        let wanted = if repeat == Repeat::One { 7 } else { 0 };
        assert_eq!(follows, TrackId([wanted; 32]));
    }
}
