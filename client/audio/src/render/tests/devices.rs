//! Devices with different rates, devices that are unplugged and return, and machines that suspend.

use super::*;
use crate::Silence;
use crate::report::Report;

impl Sim {
    /// Switches to another device.
    fn plug(&mut self, rate: u32, ppm: f64) {
        let now = self.sounds(self.reader.next_frame());
        let (writer, reader) = ring(rate, 1.0);
        self.reader = reader;
        self.device_rate = rate;
        self.device_ppm = ppm;
        self.began = now;
        self.renderer.attach(writer, rate, 0);
    }

    /// Lets time pass until `seconds` without any stamp, and returns what the player reports then.
    fn pass_without_device(&mut self, seconds: f64) -> Report {
        self.began += seconds - self.sounds(self.reader.next_frame());
        let now_ns = self.now_ns();
        self.renderer.advance(self.published.clone(), Some(Arc::new(self.view)), now_ns, now_ns);
        let machine = jam_world::World::real().clock;
        let clocks = ClockPair::new(machine.as_ref(), || machine.mono_ns());
        self.renderer.report(clocks.mono(now_ns), &clocks)
    }

    fn now_ns(&self) -> i64 {
        (self.sounds(self.reader.next_frame()) * 1e9).round() as i64
    }

    fn is_needed(&self) -> bool {
        self.renderer.is_needed(self.now_ns())
    }

    /// Whether the output was silent between two times in seconds.
    fn is_silent(&self, from: f64, to: f64) -> bool {
        self.heard.iter().filter(|(at, _)| (from..to).contains(at)).all(|(_, heard)| *heard == 0.0)
    }
}

#[test]
fn any_device_rate_plays_in_sync() {
    for rate in [8_000, 44_100, 88_200, 96_000, 192_000] {
        let mut sim = Sim::empty(40.0);
        sim.plug(rate, 40.0);
        for song_rate in [44_100, 48_000] {
            let entry = sim.add(u64::from(song_rate) * 2, song_rate);
            sim.bring(&entry);
        }

        sim.event(1.0, EventKind::Played);
        sim.publish();
        sim.run_until(2.2);
        // What was rendered ahead is replaced, as far as that goes.
        sim.event(2.6, EventKind::Skipped { entry: EntryId(1) });
        sim.publish();
        sim.run_until(4.4);

        let worst = sim.worst(1.5, 4.4, &[2.6]);
        assert!(worst < 2.0 * CLOSE, "{rate}: {worst}");
        assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0), "{rate}");
    }
}

#[test]
fn a_new_device_resumes_at_the_current_position() {
    let mut sim = Sim::new(80.0, &[(44_100, 20.0)]);
    sim.run_until(5.0);
    let pulled = sim.sounds(sim.reader.next_frame());
    sim.plug(44_100, -90.0);
    sim.run_until(9.0);

    // Audio returns within a tenth of a second, and the controller removes the drift that the first
    // stamp can't reveal.
    assert!(sim.worst(pulled + 0.1, pulled + 3.0, &[]) < 4.0 * CLOSE);
    assert!(sim.worst(pulled + 3.0, 9.0, &[]) < CLOSE, "{}", sim.worst(pulled + 3.0, 9.0, &[]));
    // The silence in between is counted once, and not blamed on a busy machine.
    assert_eq!(sim.renderer.silence().times, 1);
    assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0));
}

#[test]
fn a_device_is_needed_from_the_announcement_of_a_song_to_its_end() {
    let mut sim = Sim::empty(0.0);
    sim.publish();
    sim.pass_without_device(0.1);
    assert!(!sim.is_needed(), "the room is empty");

    sim.add(44_100 * 4, 44_100);
    sim.event(1.0, EventKind::Played);
    sim.publish();
    sim.pass_without_device(0.8);
    assert!(sim.is_needed(), "the song is about to begin");

    sim.event(2.0, EventKind::Paused { nobody_listening: false });
    sim.publish();
    sim.pass_without_device(2.1);
    assert!(!sim.is_needed(), "the room is paused");

    sim.event(3.0, EventKind::Played);
    sim.publish();
    sim.pass_without_device(4.0);
    assert!(sim.is_needed());

    sim.renderer.window = Window::NEVER;
    assert!(!sim.is_needed(), "the sound is on another speaker");
    sim.renderer.window = Window::ALWAYS;
    sim.pass_without_device(6.1);
    assert!(!sim.is_needed(), "the queue has run out");
}

#[test]
fn a_released_device_comes_back_in_step_and_without_a_dropout() {
    let mut sim = Sim::new(0.0, &[(44_100, 8.0)]);
    sim.run_until(2.0);
    sim.event(3.0, EventKind::Paused { nobody_listening: false });
    sim.publish();
    sim.run_until(4.0);

    sim.renderer.detach(Absence::Released { reach_ns: 0 });
    let paused = sim.pass_without_device(40.0);
    assert_eq!(paused.state, PlayerState::Paused);
    assert!(paused.frame.abs_diff(2 * 44_100) <= 1, "{}", paused.frame);

    // The device is too slow for the first notes.
    sim.event(50.0, EventKind::Played);
    sim.publish();
    assert_eq!(sim.pass_without_device(50.05).state, PlayerState::Joining);
    sim.plug(DEVICE_RATE, 0.0);
    sim.run_until(52.0);
    assert!(sim.worst(50.15, 52.0, &[]) < CLOSE, "{}", sim.worst(50.15, 52.0, &[]));
    assert_eq!(sim.renderer.absence, None);
    assert_eq!((sim.renderer.silence(), sim.renderer.underruns), (Silence::default(), 0));
}

