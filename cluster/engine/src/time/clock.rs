//! The node's clock: its map from the raw clock to shared time, and the rules for changing it.
//!
//! Readers, such as timestamps and clock probes, take no lock. Only two things change the map:
//! disciplining it to a leader's time, and the start of a leadership.
//!
//! The error bound is kept relative to the time of one leader, the *reference*, and grows by the
//! possible drift between the two clocks. Each later leader states its own bound relative to its
//! predecessor. The log sums these up ([`Succession`]), and the clock adds the sum. The bound
//! therefore holds relative to the last leader whose `ClockEpoch` this node has applied.

mod contact;
mod following;
mod opening;
mod state;

use std::sync::{Arc, Mutex, PoisonError};

use arc_swap::ArcSwap;
use jam_proto::sync::{ErrorBound, SharedMap, SlewedMap, Succession};
use jam_proto::time::{Flicks, SharedTime};
use jam_world::Clock;
use tokio::sync::watch;

use super::awake::Awake;
use super::saved::Saved;
use contact::Contact;
pub(crate) use contact::FAILOVER_MAX;
pub use following::Learned;
pub use state::{CONTINUED_BOUND_NS_MAX, continued_bound_ns_max};
use state::{Role, State};

/// How often the baseline for detecting a suspend is renewed, because NTP keeps steering one of the
/// two clocks.
const BASELINE_EVERY_NS: i64 = 1_000_000_000;
/// The shared time at which a new cluster starts. It is not 0, so that instants shortly before it
/// are still ordinary numbers.
const ORIGIN: SharedTime = SharedTime(Flicks::from_secs(3600).0);

/// The node's clock.
#[derive(Debug)]
pub struct NodeClock {
    machine: Arc<dyn Clock>,
    state: ArcSwap<State>,
    /// Serializes changes to the state.
    writing: Mutex<()>,
    suspends: watch::Sender<u64>,
    /// The baseline for detecting a suspend. It is about a second old at most, provided that it is
    /// checked every second.
    baseline: ArcSwap<Awake>,
    contact: Contact,
}

impl NodeClock {
    /// Creates a clock from the saved state. Within the same boot and without a suspend, `saved`
    /// stays valid, with an error bound that has grown with its age. Otherwise it only gives a
    /// lower bound on shared time.
    pub fn resume(
        machine: Arc<dyn Clock>,
        saved: Option<&Saved>,
        boot_id: &str,
        now: Awake,
    ) -> Self {
        let samples = [now, now.against_raw_clock(machine.as_ref())];
        let continued = saved.filter(|saved| {
            !boot_id.is_empty()
                && saved.boot_id == boot_id
                && samples.iter().any(|sample| !sample.slept_since(&saved.awake()))
                && saved.raw_ns <= now.raw_ns
        });

        let state = match continued {
            Some(saved) => State {
                map: SlewedMap::settled(SharedMap {
                    raw_ns: saved.raw_ns,
                    shared: SharedTime(saved.shared),
                    drift: saved.drift,
                }),
                set_raw_ns: saved.set_raw_ns,
                epoch: saved.epoch,
                last_epoch: saved.last_epoch.max(saved.epoch),
                error_bound: ErrorBound::new(saved.error_bound_ns, saved.drift_bound_ppb),
                measured_raw_ns: saved.raw_ns,
                term: saved.term,
                reference: saved.reference.into(),
                latest: saved.reference.into(),
                role: Role::Following,
                has_run_on: false,
                bound_ns_max: CONTINUED_BOUND_NS_MAX,
            },
            None => State {
                map: SlewedMap::settled(SharedMap {
                    raw_ns: now.raw_ns,
                    shared: saved.map_or(ORIGIN, |saved| SharedTime(saved.shared)),
                    drift: 0.0,
                }),
                set_raw_ns: now.raw_ns,
                epoch: 0,
                last_epoch: saved.map_or(0, |saved| saved.last_epoch.max(saved.epoch)),
                error_bound: ErrorBound::UNKNOWN,
                measured_raw_ns: now.raw_ns,
                term: 0,
                reference: Succession::default(),
                latest: Succession::default(),
                role: Role::Following,
                has_run_on: false,
                bound_ns_max: CONTINUED_BOUND_NS_MAX,
            },
        };

        Self {
            machine,
            state: ArcSwap::from_pointee(state),
            writing: Mutex::new(()),
            suspends: watch::Sender::new(0),
            baseline: ArcSwap::from_pointee(now),
            contact: Contact::default(),
        }
    }

