//! The leader measures the tempo and timbre of songs that have a copy, one at a time, on a thread of low priority.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_media::{Decoder, Refusal};
use jam_proto::ids::TrackId;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::SetFeatures;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::v1::Track;
use jam_recommend::{Analyzer, Sound};
use jam_songs::blobs::Blobs;
use jam_world::{Cursor, File};

use crate::library::changes::{Changes, operation};

/// Between two songs.
const SONG_INTERVAL: Duration = Duration::from_secs(1);
/// Between two searches for songs.
const SEARCH_INTERVAL: Duration = Duration::from_secs(10);
const CHUNK_FRAMES: usize = 8192;

pub struct AnalyzeSongs {
    changes: Changes,
    blobs: Arc<Blobs>,
    /// The library's revision at the last search. A song that failed is tried again after the next change.
    searched: u64,
    pending: Vec<TrackId>,
}

impl AnalyzeSongs {
    pub fn new(changes: Changes, blobs: Arc<Blobs>) -> Self {
        Self { changes, blobs, searched: 0, pending: Vec::new() }
    }

    async fn analyze(&self, id: TrackId, track: Track) -> anyhow::Result<()> {
        let Some(file) = self.blobs.file(&id.into()).await else { return Ok(()) };
        let sound = self.changes.world.heavy(move || measure(file, &track)).await??;
        let features = sound.map(|sound| u64::from_le_bytes(sound.to_bytes()));
        let set = Kind::SetFeatures(SetFeatures { track: id.to_wire(), features });
        self.changes.propose(operation(None, set)).await?;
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
        } else if self.searched != state.library().revision() {
            self.searched = state.library().revision();
            self.pending =
                self.changes.compute(move || unanalyzed(&state)).await.unwrap_or_default();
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

/// Blocks.
fn measure(file: Arc<dyn File>, track: &Track) -> Result<Option<Sound>, Refusal> {
    let source = jam_media::source(Cursor::new(file), track.bytes);
    let mut decoder = Decoder::open(source, track.frames, track.sample_rate)?;
    // An intro is rarely typical of its song.
    decoder.seek(track.frames / 10);
    let (mut analyzer, mut chunk) =
        (Analyzer::new(track.sample_rate, 2), vec![0.0; 2 * CHUNK_FRAMES]);
    while !analyzer.is_full() {
        match decoder.read(&mut chunk) {
            0 => break,
            frames => analyzer.push(&chunk[..2 * frames]),
        }
    }
    Ok(analyzer.finish())
}
