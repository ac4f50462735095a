//! The bytes of one file, both in the page cache, which processes see, and on the platter, which
//! survives a power cut.
//!
//! A power cut keeps the unsynced writes, drops them, or tears them. Tearing keeps any subset of
//! the earlier writes, and any sectors of the last one. The new length may also survive without its
//! bytes. Linux's file systems are known to do all of this.

use std::time::SystemTime;

use crate::history::seed::Stream;

/// The unit that a disk writes atomically. A power cut tears a write at sector boundaries.
pub(super) const SECTOR_BYTES: usize = 512;

/// The bytes and the modification time of a file.
#[derive(Debug)]
pub(super) struct Content {
    /// What a process reads.
    pub(super) cached: Vec<u8>,
    durable: Vec<u8>,
    unsynced: Vec<Change>,
    /// A failed sync has abandoned writes. Linux marks such pages clean, and never writes them.
    has_abandoned_writes: bool,
    pub(super) modified: SystemTime,
    durable_modified: SystemTime,
}

#[derive(Debug)]
enum Change {
    Write {
        offset: usize,
        bytes: Vec<u8>,
        /// The power failed during this write.
        is_interrupted: bool,
    },
    /// The file was truncated to zero bytes.
    Truncate,
}

/// What a power cut did to a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PowerCutEffect {
    /// The file had no unsynced changes.
    Unaffected,
    /// All unsynced changes survived.
    Kept,
    /// All unsynced changes were lost.
    Dropped,
    /// A random part of the unsynced changes survived.
    Torn,
}

impl Content {
    pub(super) fn new(modified: SystemTime) -> Self {
        Self {
            cached: Vec::new(),
            durable: Vec::new(),
            unsynced: Vec::new(),
            has_abandoned_writes: false,
            modified,
            durable_modified: modified,
        }
    }

    /// Writes to the cache. `is_interrupted` means that the power fails during this write.
    pub(super) fn write(
        &mut self,
        offset: usize,
        bytes: &[u8],
        modified: SystemTime,
        is_interrupted: bool,
    ) {
        write_at(&mut self.cached, offset, bytes);
        self.unsynced.push(Change::Write { offset, bytes: bytes.to_vec(), is_interrupted });
        self.modified = modified;
    }

    /// Truncates the cached file to zero bytes.
    pub(super) fn truncate(&mut self, modified: SystemTime) {
        self.cached.clear();
        self.unsynced.push(Change::Truncate);
        self.modified = modified;
    }

    /// Durably replaces all bytes.
    pub(super) fn replace(&mut self, bytes: &[u8]) {
        self.cached = bytes.to_vec();
        self.durable = bytes.to_vec();
        self.unsynced.clear();
    }

    /// Makes the bytes and the length durable. `fdatasync` writes the length too, because the bytes
    /// could not be read without it.
    pub(super) fn sync_data(&mut self) {
        for change in self.unsynced.drain(..) {
            match change {
                Change::Write { offset, bytes, .. } => write_at(&mut self.durable, offset, &bytes),
                Change::Truncate => self.durable.clear(),
            }
        }
    }

    /// Makes the bytes, the length and the modification time durable.
    pub(super) fn sync_all(&mut self) {
        self.sync_data();
        self.durable_modified = self.modified;
    }

    /// Handles a failed sync, which may abandon the unsynced changes. A later sync then succeeds
    /// without writing them.
    pub(super) fn sync_failed(&mut self, draws: &mut Stream) {
        if !self.unsynced.is_empty() && draws.one_in(2) {
            self.unsynced.clear();
            self.has_abandoned_writes = true;
        }
    }

    pub(super) fn unsynced_changes(&self) -> usize {
        self.unsynced.len()
    }

    /// Keeps the durable bytes, and draws which of the unsynced changes survive.
    pub(super) fn cut_power(&mut self, draws: &mut Stream) -> PowerCutEffect {
        if self.modified != self.durable_modified && draws.one_in(2) {
            self.modified = self.durable_modified;
        }
        self.durable_modified = self.modified;

        if self.unsynced.is_empty() {
            if std::mem::take(&mut self.has_abandoned_writes) {
                self.cached.clone_from(&self.durable);
                return PowerCutEffect::Dropped;
            }
            return PowerCutEffect::Unaffected;
        }

        let was_interrupted =
            matches!(self.unsynced.last(), Some(Change::Write { is_interrupted: true, .. }));
        let effect = match draws.below(3) {
            0 => PowerCutEffect::Dropped,
            1 if !was_interrupted => PowerCutEffect::Kept,
            _ => PowerCutEffect::Torn,
        };

        let cached_length = self.cached.len();
        match effect {
            PowerCutEffect::Dropped => self.unsynced.clear(),
            PowerCutEffect::Torn => self.tear(draws),
            PowerCutEffect::Kept | PowerCutEffect::Unaffected => {}
        }
        self.sync_data();

        // The length is metadata and may have been written before the bytes, which are then zeros.
        if effect != PowerCutEffect::Kept && self.durable.len() < cached_length && draws.one_in(4) {
            self.durable.resize(cached_length, 0);
        }

        self.has_abandoned_writes = false;
        self.cached.clone_from(&self.durable);
        effect
    }

    /// Reduces the unsynced changes to a random part, because the cache is written back in any
    /// order. Each earlier change survives whole or not at all, and the last one sector by sector.
    fn tear(&mut self, draws: &mut Stream) {
        let last = self.unsynced.pop();
        self.unsynced.retain(|_| draws.one_in(2));
        let Some(Change::Write { offset, bytes, .. }) = last else { return };

        // Either a prefix of the sectors survives, or a random subset.
        let keeps_prefix = draws.one_in(2);
        let first_sector = offset / SECTOR_BYTES;
        let sectors = (offset + bytes.len()).div_ceil(SECTOR_BYTES) - first_sector;
        let prefix_end = first_sector + draws.below(sectors as u64 + 1) as usize;

        let mut start = 0;
        while start < bytes.len() {
            let sector = (offset + start) / SECTOR_BYTES;
            let end = ((sector + 1) * SECTOR_BYTES - offset).min(bytes.len());
            let survives = if keeps_prefix { sector < prefix_end } else { draws.one_in(2) };
            if survives {
                self.unsynced.push(Change::Write {
                    offset: offset + start,
                    bytes: bytes[start..end].to_vec(),
                    is_interrupted: false,
                });
            }
            start = end;
        }
    }

    /// Flips some bits of a random byte on the platter and in the cache, and returns its offset.
    /// Returns `None` if the file has no durable bytes.
    pub(super) fn flip_byte(&mut self, draws: &mut Stream) -> Option<usize> {
        let position = draws.below(self.durable.len() as u64) as usize;
        let mask = draws.within(1..=255) as u8;
        *self.durable.get_mut(position)? ^= mask;

        // An unsynced change hides the corrupt byte from readers, and will overwrite it.
        let is_hidden = self.unsynced.iter().any(|change| match change {
            Change::Write { offset, bytes, .. } => {
                (*offset..offset + bytes.len()).contains(&position)
            }
            Change::Truncate => true,
        });
        if !is_hidden && let Some(byte) = self.cached.get_mut(position) {
            *byte ^= mask;
        }
        Some(position)
    }
}

/// Copies `bytes` into `file`, which is first extended with zeros if it is too short.
fn write_at(file: &mut Vec<u8>, offset: usize, bytes: &[u8]) {
    let end = offset + bytes.len();
    if file.len() < end {
        file.resize(end, 0);
    }
    file[offset..end].copy_from_slice(bytes);
}