    /// Returns the machine's own clocks.
    pub fn machine(&self) -> Arc<dyn Clock> {
        self.machine.clone()
    }

    /// The machine's raw clock now, ns.
    pub fn raw_ns(&self) -> i64 {
        self.machine.raw_ns()
    }

    /// Shared time now.
    pub fn now(&self) -> SharedTime {
        self.at(self.raw_ns())
    }

    /// Shared time at a raw reading.
    pub fn at(&self, raw_ns: i64) -> SharedTime {
        self.state.load().map.at(raw_ns)
    }

    /// Converts two raw readings to shared time in flicks, using the same map for both.
    pub fn span(&self, from_raw_ns: i64, to_raw_ns: i64) -> (i64, i64) {
        let state = self.state.load();
        (state.map.at(from_raw_ns).0, state.map.at(to_raw_ns).0)
    }

    /// Returns the current error bound in ns, relative to the leader of [`Self::bound_term`]. It is
    /// 0 on the leader, and `i64::MAX` if nothing is known. Checks for a suspend first.
    pub fn error_bound_ns(&self) -> i64 {
        self.notices_sleep();
        self.state.load().error_to_latest_at(self.raw_ns()).bound_ns
    }

    /// Returns the term of the leader that the error bound refers to, or 0 if there is none. That
    /// is the last leader whose `ClockEpoch` was applied, or whose time this clock already follows.
    pub fn bound_term(&self) -> u64 {
        let state = self.state.load();
        state.latest.term.max(state.term)
    }

    /// Takes the succession of leaders from the code that applies the log. It is cheap if nothing
    /// has changed.
    pub fn hear(&self, succession: &Succession) {
        if self.state.load().latest != *succession {
            self.change(|state| state.note_succession(succession));
        }
    }

    /// Returns the committed epoch that this clock follows, or 0 if there is none yet. Checks for a
    /// suspend first.
    pub fn epoch(&self) -> u64 {
        self.notices_sleep();
        self.state.load().epoch
    }

    /// Returns how much faster shared time runs than this machine's raw clock, as a fraction.
    pub fn drift(&self) -> f64 {
        self.state.load().map.drift()
    }

    /// Returns the raw clock in ns when the map was last stepped or slewed quickly. Anything that
    /// measures this clock must start over when the value changes.
    pub fn set_raw_ns(&self) -> i64 {
        self.state.load().set_raw_ns
    }

    /// Returns the term in which this clock is the reference, if it is. Checks for a suspend first.
    pub fn leads_in(&self) -> Option<u64> {
        self.notices_sleep();
        match self.state.load().role {
            Role::Leading(term) if !self.has_lapsed() => Some(term),
            Role::Leading(_) | Role::Following | Role::Opening => None,
        }
    }

    /// Returns the epoch and the shared time, if this clock is the reference in `term`. Checks for
    /// a suspend first.
    pub fn leads_at(&self, term: u64) -> Option<(u64, SharedTime)> {
        self.notices_sleep();
        let state = self.state.load();
        let leads = state.role == Role::Leading(term) && state.epoch > 0 && !self.has_lapsed();
        leads.then(|| (state.epoch, state.map.at(self.raw_ns())))
    }

    /// The number of suspends detected so far.
    fn suspend_count(&self) -> u64 {
        *self.suspends.borrow()
    }

