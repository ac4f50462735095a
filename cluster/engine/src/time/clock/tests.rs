use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use jam_proto::sync::readings::Reading;
use jam_proto::sync::{Estimate, Probe};
use jam_proto::wire::log::v1::ClockEpoch;

use super::opening::LOST_BOUND_NS;
use super::state::CONTINUED_BOUND_NS_MAX;
use super::*;

mod bad_start;
mod opening;

const SECOND: i64 = 1_000_000_000;

/// A machine whose clocks the test sets.
#[derive(Debug, Default)]
struct Machine {
    raw_ns: AtomicI64,
    slept_ns: AtomicI64,
    slewed_ns: AtomicI64,
    /// A one-time delay between two readings, as if the thread were preempted.
    preempted_ns: AtomicI64,
}

impl Clock for Machine {
    fn raw_ns(&self) -> i64 {
        self.raw_ns.load(Relaxed)
    }
    fn mono_ns(&self) -> i64 {
        self.raw_ns() + self.slewed_ns.load(Relaxed)
    }
    fn boottime_ns(&self) -> i64 {
        self.raw_ns.fetch_add(self.preempted_ns.swap(0, Relaxed), Relaxed);
        self.mono_ns() + self.slept_ns.load(Relaxed)
    }
    fn wall(&self) -> std::time::SystemTime {
        std::time::UNIX_EPOCH
    }
    fn boot_id(&self) -> String {
        "boot".to_owned()
    }
}

fn resume(saved: Option<&Saved>, boot_id: &str, now: Awake) -> NodeClock {
    let machine = Machine { raw_ns: now.raw_ns.into(), ..Machine::default() };
    NodeClock::resume(Arc::new(machine), saved, boot_id, now)
}

fn awake(raw_ns: i64) -> Awake {
    Awake { raw_ns, ahead_ns: 0 }
}

/// A stand-in for the log, which holds the succession of leaders.
#[derive(Default)]
struct Log(Succession);

impl Log {
    /// A log in which one leader opened each of these epochs.
    fn with_epochs(epochs: u64) -> Self {
        let mut log = Self::default();
        (1..=epochs).for_each(|epoch| {
            log.commit(&ClockEpoch { epoch, term: epoch, ..ClockEpoch::default() });
        });
        log
    }

    fn commit(&mut self, opened: &ClockEpoch) {
        self.0 = self.0.followed_by(opened);
    }

    /// Makes the clock's node the leader of `term`.
    fn elect(&mut self, clock: &NodeClock, term: u64, raw_ns: i64) -> ClockEpoch {
        let opened = clock.open(&self.0, SharedTime(0), (term, 1), &[], raw_ns);
        self.commit(&opened);
        clock.lead(&self.0);
        opened
    }

    /// Makes another node the leader of `term`. It continues the time with the error bound
    /// `error_bound`.
    fn elect_another(&mut self, term: u64, since: SharedTime, error_bound: ErrorBound) {
        let ErrorBound { bound_ns: error_bound_ns, drift_ppb: drift_bound_ppb } = error_bound;
        let epoch = self.0.epoch;
        let since = since.0;
        let opened = ClockEpoch {
            epoch,
            term,
            since,
            error_bound_ns,
            drift_bound_ppb,
            ..Default::default()
        };
        self.commit(&opened);
    }
}

/// A leader's clock in term 1 and epoch 1, and its log.
fn leader_at(raw_ns: i64) -> (NodeClock, Log) {
    let clock = resume(None, "boot", awake(raw_ns));
    let mut log = Log::default();
    log.elect(&clock, 1, raw_ns);
    (clock, log)
}

fn saved_at(raw_ns: i64) -> (Saved, Log) {
    let (clock, log) = leader_at(raw_ns);
    (clock.to_save("boot", awake(raw_ns)), log)
}

/// An estimate, with a bound of 80 µs, of a leader whose time was `shared_ns` at raw time 0.
fn estimate(shared_ns: i64) -> Estimate {
    let shared = SharedTime(Flicks::from_nanos(shared_ns).0);
    Estimate {
        map: SharedMap { raw_ns: 0, shared, drift: 0.0 },
        sigma_ns: 10_000,
        drift_sigma_ppb: 1_000,
        rtt_min_ns: 100_000,
        skew_ns: 50_000,
        drift_skew_ppb: 0,
    }
}

