//! Makes renditions: songs in Opus at lower bitrates, for poor lines. The leader makes them, one song at a time, on a
//! thread of low priority; a majority holds them before the log says so, and each other node fetches them like songs.
//!
//! What every node has lost is made again. It may turn out as other bytes, so the log is told once more.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use jam_media::Refusal;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::limits::DERIVED_MAX;
use jam_proto::quality::Quality;
use jam_proto::shard::{Outcome, Shard};
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{LibraryChange, SetDerived, SetLyrics};
use jam_proto::wire::v1::{Derived, Track};
use jam_world::{Cursor, File, World};
use tokio::time::{Instant, sleep};

use crate::disk::temp_file::TempFile;
use crate::group::shard::Group;
use crate::songs::blobs::{Blobs, SongError, has_hash};
use crate::songs::packs::{is_rendition, pack_tail};
use crate::songs::queued::soonest_first;
use crate::time::leader_jobs::{Job, Leader, Needs};

/// Between two looks for a song to render.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// With many rooms, searches that find nothing take at most 2 % of a core.
const IDLE_FACTOR: u32 = 50;
/// After a song could not be rendered: it is not here yet, the disk is full, no majority takes it.
const RETRY_AFTER: Duration = Duration::from_secs(20);
/// After the log refused what was made of a song. Another build may lead by then.
const REFUSED_RETRY_AFTER: Duration = Duration::from_secs(24 * 3600);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// A rendition that is not clearly smaller than the original is of no use: parts of a hundred.
const WORTH_PERCENT: u64 = 85;

/// Renders songs.
pub struct Rendering {
    /// The log.
    pub group: Group,
    /// The songs.
    pub blobs: Arc<Blobs>,
    /// The machine.
    pub world: World,
    /// The bitrates, in kbit/s.
    pub ladder: Vec<u32>,
    /// Songs that failed, and when each is tried again.
    pub passed_over: Vec<(TrackId, Instant)>,
}

