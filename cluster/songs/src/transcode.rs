//! Makes renditions, which are songs in Opus at lower bitrates for slow links. The leader makes
//! those that are in [`demand`], one song at a time, on a thread of low priority. A majority holds
//! them before they are committed, and each other node fetches them like songs.
//!
//! A derived file that every node has lost is made again, if it is in demand. Its bytes may differ
//! from before, so it is committed again.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::disk::temp_file::TempFile;
use jam_engine::group::shard::Group;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_engine::time::presence::Presence;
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

use crate::blobs::{Blobs, SongError, has_hash};
use crate::demand;
use crate::packs::{is_rendition, pack_tail, renditions};

/// The time between two searches for a song to transcode.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// With so few rooms, a search costs less than waking a thread for it.
const FEW_ROOMS: usize = 16;
/// With many rooms, searches that find nothing take at most 2 % of a core.
const IDLE_FACTOR: u32 = 50;
/// The pause after a temporary failure: the song is not here yet, the disk is full, or no majority
/// accepts the renditions.
const RETRY_AFTER: Duration = Duration::from_secs(20);
/// The pause after the encoder refused a song, or the log refused its renditions. Another build may
/// lead by then.
const REFUSED_RETRY_AFTER: Duration = Duration::from_secs(24 * 3600);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// A rendition is only worth making if its bitrate is at most this percentage of the original's.
const WORTH_PERCENT: u64 = 85;
/// A rendition up to this bitrate is made of any song. The web app decodes no original, and would
/// otherwise get PCM.
const ALWAYS_KBPS: u32 = jam_media::LADDER_KBPS[0];

/// Transcodes songs, and commits their renditions.
pub struct Rendering {
    pub group: Group,
    pub blobs: Arc<Blobs>,
    pub world: World,
    /// The bitrates, in kbit/s.
    pub ladder: Vec<u32>,
    /// Songs that failed, and are skipped for now.
    pub passed_over: Vec<Retry>,
}

/// A song that failed, and when it is tried again.
#[derive(Clone, Copy)]
pub struct Retry {
    track: TrackId,
    at: Instant,
}

/// Why a song was not transcoded.
#[derive(Debug, thiserror::Error)]
enum Failure {
    /// The song itself can't be transcoded.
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
    /// The log would refuse them again.
    #[error("the log refuses the renditions, which is a bug; the song stays as it is")]
    NotTaken,
}

/// The leader's job that transcodes the most urgent song in each run.
pub struct MakeRenditions {
    pub rendering: Rendering,
    pub presence: Arc<Presence>,
    /// Every queued song gets all renditions, whoever listens.
    pub is_eager: bool,
}

impl Job for MakeRenditions {
    const NEEDS: Needs = Needs::Lease;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        self.rendering.passed_over.retain(|retry| retry.at > Instant::now());
        let Some((track, kbps)) = self.next(leader).await else { return };
        let Ok(id) = TrackId::from_wire(&track.id) else { return };

        let began = Instant::now();
        let again_in = match self.rendering.render(id, track, &kbps).await {
            Ok(count) if count == kbps.len() => {
                let took_ms = began.elapsed().as_millis() as u64;
                tracing::info!(song = %id, renditions = count, ?kbps, took_ms, "transcoded a song");
                return;
            }
            Ok(_) => REFUSED_RETRY_AFTER,
            // After a restore without songs, this is true of every queued one until it is copied
            // again or marked as lost.
            Err(Failure::Songs(SongError::NotHere(_))) => {
                tracing::debug!(song = %id, "a song to transcode is not here yet");
                RETRY_AFTER
            }
            Err(error) => {
                let is_final = matches!(error, Failure::NotTaken);
                let again_in = if is_final { REFUSED_RETRY_AFTER } else { RETRY_AFTER };
                tracing::warn!(song = %id, %error, ?again_in, "could not transcode a song");
                again_in
            }
        };
        self.rendering.passed_over.push(Retry { track: id, at: Instant::now() + again_in });
    }
}