fn seconds(time: SharedTime) -> i64 {
    time.as_nanos() / SECOND
}

#[test]
fn the_first_leader_opens_epoch_one() {
    let clock = resume(None, "boot", awake(SECOND));
    let mut log = Log::default();
    let opened = clock.open(&log.0, SharedTime(0), (7, 2), &[], SECOND);
    assert_eq!((opened.epoch, opened.term, opened.node), (1, 7, 2));
    assert_eq!(clock.epoch(), 0, "not before it is committed");
    log.commit(&opened);
    clock.lead(&log.0);
    assert_eq!((clock.epoch(), clock.leads_in(), clock.error_bound_ns()), (1, Some(7), 0));
}

/// The log of an older build may hold the highest possible epoch.
#[test]
fn at_the_highest_epoch_a_leader_keeps_it_and_declares_the_time_lost() {
    let clock = resume(None, "boot", awake(SECOND));
    let mut log = Log::default();
    log.commit(&ClockEpoch { epoch: u64::MAX, term: 1, ..ClockEpoch::default() });
    let opened = log.elect(&clock, 2, 2 * SECOND);
    assert_eq!((opened.epoch, opened.term), (u64::MAX, 2));
    assert_eq!(opened.error_bound_ns, LOST_BOUND_NS, "the time of earlier leaders is lost");
    assert_eq!(clock.error_bound_ns(), 0, "it is the leader's own");
    assert_eq!((clock.leads_in(), clock.epoch()), (Some(2), u64::MAX));
}

#[test]
fn a_restart_in_the_same_boot_continues_the_time() {
    let (saved, log) = saved_at(SECOND);
    let clock = resume(Some(&saved), "boot", awake(11 * SECOND));
    assert_eq!(seconds(clock.at(11 * SECOND)), 3610, "time ran on while it was down");
    let opened = clock.open(&log.0, SharedTime(5), (2, 1), &[], 11 * SECOND);
    assert_eq!((opened.epoch, opened.floor), (1, 5));
    assert_eq!((opened.error_bound_ns, opened.drift_bound_ppb), (50_000, 5_000), "10 s at 5 ppm");
    assert_eq!(SharedTime(opened.since), clock.at(11 * SECOND));
}

#[test]
fn intervening_leaders_add_to_the_error_bound() {
    let (saved, mut log) = saved_at(SECOND);
    let clock = resume(Some(&saved), "boot", awake(11 * SECOND));
    // The next leader had bounds of 2 ms and 100 ppm, and the one after it 30 µs and 1 ppm.
    log.elect_another(2, clock.at(5 * SECOND), ErrorBound::new(2_000_000, 100_000));
    log.elect_another(3, clock.at(7 * SECOND), ErrorBound::new(30_000, 1_000));
    let opened = clock.open(&log.0, SharedTime(0), (4, 1), &[], 11 * SECOND);
    // 10 s at 5 ppm, 6 s at 100 ppm, 4 s at 1 ppm.
    assert_eq!(opened.error_bound_ns, 2_000_000 + 30_000 + 50_000 + 600_000 + 4_000);
    assert_eq!((opened.epoch, opened.drift_bound_ppb), (1, 106_000));
    clock.step_down();
    log.elect_another(5, clock.at(8 * SECOND), ErrorBound::new(8_000_000, 0));
    let opened = clock.open(&log.0, SharedTime(0), (6, 1), &[], 11 * SECOND);
    assert_eq!(opened.epoch, 2, "the bound is too large to continue");
}

#[test]
fn a_former_leader_takes_on_the_error_bound_of_its_successor() {
    let (clock, mut log) = leader_at(0);
    log.elect_another(2, clock.at(0), ErrorBound::new(700_000, 0));
    assert_eq!(clock.error_bound_ns(), 0);
    clock.hear(&log.0);
    assert_eq!(clock.error_bound_ns(), 700_000, "even before it steps down");
    clock.step_down();
    assert_eq!(clock.error_bound_ns(), 700_000);
    // It saves only the bound relative to its own leadership. The rest is in the log.
    let saved = clock.to_save("boot", awake(0));
    assert_eq!((saved.error_bound_ns, saved.term), (0, 1));
}

