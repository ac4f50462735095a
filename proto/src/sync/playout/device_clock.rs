//! Estimates when an output device plays each frame.

/// A line, fitted to an output device's timestamps, that maps frames to the raw clock time at which
/// they are heard.
///
/// This is a two-state Kalman filter (offset and drift) that is robust against outliers. On a good
/// card, the noise of the stamps is about ±12 µs. If the hardware pointer moves in steps, a late
/// callback makes its stamp *late* by up to one step, which is milliseconds on a busy machine. Such
/// a stamp is never early. So innovations are weighted and clipped by their own measured spread,
/// and late ones are clipped harder than early ones.
///
/// Some sound systems move the pointer by a whole period at a time, so that most stamps are late by
/// up to a period. Such *coarse* stamps are recognized by how often they jump, and only the
/// earliest of each window of them is used.
#[derive(Clone, Debug)]
pub struct DeviceClock {
    /// The nominal duration of one frame, ns.
    nominal_ns: f64,
    /// How many stamps after a start or an underrun may be wrong.
    settle: u32,
    /// How many of those stamps are still to come.
    to_drop: u32,
    /// The last stamp that was dropped after the device's buffer had filled.
    dropped: Option<Stamp>,
    /// The first stamps, from which the line is anchored. `taken` of them have arrived.
    first: [Stamp; COARSE_ANCHOR_STAMPS],
    taken: u32,
    /// The stamp at which the line is anchored.
    base: Stamp,
    /// The frame of the last stamp that was filtered.
    last_frame: u64,
    /// Offset from the nominal line through the base, at `last_frame`, ns.
    offset_ns: f64,
    /// How much longer than nominal a frame lasts, as a ratio. It survives a restart, because it is
    /// a property of the crystal.
    drift: f64,
    /// The covariance matrix of the offset and the drift.
    covariance: [[f64; 2]; 2],
    /// Smoothed square of the clipped innovations, ns².
    spread: f64,
    /// One bit for each recent stamp, set if it was far from the line.
    outliers: u16,
    /// How late the last stamp was relative to the nominal line through the base.
    last_late_ns: Option<f64>,
    /// One bit for each recent stamp, set if it jumped relative to the previous one.
    jumps: u64,
    /// The current window of stamps, while stamps are coarse.
    coarse: Option<Window>,
    /// The current run of stamps that were clipped as late.
    late: Window,
    /// The current run of stamps that were clearly off the line, but by less than `OUTLIER_NS`.
    shifted: Window,
}

/// A device's report that a frame is heard at a reading of the raw clock.
#[derive(Clone, Copy, Debug, Default)]
struct Stamp {
    frame: u64,
    raw_ns: i64,
}

/// A run of stamps, with its earliest and latest innovation. The filter uses the earliest.
#[derive(Clone, Copy, Debug)]
struct Window {
    taken: u32,
    earliest_ns: f64,
    latest_ns: f64,
}

impl Window {
    const EMPTY: Self = Self { taken: 0, earliest_ns: f64::INFINITY, latest_ns: f64::NEG_INFINITY };

    /// Returns the run extended by one stamp.
    fn with(self, innovation: f64) -> Self {
        Self {
            taken: self.taken + 1,
            earliest_ns: self.earliest_ns.min(innovation),
            latest_ns: self.latest_ns.max(innovation),
        }
    }

    fn range_ns(self) -> f64 {
        self.latest_ns - self.earliest_ns
    }
}

