//! Shared time on the page, and the linear fit of its output's timestamps.

use jam_chaos::history::seed::Stream;
use jam_proto::sync::{ClockFilter, Probe};
use jam_proto::time::{Flicks, SharedTime};
use serde_json::{Value, json};

use super::{call, numbers};

const SECOND_NS: i64 = 1_000_000_000;
/// Shared time is this far ahead of the page's clock at first: a month.
const AHEAD_NS: i64 = 30 * 86_400 * SECOND_NS;

/// Shared time runs 80 ppm faster.
fn truth_ns(local_ns: i64) -> i64 {
    AHEAD_NS + local_ns + local_ns / 12_500
}

/// Eight probes to a node whose clock is `off_ns` off. Each direction takes 0.1 ms and up to
/// `jitter_ns` more.
fn burst(draws: &mut Stream, mut sent_ns: i64, jitter_ns: i64, off_ns: i64) -> Vec<Probe> {
    let mut probe = |_| {
        let came_ns = sent_ns + 100_000 + draws.within(0..=jitter_ns);
        let back_ns = came_ns + 120_000 + draws.within(0..=jitter_ns);
        let shared = |ns| SharedTime(Flicks::from_nanos(truth_ns(ns) + off_ns).0);
        let probe = Probe {
            sent_ns,
            received: shared(came_ns),
            replied: shared(came_ns + 20_000),
            back_ns,
        };
        sent_ns = back_ns;
        probe
    };
    (0..8).map(&mut probe).collect()
}

fn to_json(burst: &[Probe]) -> Value {
    let probe = |it: &Probe| {
        let (received, replied) = (it.received.as_nanos(), it.replied.as_nanos());
        json!({"sentNs": it.sent_ns, "receivedNs": received, "repliedNs": replied, "backNs": it.back_ns})
    };
    burst.iter().map(probe).collect()
}

#[test]
fn the_same_probes_give_the_same_offset_to_a_microsecond() {
    for (seed, jitter_ns) in [(1, 20_000), (2, 500_000), (3, 30_000_000)] {
        let mut draws = Stream::new(seed, "probes");
        // The other clock moves by 9 ms in the middle, so that the filter restarts.
        let at = |second| burst(&mut draws, second * SECOND_NS, jitter_ns, second / 45 * 9_000_000);
        let bursts: Vec<_> = (0..90).map(at).collect();
        let page = call("filter", &bursts.iter().map(|burst| to_json(burst)).collect());
        let mut filter = ClockFilter::default();
        for (second, burst) in bursts.iter().enumerate() {
            filter.observe(burst);
            let native = filter.estimate(burst[0].sent_ns + SECOND_NS).expect("an estimate");
            let native = [native.map.shared.as_nanos(), native.bound_ns()];
            for (page, native) in numbers(&page[second]).into_iter().zip(native) {
                assert!(
                    (page - native as f64).abs() <= 1e3,
                    "seed {seed} at {second} s: {page} and {native}"
                );
            }
        }
    }
}

#[test]
fn the_playback_clock_steps_only_with_the_epoch_and_keeps_its_bound() {
    const TURN_NS: i64 = SECOND_NS / 10;
    let mut draws = Stream::new(4, "probes");
    // From 20 s on a leader that is 3 ms off, from 50 s on none, and from 70 s on a new epoch.
    let off_ns = |local_ns: i64| {
        [0, 0, 3, 3, 3, 3, 3, 5_000][(local_ns / SECOND_NS / 10) as usize] * 1_000_000
    };
    let turns = (0..800).map(|turn| {
        let (local_ns, epoch) = (turn * TURN_NS, 1 + turn / 700);
        let probes = turn % 10 == 0 && !(500..700).contains(&turn);
        let burst = probes
            .then(|| to_json(&burst(&mut draws, local_ns - 5_000_000, 100_000, off_ns(local_ns))));
        json!({"localNs": local_ns, "burst": burst, "epoch": epoch, "nodeBoundNs": 0})
    });
    let said = call("clock", &turns.collect());
    for turn in 1..800 {
        let (before, now) = (numbers(&said[turn - 1]), numbers(&said[turn]));
        let is_smooth = (now[0] - before[0] - TURN_NS as f64).abs() < 400e-6 * TURN_NS as f64;
        assert_eq!((is_smooth, now[2] == before[2]), (turn != 700, turn != 700), "turn {turn}");
        let local_ns = turn as i64 * TURN_NS;
        let error_ns = (now[0] - (truth_ns(local_ns) + off_ns(local_ns)) as f64).abs();
        // The filter needs some bursts to accept that the other clock has moved.
        assert!(
            error_ns <= now[1] || (200..260).contains(&turn),
            "turn {turn}: {error_ns} and {now:?}"
        );
    }
}

#[test]
fn a_step_of_the_stamps_realigns_at_once_and_a_stray_one_does_not() {
    let mut draws = Stream::new(5, "stamps");
    // A card that is 80 ppm slow, with an underrun of 8 ms at the 200th stamp.
    let local_ns = |n: i64| 7 * SECOND_NS + n * 50_004_000 + if n >= 200 { 8_000_000 } else { 0 };
    let stamps = (0..400).map(|n| {
        let stray_ns = if n % 50 == 25 { 3_000_000 } else { 0 };
        json!([n * 50_000_000, local_ns(n) + stray_ns + draws.within(-15_000..=15_000)])
    });
    let foreseen = numbers(&call("stamps", &stamps.collect()));
    for n in (20..200).chain(202..400) {
        let error_ns = foreseen[n as usize] - (local_ns(n) + 10 * 50_004_000) as f64;
        assert!(error_ns.abs() < 60e3, "stamp {n}: {error_ns} ns");
    }
}
