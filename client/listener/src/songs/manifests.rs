//! What songs are cut into, as nodes say and as it was kept on the disk.

use std::collections::BTreeMap;
use std::sync::Arc;

use jam_media::Manifest;
use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;
use jam_proto::wire::v1 as wire;
use tokio::time::Instant;

use super::cache::{ASK_AGAIN, Choices, SongCache};
use super::local::{LocalRendition, LocalSong};
use super::plan::{FetchJob, TrackState, WantedTrack, takes_rendition};
use super::quality::{Offer, QualityLimit};

impl SongCache {
    /// Songs of which the nodes may have more by now: renditions are made once a listener needs
    /// them.
    pub(super) fn to_ask_again(
        &self,
        wishes: &[WantedTrack],
        choices: &Choices,
        asked_at: &BTreeMap<TrackId, Instant>,
    ) -> Vec<FetchJob> {
        let (known, line) = (self.known.load(), self.selector().bytes_per_s());
        let wants_small = self.limit != QualityLimit::Original || takes_rendition(wishes, choices);
        let best = wishes.iter().enumerate().filter_map(|(place, wish)| {
            let offers = &known.get(&wish.track)?.offers;
            let lacks = match offers.iter().rfind(|offer| offer.quality != Quality::Original) {
                Some(best) => {
                    place < 2
                        && choices.get(&wish.track) == Some(&best.quality)
                        && best.quality < self.limit.best()
                }
                None => {
                    let bytes_per_s = offers.first()?.bytes_per_s as f64;
                    wants_small || line.is_some_and(|line| line < bytes_per_s * 2.0)
                }
            };
            lacks.then_some(wish)
        });
        let due = |wish: &&WantedTrack| {
            asked_at.get(&wish.track).is_none_or(|at| at.elapsed() >= ASK_AGAIN)
        };
        let unchecked = wishes.iter().filter(|wish| {
            !asked_at.contains_key(&wish.track)
                && known.get(&wish.track).is_some_and(|known| may_be_outdated(&known.song))
        });
        best.chain(unchecked)
            .filter(due)
            .map(|wish| FetchJob::Manifest(wish.track, Quality::Original))
            .collect()
    }

    /// For the report: the best rendition that this listener would fetch, kbit/s; 0: it fetches
    /// originals.
    pub(crate) fn wanted_kbps(&self, playing: Option<Quality>) -> u32 {
        match (self.limit.best(), playing) {
            (Quality::Original, Some(Quality::Opus(kbps))) => {
                let line_kbps =
                    self.selector().bytes_per_s().map_or(0, |line| (line / 125.0) as u32);
                line_kbps.max(kbps.get())
            }
            (best, _) => best.to_wire(),
        }
    }

    /// What is known of a song from earlier.
    pub(super) async fn kept_offers(&self, song: &LocalSong) -> Vec<Offer> {
        let (disk, track) = (self.segments.disk.clone(), song.track);
        let load = move || {
            let kept = |kbps| {
                let quality = Quality::from_wire(kbps);
                Some((quality, disk.load_manifest(&track, quality).ok()??))
            };
            Ok([0, 320, 160, 96, 24].into_iter().filter_map(kept).collect())
        };
        let kept: Vec<(Quality, Vec<u8>)> = self.on_disk(load).await.unwrap_or_default();
        let offers = kept
            .into_iter()
            .filter_map(|(quality, wire)| add_manifest(song, quality, &wire).ok())
            .map(|added| offer(&added));
        self.limit.allowed(&offers.collect::<Vec<_>>())
    }

    /// Takes what a node says. The error says what is wrong with it.
    pub(super) async fn take_manifests(
        &self,
        known: &TrackState,
        renditions: Vec<wire::Rendition>,
    ) -> Result<(), String> {
        let (song, track) = (known.song.clone(), known.song.track);
        let seconds = (song.frames / u64::from(song.rate.max(1))).max(1);
        let of = |one: &wire::Rendition| Offer {
            quality: Quality::from_wire(one.kbps),
            bytes_per_s: one.bytes / seconds,
        };
        let offers = self.limit.allowed(&renditions.iter().map(of).collect::<Vec<_>>());
        for rendition in renditions {
            let (quality, wire) = (Quality::from_wire(rendition.kbps), rendition.manifest);
            let kept = song.rendition(quality).map(|one| one.manifest.encode());
            let unchanged = kept.is_some_and(|kept| blake3::hash(&kept) == rendition.hash[..]);
            if wire.is_empty() && !unchanged && quality != Quality::Original {
                // It was transcoded again, so the plan has to ask for its manifest.
                song.remove(quality);
            }
            if wire.is_empty() || unchanged {
                continue;
            }
            add_manifest(&song, quality, &wire)?;
            let bytes = blake3::OUT_LEN + wire.len();
            // Without it the next process asks a node.
            let _ =
                self.write(bytes, move |disk| disk.store_manifest(&track, quality, &wire)).await;
        }
        self.known.rcu(|all| {
            let mut all = BTreeMap::clone(all);
            if let Some(known) = all.get_mut(&track) {
                known.offers.clone_from(&offers);
            }
            all
        });
        Ok(())
    }
}

/// Earlier nodes began some MP3s too early, and their segments are still valid. A rendition's
/// manifest does not say who made it.
fn may_be_outdated(song: &LocalSong) -> bool {
    let mp3 = song.rendition(Quality::Original).filter(|one| one.manifest.codec() == "mp3");
    mp3.is_some_and(|one| !one.manifest.is_current() || song.renditions().len() > 1)
}

fn add_manifest(
    song: &LocalSong,
    quality: Quality,
    wire: &[u8],
) -> Result<Arc<LocalRendition>, String> {
    let manifest = Manifest::decode(wire).map_err(|error| error.to_string())?;
    let (rate, frames) = (manifest.sample_rate(), manifest.frames());
    let due = match quality {
        Quality::Original => song.frames,
        Quality::Opus(_) => {
            let frames = u128::from(song.frames) * u128::from(rate);
            u64::try_from(frames.div_ceil(u128::from(song.rate))).unwrap_or(u64::MAX)
        }
    };
    if frames != due || (quality == Quality::Original && rate != song.rate) {
        return Err(format!("it has {frames} frames at {rate} a second, and the song {due}"));
    }
    Ok(song.add(quality, manifest))
}

fn offer(rendition: &LocalRendition) -> Offer {
    let bytes = rendition.manifest.segments().iter().map(|segment| u64::from(segment.bytes));
    let seconds = rendition.manifest.frames() / u64::from(rendition.manifest.sample_rate());
    Offer { quality: rendition.quality, bytes_per_s: bytes.sum::<u64>() / seconds.max(1) }
}
