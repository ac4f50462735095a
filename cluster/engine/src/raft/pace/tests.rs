use super::*;

const MS: fn(u64) -> Duration = Duration::from_millis;

/// Node 1 of three voters and the learner 4.
fn pace(now: Instant) -> Pace {
    let pace = Pace::default();
    pace.configure(MS(60), MS(95));
    pace.set_members(&BTreeSet::from([2, 3, 4]), BTreeSet::from([1, 2, 3]), now);
    pace
}

fn factor_after(pace: &Pace, node: u64, round_trips: &[u64], now: Instant) -> u32 {
    for ms in round_trips {
        pace.record(node, MS(*ms), now);
    }
    pace.factor()
}

#[test]
fn distance_stretches_the_timeouts_and_a_stall_does_not() {
    let now = Instant::now();
    let pace = pace(now);
    assert_eq!(factor_after(&pace, 2, &[400, 1, 1, 900, 500], now), 1);
    assert_eq!(factor_after(&pace, 3, &[8, 40, 25, 60, 30, 45], now), 1, "an overload");
    assert_eq!(factor_after(&pace, 3, &[150; 3], now), 8);
    assert_eq!(factor_after(&pace, 3, &[1], now), 1, "one quick answer ends it");
    assert_eq!(
        factor_after(&pace, 3, &[90, 120, 80, 100, 90, 200, 80, 190], now),
        10,
        "jitter counts"
    );
    pace.refresh(now + MS(30_000));
    assert_eq!(pace.factor(), 1, "a node that is down is forgotten");
}

#[test]
fn long_configured_timeouts_stay_as_they_are() {
    let now = Instant::now();
    let pace = pace(now);
    pace.configure(MS(1500), MS(2500));
    assert_eq!(factor_after(&pace, 2, &[300; 3], now), 1);
    assert_eq!(pace.wanted_lease_ms(), 0);
}

#[test]
fn a_learner_counts_once_it_votes() {
    let now = Instant::now();
    let pace = pace(now);
    assert_eq!(factor_after(&pace, 4, &[300; 3], now), 1);
    assert_eq!(pace.call_timeout(4, MS(52)), CALL_TIMEOUT);
    pace.set_members(&BTreeSet::from([2, 4]), BTreeSet::from([1, 2, 4]), now);
    assert_eq!(pace.factor(), 15);
}

#[test]
fn each_promise_is_kept_to_its_end_and_is_not_passed_on() {
    let now = Instant::now();
    let pace = pace(now);
    pace.promise(760, now);
    pace.promise(380, now + MS(700));
    assert_eq!(pace.wanted_lease_ms(), 0);
    for (ms, factor) in [(759, 8), (760, 4), (1079, 4), (1080, 1)] {
        pace.refresh(now + MS(ms));
        assert_eq!(pace.factor(), factor, "after {ms} ms");
    }
}

#[test]
fn a_longer_lease_needs_grants_from_a_majority_in_its_term() {
    let now = Instant::now();
    let pace = pace(now);
    let voters = [BTreeSet::from([1, 2, 3])];
    pace.note_grant(4, 7, now + MS(760));
    pace.note_grant(3, 6, now + MS(760));
    assert!(!pace.has_lease(1, 7, &voters, now));
    pace.note_grant(2, 7, now + MS(760));
    assert!(pace.has_lease(1, 7, &voters, now + MS(759)));
    assert!(!pace.has_lease(1, 7, &voters, now + MS(760)));
}
