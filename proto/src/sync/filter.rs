//! Estimates another machine's shared time from clock probes.
//!
//! Each burst of probes gives one measurement, its fastest exchange. Queueing only ever lengthens a
//! round trip, so the fastest one was disturbed least. A two-state Kalman filter (offset and drift)
//! weights the measurement by how much longer it took than the fastest known exchange.
//!
//! No filter can detect a path that is always slower in one direction. Half of each round trip
//! bounds this asymmetry. The filter is linear, so the worst-case effect on the estimate is found
//! by filtering the half round trips like the offsets. It is reported separately, as the *skew*.
//!
//! On a path with high jitter, the minimum delays in each direction give a better estimate
//! ([`Envelope`]).

use std::collections::VecDeque;

use super::envelope::Envelope;
use super::map::SharedMap;
use crate::convert::{self, Malformed};
use crate::time::{Flicks, SharedTime};
use crate::wire::v1::TimeReply;

/// Timer and scheduling noise of one exchange on a quiet machine, ns.
const NOISE_FLOOR_NS: f64 = 4_000.0;
/// The share of a round trip's excess over the minimum that may have occurred in one direction
/// only.
const EXCESS_SHARE: f64 = 0.5;
/// The corresponding share of the gap between the minimum and the 10th percentile. If that gap is
/// wide, the observed minimum was a lucky sample, and the path's true minimum may be well below it.
const SPREAD_SHARE: f64 = 0.25;
/// Until this many probes have been seen, a share of the whole round trip also counts as noise.
const WARM_PROBES: f64 = 64.0;
/// The prior standard deviation of the drift, ns/s. Crystals are within ±100 ppm, so two of them
/// differ by up to 200 ppm, which three sigmas cover. On a path so noisy that learning the drift
/// takes minutes, this term dominates the error bound.
const DRIFT_PRIOR_NS_PER_S: f64 = 70_000.0;
/// How fast a crystal wanders with temperature: 1e-8 per root second, as ns/s.
const DRIFT_WALK_NS_PER_S: f64 = 10.0;
/// A measurement that deviates by more than this many standard deviations is given less weight, but
/// is not discarded.
const OUTLIER_SIGMAS: f64 = 3.0;
/// This many consecutive outliers mean that the other clock has really stepped.
const OUTLIERS_IN_A_ROW_MAX: u32 = 5;
/// An error bound covers this many standard deviations.
const BOUND_SIGMAS: i64 = 3;
/// The envelope fit is considered when the filter's standard deviation exceeds this, ns.
const ENVELOPE_FROM_NS: i64 = 15_000;
/// The most by which the envelope fit and the filter may disagree, in standard deviations of the
/// filter.
const DISAGREEMENT_SIGMAS: i64 = 3;
/// The number of round trips over which the minimum is taken: two minutes at the slowest cadence.
const RTT_WINDOW: usize = 512;

/// One exchange with a node. Sending and return are timed by our raw clock, and receipt and reply
/// by the node's shared time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Probe {
    /// Our raw clock just before sending, ns.
    pub sent_ns: i64,
    /// The node's shared time on receipt.
    pub received: SharedTime,
    /// The node's shared time on reply.
    pub replied: SharedTime,
    /// Our raw clock just after the reply came, ns.
    pub back_ns: i64,
}

impl Probe {
    /// Builds a probe from the node's reply. Fails if the reply has out-of-range timestamps.
    pub fn answered(sent_ns: i64, reply: &TimeReply, back_ns: i64) -> Result<Self, Malformed> {
        Ok(Self {
            sent_ns,
            received: convert::instant("when a probe was received", reply.received)?,
            replied: convert::instant("when a probe was answered", reply.sent)?,
            back_ns,
        })
    }

    /// The round-trip time without the node's processing time, ns. It is never negative, so a node
    /// gains nothing by claiming to have held the probe for longer than the exchange took.
    pub fn rtt_ns(&self) -> i64 {
        (self.back_ns - self.sent_ns - self.replied.since(self.received).as_nanos()).max(0)
    }

    /// Our raw clock in the middle of the exchange, ns.
    pub fn raw_middle_ns(&self) -> i64 {
        self.sent_ns + (self.back_ns - self.sent_ns) / 2
    }