/// The initial and the minimum standard deviation of the stamps.
const STAMP_SIGMA_NS: f64 = 30e3;
const STAMP_SIGMA_MIN_NS: f64 = 2e3;
/// The limits at which innovations are clipped, in sigmas. With a limit of 1.5 or more, frequent
/// late stamps would widen the spread that clips them without bound.
const CLIP_LATE: f64 = 1.0;
const CLIP_EARLY: f64 = 4.0;
/// The weight that one stamp, or one window of coarse stamps, has in the smoothed spread.
const SPREAD_WEIGHT: f64 = 0.02;
const COARSE_SPREAD_WEIGHT: f64 = 0.2;
/// Crystals are within ±100 ppm, most within ±30.
const DRIFT_SIGMA: f64 = 60e-6;
/// The random walk of the offset (ns/√s) and of the drift (1/√s). The drift's value is that of a
/// crystal that is warming up.
const OFFSET_WANDER_NS: f64 = 200.0;
const DRIFT_WANDER: f64 = 1e-8;
/// A device fills its buffer in this many callbacks before it starts. Their stamps agree with each
/// other even if they are wrong.
const FILLING_STAMPS: u32 = 2;
/// If two consecutive stamps after those fit one line this closely, they are correct and the device
/// has settled.
const AGREE_NS: f64 = 50e3;
/// The line is anchored at the earliest of this many stamps, which is the least likely to be wrong.
const ANCHOR_STAMPS: usize = 3;
/// The number of stamps for the anchor if stamps are coarse.
const COARSE_ANCHOR_STAMPS: usize = 16;
/// If at least seven of the last eight stamps are this far off, there was a discontinuity: the
/// device lost frames or stalled. If stamps are often late, it takes fifteen of sixteen.
const OUTLIER_NS: f64 = 2e6;
const OUTLIER_STAMPS: u32 = 8;
/// A stamp jumps if its lateness differs from the previous one's by more than `JUMP_NS`. Among the
/// last 64 stamps, `JITTERY_JUMPS` jumps are more than a good card has, and `COARSE_JUMPS` jumps
/// mean that the stamps are coarse.
const JUMP_NS: f64 = 1e6;
const JITTERY_JUMPS: u32 = 5;
const COARSE_JUMPS: u32 = 16;
/// A spread above this means that the line has followed bad stamps.
const DIVERGED_SPREAD_NS: f64 = 200e3;
/// The number of coarse stamps in a window, of which the earliest is used.
const WINDOW_STAMPS: u32 = 32;
/// This many consecutive late stamps cannot be explained by late callbacks, so the line itself is
/// early.
const LATE_STAMPS: u32 = 48;
/// The reported delay has shifted if this many consecutive stamps are off by at least `SHIFTED_NS`,
/// and are within half of that of each other.
const SHIFTED_STAMPS: u32 = 16;
const SHIFTED_NS: f64 = 800e3;

impl DeviceClock {
    /// Creates a clock for a device with `rate` frames per second, whose first `settle` stamps
    /// after a start or an underrun may be wrong. Pass 0 for a device whose stamps are exact.
    pub fn new(rate: u32, settle: u32) -> Self {
        Self {
            nominal_ns: 1e9 / f64::from(rate),
            settle,
            to_drop: settle,
            dropped: None,
            first: [Stamp::default(); COARSE_ANCHOR_STAMPS],
            taken: 0,
            base: Stamp::default(),
            last_frame: 0,
            offset_ns: 0.0,
            drift: 0.0,
            covariance: [[0.0, 0.0], [0.0, DRIFT_SIGMA * DRIFT_SIGMA]],
            spread: STAMP_SIGMA_NS * STAMP_SIGMA_NS,
            outliers: 0,
            last_late_ns: None,
            jumps: 0,
            coarse: None,
            late: Window::EMPTY,
            shifted: Window::EMPTY,
        }
    }

    /// Discards the line after a discontinuity such as an underrun. The next stamps anchor a new
    /// one, and the drift is kept.
    pub fn restart(&mut self) {
        self.to_drop = self.settle;
        self.dropped = None;
        self.taken = 0;
        self.outliers = 0;
        self.late = Window::EMPTY;
        self.shifted = Window::EMPTY;
        self.last_late_ns = None;
        if self.is_coarse() {
            self.coarse = Some(Window::EMPTY);
        }
    }

    /// Whether stamps move in steps of milliseconds, so that the line is only accurate to a
    /// fraction of a step.
    pub fn is_coarse(&self) -> bool {
        self.coarse.is_some()
    }

    /// The typical deviation of the stamps from the line, ns.
    pub fn stamp_sigma_ns(&self) -> f64 {
        self.noise().sqrt()
    }

    /// Whether enough stamps have arrived to anchor the line.
    pub fn ready(&self) -> bool {
        self.taken as usize >= self.anchor_stamps()
    }

    /// How much faster the device runs than the raw clock, ppm.
    pub fn fast_ppm(&self) -> f64 {
        -self.drift * 1e6
    }

    /// Adds a stamp, which says that `frame` is heard at `raw_ns`. Returns false if it detected a
    /// discontinuity and restarted the line.
    pub fn observe(&mut self, frame: u64, raw_ns: i64) -> bool {
        let stamp = Stamp { frame, raw_ns };
        if self.to_drop > 0 {
            self.observe_early(stamp);
            return true;
        }

        self.note_jump(stamp);
        if !self.ready() {
            self.first[self.taken as usize] = stamp;
            self.taken += 1;
            if self.ready() {
                self.anchor();
            }
            return true;
        }

        let dt_ns = self.nominal_span_ns(self.last_frame, frame);
        self.predict(dt_ns, dt_ns * 1e-9);
        self.last_frame = frame;

        let innovation = (raw_ns - self.raw_at(frame)) as f64;
        let is_discontinuous = match self.coarse {
            Some(window) => self.observe_coarse(window, innovation),
            None => self.observe_fine(innovation),
        };
        if is_discontinuous {
            self.restart();
        }
        !is_discontinuous
    }