/// Why a song was not rendered.
#[derive(Debug, thiserror::Error)]
enum Failure {
    /// The song itself can't be rendered.
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error("its copy here is damaged; it is repaired first")]
    Damaged,
    #[error(transparent)]
    Disk(#[from] io::Error),
    #[error(transparent)]
    Songs(#[from] SongError),
    #[error("the log did not accept them: {0}")]
    Log(String),
    /// It would say so again.
    #[error("the log refuses the renditions, which is a bug; the song stays as it is")]
    NotTaken,
}

impl Job for Rendering {
    const NEEDS: Needs = Needs::Lease;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    async fn run(&mut self, _: &Leader) {
        self.passed_over.retain(|(_, until)| *until > Instant::now());
        let Some(track) = self.next().await else { return };
        let Ok(id) = TrackId::from_wire(&track.id) else { return };
        let began = Instant::now();
        match self.render(id, track).await {
            Ok(count) => {
                let took_ms = began.elapsed().as_millis() as u64;
                tracing::info!(song = %id, renditions = count, took_ms, "transcoded a song");
            }
            Err(error) => {
                let again_in = match error {
                    Failure::NotTaken => REFUSED_RETRY_AFTER,
                    _ => RETRY_AFTER,
                };
                // After a restore without songs, this is true of every queued one until it is copied again or marked as lost.
                if matches!(error, Failure::Songs(SongError::NotHere(_))) {
                    tracing::debug!(song = %id, ?again_in, "a song to transcode is not here yet");
                } else {
                    tracing::warn!(song = %id, %error, ?again_in, "could not transcode a song");
                }
                self.passed_over.push((id, Instant::now() + again_in));
            }
        }
    }
}

impl Rendering {
    /// The song without renditions that plays soonest, or one of which every node has lost what was made. Songs that no room has
    /// queued are not rendered: a large library would take days and double in size. A song that is lost itself can't be rendered.
    async fn next(&self) -> Option<Track> {
        let (lost, shard) = (self.blobs.lost(), self.group.read(Shard::clone));
        let renders = !self.ladder.is_empty() && shard.unrendered().next().is_some();
        if !renders && lost.is_empty() {
            return None;
        }
        let (passed_over, clock) = (self.passed_over.clone(), self.world.clock.clone());
        let find = move || {
            let began_ns = clock.processor_ns();
            let is_due = |id: &TrackId| {
                !shard.is_lost(id) && passed_over.iter().all(|(passed, _)| passed != id)
            };
            let queued = if renders { soonest_first(&shard) } else { Vec::new() };
            let unrendered = queued
                .into_iter()
                .find(|id| shard.track(id).is_some_and(|it| !it.rendered) && is_due(id));
            let again = || lost.iter().find_map(|blob| shard.made_of(blob).filter(is_due));
            let track = unrendered.or_else(again).and_then(|id| shard.track(&id).cloned());
            (track, Duration::from_nanos(clock.processor_ns().abs_diff(began_ns)))
        };
        let (track, took) = self.world.blocking(find).await.ok()?;
        if track.is_none() {
            sleep(took * IDLE_FACTOR).await;
        }
        track
    }

    /// How many renditions there are now.
    async fn render(&self, id: TrackId, track: Track) -> Result<usize, Failure> {
        // What was found in the song stays as it is, and what was rendered too where this node renders nothing.
        let lost = self.blobs.lost();
        let stays = |one: &Derived| {
            let is_here = ContentHash::from_wire(&one.id).is_ok_and(|hash| !lost.contains(&hash));
            // A lost cover that came from a folder is not found again in the song.
            is_here && (!is_rendition(one) || self.ladder.is_empty())
        };
        for one in &track.derived {
            if one.is_lyrics() && !stays(one) {
                self.drop_lyrics(id, one.name.clone()).await?;
            }
        }
        let mut derived = track.derived.clone();
        derived.retain(stays);
        let found = self.found_again(id, &track, &lost).await?;
        derived.retain(|one| found.iter().all(|again| again.name != one.name));
        derived.extend(found);
        let kbps = fitting(self.worth_it(&track), derived.len());
        let made = match kbps.is_empty() {
            true => Vec::new(),
            false => match self.make(id, track, kbps).await {
                Err(Failure::Refused(why)) if !matches!(why, Refusal::Unreadable(_)) => {
                    tracing::warn!(song = %id, %why, "a song can't be transcoded; it stays as it is");
                    Vec::new()
                }
                made => made?,
            },
        };
        self.blobs.spread(&made).await?;
        let count = made.len();
        derived.extend(made);
        let op = Op::SetDerived(SetDerived { track: id.to_wire(), derived });
        match self.group.propose(op, PROPOSE_TIMEOUT).await {
            Ok(Outcome::Track(_)) => Ok(count),
            Ok(Outcome::Nothing) if self.group.read(|shard| shard.track(&id).is_some()) => {
                Err(Failure::NotTaken)
            }
            // The song was forgotten meanwhile.
            Ok(Outcome::Nothing) => Ok(count),
            Ok(other) => Err(Failure::Log(format!("{other:?}"))),
            Err(error) => Err(Failure::Log(error.to_string())),
        }
    }

    /// Lyrics that every node has lost can't be made from the song, and `SetDerived` leaves them alone.
    async fn drop_lyrics(&self, id: TrackId, name: String) -> Result<(), Failure> {
        let set = SetLyrics { track: id.to_wire(), name, ..SetLyrics::default() };
        let change = LibraryChange { caller: None, kind: Some(Kind::SetLyrics(set)) };
        let proposed = self.group.propose(Op::Library(Box::new(change)), PROPOSE_TIMEOUT).await;
        proposed.map(drop).map_err(|error| Failure::Log(error.to_string()))
    }

    /// The bitrates that are clearly smaller than the original.
    fn worth_it(&self, track: &Track) -> Vec<u32> {
        let bits = u128::from(track.bytes) * 8 * u128::from(track.sample_rate);
        let original = u64::try_from(bits / u128::from(track.frames.max(1))).unwrap_or(u64::MAX);
        let worth = |kbps: &u32| u64::from(*kbps) * 1000 * 100 <= original * WORTH_PERCENT;
        self.ladder.iter().copied().filter(worth).collect()
    }

    /// The cover and the waveform, if every node has lost them: from the original, as at first.
    async fn found_again(
        &self,
        id: TrackId,
        track: &Track,
        lost: &[ContentHash],
    ) -> Result<Vec<Derived>, Failure> {
        let is_lost = |one: &Derived| {
            let hash = ContentHash::from_wire(&one.id);
            !is_rendition(one) && hash.is_ok_and(|hash| lost.contains(&hash))
        };
        if !track.derived.iter().any(is_lost) {
            return Ok(Vec::new());
        }
        let found = self.blobs.find_again(id, track).await?;
        self.blobs.spread(&found).await?;
        Ok(found)
    }

    async fn make(
        &self,
        id: TrackId,
        track: Track,
        kbps: Vec<u32>,
    ) -> Result<Vec<Derived>, Failure> {
        let hash = id.into();
        let file = self.blobs.file(&hash).await.ok_or(SongError::NotHere(hash))?;
        // Who needs the room more goes first.
        let _promise = self.blobs.promise(track.bytes)?;
        let (blobs, ladder) = (self.blobs.clone(), kbps.clone());
        let encode = move || match encode(&blobs, file.clone(), &track, &ladder) {
            // Unless that is not what was taken.
            Err(Failure::Refused(_)) if !has_hash(&file, &id.into())? => Err(Failure::Damaged),
            encoded => encoded,
        };
        let made = self.world.heavy(encode).await?.inspect_err(|error| {
            if matches!(error, Failure::Damaged) {
                self.blobs.doubt(&id.into());
            }
        });
        let mut kept = Vec::new();
        for (temp_file, kbps) in made?.into_iter().zip(kbps) {
            kept.push(self.blobs.keep(Quality::from_wire(kbps).to_string(), temp_file).await?);
        }
        Ok(kept)
    }
}

/// As many renditions as a track has room for besides what it keeps, the lower ones first.
fn fitting(mut kbps: Vec<u32>, kept: usize) -> Vec<u32> {
    kbps.truncate(DERIVED_MAX.saturating_sub(kept));
    kbps
}

fn encode(
    blobs: &Blobs,
    file: Arc<dyn File>,
    track: &Track,
    kbps: &[u32],
) -> Result<Vec<TempFile>, Failure> {
    let mut temp_files = kbps.iter().map(|_| blobs.temp_file()).collect::<io::Result<Vec<_>>>()?;
    let source = jam_media::source(Cursor::new(file), track.bytes);
    let take =
        |which: usize, _: &_, bytes: Vec<u8>| Ok::<_, Failure>(temp_files[which].write(&bytes)?);
    let manifests = jam_media::render(source, track.frames, track.sample_rate, kbps, take)?;
    for (temp_file, manifest) in temp_files.iter_mut().zip(&manifests) {
        temp_file.write(&pack_tail(manifest))?;
    }
    Ok(temp_files)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_more_is_made_than_a_track_has_room_for() {
        let ladder: Vec<u32> = (6..30).collect();
        assert_eq!(fitting(ladder.clone(), 2).len(), DERIVED_MAX - 2);
        assert_eq!(fitting(vec![24, 96], 2), [24, 96]);
        assert!(fitting(ladder, DERIVED_MAX + 1).is_empty());
    }
}
