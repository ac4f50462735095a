//! The lookup of missing lyrics: the operator's switch, and the songs that are not looked up again.
//! The lyrics that were found are blobs of their tracks, like [any others](super::lyrics).

use imbl::{OrdSet, Vector};

use super::export::Field;
use super::{Feature, TrackTable, Upkeep, lyrics};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::TrackId;
use crate::library::LOOKED_UP_LYRICS;
use crate::limits::TRACKS_MAX;
use crate::shard::answers::Proposal;
use crate::shard::{Applied, Core};
use crate::wire::log::v1 as log;
use log::change_lyrics_lookup::Kind;

const LRCLIB_URL: &str = "https://lrclib.net";
/// Beyond this many misses, the oldest is forgotten. They take 800 kB of a snapshot.
const MISSES_MAX: usize = 100_000;

/// The settings of the lookup, and what it remembers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LyricsLookup {
    is_enabled: bool,
    /// Empty for LRCLIB itself.
    url: String,
    /// The keys of the queries that found nothing. A song whose tags are corrected has a new key.
    misses: OrdSet<u64>,
    misses_oldest_first: Vector<u64>,
    /// The tracks whose lyrics were wrong. They outlive the track, which has the same id when its
    /// file is copied again.
    removed: OrdSet<TrackId>,
}

impl Feature for LyricsLookup {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        snapshot.lyrics_lookup = (*self != Self::default()).then(|| log::LyricsLookupSnapshot {
            is_enabled: self.is_enabled,
            url: self.url.clone(),
            misses: self.misses_oldest_first.iter().copied().collect(),
            removed: self.removed.iter().map(|track| track.to_wire()).collect(),
        });
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        let Some(stored) = &snapshot.lyrics_lookup else { return Ok(()) };
        self.is_enabled = stored.is_enabled;
        self.url.clone_from(&stored.url);

        for key in &stored.misses {
            self.record_miss(*key);
        }
        for track in &stored.removed {
            self.removed.insert(TrackId::from_wire(track)?);
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, _: &Author, _: &Author, _: &mut Upkeep<'_>) {}

    fn export(&self, _: &Core, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl LyricsLookup {
    /// Whether an operator has turned the lookup on.
    pub fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    /// The address of the service, without a slash at its end.
    pub fn url(&self) -> &str {
        if self.url.is_empty() { LRCLIB_URL } else { &self.url }
    }

    /// Whether the query with this key has found nothing.
    pub fn has_missed(&self, key: u64) -> bool {
        self.misses.contains(&key)
    }

    /// Whether an operator has removed the lyrics that were found for a track.
    pub fn is_removed(&self, track: TrackId) -> bool {
        self.removed.contains(&track)
    }

    /// Applies an operator's change, or a miss that the leader reports.
    pub(in crate::shard) fn apply(
        &mut self,
        table: TrackTable<'_>,
        change: &log::ChangeLyricsLookup,
        proposal: Proposal<'_>,
    ) -> Result<(), Rejection> {
        if proposal.caller.is_some() && !proposal.sender.operates {
            return Err(Denial::NeedsOperator.into());
        }

        match change.kind.as_ref().ok_or(Malformed::Missing("the change of the lookup"))? {
            Kind::Configure(configure) => {
                self.is_enabled = configure.is_enabled;
                if !configure.url.is_empty() {
                    self.url.clone_from(&configure.url);
                }
            }
            Kind::Miss(key) => self.record_miss(*key),
            Kind::Remove(track) => {
                if self.removed.len() >= TRACKS_MAX {
                    return Err(Denial::Full("removed lyrics", TRACKS_MAX).into());
                }

                let track = drop_found(table, track, proposal.applied)?;
                self.removed.insert(track);
            }
            Kind::Retry(retry) => {
                let track = drop_found(table, &retry.track, proposal.applied)?;
                self.removed.remove(&track);
                if let Some(key) = retry.miss {
                    self.misses.remove(&key);
                    self.misses_oldest_first.retain(|other| *other != key);
                }
            }
        }
        Ok(())
    }

    /// Whether a change would bring removed lyrics back, as an answer that was under way does.
    pub(in crate::shard) fn forbids(&self, set: &log::SetLyrics) -> bool {
        set.name == LOOKED_UP_LYRICS
            && TrackId::from_wire(&set.track).is_ok_and(|track| self.is_removed(track))
    }

    fn record_miss(&mut self, key: u64) {
        if self.misses.insert(key).is_none() {
            self.misses_oldest_first.push_back(key);
        }

        if self.misses.len() > MISSES_MAX
            && let Some(oldest) = self.misses_oldest_first.pop_front()
        {
            self.misses.remove(&oldest);
        }
    }
}

/// Drops the lyrics that were found for a track, if it has any. Returns the track's id.
fn drop_found(
    table: TrackTable<'_>,
    track: &[u8],
    applied: &mut Applied,
) -> Result<TrackId, Malformed> {
    let name = LOOKED_UP_LYRICS.to_owned();
    let set = log::SetLyrics { track: track.to_vec(), name, ..log::SetLyrics::default() };
    applied.gone.extend(lyrics::set_lyrics(table, &set)?.gone);
    Ok(TrackId::from_wire(track)?)
}
