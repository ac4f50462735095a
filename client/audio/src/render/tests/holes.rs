//! Songs that lack frames which their source reported as available.

use super::*;
use crate::{SampleSource, SongSource};

/// Reports every song as complete, although a part of each is missing.
struct Holed {
    files: Arc<SongFiles>,
    hole: std::ops::Range<u64>,
}

struct HoledSound {
    sound: Box<dyn SampleSource>,
    hole: std::ops::Range<u64>,
    at: u64,
    missing: u64,
}

impl SongSource for Holed {
    fn open(&self, entry: &Entry) -> Option<Result<Box<dyn SampleSource>, String>> {
        let hole = self.hole.clone();
        let holed = |sound| {
            Box::new(HoledSound { sound, hole, at: 0, missing: 0 }) as Box<dyn SampleSource>
        };
        Some(self.files.open(entry)?.map(holed))
    }

    fn has(&self, track: &TrackId, from: u64, to: u64) -> bool {
        self.files.has(track, from, to)
    }

    fn here_until(&self, track: &TrackId, frame: u64) -> u64 {
        self.files.here_until(track, frame)
    }
}

impl SampleSource for HoledSound {
    fn seek(&mut self, frame: u64) {
        self.sound.seek(frame);
        self.at = frame;
    }

    fn read(&mut self, out: &mut [f32]) -> usize {
        let count = self.sound.read(out);
        for (frame, at) in
            out[..count * CHANNELS].as_chunks_mut::<CHANNELS>().0.iter_mut().zip(self.at..)
        {
            if self.hole.contains(&at) {
                frame.fill(0.0);
                self.missing += 1;
            }
        }
        self.at += count as u64;
        count
    }

    fn failure(&self) -> Option<&str> {
        (self.missing > 0).then_some("it has a hole")
    }

    fn missing(&self) -> u64 {
        self.missing
    }
}

#[test]
fn a_hole_in_a_song_is_reported_as_starved() {
    let mut sim = Sim::new(0.0, &[(48_000, 9.0)]);
    // It sounds from second 1 on, so the hole is from second 3 to 4.
    let holed = Holed { files: sim.songs.clone(), hole: 96_000..144_000 };
    sim.renderer.mixer.library = Library::new(Arc::new(holed), true, true);

    let machine = jam_world::World::real().clock;
    let clocks = ClockPair::new(machine.as_ref(), || machine.mono_ns());
    let state = |sim: &mut Sim, at: f64| {
        sim.run_until(at);
        let now_ns = (sim.sounds(sim.reader.next_frame() - 300) * 1e9) as i64;
        sim.renderer.report(now_ns, &clocks).state
    };

    assert_eq!(state(&mut sim, 2.8), PlayerState::Playing);
    assert_eq!(state(&mut sim, 3.5), PlayerState::Starved);
    assert_eq!(state(&mut sim, 4.5), PlayerState::Playing);
    assert!(sim.worst(1.0, 2.99, &[]) < CLOSE);
    assert!(sim.worst(4.02, 4.5, &[]) < CLOSE, "{}", sim.worst(4.02, 4.5, &[]));

    let silence = sim.renderer.silence();
    let off_ns = (silence.total_ns - 1_000_000_000).abs();
    assert!(silence.times == 1 && off_ns < 20_000_000, "{silence:?}");
}