#[test]
fn without_a_device_a_song_is_followed_but_not_reported_as_heard() {
    let mut sim = Sim::new(0.0, &[(44_100, 8.0)]);
    sim.renderer.detach(Absence::Missing);
    let missing = sim.pass_without_device(3.0);
    assert_eq!(missing.state, PlayerState::Starved);
    assert!(missing.frame.abs_diff(2 * 44_100) <= 1, "{}", missing.frame);
    // A speaker is asked to take the sound only while it keeps up with the room.
    sim.renderer.window = Window::NEVER;
    sim.renderer.detach(Absence::Released { reach_ns: 0 });
    assert_eq!(sim.pass_without_device(4.0).state, PlayerState::Playing);
}

#[test]
fn a_move_to_another_output_realigns_without_an_underrun() {
    let mut sim = Sim::new(0.0, &[(44_100, 20.0)]);
    sim.run_until(3.0);
    // From now on each frame sounds 30 ms later.
    let moved = sim.sounds(sim.reader.next_frame());
    sim.began += 0.03;
    sim.reader.xruns().moved();
    sim.run_until(6.0);
    assert!(sim.worst(moved + 0.1, 6.0, &[]) < CLOSE, "{}", sim.worst(moved + 0.1, 6.0, &[]));
    assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0));
}

#[test]
fn after_a_sleep_it_is_silent_until_the_time_is_known() {
    let mut sim = Sim::new(20.0, &[(44_100, 30.0)]);
    sim.run_until(3.0);

    // While the machine slept the others played on for 10 seconds, and its clocks stood still.
    let woke = sim.sounds(sim.reader.next_frame());
    sim.knows_time = false;
    sim.run_until(4.0);
    // What the device had taken already can't be taken back.
    assert!(sim.is_silent(woke + 0.05, 4.0));

    sim.view.map.shared = SharedTime(Flicks::from_secs(10).0);
    sim.knows_time = true;
    sim.run_until(6.0);
    let late = sim.heard.iter().filter(|(at, _)| *at > 4.1);
    let worst =
        late.map(|(at, heard)| (f64::from(*heard) - sim.due(at + 10.0)).abs()).fold(0.0, f64::max);
    assert!(worst < CLOSE, "{worst}");
    assert_eq!(sim.renderer.jumps, 0);
}

#[test]
fn every_silence_is_counted_whatever_causes_it() {
    let mut sim = Sim::new(0.0, &[(44_100, 30.0)]);
    sim.run_until(3.0);
    assert_eq!(sim.renderer.silence(), Silence::default(), "the start is none");

    // The device runs on while the player is stalled.
    sim.reader.skip_to(sim.reader.next_frame() + u64::from(DEVICE_RATE) / 2);
    sim.run_until(6.0);

    // Shared time is unknown.
    sim.knows_time = false;
    sim.run_until(7.0);
    sim.knows_time = true;
    sim.run_until(9.0);

    // The song is gone for a while.
    let missing = sim.songs.remove(&TrackId([1; 32])).expect("it was there");
    sim.renderer.mixer.stop();
    sim.renderer.new_epoch = true;
    sim.run_until(10.0);
    sim.songs.add(TrackId([1; 32]), missing);
    sim.run_until(12.0);

    let silence = sim.renderer.silence();
    let frames = |from: f64, to: f64| {
        let heard = sim.heard.iter().filter(|(at, _)| (from..to).contains(at));
        let runs: Vec<f32> = heard.map(|(_, sound)| *sound).collect();
        runs.split(|sound| *sound != 0.0).map(<[f32]>::len).filter(|run| *run > 480).sum::<usize>()
    };
    let heard_ns = 500_000_000 + (frames(1.1, 12.0) as f64 * 1e9 / f64::from(DEVICE_RATE)) as i64;
    assert!(heard_ns > 2_000_000_000, "{heard_ns} ns of silence were made");
    let off_ns = (silence.total_ns - heard_ns).abs();
    assert!(off_ns < 15_000_000, "{off_ns} ns off: {silence:?}, and heard were {heard_ns} ns");
    assert_eq!(silence.times, 3);
}

#[test]
fn a_pause_and_an_empty_queue_do_not_count_as_silence() {
    let mut sim = Sim::new(0.0, &[(44_100, 4.0)]);
    sim.run_until(2.0);
    sim.event(2.5, EventKind::Paused { nobody_listening: false });
    sim.publish();
    sim.run_until(4.0);
    sim.event(4.5, EventKind::Played);
    sim.publish();
    sim.run_until(9.0);
    assert_eq!(sim.renderer.silence(), Silence::default());
}
