//! Tests of how a leadership begins if the node's own time cannot be continued.

use jam_proto::sync::floor::AHEAD_MAX;
use jam_proto::sync::readings::Reading;

use super::*;

fn at(secs: i64) -> SharedTime {
    SharedTime(Flicks::from_secs(secs).0)
}

/// A node that has lost its saved clock, at raw time 0, and a log with one epoch.
fn without_file() -> (NodeClock, Log) {
    (resume(None, "boot", awake(0)), Log::with_epochs(1))
}

/// The reading, at raw time 0, of a node that followed the leader of epoch 1.
fn running(log: &Log, secs: i64, bound_ns: i64) -> Reading {
    Reading {
        raw_ns: 0,
        shared: at(secs),
        epoch: 1,
        continued: true,
        error_bound: ErrorBound::new(bound_ns, 8_000),
        reference: log.0,
    }
}

fn stopped(log: &Log, secs: i64) -> Reading {
    Reading { continued: false, error_bound: ErrorBound::UNKNOWN, ..running(log, secs, 0) }
}

#[test]
fn another_nodes_time_is_continued() {
    let (clock, mut log) = without_file();
    assert!(!clock.continues(&log.0, at(4000)));
    let others = [running(&log, 4990, 90_000_000), running(&log, 5000, 60_000)];
    let opened = clock.open(&log.0, at(4000), (2, 1), &others, SECOND);
    assert_eq!((opened.epoch, opened.floor), (1, at(4000).0));
    assert_eq!((opened.error_bound_ns, opened.drift_bound_ppb), (68_000, 8_000));
    assert_eq!((clock.at(SECOND), opened.since), (at(5001), at(5001).0));
    // Another node is elected instead. The adopted time remains valid.
    clock.step_down();
    assert_eq!(clock.epoch(), 1);
    assert!(clock.continues(&log.0, at(4000)));
    let opened = log.elect(&clock, 3, 2 * SECOND);
    assert_eq!((opened.epoch, opened.error_bound_ns), (1, 76_000));
    assert_eq!(clock.leads_in(), Some(3));
}

#[test]
fn a_reading_that_is_too_uncertain_only_raises_the_floor() {
    let (clock, log) = without_file();
    // The distance of the voters does not raise this limit.
    clock.set_round_trip(std::time::Duration::from_millis(150));
    let others = [running(&log, 5000, CONTINUED_BOUND_NS_MAX)];
    let opened = clock.open(&log.0, at(4000), (2, 1), &others, 0);
    assert_eq!((opened.epoch, opened.floor), (2, at(5000).0));
    assert_eq!(clock.at(0), at(5000));
    assert!(clock.has_run_on(), "rooms play on");
    clock.open(&log.0, at(4000), (3, 1), &[stopped(&log, 5000)], 0);
    assert!(!clock.has_run_on(), "rooms resume");
}

#[test]
fn a_term_has_one_time_in_an_epoch() {
    let (clock, mut log) = leader_at(0);
    // The leader was suspended, and reopens its term.
    let saved = clock.to_save("boot", awake(0));
    let slept = resume(Some(&saved), "another boot", awake(0));
    let others = [running(&log, 5000, 60_000)];
    let opened = slept.open(&log.0, at(4000), (1, 1), &others, 0);
    assert_eq!((opened.epoch, opened.floor), (2, at(5000).0));
    log.commit(&opened);
    slept.lead(&log.0);
    assert_eq!((slept.leads_in(), slept.at(0)), (Some(1), at(5000)));
}

#[test]
fn if_all_clocks_stopped_the_time_resumes_where_it_stopped() {
    let (clock, log) = without_file();
    let others = [stopped(&log, 4990), stopped(&log, 5000)];
    let opened = clock.open(&log.0, at(4000), (2, 1), &others, SECOND);
    assert_eq!((opened.epoch, opened.floor), (2, at(5000).0));
}

#[test]
fn a_wrong_saved_time_moves_the_floor_by_a_bounded_amount() {
    let (mut saved, log) = saved_at(SECOND);
    saved.shared += Flicks::from_secs(40 * 24 * 3600).0;
    let last = at(3700);
    let clock = || resume(Some(&saved), "another boot", awake(5 * SECOND));
    let alone = clock();
    let opened = alone.open(&log.0, last, (2, 1), &[], 5 * SECOND);
    assert_eq!(SharedTime(opened.floor), last + AHEAD_MAX);
    assert_eq!(alone.at(5 * SECOND), last + AHEAD_MAX, "the same limit as in apply");
    // The readings of the other voters overrule the wrong value.
    let others = [stopped(&log, 3720), stopped(&log, 3721)];
    let opened = clock().open(&log.0, last, (2, 1), &others, 5 * SECOND);
    assert_eq!(SharedTime(opened.floor), at(3721));
}

#[test]
fn a_map_that_is_behind_a_stamp_is_wrong() {
    let (clock, log) = leader_at(0);
    clock.step_down();
    assert!(clock.continues(&log.0, at(3600)));
    assert!(!clock.continues(&log.0, at(3601)));
    let opened = clock.open(&log.0, at(3601), (2, 1), &[], SECOND / 2);
    assert_eq!((opened.epoch, SharedTime(opened.floor)), (2, at(3601)));
}

#[test]
fn a_map_of_an_earlier_epoch_raises_no_floor() {
    let (saved, _) = saved_at(SECOND);
    let clock = resume(Some(&saved), "another boot", awake(5 * SECOND));
    let opened = clock.open(&Log::with_epochs(2).0, at(60), (3, 1), &[], 5 * SECOND);
    assert_eq!((opened.epoch, SharedTime(opened.floor)), (3, at(60)));
}

#[test]
fn a_reading_says_whether_the_clock_kept_running() {
    let (clock, _) = leader_at(0);
    let reply = clock.reported();
    assert_eq!((reply.epoch, reply.continued, reply.error_bound_ns), (1, true, 0));
    let saved = clock.to_save("boot", awake(0));
    let reply = resume(Some(&saved), "another boot", awake(0)).reported();
    assert_eq!((reply.epoch, reply.continued, reply.error_bound_ns), (1, false, i64::MAX));
    assert_eq!(SharedTime(reply.shared), at(3600));
    let reply = resume(None, "boot", awake(0)).reported();
    assert_eq!((reply.epoch, reply.continued), (0, false));
}
