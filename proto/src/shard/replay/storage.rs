//! The replaced rules of stamps, sessions, Raft ids, tracks and snapshots.

use crate::author::Author;
use crate::convert::{self, Malformed, within_range};
use crate::event::Entry;
use crate::ids::{Origin, SessionId};
use crate::node_id;
use crate::phrase::Phrase;
use crate::replay::rules;
use crate::shard::erasures::Erasable;
use crate::shard::lifetimes::Lifetimes;
use crate::shard::sessions::{Session, Sessions};
use crate::shard::stamps::EpochStart;
use crate::shard::{Applied, Core, Outcome, Shard};
use crate::time::SharedTime;
use crate::wire::log::v1::{ClockEpoch, ShardSnapshot};
use crate::wire::v1::Track;

rules! {
    pub(in crate::shard) struct Rules;

    /// Any clock epoch was accepted.
    fn accepts_epoch(shard: &Shard, epoch: &ClockEpoch, term: u64) -> bool {
        ..GUARDED => true,
        _ => shard.accepts_epoch(epoch, term),
    }

    /// No jump was capped, and every jump counted towards expiry.
    fn epoch_start(shard: &Shard, epoch: &ClockEpoch) -> EpochStart {
        ..GUARDED => EpochStart { floor: within_range(epoch.floor), is_new: false },
        _ => shard.epoch_start(epoch),
    }

    /// A full table evicted the least recently used session, and the outcome did not say whether
    /// the session existed.
    fn open_session(
        sessions: &mut Sessions,
        id: SessionId,
        user: Author,
        origin: Option<Origin>,
        aged: SharedTime,
    ) -> Applied {
        ..GUARDED => sessions.open_unguarded(id, user, aged),
        _ => sessions.open(id, user, origin, aged).into(),
    }

    /// Raft ids were consecutive, and then contained only the node id.
    fn id_for_role(node_id: u64, lowest: u64, is_edge: bool) -> u64 {
        ..ENCODED_IDS => lowest,
        ..LIBRARY => node_id::id_for(node_id, lowest),
        _ => node_id::id_for_role(node_id, lowest, is_edge),
    }

    /// Tags could have any length.
    fn check_tags(track: &Track) -> Result<(), Malformed> {
        ..BOUNDED => Ok(()),
        _ => convert::check_tags(track),
    }

    /// Texts were stored only in English.
    fn stored_phrase(phrase: &Phrase) -> Vec<u8> {
        ..PHRASES => Vec::new(),
        _ => phrase.to_stored(),
    }

    /// The keys that a removed node knew stayed in use.
    fn retire_keys(shard: &mut Shard) {
        ..PRIVATE => (),
        _ => shard.retire_keys(),
    }

    /// Only deleted people, and playlists that their owners erased, were counted.
    fn count_erasure(shard: &mut Shard, before: &Erasable, outcome: &Outcome) {
        ..PRIVATE => (),
        _ => before.count(shard, outcome),
    }

    /// Every entry of a snapshot had its song.
    fn has_song_of_track(core: &Core, entry: &Entry) -> bool {
        ..BOUNDED => false,
        _ => core.has_song_of_track(entry),
    }

    /// Snapshots did not say when a room was used.
    fn read_lifetimes(snapshot: &ShardSnapshot) -> Result<Lifetimes, Malformed> {
        ..RULES => Ok(Lifetimes::default()),
        _ => Lifetimes::read(snapshot),
    }

    /// Snapshots lacked the sections that are written even when they are empty.
    fn drop_later_sections(snapshot: ShardSnapshot) -> ShardSnapshot {
        ..PEOPLE => ShardSnapshot { people: None, ..without_library(snapshot) },
        ..LIBRARY => without_library(snapshot),
        _ => snapshot,
    }
}

fn without_library(snapshot: ShardSnapshot) -> ShardSnapshot {
    ShardSnapshot { library: None, playlists: None, speakers: None, plays: None, ..snapshot }
}

impl Sessions {
    pub(in crate::shard) fn open_unguarded(
        &mut self,
        id: SessionId,
        user: impl Into<Author>,
        stamp: SharedTime,
    ) -> Applied {
        if self.user(&id).is_none() {
            if self.is_full() {
                self.close_oldest();
            }
            self.insert(id, Session { user: user.into(), origin: None, used: stamp, last: None });
        }
        Applied::only(Outcome::SessionOpened { existed: None })
    }
}
