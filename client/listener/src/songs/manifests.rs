//! The manifests of songs, which list their segments. They come from the nodes, and are cached on
//! the disk.

use std::collections::BTreeMap;
use std::sync::Arc;

use jam_media::{LADDER_KBPS, Manifest};
use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;
use jam_proto::wire::v1 as wire;
use tokio::time::Instant;

use super::cache::{ASK_AGAIN, Choices, SongCache};
use super::local::{LocalRendition, LocalSong};
use super::plan::{FetchJob, TrackState, WantedTrack, takes_rendition};
use super::quality::{Offer, QualityLimit};

/// The qualities whose manifests are looked for on the disk, kbit/s. 0 is the original.
const CACHED_KBPS: [u32; 5] = [0, 320, 160, 96, 24];
const BYTES_PER_KBIT: f64 = 125.0;
/// A link carries a quality safely if it has this many times the bitrate.
const HEADROOM: f64 = 2.0;
/// The current song and the one after it.
const IMMINENT_SONGS: usize = 2;

impl SongCache {
    /// Jobs that ask for the smallest rendition of the imminent songs whose known qualities are all
    /// too large for the link. The answer has that rendition's manifest, once it exists.
    pub(super) fn urgent_questions(
        &self,
        wanted_tracks: &[WantedTrack],
        asked_at: &BTreeMap<TrackId, Instant>,
    ) -> Vec<FetchJob> {
        let known = self.known.load();
        let Some(throughput) = self.selector().bytes_per_s() else { return Vec::new() };
        let smallest = Quality::from_wire(LADDER_KBPS[0]);

        let question = |wanted: &WantedTrack| {
            let state = known.get(&wanted.track)?;
            let lowest = state.offers.first()?;
            let is_too_large = throughput < lowest.bytes_per_s as f64 * HEADROOM;
            let is_cached = state.song.here_until(wanted.frame) >= wanted.frames;
            if lowest.quality <= smallest || !is_too_large || is_cached {
                return None;
            }

            let is_unchecked =
                !asked_at.contains_key(&wanted.track) && may_be_outdated(&state.song);
            let quality = if is_unchecked { Quality::Original } else { smallest };
            Some(FetchJob::Manifest(wanted.track, quality))
        };
        wanted_tracks.iter().take(IMMINENT_SONGS).filter_map(question).collect()
    }

    /// Jobs that ask again for the songs of which the nodes may have more renditions by now.
    /// Renditions are made only once a listener needs them.
    pub(super) fn to_ask_again(
        &self,
        wanted_tracks: &[WantedTrack],
        choices: &Choices,
        asked_at: &BTreeMap<TrackId, Instant>,
    ) -> Vec<FetchJob> {
        let known = self.known.load();
        let throughput = self.selector().bytes_per_s();
        let wants_small =
            self.limit != QualityLimit::Original || takes_rendition(wanted_tracks, choices);

        let incomplete = wanted_tracks.iter().enumerate().filter_map(|(position, wanted)| {
            let offers = &known.get(&wanted.track)?.offers;
            let lacks = match offers.iter().rfind(|offer| offer.quality != Quality::Original) {
                // The current or the next song uses its best rendition, and the limit allows a
                // better original.
                Some(best) => {
                    position < IMMINENT_SONGS
                        && choices.get(&wanted.track) == Some(&best.quality)
                        && best.quality < self.limit.best()
                }
                // The song has only its original.
                None => {
                    let bytes_per_s = offers.first()?.bytes_per_s as f64;
                    wants_small
                        || throughput.is_some_and(|throughput| throughput < bytes_per_s * HEADROOM)
                }
            };
            lacks.then_some(wanted)
        });

        let due = |wanted: &&WantedTrack| {
            asked_at.get(&wanted.track).is_none_or(|at| at.elapsed() >= ASK_AGAIN)
        };
        let unchecked = wanted_tracks.iter().filter(|wanted| {
            !asked_at.contains_key(&wanted.track)
                && known.get(&wanted.track).is_some_and(|known| may_be_outdated(&known.song))
        });
        incomplete
            .chain(unchecked)
            .filter(due)
            .map(|wanted| FetchJob::Manifest(wanted.track, Quality::Original))
            .collect()
    }

    /// The best rendition that this listener would fetch, kbit/s, for its report. It is 0 if the
    /// listener fetches originals.
    pub(crate) fn wanted_kbps(&self, playing: Option<Quality>) -> u32 {
        match (self.limit.best(), playing) {
            (Quality::Original, Some(Quality::Opus(kbps))) => {
                let throughput_kbps = self
                    .selector()
                    .bytes_per_s()
                    .map_or(0, |throughput| (throughput / BYTES_PER_KBIT) as u32);
                throughput_kbps.max(kbps.get())
            }
            (best, _) => best.to_wire(),
        }
    }

