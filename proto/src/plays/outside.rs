//! Plays outside any room: those of downloads, and those that other apps report. They are kept
//! under [`RoomCode::OUTSIDE`].
//!
//! No shared clock orders them. So a device numbers its batches, and a report without a number
//! counts once within the song's length.

use super::{History, Play, Plays};
use crate::author::Author;
use crate::ids::RoomCode;

const DEFAULT_LEASE_SECS: u32 = 30 * 24 * 3600;
/// Senders whose last batch number is kept for a person. The one that reported longest ago goes
/// first.
const SENDERS_MAX: usize = 64;
/// A report without a number is compared with so many of the person's last ones.
const COMPARED_MAX: usize = 10_000;
/// Times are whole seconds and lengths are approximate, so a song on repeat may seem to begin so
/// much before its end.
const REPEAT_SLACK_SECS: u32 = 2;

/// A batch's sender and its number.
pub(crate) type BatchId = (u64, u64);

impl Plays {
    /// How long downloads play without contact; 0: without end.
    pub fn lease_secs(&self) -> u32 {
        self.lease_secs.unwrap_or(DEFAULT_LEASE_SECS)
    }

    pub(crate) fn set_lease(&mut self, secs: u32) {
        self.lease_secs = Some(secs);
    }

    /// Returns the plays that were new. Each gets an entry number of its own, so that reports do
    /// not merge those of two people.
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
            if batch.is_some_and(|batch| !history.accept(batch)) {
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
        self.describe(&RoomCode::OUTSIDE, "Downloads and apps", Author::default(), false);
        self.last_outside = entry;
        added
    }
}

impl History {
    /// Whether a batch is new. It is not from then on.
    fn accept(&mut self, (sender, number): BatchId) -> bool {
        if self.batches.iter().any(|last| last.0 == sender && last.1 >= number) {
            return false;
        }
        self.batches.retain(|last| last.0 != sender);
        self.batches.push((sender, number));
        if self.batches.len() > SENDERS_MAX {
            self.batches.remove(0);
        }
        true
    }

    fn overlaps(&self, new: &Play) -> bool {
        let within = (new.longest_ms / 1000).saturating_sub(REPEAT_SLACK_SECS).max(1);
        let mut last = self.plays.iter().rev().take(COMPARED_MAX).filter(|old| old.counts());
        last.any(|old| old.item == new.item && old.at_unix.abs_diff(new.at_unix) < within)
    }
}
