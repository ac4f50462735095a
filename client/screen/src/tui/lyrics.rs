//! The lyrics of the current song, and where they are scrolled to.

use std::cell::Cell;
use std::time::Duration;

use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::print::lyrics::current;
use jam_proto::ids::TrackId;
use jam_proto::library::Selection;
use jam_proto::room::Sounding;
use jam_proto::wire::v1::lyrics_client::LyricsClient;
use jam_proto::wire::v1::{LyricsRequest, SongLyrics};
use tokio::time::{sleep, timeout};

use super::action::Motion;
use super::cursor::moved;

/// Synchronised lyrics return to the current line this long after the last scroll.
const FOLLOW_AFTER_NS: i64 = 5_000_000_000;
const TRY_TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(super) struct LyricsPane {
    /// Whether the lyrics fill the Now view.
    pub is_enlarged: bool,
    song: Option<FetchedLyrics>,
    /// The first visible row. Drawing sets it.
    top: Cell<usize>,
    /// How many rows fit. Drawing sets it.
    height: Cell<usize>,
    /// The raw time at which the user last scrolled.
    scrolled_ns: Option<i64>,
}

struct FetchedLyrics {
    track: TrackId,
    lyrics: SongLyrics,
}

impl LyricsPane {
    pub fn fill(&mut self, track: TrackId, lyrics: SongLyrics) {
        let song = Some(FetchedLyrics { track, lyrics });
        *self = Self { is_enlarged: self.is_enlarged, song, ..Self::default() };
    }

    /// The lyrics of the current song, once they have arrived.
    pub fn of(&self, sounding: &Sounding) -> Option<&SongLyrics> {
        let FetchedLyrics { track, lyrics } = self.song.as_ref()?;
        (sounding.entry.as_ref()?.track == *track).then_some(lyrics)
    }

    pub fn scroll(&mut self, motion: Motion, now_ns: i64) {
        self.top.set(moved(self.top.get(), motion, self.height.get()));
        self.scrolled_ns = Some(now_ns);
    }

    /// Scrolls, and returns the first of the `len` rows to draw. `current` is the row to follow, if
    /// the lyrics have times.
    pub fn top(&self, current: Option<usize>, len: usize, height: usize, now_ns: i64) -> usize {
        let follows = self.scrolled_ns.is_none_or(|at| now_ns - at > FOLLOW_AFTER_NS);
        let top = match current {
            Some(row) if follows => row.saturating_sub(height / 3),
            _ => self.top.get(),
        };

        self.top.set(top.min(len.saturating_sub(height)));
        self.height.set(height);
        self.top.get()
    }

    /// How long until another line is current.
    pub fn until_next_line(&self, sounding: &Sounding) -> Option<Duration> {
        let lyrics = self.of(sounding).filter(|lyrics| lyrics.synced && sounding.playing)?;
        let next = lyrics.lines.get(current(lyrics, sounding.position).end)?;
        let played = Duration::from_nanos(sounding.position.as_nanos().unsigned_abs());
        Duration::from_millis(next.start_ms.into()).checked_sub(played)
    }
}

/// Asks one node after another, and reports each answer until no lookup is pending.
pub(super) async fn fetch(nodes: &NodeDirectory, track: TrackId, report: impl Fn(SongLyrics)) {
    let mut pause = PAUSE_MIN;
    loop {
        if let Ok(Some(lyrics)) = timeout(TRY_TIMEOUT, fetch_once(nodes, track)).await {
            let is_final = !lyrics.pending;
            report(lyrics);
            if is_final {
                return;
            }
        }
        sleep(pause).await;
        pause = PAUSE_MAX.min(pause * 2);
    }
}

async fn fetch_once(nodes: &NodeDirectory, track: TrackId) -> Option<SongLyrics> {
    let request = LyricsRequest { id: Selection::Track(track).to_string(), room: String::new() };
    let mut client = nodes.dial_next().await?.service(LyricsClient::new);
    // After a failure, the caller tries another node.
    client.get(request).await.ok().map(tonic::Response::into_inner)
}