impl MakeRenditions {
    /// Returns the most urgent song that lacks renditions, with their bitrates. Failing that, it
    /// returns a song with a derived file that every node has lost. A song that is itself lost
    /// can't be transcoded.
    async fn next(&self, leader: &Leader) -> Option<(Track, Vec<u32>)> {
        let Rendering { group, blobs, world, ladder, passed_over } = &self.rendering;
        let lost = blobs.lost();
        let shard = group.read(Shard::clone);
        if ladder.is_empty() && lost.is_empty() {
            return None;
        }
        let is_small = shard.rooms().nth(FEW_ROOMS).is_none() && lost.is_empty();

        let ladder = ladder.clone();
        let passed_over = passed_over.clone();
        let clock = world.clock.clone();
        let presence = self.presence.clone();
        let is_eager = self.is_eager;
        let now = leader.clock.now();
        let find = move || {
            let began_ns = clock.processor_ns();
            let is_due = |id: &TrackId| {
                !shard.is_lost(id) && passed_over.iter().all(|retry| retry.track != *id)
            };

            let needs = if is_eager {
                demand::everything(&shard)
            } else {
                demand::needs(&shard, now, &presence.wanted_kbps())
            };
            let lacking = needs.into_iter().find_map(|need| {
                let track = shard.track(&need.track)?;
                let kbps = missing(track, &ladder, need.kbps_max);
                let is_new = !track.rendered && !ladder.is_empty();
                let has_work = is_new || !kbps.is_empty();
                if has_work && is_due(&need.track) { Some((track.clone(), kbps)) } else { None }
            });

            let with_lost_file = || {
                let id = lost.iter().find_map(|blob| shard.made_of(blob).filter(is_due))?;
                Some((shard.track(&id)?.clone(), Vec::new()))
            };
            let found = lacking.or_else(with_lost_file);
            (found, Duration::from_nanos(clock.processor_ns().abs_diff(began_ns)))
        };

        if is_small && !is_eager {
            let (found, _) = find();
            return found;
        }

        // If the search panics, the next run searches again.
        let (found, took) = world.blocking(find).await.ok()?;
        if found.is_none() {
            sleep(took * IDLE_FACTOR).await;
        }
        found
    }
}