    /// Handles one of the first stamps. It is dropped, unless it shows that the device has already
    /// settled. The line is then anchored early, because a listener is waiting for playback to
    /// start.
    fn observe_early(&mut self, stamp: Stamp) {
        self.to_drop -= 1;
        if self.settle - self.to_drop <= FILLING_STAMPS || self.is_coarse() {
            return;
        }
        let Some(previous) = self.dropped.replace(stamp) else { return };

        let due_ns = self.nominal_span_ns(previous.frame, stamp.frame);
        if ((stamp.raw_ns - previous.raw_ns) as f64 - due_ns).abs() <= AGREE_NS {
            self.first.fill(stamp);
            self.first[0] = previous;
            self.to_drop = 0;
            self.taken = ANCHOR_STAMPS as u32;
            self.anchor();
        }
    }

    /// Filters one innovation while stamps are not coarse. Returns whether there was a
    /// discontinuity.
    fn observe_fine(&mut self, innovation: f64) -> bool {
        let is_outlier = innovation.abs() > OUTLIER_NS;
        self.outliers = self.outliers << 1 | u16::from(is_outlier);
        let is_jittery = self.jumps.count_ones() >= JITTERY_JUMPS;
        let stamps = if is_jittery { 2 * OUTLIER_STAMPS } else { OUTLIER_STAMPS };
        let recent_outliers = self.outliers & (u16::MAX >> (u16::BITS - stamps));
        // There was a discontinuity if at most one of those stamps was on the line.
        if recent_outliers.count_ones() + 1 >= stamps {
            return true;
        }

        // Either step may move the line, which leaves that much less of the innovation.
        let sigma = self.noise().sqrt();
        let innovation = innovation - self.follow_shift(innovation);
        let innovation = innovation - self.catch_up(innovation, sigma);

        let clipped = innovation.clamp(-CLIP_EARLY * sigma, CLIP_LATE * sigma);
        self.spread += SPREAD_WEIGHT * (clipped * clipped - self.spread);
        self.update(clipped);
        false
    }

    /// Moves the line to stamps that agree on a shift, and returns the size of the move. A sound
    /// server revises its delay faster than a crystal drifts, so without this the error would grow
    /// until it counted as a discontinuity.
    fn follow_shift(&mut self, innovation: f64) -> f64 {
        let run = std::mem::replace(&mut self.shifted, Window::EMPTY).with(innovation);
        let is_shifted = (SHIFTED_NS..OUTLIER_NS).contains(&innovation.abs());
        if !is_shifted || run.range_ns() > SHIFTED_NS / 2.0 {
            return 0.0;
        }
        if run.taken < SHIFTED_STAMPS {
            self.shifted = run;
            return 0.0;
        }

        self.offset_ns += run.earliest_ns;
        self.late = Window::EMPTY;
        run.earliest_ns
    }

    /// Moves an early line to the earliest of many late stamps, and returns the size of the move.
    /// Clipped stamps never widen the spread, so they cannot correct a wrong drift on their own,
    /// and the error would grow until it counted as a discontinuity.
    fn catch_up(&mut self, innovation: f64, sigma: f64) -> f64 {
        if innovation <= CLIP_LATE * sigma {
            self.late = Window::EMPTY;
            return 0.0;
        }
        self.late = self.late.with(innovation);
        if self.late.taken < LATE_STAMPS {
            return 0.0;
        }

        let early_ns = std::mem::replace(&mut self.late, Window::EMPTY).earliest_ns;
        // Those stamps took about a second.
        let drift_sigma = (early_ns * 1e-9).min(DRIFT_SIGMA);
        self.offset_ns += early_ns;
        self.covariance[0][0] += early_ns * early_ns;
        self.covariance[1][1] += drift_sigma * drift_sigma;
        early_ns
    }

    /// Adds one innovation to the window of coarse stamps. Returns whether there was a
    /// discontinuity.
    fn observe_coarse(&mut self, window: Window, innovation: f64) -> bool {
        let window = window.with(innovation);
        self.coarse = Some(window);
        if window.taken < WINDOW_STAMPS {
            return false;
        }

        self.coarse = Some(Window::EMPTY);
        let range = window.range_ns();
        if window.earliest_ns.abs() > OUTLIER_NS.max(range / 2.0) {
            return true;
        }

        // This is the expected error of the minimum of samples that are spread evenly over the
        // range.
        let sigma = self.noise().sqrt().max(range / f64::from(WINDOW_STAMPS));
        let clipped = window.earliest_ns.clamp(-CLIP_EARLY * sigma, CLIP_EARLY * sigma);
        self.spread += COARSE_SPREAD_WEIGHT * (clipped * clipped - self.spread);
        self.update(clipped);
        false
    }

