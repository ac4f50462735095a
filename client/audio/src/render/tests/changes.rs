//! A room that changes again before its last change is heard: keys pressed in a row, a seek bar
//! that is dragged.

use std::sync::Mutex;

use super::*;
use crate::{SampleSource, SongSource};

/// The lead of a change when all listeners are nearby, in seconds.
const LEAD: f64 = 0.06;

impl Sim {
    /// Simulates a key press whose event arrives at once. Returns when it takes effect.
    fn press(&mut self, kind: EventKind) -> f64 {
        let takes_effect = self.sounds(self.reader.next_frame()) + LEAD;
        self.event(takes_effect, kind);
        self.publish();
        takes_effect
    }

    fn seek(&mut self, millis: i64) -> f64 {
        let entry = EntryId(1);
        let position = Flicks::from_millis(millis);
        self.press(EventKind::Sought { entry, position })
    }
}

/// Asserts that each change takes effect at its frame, whatever came before, and that no old audio
/// sounds after it.
fn assert_followed(sim: &Sim, changes: &[f64]) {
    let first = changes[0];
    let last = changes[changes.len() - 1];
    let worst = sim.worst(first - 0.5, last + 0.5, changes);
    assert!(worst < CLOSE, "{worst}");
    let steepest = sim.steepest(first - 0.5, last + 0.5);
    assert!(steepest < 0.1, "a click of {steepest}");
    assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0));
}

#[test]
fn keys_pressed_in_a_row_are_each_heard_in_time() {
    for apart in [0.005, 0.02, 0.05, 0.09] {
        let mut sim = Sim::new(0.0, &[(44_100, 9.0), (48_000, 9.0), (44_100, 9.0), (32_000, 9.0)]);
        sim.run_until(3.0);

        let mut changes = Vec::new();
        for entry in 1..4 {
            changes.push(sim.press(EventKind::Skipped { entry: EntryId(entry) }));
            sim.run_until(3.0 + apart * entry as f64);
        }
        changes.push(sim.press(EventKind::Paused { nobody_listening: false }));
        sim.run_until(3.0 + apart * 4.0);
        changes.push(sim.press(EventKind::Played));
        changes.push(sim.press(EventKind::WentBack { entry: EntryId(3) }));

        sim.run_until(5.0);
        assert_followed(&sim, &changes);
    }
}

#[test]
fn a_seek_bar_that_is_dragged_is_heard_as_it_goes() {
    let mut sim = Sim::new(30.0, &[(44_100, 60.0)]);
    sim.run_until(3.0);
    let drag = |step: i64| {
        let changed = sim.seek(20_000 + 137 * step);
        sim.run_until(3.0 + 0.016 * step as f64);
        changed
    };
    let changes: Vec<f64> = (0..250).map(drag).collect();
    sim.run_until(8.0);
    assert_followed(&sim, &changes);
}

#[test]
fn a_change_within_a_piece_begins_at_its_frame() {
    let mut sim = Sim::new(0.0, &[(44_100, 60.0)]);
    sim.run_until(3.0);
    let mut changes = Vec::new();
    // Each change falls on a different offset in a block of 128 frames.
    for step in 0..40 {
        changes.push(sim.seek(10_000 + 1001 * step));
        sim.run_until(3.0 + 0.1237 * (step + 1) as f64);
    }
    assert_followed(&sim, &changes);
}

#[test]
fn a_change_where_rendered_sound_ends_does_not_click() {
    for frames_left in [1, 12, 100, 239] {
        let mut sim = Sim::new(0.0, &[(44_100, 9.0), (48_000, 9.0)]);
        sim.run_until(3.0);
        let changed = sim.sounds(sim.renderer.written - frames_left);
        sim.event(changed, EventKind::Skipped { entry: EntryId(1) });
        sim.publish();
        sim.run_until(4.0);
        assert_followed(&sim, &[changed]);
    }
}

/// A slow decoder: during a read, the device consumes the periods that `busy` asks for.
struct SlowSound {
    sound: Box<dyn SampleSource>,
    busy: Arc<Mutex<Busy>>,
}

