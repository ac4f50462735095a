//! Resumes downloaded episodes, and saves how far they were heard.

use jam_listener::error::Failure;
use jam_listener::offline::positions::{FINISHED_MS, Positions};
use jam_listener::offline::store::Store;
use jam_proto::event::Entry;
use jam_proto::ids::EntryId;
use jam_proto::time::Flicks;

/// The most progress that a crash can lose.
const SAVE_EVERY_MS: u32 = 10_000;
/// Positions that are closer count as the same. So an episode that is only skipped keeps its
/// position, and the last step before the end counts as the end.
const MARGIN_MS: u32 = 2_000;

pub(super) struct Episodes {
    store: Store,
    positions: Positions,
    current: Option<Current>,
}

/// The episode that is the room's current entry.
struct Current {
    entry: EntryId,
    id: String,
    length_ms: u32,
    position_ms: u32,
    saved_ms: u32,
}

impl Episodes {
    pub fn new(store: &Store) -> Self {
        // Unreadable positions must not keep the music from playing.
        let positions = Positions::read(store).unwrap_or_default();
        Self { store: store.clone(), positions, current: None }
    }

    pub fn is_current(&self, entry: EntryId) -> bool {
        self.current.as_ref().is_some_and(|current| current.entry == entry)
    }

    /// Begins to follow an entry if it is an episode. Returns where it resumes, unless that is its
    /// start.
    pub fn open(&mut self, entry: &Entry, id: &str) -> Option<Flicks> {
        let saved_ms = self.positions.ms_of(id)?;
        let length_ms = millis(entry.length());
        let position_ms = if saved_ms < length_ms { saved_ms } else { 0 };

        let id = id.to_owned();
        self.current =
            Some(Current { entry: entry.id, id, length_ms, position_ms, saved_ms: position_ms });
        (position_ms > 0).then(|| Flicks::from_millis(position_ms.into()))
    }

    /// Notes the position in the current episode, and saves it at intervals.
    pub fn advance(&mut self, position: Flicks) -> Result<(), Failure> {
        let Some(current) = &mut self.current else { return Ok(()) };
        current.position_ms = millis(position);
        self.save_if_moved(SAVE_EVERY_MS)
    }

    /// Saves the last position, and stops following the episode.
    pub fn close(&mut self) -> Result<(), Failure> {
        let saved = self.save_if_moved(MARGIN_MS);
        self.current = None;
        saved
    }

    fn save_if_moved(&mut self, distance_ms: u32) -> Result<(), Failure> {
        let Some(current) = &mut self.current else { return Ok(()) };
        let is_at_end = current.position_ms.saturating_add(MARGIN_MS) >= current.length_ms;
        let position_ms = if is_at_end { FINISHED_MS } else { current.position_ms };
        if position_ms.abs_diff(current.saved_ms) < distance_ms {
            return Ok(());
        }

        current.saved_ms = position_ms;
        self.positions.save(&self.store, &current.id, position_ms)
    }
}

fn millis(time: Flicks) -> u32 {
    (time.as_nanos() / 1_000_000) as u32
}
