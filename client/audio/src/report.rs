//! Reports what the output is playing, from the rendered blocks and the device's clock.

use jam_proto::quality::Quality;
use jam_proto::room::Room;
use jam_proto::time::{FLICKS_PER_SECOND, Flicks, SharedTime};

use super::clocks::ClockPair;
use super::due::{Due, Playhead, Song};
use super::history::RenderedBlock;
use super::render::{Absence, Renderer};
use super::{ClockView, PlayerState};

/// At `mono_ns`, the song's frame `frame` begins at the output.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// CLOCK_MONOTONIC, ns.
    pub mono_ns: i64,
    /// The raw clock when the report was made, ns.
    pub raw_ns: i64,
    /// Shared time at that instant, ns.
    pub shared_ns: Option<i64>,
    /// The player's state.
    pub state: PlayerState,
    /// The current song.
    pub song: Option<Song>,
    /// The position in the song.
    pub frame: u64,
    /// How much faster than nominal the song is played, by the device's clock.
    pub rate_ppm: f64,
    /// How late the output is against the schedule.
    pub error_ns: i64,
    /// The quality of what sounds: kbit/s, or 0: the original.
    pub quality: Option<Quality>,
    /// The song's origin on the timeline. Like a new `state` or `song`, a new origin counts as a
    /// change.
    pub origin: Option<i64>,
}

impl Report {
    /// Whether this report says anything that can't be extrapolated from `earlier`.
    pub fn differs_from(&self, earlier: &Self) -> bool {
        let key = |one: &Self| (one.state, one.song, one.origin, one.quality);
        key(self) != key(earlier)
    }
}

/// How many upcoming songs count towards the buffer.
const SONGS_AHEAD: usize = 8;

impl Renderer {
    /// The instants at which the output changed between two CLOCK_MONOTONIC instants, in order.
    pub fn changes(&self, after_ns: i64, until_ns: i64, clocks: &ClockPair) -> Vec<i64> {
        if !self.clock.ready() {
            return Vec::new();
        }

        let key =
            |piece: &RenderedBlock| (piece.state, piece.due.song, piece.due.origin, piece.quality);
        let pieces = self.history.from(0);
        let changed = pieces.clone().zip(pieces.skip(1)).filter(|(a, b)| key(a) != key(b));
        let within = changed.filter_map(|(_, piece)| {
            // Add half a frame, because the exact start may round to the previous frame.
            let half_ns = 500_000_000 / i64::from(self.rate);
            let began_ns = clocks.mono(self.clock.raw_at(piece.block.start)) + half_ns;
            (after_ns < began_ns && began_ns <= until_ns).then_some(began_ns)
        });
        within.collect()
    }

    /// What sounds at a CLOCK_MONOTONIC instant, which has to be about now.
    pub fn report(&self, now_mono_ns: i64, clocks: &ClockPair) -> Report {
        let now_raw_ns = clocks.other(now_mono_ns);
        let silent = Report { mono_ns: now_mono_ns, raw_ns: now_raw_ns, ..Report::default() };
        let (Some(room), Some(view)) = (&self.room, &self.view) else { return silent };
        let shared_ns = Some(view.map.at(now_raw_ns + self.trim_ns).as_nanos());
        let silent = Report { shared_ns, ..silent };

        if let Some(absence) = self.absence {
            return self.scheduled(silent, room, view.map.at(now_raw_ns + self.trim_ns), absence);
        }
        if !self.clock.ready() {
            return silent;
        }

        let frame = self.clock.frame_at(now_raw_ns);
        let piece = u64::try_from(frame)
            .ok()
            .and_then(|frame| self.history.at(frame).map(|piece| (frame, piece)));
        let Some((frame, piece)) = piece else {
            // Nothing was rendered for this frame: there is a gap, or the player has just started.
            let (due, _) = Due::at(room, view.map.at(now_raw_ns + self.trim_ns));
            return Report {
                state: if due.sounding().is_some() { self.lacking(&due) } else { due.state },
                song: due.song,
                ..silent
            };
        };

        let playhead = piece.playhead_at(frame);
        let report = Report {
            state: piece.state,
            quality: piece.quality,
            song: piece.due.song,
            origin: Some(piece.due.origin.0),
            rate_ppm: (piece.step / self.nominal_step() - 1.0) * 1e6,
            ..silent
        };
        self.at_frame_start(report, view, piece, frame, playhead, clocks)
    }

    /// Without a device, the position is that of the room's schedule.
    fn scheduled(&self, silent: Report, room: &Room, now: SharedTime, absence: Absence) -> Report {
        let (due, _) = Due::at(room, now);
        let state = match (due.state, absence) {
            (PlayerState::Playing, Absence::Missing) => PlayerState::Starved,
            (PlayerState::Playing, _) if self.window.contains(now) => PlayerState::Joining,
            // This includes a song that plays on another speaker.
            (state, _) => state,
        };
        let frame = due.frame_at(Playhead::new(now)).max(0.0) as u64;
        Report { state, song: due.song, frame, origin: Some(due.origin.0), ..silent }
    }

    /// Moves a report of device frame `frame` to the start of the song's frame that sounds with it.
    fn at_frame_start(
        &self,
        report: Report,
        view: &ClockView,
        piece: &RenderedBlock,
        frame: u64,
        playhead: Playhead,
        clocks: &ClockPair,
    ) -> Report {
        let position = piece.due.frame_at(playhead);
        let begun = position.floor().max(0.0);
        let report = Report { frame: begun as u64, ..report };
        let Some(song) = piece.due.sounding() else { return report };

        // How long ago the song's frame began, in device frames and then in ns.
        let ago_frames = (position - begun) / (piece.step * song.frames_per_flick());
        let ago_ns = (ago_frames * 1e9 / f64::from(self.rate)).round() as i64;
        let raw_ns = self.clock.raw_at(frame) - ago_ns;
        let shared = view.map.at(raw_ns + self.trim_ns);
        let due = piece.due.origin + Flicks::from_frames(begun as u64, song.rate);

        Report {
            mono_ns: clocks.mono(raw_ns),
            shared_ns: Some(shared.as_nanos()),
            error_ns: shared.since(due).as_nanos(),
            ..report
        }
    }

    /// The playable audio ahead of `report` without a gap, across songs.
    pub fn buffer_ms(&self, report: &Report) -> u32 {
        let (Some(room), Some(song), Some(shared_ns)) = (&self.room, report.song, report.shared_ns)
        else {
            return 0;
        };

        let now_ns = report.mono_ns;
        let library = &self.mixer.library;
        let until = library.here_until(&song, report.frame, now_ns);
        let mut flicks = until.saturating_sub(report.frame) as f64 / song.frames_per_flick();

        let now = SharedTime(Flicks::from_nanos(shared_ns - report.error_ns).0);
        let mut whole = until >= song.frames;
        for (_, entry) in room.next_after(now, SONGS_AHEAD) {
            if !whole {
                break;
            }
            let song = Song::of(&entry);
            let until = library.here_until(&song, 0, now_ns);
            flicks += until as f64 / song.frames_per_flick();
            whole = until >= song.frames;
        }
        (flicks * 1e3 / FLICKS_PER_SECOND as f64).max(0.0) as u32
    }
}