#[test]
fn the_bound_of_a_follower_is_relative_to_the_leader_that_it_measured() {
    let (_, mut log) = leader_at(0);
    let clock = resume(None, "boot", awake(0));
    clock.discipline(&estimate(0), 1, 1, 1, SECOND);
    // The bounds are 30 µs of noise plus half a round trip, and 3 ppm of noise plus 5 ppm of
    // holdover.
    let saved = clock.to_save("boot", awake(SECOND));
    assert_eq!((saved.error_bound_ns, saved.drift_bound_ppb), (80_000, 8_000));
    clock.hear(&log.0);
    log.elect_another(2, clock.at(SECOND), ErrorBound::new(1_000_000, 0));
    let opened = clock.open(&log.0, SharedTime(0), (3, 1), &[], SECOND);
    assert_eq!(opened.error_bound_ns, 1_080_000);
    clock.step_down();
    // It follows the next leader before applying that leader's epoch, and is 200 µs off.
    log.elect_another(4, clock.at(SECOND), ErrorBound::new(5_000_000, 0));
    assert_eq!(clock.bound_term(), 2);
    clock.discipline(&estimate(200_000), 2, 4, 1, SECOND);
    assert_eq!(clock.bound_term(), 4);
    let opened = clock.open(&log.0, SharedTime(0), (5, 1), &[], SECOND);
    assert_eq!(opened.error_bound_ns, 280_000);
    clock.step_down();
    // A late reply from the previous leader is ignored.
    assert_eq!(clock.discipline(&estimate(0), 3, 2, 1, SECOND), None);
}

#[test]
fn an_unmeasured_drift_widens_the_error_bound() {
    let clock = resume(None, "boot", awake(0));
    let first = Estimate { drift_sigma_ppb: 70_000, ..estimate(0) };
    clock.discipline(&first, 1, 1, 1, SECOND);
    let grown_ns = |secs: i64| clock.to_save("boot", awake(secs * SECOND)).error_bound_ns;
    assert_eq!(grown_ns(11) - grown_ns(1), 2_150_000, "10 s at 215 ppm");
    // The filter's drift differs from the map's by 50 ppm. Both may be right, so the map keeps its
    // own.
    let other = |sigma| {
        let first = Estimate { drift_sigma_ppb: sigma, ..estimate(0) };
        Estimate { map: SharedMap { drift: 50e-6, ..first.map.anchored(SECOND) }, ..first }
    };
    clock.discipline(&other(20_000), 2, 1, 1, SECOND);
    assert_eq!(clock.drift(), 0.0);
    assert_eq!(grown_ns(11) - grown_ns(1), 1_150_000, "50 ppm, 60 ppm and 5 ppm");
    clock.discipline(&other(10_000), 3, 1, 1, SECOND);
    assert_eq!(clock.drift(), 50e-6, "the map's own can't be right");
    assert_eq!(grown_ns(11) - grown_ns(1), 350_000);
}

#[test]
fn a_clock_that_stood_still_is_contradicted_by_the_first_probe() {
    let clock = resume(None, "boot", awake(0));
    clock.discipline(&estimate(0), 1, 1, 1, SECOND);
    let probe = |late_ns: i64| {
        let shared = SharedTime(Flicks::from_nanos(2 * SECOND + late_ns).0);
        let sent_ns = 2 * SECOND - 50_000;
        let back_ns = 2 * SECOND + 50_000;
        Probe { sent_ns, received: shared, replied: shared, back_ns }
    };
    let burst = [probe(0), probe(5 * SECOND), probe(90_000_000), probe(-5 * SECOND)];
    assert_eq!(clock.contradictions(&burst, 1), [burst[1], burst[3]]);
    assert_eq!(
        clock.contradictions(&burst, 2),
        [],
        "it is of another epoch, and steps into this one"
    );
}

