//! Plays outside any room: those of downloads, and those that other apps report. They are kept
//! under [`RoomCode::OUTSIDE`].
//!
//! No shared clock orders them. So a device numbers its batches, and a report without a number
//! counts once within the song's length.

use super::{BatchId, History, Play, Plays};
use crate::author::Author;
use crate::ids::RoomCode;

/// The senders whose last batch number is stored for a person. The one that reported longest ago is
/// dropped first.
const SENDERS_MAX: usize = 64;
/// The number of a person's latest plays with which a report without a batch number is compared.
const COMPARED_MAX: usize = 10_000;
/// Times are whole seconds and lengths are approximate, so a song on repeat may seem to restart
/// this long before its end.
const REPEAT_SLACK_SECS: u32 = 2;

impl Plays {
    /// How long downloads play without contact to the cluster. 0 means that there is no limit,
    /// as it is until an operator sets one.
    pub fn lease_secs(&self) -> u32 {
        self.lease_secs.unwrap_or(0)
    }

    pub(crate) fn set_lease(&mut self, secs: u32) {
        self.lease_secs = Some(secs);
    }

    /// Records plays outside any room, and returns those that were new. Each gets an entry number
    /// of its own, so that reports do not merge the plays of two people.
    pub(crate) fn add_outside(
        &mut self,
        key: &Author,
        batch: Option<BatchId>,
        plays: Vec<Play>,
        now_ms: i64,
    ) -> Vec<Play> {
        let mut entry = self.last_outside;
        let mut added = Vec::new();

        self.edit(&RoomCode::OUTSIDE, key, |history| {
            if let Some(batch) = batch
                && !history.accept(batch)
            {
                return;
            }

            // Retention reads from this when a history was last used.
            history.covered = std::iter::once(now_ms..now_ms).collect();

            for play in plays {
                if batch.is_some() || !history.overlaps(&play) {
                    entry += 1;
                    history.plays.push(Play { entry, ..play });
                    added.push(play);
                }
            }
        });

        self.describe_ownerless(&RoomCode::OUTSIDE, "Downloads and apps");
        self.last_outside = entry;
        added
    }
}

impl History {
    /// Records a batch as received. Returns false if it, or a later one of its sender, was received
    /// before.
    fn accept(&mut self, batch: BatchId) -> bool {
        if self
            .batches
            .iter()
            .any(|last| last.sender == batch.sender && last.number >= batch.number)
        {
            return false;
        }

        self.batches.retain(|last| last.sender != batch.sender);
        self.batches.push(batch);
        if self.batches.len() > SENDERS_MAX {
            self.batches.remove(0);
        }
        true
    }

    /// Whether a recent play of the same song began less than the song's length before or after
    /// this one.
    fn overlaps(&self, new: &Play) -> bool {
        let within_secs = (new.longest_ms / 1000).saturating_sub(REPEAT_SLACK_SECS).max(1);
        let mut recent = self.plays.iter().rev().take(COMPARED_MAX).filter(|old| old.counts());
        recent.any(|old| old.item == new.item && old.at_unix.abs_diff(new.at_unix) < within_secs)
    }
}