    /// Loads a song's manifests from the disk, and returns the allowed qualities among them. A
    /// manifest that can't be read or is invalid is skipped, so a node is asked for it.
    pub(super) async fn cached_offers(&self, song: &LocalSong) -> Vec<Offer> {
        let disk = self.segments.disk.clone();
        let track = song.track;
        let load = move || {
            let load_one = |kbps| {
                let quality = Quality::from_wire(kbps);
                Some((quality, disk.load_manifest(&track, quality).ok()??))
            };
            Ok(CACHED_KBPS.into_iter().filter_map(load_one).collect())
        };
        let cached: Vec<(Quality, Vec<u8>)> = self.on_disk(load).await.unwrap_or_default();

        let offers = cached
            .into_iter()
            .filter_map(|(quality, wire)| add_manifest(song, quality, &wire).ok())
            .map(|added| offer(&added));
        self.limit.allowed(&offers.collect::<Vec<_>>())
    }

    /// Adds the renditions that a node has listed for a song. Fails with the reason if a manifest
    /// does not match the song.
    pub(super) async fn take_manifests(
        &self,
        known: &TrackState,
        renditions: Vec<wire::Rendition>,
    ) -> Result<(), String> {
        let song = known.song.clone();
        let track = song.track;
        let seconds = (song.frames / u64::from(song.rate.max(1))).max(1);
        let to_offer = |rendition: &wire::Rendition| Offer {
            quality: Quality::from_wire(rendition.kbps),
            bytes_per_s: rendition.bytes / seconds,
        };
        let offers = self.limit.allowed(&renditions.iter().map(to_offer).collect::<Vec<_>>());

        for rendition in renditions {
            let quality = Quality::from_wire(rendition.kbps);
            let wire = rendition.manifest;
            let cached = song.rendition(quality).map(|local| local.manifest.encode());
            let unchanged =
                cached.is_some_and(|cached| blake3::hash(&cached) == rendition.hash[..]);
            if wire.is_empty() && !unchanged && quality != Quality::Original {
                // It was transcoded again, so the plan has to ask for its manifest.
                song.remove(quality);
            }
            if wire.is_empty() || unchanged {
                continue;
            }

            add_manifest(&song, quality, &wire)?;
            let bytes = blake3::OUT_LEN + wire.len();
            // If it can't be stored, the next process asks a node for it.
            let _ =
                self.write(bytes, move |disk| disk.store_manifest(&track, quality, &wire)).await;
        }

        self.set_offers(track, &offers);
        Ok(())
    }

    /// Makes the plan ask for a manifest again, because the nodes have another one. One that has
    /// only grown stays in use meanwhile.
    pub(super) fn forget_manifest(&self, track: TrackId, quality: Quality) {
        let Some(song) = self.known.load().get(&track).map(|known| known.song.clone()) else {
            return;
        };
        match song.rendition(quality) {
            Some(rendition) if rendition.is_growing() => self.set_offers(track, &[]),
            _ => song.remove(quality),
        }
    }

    fn set_offers(&self, track: TrackId, offers: &[Offer]) {
        self.known.rcu(|all| {
            let mut all = BTreeMap::clone(all);
            if let Some(known) = all.get_mut(&track) {
                known.offers = offers.to_vec();
            }
            all
        });
    }
}

/// Whether a song's cached manifests may be from an earlier release. Earlier nodes began some MP3s
/// too early, and their segments are still valid. A rendition's manifest does not say which release
/// made it.
fn may_be_outdated(song: &LocalSong) -> bool {
    let mp3 =
        song.rendition(Quality::Original).filter(|original| original.manifest.codec() == "mp3");
    mp3.is_some_and(|original| !original.manifest.is_current() || song.renditions().len() > 1)
}

/// Decodes a manifest, checks that it has the song's length, and adds it to the song.
fn add_manifest(
    song: &LocalSong,
    quality: Quality,
    wire: &[u8],
) -> Result<Arc<LocalRendition>, String> {
    let manifest = Manifest::decode(wire).map_err(|error| error.to_string())?;
    let rate = manifest.sample_rate();
    let frames = manifest.frames();
    let expected = match quality {
        Quality::Original => song.frames,
        Quality::Opus(_) => {
            let frames = u128::from(song.frames) * u128::from(rate);
            u64::try_from(frames.div_ceil(u128::from(song.rate))).unwrap_or(u64::MAX)
        }
    };

    if frames != expected || (quality == Quality::Original && rate != song.rate) {
        return Err(format!("it has {frames} frames at {rate} a second, and the song {expected}"));
    }
    Ok(song.add(quality, manifest))
}

fn offer(rendition: &LocalRendition) -> Offer {
    let bytes = rendition.manifest.segments().iter().map(|segment| u64::from(segment.bytes));
    let seconds = rendition.manifest.frames() / u64::from(rendition.manifest.sample_rate());
    Offer { quality: rendition.quality, bytes_per_s: bytes.sum::<u64>() / seconds.max(1) }
}
