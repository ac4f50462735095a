//! The leader measures the tempo and timbre of songs that have a copy, one at a time, on a thread
//! of low priority.
//!
//! That costs about as much as copying the song. A list copies half an hour of music at once, so
//! each of its songs is analyzed only when it starts to play or leaves the queue.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_media::{Decoder, Refusal};
use jam_proto::ids::TrackId;
use jam_proto::order::RowId;
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::SetFeatures;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::v1::Track;
use jam_recommend::{Analyzer, Sound};
use jam_songs::blobs::Blobs;
use jam_world::{Cursor, File};

use crate::changes::{Changes, NO_CALLER, operation};

/// The pause between two songs.
const SONG_INTERVAL: Duration = Duration::from_secs(1);
/// The pause between two searches for songs.
const SEARCH_INTERVAL: Duration = Duration::from_secs(10);
const CHUNK_FRAMES: usize = 8192;

pub struct AnalyzeSongs {
    changes: Changes,
    blobs: Arc<Blobs>,
    /// The library's revision at the last search. A song that failed is tried again after the next
    /// change.
    searched: u64,
    pending: Vec<TrackId>,
    /// Songs that a list has queued ahead.
    postponed: Vec<TrackId>,
}

impl AnalyzeSongs {
    pub fn new(changes: Changes, blobs: Arc<Blobs>) -> Self {
        Self { changes, blobs, searched: 0, pending: Vec::new(), postponed: Vec::new() }
    }

    /// Sorts the songs that lack an analysis into pending and postponed ones.
    async fn search(&mut self, state: Shard, now: SharedTime) {
        let revision = state.library().revision();
        let has_changed = self.searched != revision;
        if !has_changed && self.postponed.is_empty() {
            return;
        }
        self.searched = revision;

        let postponed = std::mem::take(&mut self.postponed);
        let search = move || -> (Vec<TrackId>, Vec<TrackId>) {
            let songs = if has_changed { unanalyzed(&state) } else { postponed };
            let ahead = queued_ahead(&state, now);
            songs.into_iter().partition(|song| ahead.contains(song))
        };
        // If the search fails, the next change of the library starts another.
        let (postponed, pending) = self.changes.compute(search).await.unwrap_or_default();
        self.postponed = postponed;
        self.pending = pending;
    }

    async fn analyze(&self, id: TrackId, track: Track) -> anyhow::Result<()> {
        let Some(file) = self.blobs.file(&id.into()).await else { return Ok(()) };
        let sound = self.changes.world.heavy(move || measure(file, &track)).await??;

        let features = sound.map(|sound| u64::from_le_bytes(sound.to_bytes()));
        let set = Kind::SetFeatures(SetFeatures { track: id.to_wire(), features });
        self.changes.propose(operation(NO_CALLER, set)).await?;
        tracing::debug!(song = %id, tempo_bpm = ?sound.and_then(Sound::tempo_bpm), "analyzed a song");
        Ok(())
    }
}

impl Job for AnalyzeSongs {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        if self.pending.is_empty() { SEARCH_INTERVAL } else { SONG_INTERVAL }
    }

    async fn run(&mut self, leader: &Leader) {
        let state = leader.group.read(Shard::clone);
        if let Some(id) = self.pending.pop() {
            let Some(track) = state.track(&id).cloned() else { return };
            if let Err(error) = self.analyze(id, track).await {
                tracing::debug!(song = %id, %error, "could not analyze a song");
            }
        } else {
            self.search(state, leader.clock.now()).await;
        }
    }
}

fn unanalyzed(state: &Shard) -> Vec<TrackId> {
    let library = state.library();
    let due = library.copies().filter(|(_, item)| {
        !item.is_hidden && !library.radio().is_analyzed(item.id) && !library.is_spoken(item.id)
    });
    let mut tracks: Vec<TrackId> = due.map(|(track, _)| track).collect();
    tracks.dedup();
    tracks
}

/// The songs of lists that wait in a queue, unless they are also the current song of such a room.
fn queued_ahead(state: &Shard, now: SharedTime) -> BTreeSet<TrackId> {
    let mut ahead = BTreeSet::new();
    let mut current = BTreeSet::new();
    for code in state.orders().ordered_rooms(state.core()) {
        let Some(room) = state.room(code) else { continue };
        let Some(order) = state.orders().stored_order(code) else { continue };
        let queue = room.queue_at(now.max(room.last_effective()));
        let Some((first, waiting)) = queue.split_first() else { continue };

        current.insert(first.track);
        for entry in waiting {
            if matches!(order.row_of(entry.id), Some(RowId::List(_))) {
                ahead.insert(entry.track);
            }
        }
    }
    &ahead - &current
}

/// Decodes a song until the analyzer has enough of it. This blocks.
fn measure(file: Arc<dyn File>, track: &Track) -> Result<Option<Sound>, Refusal> {
    let source = jam_media::source(Cursor::new(file), track.bytes);
    let mut decoder = Decoder::open(source, track.frames, track.sample_rate)?;
    // An intro is rarely typical of its song.
    decoder.seek(track.frames / 10);

    // The decoder yields stereo frames.
    let mut analyzer = Analyzer::new(track.sample_rate, 2);
    let mut chunk = vec![0.0; 2 * CHUNK_FRAMES];
    while !analyzer.is_full() {
        match decoder.read(&mut chunk) {
            0 => break,
            frames => analyzer.push(&chunk[..2 * frames]),
        }
    }
    Ok(analyzer.finish())
}