impl Rendering {
    /// Adds the renditions of these bitrates, and returns how many were made: none if the song
    /// can't be transcoded.
    async fn render(&self, id: TrackId, track: Track, kbps: &[u32]) -> Result<usize, Failure> {
        let lost = self.blobs.lost();
        let is_available = |file: &Derived| {
            // A lost cover that came from a folder is not found again in the song.
            ContentHash::from_wire(&file.id).is_ok_and(|hash| !lost.contains(&hash))
        };
        for file in &track.derived {
            if file.is_lyrics() && !is_available(file) {
                self.drop_lyrics(id, file.name.clone()).await?;
            }
        }

        let mut derived = track.derived.clone();
        derived.retain(is_available);
        let extracted = self.extract_if_lost(id, &track, &lost).await?;
        derived.retain(|old| extracted.iter().all(|new| new.name != old.name));
        derived.extend(extracted);

        let made = if kbps.is_empty() {
            Vec::new()
        } else {
            match self.make(id, track, kbps.to_vec()).await {
                Err(Failure::Refused(why)) if !matches!(why, Refusal::Unreadable(_)) => {
                    tracing::warn!(song = %id, %why, "a song can't be transcoded; it stays as it is");
                    Vec::new()
                }
                made => made?,
            }
        };
        self.blobs.make_derived_durable(&made).await?;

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

    /// Removes lyrics that every node has lost. They can't be made from the song, and `SetDerived`
    /// leaves them alone.
    async fn drop_lyrics(&self, id: TrackId, name: String) -> Result<(), Failure> {
        let set = SetLyrics { track: id.to_wire(), name, ..SetLyrics::default() };
        let change = LibraryChange { caller: None, kind: Some(Kind::SetLyrics(set)) };
        let proposed = self.group.propose(Op::Library(Box::new(change)), PROPOSE_TIMEOUT).await;
        proposed.map(drop).map_err(|error| Failure::Log(error.to_string()))
    }

    /// Extracts the cover and the waveform from the original again, if every node has lost one of
    /// them.
    async fn extract_if_lost(
        &self,
        id: TrackId,
        track: &Track,
        lost: &[ContentHash],
    ) -> Result<Vec<Derived>, Failure> {
        let is_lost = |file: &Derived| {
            let hash = ContentHash::from_wire(&file.id);
            !is_rendition(file) && hash.is_ok_and(|hash| lost.contains(&hash))
        };
        if !track.derived.iter().any(is_lost) {
            return Ok(Vec::new());
        }

        let extracted = self.blobs.extract_again(id, track).await?;
        self.blobs.make_derived_durable(&extracted).await?;
        Ok(extracted)
    }

    /// Encodes a song at these bitrates, and stores the renditions on this node.
    async fn make(
        &self,
        id: TrackId,
        track: Track,
        kbps: Vec<u32>,
    ) -> Result<Vec<Derived>, Failure> {
        let hash = id.into();
        let file = self.blobs.file(&hash).await.ok_or(SongError::NotHere(hash))?;
        // If disk space is short, this fails, and leaves the space to more urgent writes.
        let _promise = self.blobs.promise(track.bytes)?;

        let blobs = self.blobs.clone();
        let ladder = kbps.clone();
        let encode = move || match encode(&blobs, file.clone(), &track, &ladder) {
            // A refusal is not the song's fault if the file no longer matches its hash.
            Err(Failure::Refused(_)) if !has_hash(&file, &id.into())? => Err(Failure::Damaged),
            encoded => encoded,
        };
        let encoded = self.world.heavy(encode).await?;
        if matches!(encoded, Err(Failure::Damaged)) {
            self.blobs.report_corrupt(&id.into());
        }

        let mut kept = Vec::new();
        for (temp_file, kbps) in encoded?.into_iter().zip(kbps) {
            let name = Quality::from_wire(kbps).to_string();
            let derived = self.blobs.keep(name, temp_file).await?;
            kept.push(derived);
        }
        Ok(kept)
    }
}

/// The bitrates up to `kbps_max` that a track lacks, and that are worth making. The lowest is
/// always wanted.
fn missing(track: &Track, ladder: &[u32], kbps_max: u32) -> Vec<u32> {
    if track.provisional.is_some() {
        return Vec::new();
    }

    let bits = u128::from(track.bytes) * 8 * u128::from(track.sample_rate);
    let original_bps = bits / u128::from(track.frames.max(1));
    let made = renditions(track);
    let lowest_kbps = ladder.first().copied().unwrap_or(0);
    let kbps_max = kbps_max.max(lowest_kbps);

    let is_missing = |kbps: &u32| {
        let bps = u128::from(*kbps) * 1000;
        let is_smaller = bps * 100 <= original_bps * u128::from(WORTH_PERCENT);
        *kbps <= kbps_max
            && (is_smaller || *kbps <= ALWAYS_KBPS)
            && !made.contains(&Quality::from_wire(*kbps))
    };
    fitting(ladder.iter().copied().filter(is_missing).collect(), track.derived.len())
}

/// Keeps the lowest bitrates that fit into a track's limit on derived files, of which it already
/// has `kept`.
fn fitting(mut kbps: Vec<u32>, kept: usize) -> Vec<u32> {
    kbps.truncate(DERIVED_MAX.saturating_sub(kept));
    kbps
}

/// Writes one pack for each bitrate into a temporary file. Blocks.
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
    fn only_wanted_missing_and_smaller_renditions_are_made() {
        let ladder = jam_media::LADDER_KBPS;
        let of_kbps =
            |kbps: u64| Track { bytes: kbps * 125, frames: 8, sample_rate: 8, ..Track::default() };
        let mut flac = of_kbps(900);

        assert_eq!(missing(&flac, &ladder, 96), [24, 96]);
        assert_eq!(missing(&flac, &[160, 320], 96), [160]);
        assert_eq!(missing(&of_kbps(128), &ladder, u32::MAX), [24, 96]);
        assert_eq!(missing(&of_kbps(16), &ladder, u32::MAX), [24], "else a page gets PCM");

        flac.derived.push(Derived { name: "opus-24".to_owned(), ..Derived::default() });
        assert_eq!(missing(&flac, &ladder, 160), [96, 160]);
        assert!(missing(&flac, &ladder, 24).is_empty());
    }

    #[test]
    fn renditions_stay_within_the_limit_on_derived_files() {
        let ladder: Vec<u32> = (6..30).collect();
        assert_eq!(fitting(ladder.clone(), 2).len(), DERIVED_MAX - 2);
        assert_eq!(fitting(vec![24, 96], 2), [24, 96]);
        assert!(fitting(ladder, DERIVED_MAX + 1).is_empty());
    }
}
