//! Fetches an HLS station's segments, and passes their sound to the decoder. Every playlist and
//! segment is requested through the [`Fetcher`](jam_fetch::Fetcher) and its rules.

mod requests;
mod variants;

use std::sync::Arc;
use std::time::Duration;

use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_sender::hls::{self, Demuxer, HlsError, Numbering, Position, Resource, Segment};
use jam_sender::{Decoding, Sender, has_sound};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::history::{History, Route};
use super::problem::Problem;
use requests::{Loaded, Requests};
pub(super) use variants::Opening;

/// Each request is made this often, while the sound that was fetched ahead plays on.
const ATTEMPTS: u32 = 3;
const RETRY_PAUSE: Duration = Duration::from_millis(700);
/// A request may take this much longer than a segment plays.
const REQUEST_GRACE: Duration = Duration::from_secs(4);
/// A variant is too slow once fetching it has taken this much longer than playing it.
const LAG_MAX: Duration = Duration::from_secs(4);
/// These two bound the work for a playlist of huge or of countless segments.
const BYTES_PER_SEC_MAX: f64 = 2_097_152.0;
const SEGMENT_PAUSE_MIN: Duration = Duration::from_millis(50);
/// How much of the first segment's sound is searched for frames.
const EXAMINED_BYTES: usize = 64 << 10;

/// A live media playlist whose sound can be decoded.
pub(crate) struct Hls {
    requests: Requests,
    playlist: Loaded,
    route: Route,
    /// The bandwidth to look for if this variant is too slow. `None` if it is the smallest.
    fallback_bandwidth: Option<u32>,
    /// How much longer the latest segments took to fetch than they play.
    lag: Duration,
    demuxer: Demuxer,
    /// The initialisation section that the demuxer has read.
    map: Option<Arc<Resource>>,
    /// The segment that was examined at the start, which need not be fetched again.
    examined: Option<Sound>,
}

/// The frames of one segment.
struct Sound {
    sequence: u64,
    frames: Vec<u8>,
    title: String,
    is_discontinuity: bool,
}

impl Sound {
    /// Fails unless this machine can decode it.
    fn checked(self) -> Result<Self, Problem> {
        let start = &self.frames[..self.frames.len().min(EXAMINED_BYTES)];
        if has_sound(start, None).map_err(Problem::unplayable)? {
            Ok(self)
        } else {
            Err(HlsError::NoSound.into())
        }
    }
}

impl From<HlsError> for Problem {
    fn from(error: HlsError) -> Self {
        match error {
            HlsError::Damaged => Self::Temporary(Phrased::other(error)),
            _ => Self::unplayable(error),
        }
    }
}

impl Hls {
    /// Fetches the segment with which playback starts, because only that shows the codec.
    async fn examine(requests: Requests, playlist: Loaded, route: Route) -> Result<Self, Problem> {
        if playlist.media.has_ended {
            let why = "its HLS stream has ended, or is a recording; pipe a recording from ffmpeg to `jam live`";
            return Err(Problem::unplayable(why));
        }

        let mut opened = Self {
            requests,
            playlist,
            route,
            fallback_bandwidth: None,
            lag: Duration::ZERO,
            demuxer: Demuxer::default(),
            map: None,
            examined: None,
        };
        let mut position = Position::default();
        let mut problem = Problem::Temporary(Phrased::other("its HLS playlist has no segments"));
        for _ in 0..ATTEMPTS {
            let Some(segment) = position.advance(&opened.playlist.media) else { break };
            match opened.fetch(&segment).await.and_then(Sound::checked) {
                Ok(sound) => {
                    opened.examined = Some(sound);
                    return Ok(opened);
                }
                Err(newer) => problem = newer,
            }
        }
        Err(problem)
    }

    pub(super) fn route(&self) -> &Route {
        &self.route
    }

    /// How long the sound may pause although the station works. A playlist that counts anew may
    /// have to advance twice before it is followed.
    pub(super) fn longest_pause(&self) -> Duration {
        self.playlist.media.longest_segment() * 2
    }

    /// Plays from the position in `history` on, and returns why that has ended.
    pub(super) async fn decode(mut self, sender: &Sender, history: &mut History) -> Problem {
        let numbering = match &history.followed {
            Some(route) if *route != self.route => Numbering::Unknown,
            _ => Numbering::Same,
        };
        history.position.reconnect(numbering);

        let mut first = self.next_sound(history).await;
        loop {
            let sound = match first {
                Ok(sound) => sound,
                Err(problem) => return problem,
            };
            let decoding = match Decoding::start(sender.feed(), None) {
                Ok(decoding) => decoding,
                Err(error) => return Problem::no_decoder(error),
            };

            first = self.transfer(sound, &decoding, history).await;
            if let Err(error) = decoding.finish().await {
                return Problem::unplayable(error);
            }
        }
    }

    /// Returns the first sound in another format, which may need ffmpeg or no longer suit it.
    ///
    /// The decoder takes whole segments: one that plays and one that waits. So the next one is
    /// fetched long before it is due.
    async fn transfer(
        &mut self,
        mut sound: Sound,
        decoding: &Decoding,
        history: &mut History,
    ) -> Result<Sound, Problem> {
        let format = hls::aac_format(&sound.frames);
        while decoding.push_with_title(sound.frames, sound.title).await {
            sound = self.next_sound(history).await?;
            if sound.is_discontinuity && hls::aac_format(&sound.frames) != format {
                return Ok(sound);
            }
        }
        Err(Problem::Temporary(phrase!(
            station_undecodable,
            "the station's sound can't be decoded"
        )))
    }