    /// Starts watching for a suspend.
    pub fn watch_for_sleep(&self) -> SleepWatch<'_> {
        self.notices_sleep();
        SleepWatch { clock: self, suspend_count: self.suspend_count() }
    }

    /// Subscribes to the number of detected suspends.
    pub fn broken(&self) -> watch::Receiver<u64> {
        self.suspends.subscribe()
    }

    /// Returns the state to save for the next start.
    pub fn to_save(&self, boot_id: &str, now: Awake) -> Saved {
        let state = self.state.load();
        // The leaders after the reference are left out, because they are applied from the log
        // again.
        let error_bound = state.error_to_reference_at(now.raw_ns);
        Saved {
            boot_id: boot_id.to_owned(),
            raw_ns: now.raw_ns,
            boottime_ahead_ns: now.ahead_ns,
            shared: state.map.at(now.raw_ns).0,
            drift: state.map.drift(),
            set_raw_ns: state.set_raw_ns,
            epoch: state.epoch,
            error_bound_ns: error_bound.bound_ns,
            drift_bound_ppb: error_bound.drift_ppb,
            term: state.term,
            reference: state.reference.into(),
            last_epoch: state.last_epoch,
        }
    }

    /// Makes this map the reference. Call it once this node's `ClockEpoch` is committed, with the
    /// `succession` that ends with it.
    pub fn lead(&self, succession: &Succession) {
        self.change(|state| {
            state.note_succession(succession);
            // A suspend in the meantime has cancelled the opening.
            if state.role == Role::Opening {
                state.epoch = succession.epoch;
                state.last_epoch = succession.epoch;
                state.term = succession.term;
                state.reference = *succession;
                state.role = Role::Leading(succession.term);
            }
        });
    }

    /// Makes this clock a follower. If it was the reference, its map was exact until now.
    pub fn step_down(&self) {
        self.change(|state| {
            if let Role::Leading(_) = state.role {
                state.measured_raw_ns = self.raw_ns();
                state.error_bound = state.error_to_reference_at(state.measured_raw_ns);
            }
            state.role = Role::Following;
        });
    }

    /// Returns whether the machine was suspended since the last check. It is called every second,
    /// and before this clock reports its status.
    ///
    /// Raw time stands still during a suspend, so the map cannot be continued. The clock then
    /// belongs to no epoch, and does not lead until its leadership is opened again, which requires
    /// a majority. A lease would prove nothing, because the clock that measures it has stood still
    /// too.
    pub fn notices_sleep(&self) -> bool {
        let last = **self.baseline.load();
        let now = Awake::look(self.machine.as_ref());
        // Sample twice, because preemption between the two readings of one sample looks like a
        // suspend.
        let slept = now.slept_since(&last) && Awake::look(self.machine.as_ref()).slept_since(&last);
        if !slept {
            if now.raw_ns - last.raw_ns >= BASELINE_EVERY_NS {
                self.baseline.store(Arc::new(now));
            }
            return false;
        }
        let first = self.change(|state| {
            // Another thread may have detected it first.
            if **self.baseline.load() != last {
                return false;
            }
            self.baseline.store(Arc::new(now));
            self.assume_outage();
            state.epoch = 0;
            state.error_bound = ErrorBound::UNKNOWN;
            state.role = Role::Following;
            true
        });
        if first {
            tracing::warn!("this machine was suspended, so its clock estimate is no longer valid");
            self.suspends.send_modify(|times| *times += 1);
        }
        true
    }

    /// Changes the state under a lock, because both the follower task and the leadership task write
    /// to it.
    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let mut state = **self.state.load();
        let result = change(&mut state);
        self.state.store(Arc::new(state));
        result
    }
}

/// Watches for a suspend, during which the raw clock stands still. A response to a request from
/// before a suspend is older than it appears.
#[derive(Debug)]
pub struct SleepWatch<'a> {
    clock: &'a NodeClock,
    suspend_count: u64,
}

impl SleepWatch<'_> {
    /// Whether the machine has been suspended since the watch began.
    pub fn has_slept(&self) -> bool {
        self.clock.notices_sleep();
        self.clock.suspend_count() != self.suspend_count
    }
}

#[cfg(test)]
mod tests;
