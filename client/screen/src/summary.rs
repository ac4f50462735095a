//! The summary of playback quality that is printed when the listener leaves.

use jam_audio::{PlayerState, PlayerStatus};
use jam_listener::print::text;
use serde_json::{Value, json};

/// The number of samples, about a second, during which the player still corrects its start.
const SETTLING_SAMPLES: u32 = 5;

/// The worst errors among the samples of the player's status.
#[derive(Debug, Default)]
pub(crate) struct Summary {
    playing_samples: u32,
    /// Whether the player has played long enough for its errors to count.
    settled: bool,
    worst_error_ns: i64,
    worst_bound_ns: i64,
}

impl Summary {
    /// Takes one sample of the player's status and the clock's error bound.
    pub fn record(&mut self, status: &PlayerStatus, bound_ns: Option<i64>) {
        if status.state != PlayerState::Playing {
            self.playing_samples = 0;
            return;
        }

        self.playing_samples += 1;
        if self.playing_samples > SETTLING_SAMPLES {
            self.settled = true;
            self.worst_error_ns = self.worst_error_ns.max(status.error_ns.saturating_abs());
            self.worst_bound_ns = self.worst_bound_ns.max(bound_ns.unwrap_or(0));
        }
    }

    pub fn to_text(&self, status: &PlayerStatus) -> String {
        let underruns = text::count(status.underruns as usize, "underrun");
        let jumps = text::count(status.jumps as usize, "jump");
        let silence = text::gaps(status.silence.times, status.silence.total_ns);
        if !self.settled {
            return format!("left the room: {underruns}, {jumps}, {silence}");
        }

        let error = text::error_bound(self.worst_error_ns);
        let bound = text::error_bound(self.worst_bound_ns);
        format!(
            "left the room: {underruns}, {jumps}, {silence}, at worst {error} off the room's clock, which was accurate to {bound}"
        )
    }

    pub fn to_json(&self, status: &PlayerStatus) -> Value {
        json!({
            "event": "left",
            "underruns": status.underruns,
            "jumps": status.jumps,
            "silences": status.silence.times,
            "silent_ns": status.silence.total_ns,
            "worst_error_ns": self.worst_error_ns,
            "worst_bound_ns": self.worst_bound_ns,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_during_the_start_do_not_count() {
        let mut summary = Summary::default();
        let status = |error_ns| PlayerStatus {
            state: PlayerState::Playing,
            error_ns,
            ..PlayerStatus::default()
        };
        for _ in 0..SETTLING_SAMPLES {
            summary.record(&status(5_000_000), Some(9_000_000));
        }

        summary.record(&status(-30_000), Some(80_000));
        let text = summary.to_text(&PlayerStatus { underruns: 1, ..PlayerStatus::default() });
        assert_eq!(
            text,
            "left the room: 1 underrun, 0 jumps, no silence, at worst ±30 µs off the room's clock, which was accurate to ±80 µs"
        );
    }
}
