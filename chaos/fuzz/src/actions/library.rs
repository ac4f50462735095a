//! Changes of a small library, and of the play orders of rooms. Excerpts may be wrong.

use arbitrary::Arbitrary;
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1 as wire;
use log::change_order::Kind as Change;
use log::library_change::Kind;

use super::{SONGS, entry, room, song};

/// A change of the library or of an order.
#[derive(Arbitrary, Clone, Debug)]
pub enum LibraryAction {
    Source { online: bool },
    Scan { batches: u8 },
    Copy(u8),
    Queue { room: u8, song: u8, next: bool, now: bool },
    Radio { room: u8, song: u8, now: bool },
    Order { room: u8, edit: Edit, excerpt: Option<(u8, Vec<u8>)> },
    PlanFade { room: u8, fade: Option<Fade> },
}

/// A plan that may not fit the room. Entries are counted from 0.
#[derive(Arbitrary, Clone, Copy, Debug)]
pub struct Fade {
    outgoing: u8,
    incoming: u8,
    handover_ms: u16,
    start_ms: u8,
    length_ms: u16,
    peaks: [i32; 2],
}

/// Rows are numbers: even ones are requests, and odd ones songs of the list.
#[derive(Arbitrary, Clone, Debug)]
pub enum Edit {
    Start { seed: u8, first: u8, now: bool },
    Request { songs: Vec<u8>, next: bool },
    Fill { unplayable: Option<u8> },
    Play(u8),
    Remove(u8),
    Move(u8, Option<u8>),
    Next(u8),
    Upvote(u8, bool),
    RemoveGroup(u8),
    Shuffle(u8),
    UndoClear,
    EndList,
    Restore(u8),
    WithdrawVote,
    UndoList,
}

impl LibraryAction {
    /// Turns the fuzzer's choice into a change of the library for the log.
    pub(super) fn kind(&self) -> Kind {
        let code = |number| room(number).to_string();
        match *self {
            Self::Source { online } => Kind::SetSource(log::SetSource {
                name: "music".into(),
                node: 1,
                online,
                if_node: None,
            }),
            Self::Scan { batches } => {
                let details = log::ItemDetails {
                    title: "song".into(),
                    file: Some(Default::default()),
                    ..Default::default()
                };
                let files =
                    vec![log::IndexedFile { item: 0, details: Some(details) }; SONGS.into()];
                Kind::IndexFiles(log::IndexFiles {
                    source: 1,
                    batches: (batches % 2).into(),
                    files,
                    ..Default::default()
                })
            }
            Self::Copy(number) => Kind::SetCopy(log::SetCopy {
                item: item(number),
                track: song(number).to_wire(),
                fingerprint: 0,
            }),
            Self::Queue { room, song, next, now } => Kind::QueueItem(log::QueueItem {
                room: code(room),
                item: item(song),
                next,
                now,
                ..Default::default()
            }),
            Self::Radio { room, song, now } => {
                let start = Some(log::StartStation { now, ..Default::default() });
                Kind::PickSong(log::PickSong {
                    room: code(room),
                    item: item(song),
                    start,
                    ..Default::default()
                })
            }
            Self::Order { room, ref edit, ref excerpt } => {
                let excerpt = excerpt.as_ref().map(|(version, songs)| log::Excerpt {
                    version: (*version).into(),
                    keys: items(songs),
                    items: items(songs),
                    total: songs.len() as u32,
                    unavailable: 0,
                });
                Kind::ChangeOrder(log::ChangeOrder {
                    room: code(room),
                    excerpt,
                    undoes: 0,
                    kind: Some(change(edit)),
                })
            }
            Self::PlanFade { room, fade } => {
                Kind::PlanFade(log::PlanFade { room: code(room), fade: fade.map(Fade::to_wire) })
            }
        }
    }
}

impl Fade {
    fn to_wire(self) -> wire::Fade {
        wire::Fade {
            outgoing: entry(self.outgoing).0,
            incoming: entry(self.incoming).0,
            handover: Flicks::from_millis(self.handover_ms.into()).0,
            start: Flicks::from_millis(self.start_ms.into()).0,
            length: Flicks::from_millis(self.length_ms.into()).0,
            outgoing_peak: self.peaks[0],
            incoming_peak: self.peaks[1],
        }
    }
}

/// Turns the fuzzer's choice into a change of a room's order.
fn change(edit: &Edit) -> Change {
    match *edit {
        Edit::Start { seed, first, now } => {
            let plan = Some(log::ListPlan { selection: "library".into(), ..Default::default() });
            Change::StartList(log::StartList {
                plan,
                seed: (seed % 3).into(),
                first: item(first),
                now,
            })
        }
        Edit::Request { ref songs, next } => {
            Change::RequestSongs(log::RequestSongs { group: None, items: items(songs), next })
        }
        Edit::Fill { unplayable } => {
            Change::Fill(log::FillOrder { unplayable: unplayable.map_or(0, item) })
        }
        Edit::Play(at) => Change::Play(row(at)),
        Edit::Remove(at) => Change::Remove(row(at)),
        Edit::Move(at, before) => {
            let before = before.map(row).unwrap_or_default();
            Change::Move(log::MoveRow { row: row(at), before, unpin: false })
        }
        Edit::Next(at) => Change::Next(row(at)),
        Edit::Upvote(at, true) => Change::Upvote(row(at)),
        Edit::Upvote(at, false) => Change::WithdrawUpvote(row(at)),
        Edit::RemoveGroup(at) => Change::RemoveGroup(row(at)),
        Edit::Shuffle(seed) => Change::Shuffle((seed % 3).into()),
        Edit::EndList => Change::EndList(true),
        Edit::Restore(at) => Change::Restore(row(at)),
        Edit::UndoClear => Change::UndoClear(true),
        Edit::WithdrawVote => Change::WithdrawVote(true),
        Edit::UndoList => Change::UndoList(true),
    }
}

fn row(number: u8) -> String {
    if number.is_multiple_of(2) {
        format!("r{}", number / 2 % 16)
    } else {
        format!("l{}", item(number))
    }
}

fn item(song: u8) -> u32 {
    u32::from(song % SONGS) + 1
}

fn items(songs: &[u8]) -> Vec<u32> {
    songs.iter().copied().map(item).collect()
}
