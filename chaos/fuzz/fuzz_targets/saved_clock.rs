//! A saved clock with any values is either rejected or continued.
#![no_main]

use jam_engine::time::awake::Awake;
use jam_engine::time::clock::NodeClock;
use jam_engine::time::saved::Saved;
use jam_proto::sync::{ErrorBound, Succession};
use jam_proto::time::SharedTime;
use jam_world::World;
use libfuzzer_sys::arbitrary::{self, Arbitrary};
use libfuzzer_sys::fuzz_target;

#[derive(Arbitrary, Debug)]
struct Input {
    raw_ns: i64,
    ahead_ns: i64,
    shared: i64,
    drift: f64,
    epoch: u64,
    term: u64,
    since: i64,
    error_bound: (i64, i64),
    /// The time since it was saved.
    passed_ns: u64,
}

fuzz_target!(|input: Input| {
    let Input { raw_ns, ahead_ns, shared, drift, epoch, term, since, error_bound, passed_ns } = input;
    let error_bound = ErrorBound::new(error_bound.0, error_bound.1);
    let reference = Succession { epoch, term, since: SharedTime(since), error_bound };
    let saved = Saved {
        boot_id: "boot".to_owned(),
        raw_ns,
        boottime_ahead_ns: ahead_ns,
        shared,
        drift,
        set_raw_ns: raw_ns,
        epoch,
        error_bound_ns: error_bound.bound_ns,
        drift_bound_ppb: error_bound.drift_ppb,
        term,
        reference: reference.into(),
        last_epoch: epoch,
    };
    let Ok(text) = saved.to_text() else { return };
    let Ok(saved) = Saved::parse(&text) else { return };
    let machine = World::real().clock;
    // A machine is up for a hundred years at most.
    let raw_ns = saved.raw_ns.saturating_add_unsigned(passed_ns).min(i64::MAX / 2);
    let now = Awake { raw_ns, ahead_ns };
    let clock = NodeClock::resume(machine, Some(&saved), "boot", now);
    clock.at(raw_ns);
    clock.now();
    clock.error_bound_ns();
    clock.hear(&reference);
    clock.open(&reference, SharedTime(0), (1, 1), &[], raw_ns);
    clock.to_save("boot", now);
});