/// The device while the player is busy, and how many periods it is to consume meanwhile.
struct Busy {
    reader: Option<RingReader>,
    periods: u32,
    heard: Vec<f32>,
}

struct SlowSongs(Arc<SongFiles>, Arc<Mutex<Busy>>);

impl SongSource for SlowSongs {
    fn open(&self, entry: &Entry) -> Option<Result<Box<dyn SampleSource>, String>> {
        let busy = self.1.clone();
        let slow =
            |sound| Box::new(SlowSound { sound, busy: busy.clone() }) as Box<dyn SampleSource>;
        Some(self.0.open(entry)?.map(slow))
    }

    fn has(&self, track: &TrackId, from: u64, to: u64) -> bool {
        self.0.has(track, from, to)
    }

    fn here_until(&self, track: &TrackId, frame: u64) -> u64 {
        self.0.here_until(track, frame)
    }
}

impl SampleSource for SlowSound {
    fn seek(&mut self, frame: u64) {
        self.sound.seek(frame);
    }

    fn read(&mut self, out: &mut [f32]) -> usize {
        let mut busy = self.busy.lock().expect("nobody panicked");
        while busy.periods > 0
            && let Some(mut reader) = busy.reader.take()
        {
            let mut sound = [0.0; PERIOD * CHANNELS];
            let at_ns = reader.next_frame() as f64 * 1e9 / f64::from(DEVICE_RATE);
            reader.stamp(PERIOD, at_ns.round() as i64);
            reader.fill(&mut sound);
            busy.heard.extend(sound.iter().step_by(CHANNELS));
            busy.reader = Some(reader);
            busy.periods -= 1;
        }
        drop(busy);
        self.sound.read(out)
    }

    fn failure(&self) -> Option<&str> {
        self.sound.failure()
    }
}

#[test]
fn a_device_that_overtakes_the_player_plays_old_audio_until_the_new_is_ready() {
    let mut sim = Sim::new(0.0, &[(48_000, 30.0)]);
    let busy = Arc::new(Mutex::new(Busy { reader: None, periods: 0, heard: Vec::new() }));
    let songs = SlowSongs(sim.songs.clone(), busy.clone());
    sim.renderer.mixer.library = Library::new(Arc::new(songs), true, true);
    sim.run_until(3.0);

    // The seek has already taken effect. While its first audio is decoded, the device consumes
    // three periods of the old audio.
    sim.event(3.0, EventKind::Sought { entry: EntryId(1), position: Flicks::from_secs(9) });
    sim.publish();
    let (_, spare) = ring(DEVICE_RATE, 1.0);
    let first = sim.reader.next_frame();
    *busy.lock().expect("nobody panicked") = Busy {
        reader: Some(std::mem::replace(&mut sim.reader, spare)),
        periods: 3,
        heard: Vec::new(),
    };

    let room = sim.published.clone();
    let now_ns = (sim.sounds(first) * 1e9) as i64;
    sim.renderer.advance(room, Some(Arc::new(sim.view)), now_ns, now_ns);

    let mut busy = busy.lock().expect("nobody panicked");
    assert_eq!(busy.periods, 0);
    sim.reader = busy.reader.take().expect("it was given back");
    let heard: Vec<f32> = std::mem::take(&mut busy.heard);
    drop(busy);
    sim.heard.extend((first..).zip(heard).map(|(n, heard)| (n as f64 / 48_000.0, heard)));

    sim.run_until(4.0);
    let changed = sim.heard.iter().find(|(at, heard)| {
        *at > 3.0
            && (f64::from(*heard) - sim.due(*at)).abs() < 1e-3
            && sim.worst(*at, *at + 0.05, &[]) < CLOSE
    });
    let changed = changed.expect("the new position is heard").0;
    assert!((3.03..3.08).contains(&changed), "from {changed} on");
    assert!(sim.steepest(2.5, 4.0) < 0.1, "{}", sim.steepest(2.5, 4.0));
    assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0));
}