    /// The next sound that has not been played yet.
    async fn next_sound(&mut self, history: &mut History) -> Result<Sound, Problem> {
        let mut is_discontinuity = false;
        loop {
            let mut sound = self.next_available(history).await?;
            is_discontinuity |= sound.is_discontinuity;
            if history.position.record(sound.sequence, &sound.frames) {
                sound.is_discontinuity = is_discontinuity;
                return Ok(sound);
            }
        }
    }

    /// One segment that can't be had is left out. A second one is a problem.
    async fn next_available(&mut self, history: &mut History) -> Result<Sound, Problem> {
        let segment = self.next_segment(history).await?;
        if let Some(sound) = self.examined.take()
            && sound.sequence == segment.sequence
        {
            return Ok(sound);
        }
        if let Ok(sound) = self.fetch_in_time(&segment, history).await? {
            return Ok(sound);
        }

        let mut following = self.next_segment(history).await?;
        following.is_discontinuity = true;
        self.fetch_in_time(&following, history).await?
    }

    /// Reloads the playlist until it has a new segment. Fails if it has stopped advancing.
    async fn next_segment(&mut self, history: &mut History) -> Result<Segment, Problem> {
        let began = Instant::now();
        let mut failures = 0;
        loop {
            let media = &self.playlist.media;
            if let Some(segment) = history.position.advance(media) {
                self.playlist.interval = media.reload_interval();
                history.followed = Some(self.route.clone());
                return Ok(segment);
            }
            if media.has_ended {
                return Err(Problem::Temporary(phrase!(
                    station_ended,
                    "the station has ended its stream"
                )));
            }
            if self.playlist.at > began + history.position.patience(media) {
                history.failures.record_stop(self.playlist.newest_sequence());
                return Err(Problem::silence());
            }

            sleep_until(self.playlist.at + self.playlist.interval).await;
            let reloading = self.requests.playlist(&self.playlist.url);
            let reloaded = requests::within(REQUEST_GRACE, reloading).await;
            match reloaded {
                Ok(playlist) => {
                    self.playlist = playlist;
                    failures = 0;
                }
                Err(problem) => {
                    failures += 1;
                    if failures == ATTEMPTS {
                        return Err(problem);
                    }
                    sleep(RETRY_PAUSE).await;
                }
            }
        }
    }

    /// The outer error says that the link is too slow for this variant, and that there is another.
    async fn fetch_in_time(
        &mut self,
        segment: &Segment,
        history: &mut History,
    ) -> Result<Result<Sound, Problem>, Problem> {
        let Some(fallback_bandwidth) = self.fallback_bandwidth else {
            return Ok(self.fetch_with_retries(segment).await);
        };

        let began = Instant::now();
        let limit = (segment.duration + LAG_MAX).saturating_sub(self.lag);
        if let Ok(fetched) = timeout(limit, self.fetch_with_retries(segment)).await {
            self.lag = (self.lag + began.elapsed()).saturating_sub(segment.duration);
            return Ok(fetched);
        }

        // If the link has kept up so far, it may be only this request that hangs.
        if self.lag < LAG_MAX / 2
            && let Ok(fetched) = timeout(segment.duration, self.fetch(segment)).await
        {
            return Ok(fetched);
        }

        history.failures.record_slow_link(&self.route, fallback_bandwidth);
        // The station has not stopped, so the next variant need not show that it advances.
        history.followed = None;
        Err(Problem::Temporary(phrase!(station_slow, "the station's sound arrives too slowly")))
    }

    /// Any failure may pass: a cache answers with 404 until it has a new segment.
    async fn fetch_with_retries(&mut self, segment: &Segment) -> Result<Sound, Problem> {
        let limit = segment.duration + REQUEST_GRACE;
        for _ in 1..ATTEMPTS {
            if let Ok(sound) = requests::within(limit, self.fetch(segment)).await {
                return Ok(sound);
            }
            sleep(RETRY_PAUSE).await;
        }
        requests::within(limit, self.fetch(segment)).await
    }

    async fn fetch(&mut self, segment: &Segment) -> Result<Sound, Problem> {
        // A restarted encoder may write another initialisation section to the same address.
        if segment.is_discontinuity || segment.map != self.map {
            if let Some(map) = &segment.map {
                let bytes = self.requests.resource(&self.playlist.base, map).await?;
                self.demuxer.read(&bytes)?;
            }
            self.map.clone_from(&segment.map);
        }

        let bytes = self.requests.resource(&self.playlist.base, &segment.resource).await?;
        let pause = Duration::from_secs_f64(bytes.len() as f64 / BYTES_PER_SEC_MAX);
        sleep(pause.max(SEGMENT_PAUSE_MIN)).await;

        let frames = self.demuxer.read(&bytes)?;
        Ok(Sound {
            sequence: segment.sequence,
            frames,
            title: segment.title.clone(),
            is_discontinuity: segment.is_discontinuity,
        })
    }
}