#[test]
fn a_new_leader_runs_at_one_rate() {
    let clock = resume(None, "boot", awake(0));
    let mut log = Log::with_epochs(1);
    clock.discipline(&estimate(0), 1, 1, 1, SECOND);
    clock.discipline(&estimate(900_000), 2, 1, 1, SECOND);
    let opened = log.elect(&clock, 2, 2 * SECOND);
    // The slew stops 0.6 ms short of its target.
    assert_eq!((opened.epoch, opened.error_bound_ns), (1, 980_000 + 8_000));
    let late_ns = |secs: i64| secs * SECOND - clock.at(secs * SECOND).as_nanos();
    assert_eq!(late_ns(2), -300_000);
    assert!((late_ns(60) - late_ns(2)).abs() <= 2);
}

#[test]
fn a_long_downtime_a_reboot_and_a_suspend_each_start_a_new_epoch() {
    let (saved, log) = saved_at(SECOND);
    let slept = Awake { raw_ns: 2 * SECOND, ahead_ns: 9 * SECOND };
    for (name, clock, raw_ns, floor_s) in [
        ("rest", resume(Some(&saved), "boot", awake(4001 * SECOND)), 4001 * SECOND, 7600),
        ("reboot", resume(Some(&saved), "other", awake(5 * SECOND)), 5 * SECOND, 3600),
        ("suspend", resume(Some(&saved), "boot", slept), 2 * SECOND, 3600),
    ] {
        let last_stamp = SharedTime(Flicks::from_secs(3000).0);
        let opened = clock.open(&log.0, last_stamp, (2, 1), &[], raw_ns);
        assert_eq!(opened.epoch, 2, "{name}");
        assert_eq!(seconds(SharedTime(opened.floor)), floor_s, "{name}");
        assert_eq!(clock.at(raw_ns), SharedTime(opened.floor), "{name}");
    }
}

#[test]
fn stamps_never_fall_below_the_last_one() {
    let clock = resume(None, "boot", awake(SECOND));
    let last = SharedTime(Flicks::from_secs(100_000).0);
    let opened = clock.open(&Log::with_epochs(3).0, last, (9, 1), &[], SECOND);
    assert_eq!((opened.epoch, SharedTime(opened.floor)), (4, last));
    assert!(clock.at(SECOND + 1) > last);
}

#[test]
fn another_epochs_map_is_not_continued() {
    let clock = resume(Some(&saved_at(SECOND).0), "boot", awake(2 * SECOND));
    assert_eq!(clock.open(&Log::with_epochs(4).0, SharedTime(0), (5, 1), &[], 2 * SECOND).epoch, 5);
}

#[test]
fn a_follower_steps_into_an_epoch_and_slews_within_it() {
    let clock = resume(None, "boot", awake(0));
    clock.discipline(&estimate(50 * SECOND), 1, 1, 1, SECOND);
    assert_eq!(clock.at(SECOND).as_nanos(), 51 * SECOND);
    clock.discipline(&estimate(50 * SECOND + 200_000), 2, 1, 1, SECOND);
    assert_eq!(clock.at(SECOND).as_nanos(), 51 * SECOND, "no step");
    assert!((clock.at(9 * SECOND).as_nanos() - 59 * SECOND - 200_000).abs() < 3);
    clock.discipline(&estimate(0), 3, 2, 2, SECOND);
    assert_eq!(clock.at(SECOND).as_nanos(), SECOND, "another epoch");
}

#[test]
fn a_suspended_leader_stops_leading_and_starts_a_new_epoch() {
    let machine = Arc::new(Machine::default());
    let clock = NodeClock::resume(machine.clone(), None, "boot", Awake::look(machine.as_ref()));
    let mut log = Log::default();
    log.elect(&clock, 1, 0);
    let mut broken = clock.broken();
    machine.raw_ns.store(5 * SECOND, Relaxed);
    assert!(!clock.notices_sleep());
    machine.preempted_ns.store(SECOND, Relaxed);
    assert!(!clock.notices_sleep(), "it was preempted during a sample");
    assert_eq!(clock.leads_in(), Some(1));

    machine.slept_ns.store(SECOND / 10, Relaxed);
    assert!(clock.notices_sleep());
    assert_eq!((clock.leads_in(), clock.epoch(), clock.error_bound_ns()), (None, 0, i64::MAX));
    assert!(broken.has_changed().is_ok_and(|changed| changed));
    broken.mark_unchanged();
    assert!(!clock.notices_sleep(), "once");
    assert_eq!(log.elect(&clock, 1, SECOND).epoch, 2);
    assert_eq!((clock.leads_in(), clock.epoch()), (Some(1), 2));
}

