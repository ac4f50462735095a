//! Measures how long each entry was heard, and saves that as it goes, so that a crash loses no
//! play.

use std::fs::File;
use std::time::Duration;

use jam_audio::{PlayerState, PlayerStatus};
use jam_listener::error::Failure;
use jam_listener::offline::ledger::{Heard, Ledger, now_unix};
use jam_listener::offline::store::Store;
use jam_proto::ids::EntryId;
use jam_proto::wire::v1::ReportedPlay;
use tokio::time::Instant;

/// This divides the time after which a play counts, so a play is saved as soon as it counts.
const SAVE_EVERY_MS: u32 = 10_000;
/// At most this much of the time between two steps counts as heard. After a longer gap, the process
/// may have been stopped.
const STEP_MAX: Duration = Duration::from_secs(1);

pub(super) struct PlayCounter {
    store: Store,
    current: Option<CurrentPlay>,
    stepped_at: Instant,
    /// The ledger holds back open plays until this file is closed.
    _playing: File,
}

struct CurrentPlay {
    entry: EntryId,
    heard: Heard,
}

impl PlayCounter {
    pub fn new(store: &Store) -> Result<Self, Failure> {
        let _playing = Ledger::hold_open_plays(store)?;
        Ok(Self { store: store.clone(), current: None, stepped_at: Instant::now(), _playing })
    }

    /// Adds the time since the last step to the current play. `song` is the library id of the
    /// current entry, or `None` while the player is muted.
    pub fn step(&mut self, status: &PlayerStatus, song: Option<&str>) -> Result<(), Failure> {
        let passed = std::mem::replace(&mut self.stepped_at, Instant::now()).elapsed();
        if self.current.as_ref().map(|current| current.entry) != status.entry {
            self.close()?;
        }

        if status.state != PlayerState::Playing || status.trouble.is_some() {
            return Ok(());
        }
        let Some((entry, song)) = status.entry.zip(song) else { return Ok(()) };
        let CurrentPlay { heard, .. } = self.current.get_or_insert_with(|| {
            let play = ReportedPlay { id: song.to_owned(), at_unix: now_unix(), heard_ms: 0 };
            CurrentPlay { entry, heard: Heard { serial: rand::random(), is_open: true, play } }
        });

        let before = heard.play.heard_ms;
        heard.play.heard_ms = before.saturating_add(passed.min(STEP_MAX).as_millis() as u32);
        if heard.play.heard_ms / SAVE_EVERY_MS > before / SAVE_EVERY_MS {
            Ledger::note(&self.store, heard)?;
        }
        Ok(())
    }

    /// Ends the current play.
    pub fn close(&mut self) -> Result<(), Failure> {
        match self.current.take() {
            Some(CurrentPlay { heard, .. }) if heard.play.heard_ms > 0 => {
                Ledger::note(&self.store, &Heard { is_open: false, ..heard })
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::plays::COUNTS_AFTER_MS;

    use super::*;

    const STEP: Duration = Duration::from_millis(250);

    async fn listen(counter: &mut PlayCounter, song: Option<&str>, secs: u32) {
        let entry = Some(EntryId(1));
        let status = PlayerStatus { state: PlayerState::Playing, entry, ..PlayerStatus::default() };
        for _ in 0..4 * secs {
            tokio::time::sleep(STEP).await;
            counter.step(&status, song).expect("the play is saved");
        }
    }

    /// How long each play in the ledger was heard.
    fn saved_ms(store: &Store) -> Vec<u64> {
        let ledger = serde_json::to_value(Ledger::read(store).expect("a ledger")).expect("JSON");
        let plays = ledger["waiting"].as_array().expect("a list").iter();
        plays.map(|heard| heard["play"]["heard_ms"].as_u64().expect("a number")).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn an_offline_play_is_saved_once_and_as_soon_as_it_counts() {
        let folder = tempfile::tempdir().expect("a folder");
        let store = Store::create(folder.path()).expect("a store");
        let mut counter = PlayCounter::new(&store).expect("a counter");
        listen(&mut counter, Some("song-1"), 30).await;
        assert_eq!(saved_ms(&store), [COUNTS_AFTER_MS]);

        // The player is muted for a while.
        listen(&mut counter, None, 20).await;
        listen(&mut counter, Some("song-1"), 5).await;
        counter.close().expect("the play is saved");
        assert_eq!(saved_ms(&store), [35_000]);
    }
}
