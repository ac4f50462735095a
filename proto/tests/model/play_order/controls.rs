//! The log entries that a node proposes for each control.

use jam_proto::command::Command;
use jam_proto::event::Repeat;
use jam_proto::ids::EntryId;
use jam_proto::library::{Group, GroupKind, Selection};
use jam_proto::order::{List, Order, RowId};
use jam_proto::rules::{Setting, Switch};
use jam_proto::wire::log::v1 as log;
use jam_reference::{Control, Person, Song, Source};
use log::change_order::Kind as Change;
use log::library_change::Kind;

use super::jam::{ANN, Answer, Jam, code, track};

/// The id of the album that begins with this song.
pub fn album(first: Song) -> String {
    Selection::Group(Group { kind: GroupKind::Album, key: first.into() }).to_string()
}

impl Jam {
    /// `is_released` prefers the commands of clients that know only queue entries.
    pub fn control(&mut self, by: Person, control: &Control, is_released: bool) -> Answer {
        let command =
            self.command(control).or_else(|| is_released.then(|| self.released(control))?);
        match command {
            Some(command) => self.send(by, command)?,
            None => self.edit(by, control)?,
        }
        match control {
            Control::Skip
            | Control::Previous
            | Control::Play(_)
            | Control::RemoveCurrent
            | Control::Vote(_) => self.switched_by = by,
            _ => {}
        }
        Ok(())
    }

    #[track_caller]
    pub fn does(&mut self, by: Person, control: Control) {
        assert_eq!(self.control(by, &control, false), Ok(()), "{control:?}");
    }

    /// Plays the first album from its first song.
    pub fn play_album(&mut self, seed: u64) {
        let songs = self.albums[0].clone();
        self.does(ANN, Control::Start { source: Source::Album, songs, first: 0, seed, now: true });
    }

    /// For the controls that are commands in every client.
    fn command(&self, control: &Control) -> Option<Command> {
        let is_shuffled = || self.order().list().is_some_and(|list| list.seed != 0);
        Some(match *control {
            Control::Skip => Command::Skip { entry: self.entry()? },
            Control::RemoveCurrent => Command::Remove { entry: self.entry()? },
            Control::Vote(true) => Command::Vote { entry: self.entry()?, present: 2 },
            Control::Previous => Command::Back { entry: self.entry() },
            Control::Shuffle(seed @ 1..) if is_shuffled() => Command::Shuffle { seed },
            Control::Repeat(mode) => {
                Command::Repeat { repeat: [Repeat::Off, Repeat::All, Repeat::One][mode as usize] }
            }
            Control::Clear => Command::Clear,
            Control::FairTurns(is_on) => {
                Command::Configure(Setting::Switch(Switch::FairTurns, is_on))
            }
            Control::Limit(limit) => Command::Configure(Setting::Waiting(limit)),
            _ => return None,
        })
    }

    fn released(&mut self, control: &Control) -> Option<Command> {
        Some(match *control {
            Control::Request(ref songs, next) if songs.len() == 1 => {
                self.upload(songs[0]);
                self.uploads.push(songs[0]);
                Command::Enqueue { track: track(songs[0]), next, title: String::new() }
            }
            Control::Shuffle(seed @ 1..) => Command::Shuffle { seed },
            Control::Play(at) => Command::Jump { entry: self.entry_of(at)? },
            Control::Remove(at) => Command::Remove { entry: self.entry_of(at)? },
            Control::Move(at, None) => Command::Move { entry: self.entry_of(at)?, before: None },
            Control::Move(at, Some(before)) => {
                Command::Move { entry: self.entry_of(at)?, before: Some(self.entry_of(before)?) }
            }
            _ => return None,
        })
    }

    fn edit(&mut self, by: Person, control: &Control) -> Answer {
        let (rows, mut order, mut focus) = (self.rows(), self.order(), Vec::new());
        let mut id = |at: usize| {
            focus.extend(rows[at].id.key().map(RowId::List));
            rows[at].id.to_string()
        };
        let kind = match *control {
            Control::Play(at) => Change::Play(id(at)),
            Control::Remove(at) => Change::Remove(id(at)),
            Control::RemoveGroup(at) => Change::RemoveGroup(id(at)),
            Control::Move(at, Some(0)) => Change::Next(id(at)),
            Control::Move(at, before) => Change::Move(log::MoveRow {
                row: id(at),
                before: before.map(id).unwrap_or_default(),
                unpin: false,
            }),
            Control::Upvote(at, true) => Change::Upvote(id(at)),
            Control::Upvote(at, false) => Change::WithdrawUpvote(id(at)),
            Control::Vote(false) => Change::WithdrawVote(true),
            Control::UndoClear => Change::UndoClear(true),
            Control::Shuffle(seed) => {
                order.set_shuffle(seed);
                Change::Shuffle(seed)
            }
            _ => return self.add(by, control),
        };
        let list = order.list().filter(|_| !focus.is_empty() || matches!(kind, Change::Shuffle(_)));
        self.change(by, kind, list.map(|list| order.excerpt(&self.whole(list), &focus)))
    }

    fn add(&mut self, by: Person, control: &Control) -> Answer {
        let room = code().to_string();
        match control.clone() {
            Control::Start { source, songs, first, seed, now } => {
                self.copy(songs[first]);
                let (selection, first, items) = match source {
                    Source::Library => ("library".to_owned(), songs[first], Vec::new()),
                    Source::Album => (album(songs[0]), songs[first], Vec::new()),
                    Source::Chosen => (String::new(), first as u32 + 1, songs),
                };
                let plan = log::ListPlan { selection, items, ..Default::default() };
                let whole = self.whole(&List::new(plan.clone(), by.into(), seed, first));
                let excerpt = Order::default().excerpt(&whole, &[RowId::List(first)]);
                self.change(
                    by,
                    Change::StartList(log::StartList { plan: Some(plan), seed, first, now }),
                    Some(excerpt),
                )
            }
            Control::Radio(item, now) => {
                self.copy(item);
                let start = Some(log::StartStation {
                    seed: album(1),
                    title: "Radio".into(),
                    now,
                    ..Default::default()
                });
                self.ask(
                    by,
                    Kind::PickSong(log::PickSong {
                        room,
                        picks: 0,
                        item,
                        reason: "Similar".into(),
                        start,
                        ..Default::default()
                    }),
                )
            }
            Control::Request(items, next) => {
                self.copy(items[0]);
                match items[..] {
                    [item] => self.ask(
                        by,
                        Kind::QueueItem(log::QueueItem { room, item, next, ..Default::default() }),
                    ),
                    _ => self.change(
                        by,
                        Change::RequestSongs(log::RequestSongs { group: None, items, next }),
                        None,
                    ),
                }
            }
            // The songs join the list with the leader's next excerpt.
            Control::Scan(songs) => {
                self.scan(songs);
                self.fill();
                Ok(())
            }
            other => panic!("{other:?} needs a song that is heard"),
        }
    }

    pub fn entry_of(&self, at: usize) -> Option<EntryId> {
        let (order, row) = (self.order(), self.rows()[at].id);
        let mut waiting = self.room().queue_at(self.now).into_iter().skip(1).map(|entry| entry.id);
        waiting.find(|entry| order.row_of(*entry) == Some(row))
    }
}