    /// The node's shared time in the middle of the exchange. Its error is at most half of the round
    /// trip.
    pub fn shared_middle(&self) -> SharedTime {
        self.received + Flicks(self.replied.since(self.received).0 / 2)
    }
}

/// An estimate of shared time, with its uncertainty.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Estimate {
    /// The map from our raw clock to shared time, anchored at the requested instant.
    pub map: SharedMap,
    /// One standard deviation of the offset according to the filter, ns.
    pub sigma_ns: i64,
    /// One standard deviation of the drift, parts in 10^9.
    pub drift_sigma_ppb: i64,
    /// The smallest recent round trip, ns.
    pub rtt_min_ns: i64,
    /// The error of the offset if the whole delay of every exchange had been in one direction, ns.
    pub skew_ns: i64,
    /// The corresponding error of the drift, parts in 10^9.
    pub drift_skew_ppb: i64,
}

impl Estimate {
    /// The bound on the offset's error, ns. It covers both noise and undetectable path asymmetry.
    pub fn bound_ns(&self) -> i64 {
        BOUND_SIGMAS * self.sigma_ns + self.skew_ns.max(self.rtt_min_ns / 2)
    }

    /// The bound on the drift's error, parts in 10^9.
    pub fn drift_bound_ppb(&self) -> i64 {
        BOUND_SIGMAS * self.drift_sigma_ppb + self.drift_skew_ppb
    }
}

/// Estimates the offset and drift of one node's shared time relative to our raw clock.
#[derive(Clone, Debug, Default)]
pub struct ClockFilter {
    state: Option<State>,
    /// The last round trips, oldest first.
    rtts_ns: VecDeque<i64>,
    envelope: Option<Envelope>,
}

impl ClockFilter {
    /// Creates a filter that also fits delay envelopes when jitter is high. The other clock must
    /// run at a constant rate, except for changes that are reported through
    /// [`ClockFilter::loosen`].
    pub fn with_envelopes() -> Self {
        Self { envelope: Some(Envelope::default()), ..Self::default() }
    }

    /// Adds one burst of probes, or a single probe. Only the probe with the smallest round trip
    /// counts, unless jitter is high.
    pub fn observe(&mut self, burst: &[Probe]) {
        let Some(best) = burst.iter().min_by_key(|probe| probe.rtt_ns()) else {
            return;
        };

        self.rtts_ns.extend(burst.iter().map(Probe::rtt_ns));
        let surplus = self.rtts_ns.len().saturating_sub(RTT_WINDOW);
        self.rtts_ns.drain(..surplus);

        let sigma_ns = self.sigma_ns(best.rtt_ns());
        match &mut self.state {
            Some(state) if state.outliers_in_a_row < OUTLIERS_IN_A_ROW_MAX => {
                state.update(best, sigma_ns)
            }
            // This is the first measurement, or the other clock has stepped.
            state => {
                *state = Some(State::start(best));
                self.clear_envelope();
            }
        }

        let scatters = self.scatters();
        if let Some(envelope) = &mut self.envelope {
            envelope.observe(burst);
            if scatters {
                envelope.refit();
            }
        }
    }

    /// Whether jitter is so high that more probes would help.
    pub fn scatters(&self) -> bool {
        let sigma = self.state.as_ref().map(|state| state.covariance.offset.sqrt());
        sigma.is_some_and(|sigma| sigma > ENVELOPE_FROM_NS as f64)
    }

    /// Reports that the other clock's rate may have changed by up to `drift_ppb` parts in 10^9
    /// since the last measurement, and may stay changed. The offset estimate is kept, and the drift
    /// is learned again.
    pub fn loosen(&mut self, drift_ppb: i64) {
        if let Some(state) = &mut self.state {
            state.rate_change_ns_per_s = state.rate_change_ns_per_s.max(drift_ppb as f64);
        }
        if drift_ppb > 0 {
            self.clear_envelope();
        }
    }

