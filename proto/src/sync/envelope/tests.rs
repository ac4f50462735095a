//! Tests of the envelope fit on simulated paths with high jitter.

use super::*;

/// Returns a pseudo-random number in 0..1.
fn uniform(n: u64) -> f64 {
    let mixed = (n ^ 0x51_7C_C1).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let mixed = (mixed ^ mixed >> 31).wrapping_mul(0x94D0_49BB_1331_11EB);
    (mixed >> 11) as f64 / (1u64 << 53) as f64
}

/// Probes over a path of 20 ± 10 ms each way, to a clock that is fast by `ppm` and ahead by 7 s.
fn probes(ppm: f64, every_ns: i64, count: u64, seed: u64) -> Vec<Probe> {
    let shared = |true_ns: i64| {
        let ns = 7_000_000_000.0 + true_ns as f64 * (1.0 + ppm * 1e-6);
        SharedTime(Flicks::from_nanos(ns.round() as i64).0)
    };
    let delay = |n: u64| (10e6 + 20e6 * uniform(seed.wrapping_mul(7919) + n)) as i64;

    (0..count)
        .map(|n| {
            let sent_ns = 1_000_000_000 + n as i64 * every_ns;
            let there_ns = sent_ns + delay(2 * n);
            let back_ns = there_ns + 50_000 + delay(2 * n + 1);
            let received = shared(there_ns);
            let replied = shared(there_ns + 50_000);
            Probe { sent_ns, received, replied, back_ns }
        })
        .collect()
}

#[test]
fn jitter_of_20_ms_leaves_a_submillisecond_error() {
    let mut within = 0;
    let mut worst = 0.0f64;
    for seed in 0..200 {
        let ppm = 200.0 * uniform(seed + 77) - 100.0;
        let taken = probes(ppm, 60_000_000, 1000, seed);
        let mut envelope = Envelope::default();
        for burst in taken.chunks(8) {
            envelope.observe(burst);
        }
        envelope.refit();

        let fit = envelope.fit().expect("there is enough");
        let raw_ns = taken[999].back_ns;
        let truth = 7_000_000_000.0 + raw_ns as f64 * (1.0 + ppm * 1e-6);
        let error = fit.map.at(raw_ns).as_nanos() as f64 - truth;
        within += u32::from(error.abs() <= 2.0 * fit.sigma_at(raw_ns));
        worst = worst.max(error.abs());
        assert!((fit.floor_ns - 20e6).abs() < 1e6, "{fit:?}");
        assert!((fit.map.drift * 1e6 - ppm).abs() < 10.0, "{ppm}: {fit:?}");
    }

    eprintln!("within 2 sigma: {within} of 200; worst {worst} ns");
    assert!(within >= 190 && worst < 300e3, "{within} of 200, worst {worst} ns");
}

/// The root mean square of the error after `count` exchanges, ns, and the share of errors within
/// two sigmas.
fn error_after(count: u64, ppm: f64) -> (f64, f64) {
    let mut squares = 0.0;
    let mut within = 0.0;
    for seed in 0..200 {
        let mut envelope = Envelope::default();
        envelope.observe(&probes(ppm, 45_000_000, count, seed));
        envelope.refit();

        let fit = envelope.fit().expect("there is enough");
        let truth = 7_000_000_000.0 + fit.map.raw_ns as f64 * (1.0 + ppm * 1e-6);
        let error = fit.map.shared.as_nanos() as f64 - truth;
        squares += error * error / 200.0;
        within += f64::from(error.abs() <= 2.0 * fit.sigma_ns) / 200.0;
    }
    (f64::sqrt(squares), within)
}

#[test]
fn early_fits_are_accurate_and_sigma_covers_an_unusual_crystal() {
    for (count, ppm, most_ns) in
        [(25, 20.0, 800e3), (220, 0.0, 100e3), (220, 20.0, 120e3), (220, 150.0, 450e3)]
    {
        let (error_ns, within) = error_after(count, ppm);
        eprintln!("{count} exchanges, {ppm} ppm: {error_ns:.0} ns, {within:.2} within 2 sigma");
        assert!(error_ns < most_ns && within >= 0.95);
    }
}

#[test]
fn the_fit_stays_accurate_when_slow_wake_ups_blur_the_floor() {
    let wake_up_ns = |n: u64| (-125e3 * (uniform(2 * n) * uniform(2 * n + 1)).ln()) as i64;
    let mut squares = 0.0;
    for seed in 0..200 {
        let mut taken = probes(0.0, 25_000_000, 1600, seed);
        for (probe, n) in taken.iter_mut().zip(seed << 32..) {
            probe.sent_ns -= wake_up_ns(2 * n);
            probe.back_ns += wake_up_ns(2 * n + 1);
        }

        let mut envelope = Envelope::default();
        envelope.observe(&taken);
        envelope.refit();
        let map = envelope.fit().expect("there is enough").map;
        squares += ((map.shared.as_nanos() - 7_000_000_000 - map.raw_ns) as f64).powi(2) / 200.0;
    }

    // Using only the fastest exchanges gives 63 µs.
    assert!(squares.sqrt() < 58e3, "{} ns", squares.sqrt());
}

#[test]
fn the_hulls_give_the_same_levels_as_all_points() {
    let mut envelope = Envelope::default();
    envelope.observe(&probes(80.0, 60_000_000, 500, 3));
    let hulls = Hulls::of(&envelope.points);
    assert!(hulls.out.len() < 50 && hulls.back.len() < 50, "{}", hulls.out.len());

    for slope in [-200e3, -3.0, 0.0, 80e3, 80_001.0, 200e3] {
        let out = envelope.points.iter().map(|point| point.out.ns - slope * point.out.secs);
        let back = envelope.points.iter().map(|point| point.back.ns - slope * point.back.secs);
        let all = Levels {
            out: out.fold(f64::INFINITY, f64::min),
            back: back.fold(f64::NEG_INFINITY, f64::max),
        };
        assert_eq!(hulls.levels(slope), all);
    }
}

#[test]
fn too_few_exchanges_give_no_fit() {
    let mut envelope = Envelope::default();
    envelope.observe(&probes(0.0, 60_000_000, 12, 1));
    envelope.refit();
    assert!(envelope.fit().is_none());
    envelope.observe(&probes(0.0, 1_000_000, 200, 1));
    envelope.refit();
    assert!(envelope.fit().is_none());
}