#[test]
fn a_sleep_watch_detects_only_later_suspends() {
    let machine = Arc::new(Machine::default());
    let clock = NodeClock::resume(machine.clone(), None, "boot", Awake::look(machine.as_ref()));
    machine.slept_ns.store(SECOND, Relaxed);
    let watch = clock.watch_for_sleep();
    assert!(!watch.has_slept(), "the sleep was before");
    machine.raw_ns.store(SECOND, Relaxed);
    assert!(!watch.has_slept(), "only time has passed");
    machine.slept_ns.store(2 * SECOND, Relaxed);
    assert!(watch.has_slept() && watch.has_slept(), "however often it is asked");
}

#[test]
fn set_raw_ns_changes_with_a_step_and_not_with_a_slew() {
    let clock = resume(None, "boot", awake(SECOND));
    assert_eq!(clock.set_raw_ns(), SECOND);
    clock.discipline(&estimate(50 * SECOND), 1, 1, 1, 2 * SECOND);
    assert_eq!(clock.set_raw_ns(), 2 * SECOND, "it stepped into an epoch");
    clock.discipline(&estimate(50 * SECOND + 200_000), 2, 1, 1, 3 * SECOND);
    assert_eq!(clock.set_raw_ns(), 2 * SECOND, "it was slewed");
    // A new process that continues the clock has the same map, and one that cannot has a new one.
    let saved = clock.to_save("boot", awake(4 * SECOND));
    assert_eq!(resume(Some(&saved), "boot", awake(5 * SECOND)).set_raw_ns(), 2 * SECOND);
    let rebooted = resume(Some(&saved), "other", awake(5 * SECOND));
    assert_eq!(rebooted.set_raw_ns(), 5 * SECOND);
    // The rebooted node then adopts a voter's time.
    let mut log = Log::with_epochs(1);
    log.0.error_bound = ErrorBound::default();
    let error_bound = ErrorBound::new(3_000_000, 1_000);
    let reference = log.0;
    let raw_ns = 6 * SECOND;
    let shared = SharedTime(Flicks::from_secs(56).0);
    let reading = Reading { raw_ns, shared, epoch: 1, continued: true, error_bound, reference };
    let opened = rebooted.open(&log.0, SharedTime(0), (2, 1), &[reading], raw_ns);
    assert_eq!((opened.epoch, rebooted.set_raw_ns()), (1, 6 * SECOND));
}

#[test]
fn a_fast_slew_is_not_a_suspend_while_running_or_across_a_restart() {
    let machine = Arc::new(Machine::default());
    let look = || Awake::look(machine.as_ref());
    let clock = NodeClock::resume(machine.clone(), None, "boot", look());
    Log::default().elect(&clock, 1, 0);
    let before = clock.to_save("boot", look());
    for slew_ms in [83, 83, 83, -83] {
        machine.raw_ns.fetch_add(SECOND, Relaxed);
        machine.slewed_ns.fetch_add(slew_ms * 1_000_000, Relaxed);
        assert!(!clock.notices_sleep());
    }
    let by_older_release = Saved { boottime_ahead_ns: 166_000_000, ..before.clone() };
    let epoch = |saved| NodeClock::resume(machine.clone(), Some(saved), "boot", look()).epoch();
    assert_eq!([&before, &by_older_release].map(epoch), [1, 1]);
    machine.slept_ns.store(SECOND, Relaxed);
    assert!(clock.notices_sleep());
    assert_eq!([&before, &by_older_release].map(epoch), [0, 0]);
}
