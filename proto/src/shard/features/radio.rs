//! Recommendations: radios, autoplay, mixes and audio features.

mod mixes;
mod picks;

use super::export::Field;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::convert::Malformed;
use crate::ids::RoomCode;
use crate::level::FeatureLevel;
use crate::library::radio::Radio;
use crate::shard::{Applied, Shard};
use crate::wire::log::v1 as log;

#[derive(Clone, Copy)]
pub(in crate::shard) enum Change<'a> {
    Pick(&'a log::PickSong),
    StoreMixes(&'a log::StoreMixes),
    SetAudioFeatures(&'a log::SetFeatures),
}

impl Feature for Radio {
    type Change<'a> = Change<'a>;

    const STORED_SINCE: FeatureLevel = FeatureLevel::LIBRARY;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match change {
            Change::Pick(_) | Change::StoreMixes(_) | Change::SetAudioFeatures(_) => {
                FeatureLevel::LIBRARY
            }
        }
    }

    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        let times = proposal.times;
        proposal.answer_once(shard, |shard, sender, applied| match change {
            Change::Pick(pick) => shard.pick_song(pick, sender, times, applied),
            Change::StoreMixes(store) => shard.library.radio.store_mixes(store, sender),
            Change::SetAudioFeatures(set) => mixes::set_audio_features(&mut shard.library, set),
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            library.radio = shard.library.radio.to_wire();
        }
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        let Some(library) = &snapshot.library else { return Ok(()) };
        shard.library.radio = Self::from_wire(library.radio.as_ref())?;
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        shard.library.radio.rename(was, now);
    }

    fn remove_room(shard: &mut Shard, code: &RoomCode) {
        shard.library.radio.rooms.remove(code);
    }

    /// The node exports mixes and skips as its API shows them.
    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}
