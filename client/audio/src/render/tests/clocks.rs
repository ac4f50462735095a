//! Corrections and jumps of shared time, and new clock epochs.

use super::*;

#[test]
fn a_small_correction_of_the_clock_is_not_heard() {
    let mut sim = Sim::new(0.0, &[(44_100, 20.0)]);
    sim.run_until(3.0);
    sim.view.map.shared = SharedTime(Flicks::from_nanos(1_000_000).0);
    sim.run_until(12.0);

    assert!(sim.steepest(1.0, 12.0) < 0.05, "{}", sim.steepest(1.0, 12.0));
    assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 0));
    // The audio is 1 ms ahead, apart from a remaining error of less than 0.1 ms.
    let ahead = |sim: &Sim| {
        let late = sim.heard.iter().filter(|(at, _)| *at > 11.0);
        late.map(|(at, heard)| (f64::from(*heard) - sim.due(at + 0.001)).abs()).fold(0.0, f64::max)
    };
    assert!(ahead(&sim) < 10.0 * CLOSE, "{}", ahead(&sim));
}

#[test]
fn a_large_error_jumps_once() {
    let mut sim = Sim::new(0.0, &[(44_100, 20.0)]);
    sim.run_until(3.0);
    sim.view.map.shared = SharedTime(Flicks::from_nanos(8_000_000).0);
    sim.run_until(6.0);
    assert_eq!((sim.renderer.underruns, sim.renderer.jumps), (0, 1));
    assert!(sim.steepest(1.0, 6.0) < 0.1);
}

#[test]
fn a_new_epoch_is_followed_at_once() {
    let mut sim = Sim::new(0.0, &[(44_100, 20.0)]);
    sim.run_until(3.0);
    sim.view.map.shared = SharedTime(Flicks::from_millis(-500).0);
    sim.view.epoch = 2;
    sim.run_until(4.0);

    let late = sim.heard.iter().filter(|(at, _)| *at > 3.1);
    let worst =
        late.map(|(at, heard)| (f64::from(*heard) - sim.due(at - 0.5)).abs()).fold(0.0, f64::max);
    assert!(worst < CLOSE, "{worst}");
    assert_eq!(sim.renderer.jumps, 1);
}

#[test]
fn the_gap_of_a_new_epoch_is_a_silence_and_a_pause_is_not() {
    let mut sim = Sim::new(0.0, &[(44_100, 20.0)]);
    sim.run_until(2.0);
    sim.event(2.2, EventKind::Paused { nobody_listening: false });
    sim.event(2.5, EventKind::Played);
    sim.publish();
    sim.run_until(3.0);
    assert_eq!(sim.renderer.silence().times, 0);

    let floor = SharedTime(Flicks::from_millis(3200).0);
    sim.event(3.5, EventKind::EpochBumped { epoch: 2, floor });
    sim.publish();
    sim.view.epoch = 2;
    sim.run_until(4.0);
    let silence = sim.renderer.silence();
    assert_eq!(silence.times, 1);
    assert!((silence.total_ns - 300_000_000).abs() < 1_000_000, "{silence:?}");
}

#[test]
fn a_new_epoch_of_a_running_clock_sets_the_music_back_by_its_lead() {
    for (lead, silences) in [(0.4, 1), (0.0, 0)] {
        let mut sim = Sim::new(0.0, &[(44_100, 20.0)]);
        sim.run_until(3.1);
        let floor = SharedTime(Flicks::from_secs(3).0);
        let position = |sim: &Sim| sim.room.at(floor + Flicks::from_secs(1)).position.as_secs_f64();
        let without = position(&sim);

        sim.event(3.0 + lead, EventKind::EpochBumped { epoch: 2, floor });
        sim.publish();
        sim.view.epoch = 2;
        sim.run_until(4.0);

        assert_eq!(sim.renderer.silence().times, silences);
        assert!((without - position(&sim) - lead).abs() < 1e-6);
        assert!(sim.worst(3.5, 4.0, &[]) < CLOSE);
    }
}

#[test]
fn an_epoch_that_begins_before_the_song_is_a_silence() {
    let mut sim = Sim::new(0.0, &[(44_100, 20.0)]);
    sim.run_until(3.0);
    sim.view.map.shared = SharedTime(Flicks::from_millis(-2300).0);
    sim.view.epoch = 2;
    sim.run_until(4.0);
    let silence = sim.renderer.silence();
    assert_eq!(silence.times, 1);
    assert!((200_000_000..300_000_000).contains(&silence.total_ns), "{silence:?}");
}
