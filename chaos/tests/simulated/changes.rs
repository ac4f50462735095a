//! Thousands of key presses, as little as a few milliseconds apart. The virtual device must output
//! what the room plays, from the first frame of each change on. The player and the device take
//! turns in simulated time.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

use jam_audio::{
    ClockStanding, ClockView, MissingOutput, OutputSpec, Player, PlayerConfig, PlayerInputs,
    SampleSource, Sink, SongSource, Trims, VIRTUAL_RATE, VirtualSpec,
};
use jam_chaos::history::seed::Stream;
use jam_chaos::history::{Sound as Heard, Stretch};
use jam_chaos::sound::coded_pcm::song;
use jam_chaos::workload::coded_listener::{CodedListener, Known};
use jam_proto::event::{Entry, Event, EventKind, Song};
use jam_proto::ids::{EntryId, Revision, RoomCode, TrackId};
use jam_proto::loudness::Gain;
use jam_proto::room::{Room, Sounding};
use jam_proto::sync::SharedMap;
use jam_proto::time::{Flicks, SharedTime};

use crate::paced::Stage;

const MS: i64 = 1_000_000;
const SONGS: u8 = 4;
/// 6 s.
const FRAMES: u64 = 6 * VIRTUAL_RATE as u64;
/// The length of the soft start and end of a song.
const EDGE: usize = 240;
/// A fade takes 5 ms, and `jam-ear` does not recognise a song in less than 2 ms.
const FADE_NS: i64 = 7_500_000;
/// The longest time from knowing a change to hearing it. Two thirds of it are a period of the
/// device.
const REACH_NS: i64 = 26 * MS;
/// From one frame to the next, a fade changes a sample by 1/240 at most, and so does the soft edge
/// of a song. Three fades and two edges may meet. Sound that breaks off makes steps as large as the
/// samples themselves.
const STEP_MAX: f32 = 5.1 / EDGE as f32;

/// The songs. Every frame identifies its song and its position.
struct Concert(Vec<Arc<Vec<f32>>>);

struct Playing {
    song: Arc<Vec<f32>>,
    at: usize,
}

impl Concert {
    fn new() -> Self {
        let soft = |number| {
            let mut song = song(number, FRAMES as usize);
            for n in 0..EDGE {
                let gain = (n as f32 + 0.5) / EDGE as f32;
                let end = song.len() - 2 * n;
                song[2 * n..2 * n + 2].iter_mut().for_each(|sample| *sample *= gain);
                song[end - 2..end].iter_mut().for_each(|sample| *sample *= gain);
            }
            Arc::new(song)
        };
        Self((0..usize::from(SONGS)).map(soft).collect())
    }
}

impl SongSource for Concert {
    fn open(&self, entry: &Entry) -> Option<Result<Box<dyn SampleSource>, String>> {
        let song = self.0[usize::from(entry.track.0[0])].clone();
        Some(Ok(Box::new(Playing { song, at: 0 })))
    }

    fn has(&self, _track: &TrackId, _from: u64, _to: u64) -> bool {
        true
    }

    fn here_until(&self, _track: &TrackId, _frame: u64) -> u64 {
        FRAMES
    }
}

impl SampleSource for Playing {
    fn seek(&mut self, frame: u64) {
        self.at = 2 * frame as usize;
    }

    fn read(&mut self, out: &mut [f32]) -> usize {
        let left = &self.song[self.at.min(self.song.len())..];
        let count = left.len().min(out.len());
        out[..count].copy_from_slice(&left[..count]);
        self.at += count;
        count / 2
    }

    fn failure(&self) -> Option<&str> {
        None
    }
}

/// Receives the device's output.
#[derive(Clone)]
struct Listening(Arc<Mutex<(CodedListener, [f32; 2], f32)>>);

impl Sink for Listening {
    fn take(&mut self, _first_frame: u64, at_mono_ns: i64, sound: &[f32]) {
        let (ear, last, steepest) = &mut *self.0.lock().expect("nobody panicked");
        ear.hear(at_mono_ns as f64, 1e9 / f64::from(VIRTUAL_RATE), sound);
        for frame in sound.as_chunks::<2>().0 {
            let step = (frame[0] - last[0]).abs().max((frame[1] - last[1]).abs());
            *steepest = steepest.max(step);
            last.copy_from_slice(frame);
        }
    }