    /// Detects coarse stamps from the differences between consecutive ones. This works before the
    /// line is anchored.
    fn note_jump(&mut self, stamp: Stamp) {
        let from_base = self.nominal_span_ns(self.base.frame, stamp.frame);
        let late_ns = (stamp.raw_ns - self.base.raw_ns) as f64 - from_base;
        if let Some(last_ns) = self.last_late_ns.replace(late_ns) {
            let has_jumped = (late_ns - last_ns).abs() > JUMP_NS;
            self.jumps = self.jumps << 1 | u64::from(has_jumped);
        }

        match (self.coarse, self.jumps.count_ones()) {
            (None, COARSE_JUMPS..) => {
                self.coarse = Some(Window::EMPTY);
                if self.spread > DIVERGED_SPREAD_NS * DIVERGED_SPREAD_NS {
                    // The estimate so far mostly reflects the jumps, so reset it.
                    self.drift = 0.0;
                    self.covariance =
                        [[OUTLIER_NS * OUTLIER_NS, 0.0], [0.0, DRIFT_SIGMA * DRIFT_SIGMA]];
                }
            }
            (Some(_), ..JITTERY_JUMPS) => self.coarse = None,
            _ => {}
        }
    }

    /// Returns the raw clock time at which `frame` starts to be heard, ns.
    pub fn raw_at(&self, frame: u64) -> i64 {
        let from_base = self.nominal_span_ns(self.base.frame, frame);
        let from_last = self.nominal_span_ns(self.last_frame, frame);
        self.base.raw_ns + (from_base + self.offset_ns + self.drift * from_last).round() as i64
    }

    /// Returns the frame that is heard at a reading of the raw clock. The result is negative before
    /// frame 0.
    pub fn frame_at(&self, raw_ns: i64) -> i64 {
        let since_last = (raw_ns - self.raw_at(self.last_frame)) as f64;
        let frames = since_last / (self.nominal_ns * (1.0 + self.drift));
        self.last_frame as i64 + frames.floor() as i64
    }

    /// The time from one frame to another at the nominal rate, ns. It is negative if `to` is
    /// earlier.
    fn nominal_span_ns(&self, from: u64, to: u64) -> f64 {
        (to as i64 - from as i64) as f64 * self.nominal_ns
    }

    /// The number of stamps from which the line is anchored.
    fn anchor_stamps(&self) -> usize {
        match self.coarse {
            _ if self.settle == 0 => 1,
            Some(_) => COARSE_ANCHOR_STAMPS,
            None => ANCHOR_STAMPS,
        }
    }

    /// Anchors the line at whichever of the first stamps is earliest relative to the nominal rate.
    fn anchor(&mut self) {
        let origin = self.first[0];
        let lateness = |stamp: &Stamp| {
            let due_ns = self.nominal_span_ns(origin.frame, stamp.frame);
            stamp.raw_ns - origin.raw_ns - due_ns.round() as i64
        };
        let earliest = self.first[..self.anchor_stamps()].iter().copied().min_by_key(lateness);

        self.base = earliest.expect("it is anchored from stamps");
        self.last_frame = self.base.frame;
        self.last_late_ns = None;
        self.offset_ns = 0.0;
        self.covariance = [[self.noise(), 0.0], [0.0, self.covariance[1][1]]];
    }

    /// The variance of a stamp, ns².
    fn noise(&self) -> f64 {
        self.spread.max(STAMP_SIGMA_MIN_NS * STAMP_SIGMA_MIN_NS)
    }

    /// The prediction step of the Kalman filter, over a time that is given in both units.
    fn predict(&mut self, dt_ns: f64, dt_s: f64) {
        let [[p00, p01], [p10, p11]] = self.covariance;
        let offset_noise = OFFSET_WANDER_NS * OFFSET_WANDER_NS * dt_s;

        self.offset_ns += self.drift * dt_ns;
        self.covariance = [
            [p00 + dt_ns * (p01 + p10) + dt_ns * dt_ns * p11 + offset_noise, p01 + dt_ns * p11],
            [p10 + dt_ns * p11, p11 + DRIFT_WANDER * DRIFT_WANDER * dt_s],
        ];
    }

    /// The update step of the Kalman filter.
    fn update(&mut self, innovation: f64) {
        let [[p00, p01], [p10, p11]] = self.covariance;
        let total = p00 + self.noise();
        let gain_offset = p00 / total;
        let gain_drift = p10 / total;

        self.offset_ns += gain_offset * innovation;
        self.drift += gain_drift * innovation;
        self.covariance = [
            [(1.0 - gain_offset) * p00, (1.0 - gain_offset) * p01],
            [p10 - gain_drift * p00, p11 - gain_drift * p01],
        ];
    }
}
