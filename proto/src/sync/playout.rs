//! Synchronised playout: estimates when a device's frames are heard, and steers them towards their
//! scheduled time.
//!
//! [`DeviceClock`] fits a line *frame → raw clock* to a device's timestamps. [`Controller`] turns
//! the error (when a frame is heard minus when it is due) into an inaudible change of the
//! resampling rate, or into a jump if the error is too large for that.
//!
//! The controller measures the error at the next frame to be rendered, which it knows exactly
//! except for the device clock's noise. So the loop has no delay, and its gains only have to be low
//! enough to be inaudible.

mod device_clock;

pub use device_clock::DeviceClock;

/// The correction for a playout error.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Steering {
    /// Play the song faster than nominal by this many ppm of device frames.
    Rate(f64),
    /// Jump to the scheduled position, with a short crossfade.
    Jump,
}

/// A proportional-integral controller that turns the playout error into a rate. The rate is
/// bounded, and changes slowly enough to be inaudible.
///
/// 500 ppm is 0.9 cents of pitch. An error of 1 ms falls below 0.25 ms within 4 s. An error that
/// steering would need many seconds to remove causes a jump, because one crossfade of 5 ms is
/// better than a long audible echo of the other listeners.
#[derive(Clone, Debug, Default)]
pub struct Controller {
    rate_ppm: f64,
    integral_ppm: f64,
    /// How long the error has been above `JUMP_ERROR_NS` without a break, in seconds.
    large_error_s: f64,
    /// Whether a rate is in effect, from which the next one must slew.
    has_rate: bool,
}

/// The proportional gain, which is the share of the error that is corrected per second.
const PROPORTIONAL_PER_S: f64 = 0.5;
/// The integral term only corrects the small residual of the estimated rate, so its gain is low
/// enough to hardly overshoot.
const INTEGRAL_PER_S2: f64 = 0.01;
const INTEGRAL_PPM_MAX: f64 = 100.0;
/// Larger errors are not integrated. They come from steps of an estimate or a clock, and say
/// nothing about the rate.
const INTEGRAL_ERROR_NS: f64 = 200e3;
/// The largest correction relative to the estimated rate.
const STEER_PPM_MAX: f64 = 500.0;
/// The fastest that the rate may change.
const SLEW_PPM_PER_S: f64 = 500.0;
/// An offset becomes audible at about 2 ms.
const JUMP_ERROR_NS: f64 = 2e6;
/// An audible error causes a jump once it has lasted this long.
const JUMP_AFTER_S: f64 = 1.0;

impl Controller {
    /// Reports that playback was aligned by other means (start, resume, underrun or jump), so the
    /// next rate applies without slewing.
    pub fn realigned(&mut self) {
        self.has_rate = false;
        self.large_error_s = 0.0;
    }

    /// Computes the next correction. `error_ns` is the error of the next frame, and is positive if
    /// the frame is late. `estimated_ppm` is how much faster than nominal the frames must be
    /// played, according to the estimates of the device clock and of shared time. `dt_s` is how
    /// long the previous rate was in effect.
    pub fn steer(&mut self, error_ns: f64, estimated_ppm: f64, dt_s: f64) -> Steering {
        self.large_error_s =
            if error_ns.abs() > JUMP_ERROR_NS { self.large_error_s + dt_s } else { 0.0 };
        if self.large_error_s >= JUMP_AFTER_S {
            self.realigned();
            return Steering::Jump;
        }

        // 1 ns a second is 0.001 ppm.
        let proportional = PROPORTIONAL_PER_S * error_ns * 1e-3;
        let wanted = proportional + self.integral_ppm;
        if error_ns.abs() < INTEGRAL_ERROR_NS {
            let integral = self.integral_ppm + INTEGRAL_PER_S2 * error_ns * 1e-3 * dt_s;
            self.integral_ppm = integral.clamp(-INTEGRAL_PPM_MAX, INTEGRAL_PPM_MAX);
        }

        let target = estimated_ppm + wanted.clamp(-STEER_PPM_MAX, STEER_PPM_MAX);
        if self.has_rate {
            let step = SLEW_PPM_PER_S * dt_s;
            self.rate_ppm += (target - self.rate_ppm).clamp(-step, step);
        } else {
            self.rate_ppm = target;
            self.has_rate = true;
        }
        Steering::Rate(self.rate_ppm)
    }
}

#[cfg(test)]
mod tests;