    fn silence(&mut self, _first_frame: u64, _frames: u64) {
        panic!("the device stood still");
    }
}

/// A listener and their room.
struct Jam {
    stage: Stage,
    player: Player,
    inputs: PlayerInputs,
    listening: Listening,
    room: Room,
    changes: VecDeque<Change>,
    checked: usize,
}

/// When a change takes effect in the room, and until when the sound may still differ.
struct Change {
    from_ns: i64,
    heard_ns: i64,
    room: Arc<Room>,
}

impl Jam {
    fn new() -> Self {
        let stage = Stage::new(10_000 * MS);
        let known = |number| Known {
            track: [number; 32],
            length_ns: FRAMES as f64 * 1e9 / f64::from(VIRTUAL_RATE),
        };
        let ear = CodedListener::new("ann", 1, (0..SONGS).map(known).collect());
        let listening = Listening(Arc::new(Mutex::new((ear, [0.0; 2], 0.0))));
        let view = ClockView {
            map: SharedMap { raw_ns: 0, shared: SharedTime(0), drift: 0.0 },
            bound_ns: 0,
            leader: Some(1),
            term: 1,
            epoch: 1,
            slept_ns: 0,
            standing: ClockStanding::default(),
        };
        let inputs = PlayerInputs {
            room: Arc::default(),
            clock: Arc::default(),
            songs: Arc::new(Concert::new()),
        };
        inputs.clock.store(Some(Arc::new(view)));
        let config = PlayerConfig {
            output: OutputSpec::Virtual(VirtualSpec { drift_ppm: 0.0, wav: None }),
            host: None,
            volume: 1.0,
            normalizes: false,
            trim_ns: None,
            trims: Trims::default(),
            trace: None,
            sink: Some(Box::new(listening.clone())),
            urgent: false,
        };
        let player = Player::start(&stage.world(), config, inputs.clone(), MissingOutput::Fail)
            .expect("a player");
        let created = EventKind::Created { code: RoomCode::from_random(7), name: "test".into() };
        let at = SharedTime(Flicks::from_nanos(stage.now_ns()).0);
        let room = Room::begin(&Event {
            revision: Revision(1),
            stamp: at,
            effective_at: at,
            by: "ann".into(),
            kind: created,
        });
        let (changes, checked) = (VecDeque::new(), 0);
        Self {
            stage,
            player,
            inputs,
            listening,
            room: room.expect("it begins one"),
            changes,
            checked,
        }
    }

    /// Applies a change now, with the given lead.
    fn press(&mut self, lead_ns: i64, kind: EventKind) {
        let now_ns = self.stage.now_ns();
        let effective_at = self.at(now_ns + lead_ns).max(self.room.last_effective());
        let event = Event {
            revision: Revision(self.room.revision().0 + 1),
            stamp: self.at(now_ns),
            effective_at,
            by: "ann".into(),
            kind,
        };
        self.room.apply(&event).expect("events follow each other");
        let room = Arc::new(self.room.clone());
        self.inputs.room.store(Some(room.clone()));
        self.player.changed(event.stamp);
        let from_ns = effective_at.as_nanos();
        let heard_ns = from_ns.max(now_ns + REACH_NS) + FADE_NS;
        self.changes.push_back(Change { from_ns, heard_ns, room });
    }

    fn at(&self, ns: i64) -> SharedTime {
        SharedTime(Flicks::from_nanos(ns).0)
    }

    fn enqueue(&mut self, number: u64) {
        let song = Song {
            track: TrackId([(number % u64::from(SONGS)) as u8; 32]),
            title: format!("song {number}"),
            artist: String::new(),
            album: String::new(),
            album_artist: String::new(),
            frames: FRAMES,
            sample_rate: VIRTUAL_RATE,
            own_gain: None,
            titled: false,
        };
        let entry = Entry {
            id: EntryId(number),
            song: Arc::new(song),
            added_by: "ann".into(),
            gain: Gain(0),
        };
        self.press(0, EventKind::Enqueued { entry, before: None });
    }

    fn run_for(&mut self, ns: i64) {
        self.stage.run_until(self.stage.now_ns() + ns);
        let heard = self.listening.0.lock().expect("nobody panicked").0.heard();
        for stretch in heard.iter() {
            self.check_sound(stretch);
        }
        let long_ago = self.stage.now_ns() - 1000 * MS;
        // The last earlier change determines what has played since.
        while self.changes.get(1).is_some_and(|change| change.heard_ns < long_ago) {
            self.changes.pop_front();
        }
    }