    /// Returns the estimate at a raw reading, or `None` before the first burst.
    pub fn estimate(&self, raw_now_ns: i64) -> Option<Estimate> {
        let state = self.state.as_ref()?;
        let age_secs = (raw_now_ns - state.map.raw_ns).max(0) as f64 * 1e-9;
        let covariance = state.covariance_after(age_secs);
        let filtered = Estimate {
            map: state.map.anchored(raw_now_ns),
            sigma_ns: covariance.offset.sqrt().ceil() as i64,
            drift_sigma_ppb: covariance.drift.sqrt().ceil() as i64,
            rtt_min_ns: self.rtts_ns.iter().copied().min().unwrap_or(0),
            skew_ns: state.skew.after(age_secs).offset.abs().ceil() as i64,
            drift_skew_ppb: state.skew.drift.abs().ceil() as i64,
        };

        Some(self.better_envelope_estimate(&filtered, raw_now_ns).unwrap_or(filtered))
    }

    /// Returns the estimate of the envelope fit, if it is better than the Kalman filter's.
    fn better_envelope_estimate(&self, filtered: &Estimate, raw_now_ns: i64) -> Option<Estimate> {
        if filtered.sigma_ns <= ENVELOPE_FROM_NS {
            return None;
        }
        let fit = self.envelope.as_ref()?.fit()?;

        let sigma_ns = fit.sigma_at(raw_now_ns).ceil() as i64;
        let apart_ns = fit.map.at(raw_now_ns).since(filtered.map.at(raw_now_ns)).as_nanos().abs();
        // If the two disagree, the other clock's rate has changed, and the filter is better because
        // it favours recent measurements.
        if sigma_ns >= filtered.sigma_ns || apart_ns > DISAGREEMENT_SIGMAS * filtered.sigma_ns {
            return None;
        }

        let floor_ns = fit.floor_ns.ceil() as i64;
        Some(Estimate {
            map: fit.map.anchored(raw_now_ns),
            sigma_ns,
            drift_sigma_ppb: fit.drift_sigma.ceil() as i64,
            rtt_min_ns: floor_ns.max(filtered.rtt_min_ns),
            // However the delay is split between the directions, the true offset lies between the
            // envelopes.
            skew_ns: floor_ns / 2,
            drift_skew_ppb: filtered.drift_skew_ppb,
        })
    }

    fn clear_envelope(&mut self) {
        if let Some(envelope) = &mut self.envelope {
            envelope.clear();
        }
    }

    /// Returns one standard deviation of the offset measured by an exchange with this round trip.
    fn sigma_ns(&self, rtt_ns: i64) -> f64 {
        let mut sorted: Vec<i64> = self.rtts_ns.iter().copied().collect();
        sorted.sort_unstable();
        let min = sorted[0];
        let tenth_percentile = sorted[sorted.len() / 10];

        // While there are few probes, the minimum is unreliable. So up to a quarter of the round
        // trip is added, which fades as the probes come in.
        let warm = (self.rtts_ns.len() as f64 / WARM_PROBES).min(1.0);
        NOISE_FLOOR_NS
            + EXCESS_SHARE * (rtt_ns - min) as f64
            + SPREAD_SHARE * (tenth_percentile - min) as f64
            + (1.0 - warm) * rtt_ns as f64 / 4.0
    }
}

/// The state of the Kalman filter, as of its last measurement.
#[derive(Clone, Debug)]
struct State {
    map: SharedMap,
    covariance: Covariance,
    skew: Skew,
    /// How much the other clock's rate may have changed since the last measurement.
    rate_change_ns_per_s: f64,
    /// The number of consecutive measurements that were outliers.
    outliers_in_a_row: u32,
}

impl State {
    fn start(probe: &Probe) -> Self {
        Self {
            map: SharedMap {
                raw_ns: probe.raw_middle_ns(),
                shared: probe.shared_middle(),
                drift: 0.0,
            },
            // The minimum round trip is not known yet, and the probe may have been delayed in one
            // direction only.
            covariance: Covariance::start(NOISE_FLOOR_NS + probe.rtt_ns() as f64 / 4.0),
            skew: Skew { offset: probe.rtt_ns() as f64 / 2.0, drift: 0.0 },
            rate_change_ns_per_s: 0.0,
            outliers_in_a_row: 0,
        }
    }

