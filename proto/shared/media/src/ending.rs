//! Decides whether a song that is shorter than its headers declare is still accepted.
//!
//! Rippers, cutters and some encoders leave half a frame at the end. Every player plays the audio
//! before it, and nobody misses a few milliseconds. But a user who adds half a song has a bad copy
//! and wants to know. So one rule applies to all formats: a file is refused as truncated if it
//! lacks more than a second, or more than a tenth of its declared length.

use crate::Refusal;

/// A song may lack at most one in this many of its declared frames.
const DECLARED_PER_MISSING_FRAME: u64 = 10;

/// Where a song ends, and where its headers say that it should.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ending {
    /// The frames that are present.
    pub(crate) found: u64,
    /// The frames that the headers declare, if they declare a length.
    pub(crate) declared: Option<u64>,
    /// The frames of an incomplete last packet, or 0 if there is none.
    pub(crate) partial: u64,
    /// The sample rate.
    pub(crate) rate: u32,
}

impl Ending {
    /// The number of missing frames.
    ///
    /// # Errors
    /// If too many are missing.
    pub(crate) fn missing(&self) -> Result<u64, Refusal> {
        let declared = self.declared.unwrap_or(0);
        let lacking = declared.saturating_sub(self.found);

        let exceeds_a_second = lacking > u64::from(self.rate);
        let exceeds_a_tenth = lacking.saturating_mul(DECLARED_PER_MISSING_FRAME) > declared;
        if exceeds_a_second || exceeds_a_tenth {
            let secs = |frames: u64| frames as f64 / f64::from(self.rate);
            return Err(Refusal::Truncated(format!(
                "it has {:.1} of {:.1} seconds",
                secs(self.found),
                secs(declared)
            )));
        }

        Ok(lacking.max(self.partial))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn at_most_a_second_and_a_tenth_may_be_missing() {
        let missing =
            |found, declared| Ending { found, declared, partial: 0, rate: 1000 }.missing().ok();
        assert_eq!(missing(60_000, Some(60_000)), Some(0));
        assert_eq!(missing(59_000, Some(60_000)), Some(1000));
        assert_eq!(missing(58_999, Some(60_000)), None);
        assert_eq!(missing(900, Some(1000)), Some(100));
        assert_eq!(missing(899, Some(1000)), None);
        assert_eq!(missing(61_000, Some(60_000)), Some(0), "more than was promised");
        assert_eq!(missing(10, None), Some(0), "nothing was promised");

        let partial = Ending { found: 10, declared: None, partial: 5, rate: 1000 };
        assert_eq!(partial.missing(), Ok(5));
    }
}
