//! Makes renditions: songs in Opus at lower bitrates, for slow links. The leader makes those that
//! are in [`demand`], one song at a time, on a thread of low priority; a majority holds them before
//! the log says so, and each other node fetches them like songs.
//!
//! What every node has lost is made again, if it is in demand. It may turn out as other bytes, so
//! the log is told once more.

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

/// Between two looks for a song to render.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// With so few rooms, a search costs less than waking a thread for it.
const FEW_ROOMS: usize = 16;
/// With many rooms, searches that find nothing take at most 2 % of a core.
const IDLE_FACTOR: u32 = 50;
/// After a song could not be rendered: it is not here yet, the disk is full, no majority takes it.
const RETRY_AFTER: Duration = Duration::from_secs(20);
/// After the encoder refused a song, or the log what was made of it. Another build may lead by
/// then.
const REFUSED_RETRY_AFTER: Duration = Duration::from_secs(24 * 3600);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// A rendition that is not clearly smaller than the original is of no use: parts of a hundred.
const WORTH_PERCENT: u64 = 85;
/// A rendition up to this is made of any song. The web app decodes no original, and would otherwise
/// get PCM.
const ALWAYS_KBPS: u32 = jam_media::LADDER_KBPS[0];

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

/// The leader's job.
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
        self.rendering.passed_over.retain(|(_, until)| *until > Instant::now());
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
        self.rendering.passed_over.push((id, Instant::now() + again_in));
    }
}

impl MakeRenditions {
    /// The most urgent song that lacks renditions, with their bitrates; or one of which every node
    /// has lost what was made. A song that is lost itself can't be rendered.
    async fn next(&self, leader: &Leader) -> Option<(Track, Vec<u32>)> {
        let Rendering { group, blobs, world, ladder, passed_over } = &self.rendering;
        let (lost, shard) = (blobs.lost(), group.read(Shard::clone));
        if ladder.is_empty() && lost.is_empty() {
            return None;
        }
        let is_small = shard.rooms().nth(FEW_ROOMS).is_none() && lost.is_empty();
        let (ladder, passed_over, clock) =
            (ladder.clone(), passed_over.clone(), world.clock.clone());
        let (presence, is_eager, now) = (self.presence.clone(), self.is_eager, leader.clock.now());
        let find = move || {
            let began_ns = clock.processor_ns();
            let is_due = |id: &TrackId| {
                !shard.is_lost(id) && passed_over.iter().all(|(passed, _)| passed != id)
            };
            let needs = match is_eager {
                true => demand::everything(&shard),
                false => demand::needs(&shard, now, &presence.wanted_kbps()),
            };
            let lacking = needs.into_iter().find_map(|(id, kbps_max)| {
                let track = shard.track(&id)?;
                let kbps = missing(track, &ladder, kbps_max);
                let is_new = !track.rendered && !ladder.is_empty();
                ((is_new || !kbps.is_empty()) && is_due(&id)).then(|| (track.clone(), kbps))
            });
            let again = || {
                let id = lost.iter().find_map(|blob| shard.made_of(blob).filter(is_due))?;
                Some((shard.track(&id)?.clone(), Vec::new()))
            };
            let found = lacking.or_else(again);
            (found, Duration::from_nanos(clock.processor_ns().abs_diff(began_ns)))
        };
        if is_small && !is_eager {
            return find().0;
        }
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
        let stays = |one: &Derived| {
            // A lost cover that came from a folder is not found again in the song.
            ContentHash::from_wire(&one.id).is_ok_and(|hash| !lost.contains(&hash))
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
        let made = match kbps.is_empty() {
            true => Vec::new(),
            false => match self.make(id, track, kbps.to_vec()).await {
                Err(Failure::Refused(why)) if !matches!(why, Refusal::Unreadable(_)) => {
                    tracing::warn!(song = %id, %why, "a song can't be transcoded; it stays as it is");
                    Vec::new()
                }
                made => made?,
            },
        };
        self.blobs.spread(&made).await?;
        // A new feature level may have dropped renditions meanwhile.
        let listed = self.group.read(|shard| shard.track(&id).map(|it| it.derived.clone()));
        derived.retain(|one| !is_rendition(one) || listed.iter().flatten().any(|it| it == one));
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

    /// Lyrics that every node has lost can't be made from the song, and `SetDerived` leaves them
    /// alone.
    async fn drop_lyrics(&self, id: TrackId, name: String) -> Result<(), Failure> {
        let set = SetLyrics { track: id.to_wire(), name, ..SetLyrics::default() };
        let change = LibraryChange { caller: None, kind: Some(Kind::SetLyrics(set)) };
        let proposed = self.group.propose(Op::Library(Box::new(change)), PROPOSE_TIMEOUT).await;
        proposed.map(drop).map_err(|error| Failure::Log(error.to_string()))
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

/// The bitrates up to `kbps_max` that a track lacks, and that are worth making. The lowest is
/// always wanted.
fn missing(track: &Track, ladder: &[u32], kbps_max: u32) -> Vec<u32> {
    let bits = u128::from(track.bytes) * 8 * u128::from(track.sample_rate);
    let original = bits / u128::from(track.frames.max(1));
    let (made, kbps_max) = (renditions(track), kbps_max.max(ladder.first().copied().unwrap_or(0)));
    let is_missing = |kbps: &u32| {
        let is_smaller = u128::from(*kbps) * 1000 * 100 <= original * u128::from(WORTH_PERCENT);
        *kbps <= kbps_max
            && (is_smaller || *kbps <= ALWAYS_KBPS)
            && !made.contains(&Quality::from_wire(*kbps))
    };
    fitting(ladder.iter().copied().filter(is_missing).collect(), track.derived.len())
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
    fn only_what_is_wanted_lacking_and_smaller_is_made() {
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
    fn no_more_is_made_than_a_track_has_room_for() {
        let ladder: Vec<u32> = (6..30).collect();
        assert_eq!(fitting(ladder.clone(), 2).len(), DERIVED_MAX - 2);
        assert_eq!(fitting(vec![24, 96], 2), [24, 96]);
        assert!(fitting(ladder, DERIVED_MAX + 1).is_empty());
    }
}