    /// Returns the prediction after `secs` without a measurement.
    fn covariance_after(&self, secs: f64) -> Covariance {
        let predicted = self.covariance.after(secs);
        if self.rate_change_ns_per_s == 0.0 {
            return predicted;
        }

        // A slewing clock may run at its maximum rate all the time, so its error is systematic and
        // adds linearly to that of the samples. Doubling both variances covers the sum. The offset
        // that it has gained says nothing about its future rate.
        let sigma = self.rate_change_ns_per_s / BOUND_SIGMAS as f64;
        Covariance {
            offset: 2.0 * (predicted.offset + (secs * sigma).powi(2)),
            cross: 0.0,
            // However often the rate changes, its uncertainty stays bounded by the prior.
            drift: 2.0 * (predicted.drift.min(DRIFT_PRIOR_NS_PER_S.powi(2)) + sigma * sigma),
        }
    }

    /// Adds a measurement whose standard deviation is `sigma_ns`.
    fn update(&mut self, probe: &Probe, sigma_ns: f64) {
        let raw_ns = probe.raw_middle_ns();
        let secs = (raw_ns - self.map.raw_ns).max(0) as f64 * 1e-9;
        let predicted = self.covariance_after(secs);
        self.rate_change_ns_per_s = 0.0;
        let map = self.map.anchored(raw_ns);
        let innovation_ns = probe.shared_middle().since(map.shared).as_nanos() as f64;

        let mut noise = sigma_ns.powi(2);
        let expected = predicted.offset + noise;
        if innovation_ns.powi(2) > OUTLIER_SIGMAS.powi(2) * expected {
            // Inflate the measurement noise until the innovation is just at the outlier threshold.
            noise += innovation_ns.powi(2) / OUTLIER_SIGMAS.powi(2) - expected;
            self.outliers_in_a_row += 1;
        } else {
            self.outliers_in_a_row = 0;
        }

        let total = predicted.offset + noise;
        let gain_offset = predicted.offset / total;
        let gain_drift = predicted.cross / total;
        self.map = SharedMap {
            raw_ns,
            shared: map.shared + Flicks::from_nanos((gain_offset * innovation_ns).round() as i64),
            drift: map.drift + gain_drift * innovation_ns * 1e-9,
        };

        // The half round trips are filtered like the offsets: see the module's documentation.
        let skew = self.skew.after(secs);
        let surplus = probe.rtt_ns() as f64 / 2.0 - skew.offset;
        self.skew = Skew {
            offset: skew.offset + gain_offset * surplus,
            drift: skew.drift + gain_drift * surplus,
        };

        self.covariance = Covariance {
            offset: (1.0 - gain_offset) * predicted.offset,
            cross: (1.0 - gain_offset) * predicted.cross,
            drift: predicted.drift - gain_drift * predicted.cross,
        };
    }
}

/// The error of the offset (ns) and drift (ns/s) if the whole delay of every exchange was in the
/// same direction.
#[derive(Clone, Copy, Debug)]
struct Skew {
    offset: f64,
    drift: f64,
}

impl Skew {
    /// Returns the prediction after `secs` without a measurement.
    fn after(self, secs: f64) -> Self {
        Self { offset: self.offset + secs * self.drift, ..self }
    }
}

/// The symmetric covariance matrix of the offset (ns) and drift (ns/s).
#[derive(Clone, Copy, Debug)]
struct Covariance {
    offset: f64,
    cross: f64,
    drift: f64,
}

impl Covariance {
    fn start(offset_sigma_ns: f64) -> Self {
        Self { offset: offset_sigma_ns.powi(2), cross: 0.0, drift: DRIFT_PRIOR_NS_PER_S.powi(2) }
    }

    /// Returns the prediction after `secs` without a measurement.
    fn after(self, secs: f64) -> Self {
        let walk = DRIFT_WALK_NS_PER_S.powi(2);
        let drifted = 2.0 * secs * self.cross + secs * secs * self.drift;
        Self {
            offset: self.offset + drifted + walk * secs.powi(3) / 3.0,
            cross: self.cross + secs * self.drift + walk * secs * secs / 2.0,
            drift: self.drift + walk * secs,
        }
    }
}

#[cfg(test)]
mod tests;