    /// What the room was playing at an instant, as known at that time.
    fn due(&self, at_ns: i64) -> Sounding {
        let begun = self.changes.iter().rev().find(|change| change.from_ns <= at_ns);
        begun.map_or(&self.room, |change| change.room.as_ref()).at(self.at(at_ns))
    }

    /// Checks that the sound is what the room plays, except for the fades.
    fn check_sound(&mut self, heard: &Stretch) {
        let mut at_ns = heard.from_ns;
        while at_ns < heard.until_ns {
            let due = self.due(at_ns);
            let is_due = match &heard.sound {
                Heard::Silence => !due.playing || due.entry.is_none(),
                Heard::Song { track, from_ns, until_ns } => {
                    due.entry.as_ref().is_some_and(|entry| {
                        // Where it begins or ends in a fade, the other sound of the fade blurs its
                        // position.
                        let places =
                            [from_ns + at_ns - heard.from_ns, until_ns + at_ns - heard.until_ns];
                        let is_there =
                            |place_ns: &i64| (place_ns - due.position.as_nanos()).abs() < 50_000;
                        let is_same = due.playing && entry.track.0[..] == track.0;
                        is_same && places.iter().any(is_there)
                    })
                }
                Heard::Other => false,
            };
            let entry_at = |ns| self.due(ns).entry.map(|entry| entry.id);
            let moves = |change: &Change| (change.from_ns - MS..change.heard_ns).contains(&at_ns);
            let is_fading =
                self.changes.iter().any(moves) || entry_at(at_ns - FADE_NS) != entry_at(at_ns + MS);
            assert!(is_due || is_fading, "at {at_ns} ns {due:?} is due, and heard is {heard:?}");
            self.checked += 1;
            at_ns += MS;
        }
    }

    /// Presses a random key that is valid now.
    fn any_key(&self, draws: &mut Stream, lead_ns: i64) -> EventKind {
        let then =
            self.room.at(self.at(self.stage.now_ns() + lead_ns).max(self.room.last_effective()));
        let current = then.entry.map(|entry| entry.id);
        let before = self.room.history().next_back().map(|entry| entry.id);
        match (draws.within(0..=9), current, before) {
            _ if !self.room.is_playing() => EventKind::Played,
            (0, ..) => EventKind::Paused { nobody_listening: false },
            (1 | 2, Some(entry), _) => EventKind::Skipped { entry },
            (3, _, Some(entry)) => EventKind::WentBack { entry },
            (_, Some(entry), _) => {
                EventKind::Sought { entry, position: Flicks::from_millis(draws.within(0..=5_500)) }
            }
            _ => EventKind::Played,
        }
    }
}

#[test]
fn every_key_is_heard_at_its_frame_however_quickly_they_follow() {
    let mut jam = Jam::new();
    for number in 1..=4 {
        jam.enqueue(number);
    }
    jam.run_for(500 * MS);
    jam.press(100 * MS, EventKind::Played);
    jam.run_for(1000 * MS);
    let mut draws = Stream::new(22, "keys");
    let (mut queued, mut pressed) = (4, 0);
    while pressed < 2_000 {
        // The intervals are those of dragging a seek bar, of quick key presses, and of a short
        // pause.
        let apart_ms = [5, 16, 20, 50, 90, 250][draws.within(0..=5) as usize];
        for _ in 0..draws.within(1..=1 + 400 / apart_ms) {
            // Some come too late to be heard in time.
            let lead_ns = draws.within(0..=12) * 10 * MS;
            let key = jam.any_key(&mut draws, lead_ns);
            jam.press(lead_ns, key);
            pressed += 1;
            jam.run_for(apart_ms * MS);
            if jam.room.entries() < 4 {
                queued += 1;
                jam.enqueue(queued);
            }
        }
    }
    jam.run_for(1000 * MS);
    let status = jam.player.status();
    assert_eq!((status.underruns, status.jumps, status.silence.times), (0, 0, 0));
    assert!(status.response.changes > pressed as u64, "{:?}", status.response);
    let steepest = jam.listening.0.lock().expect("nobody panicked").2;
    assert!(steepest < STEP_MAX, "a click of {steepest}");
    assert!(jam.checked as i64 > 5 * pressed, "{} ms were judged", jam.checked);
}
