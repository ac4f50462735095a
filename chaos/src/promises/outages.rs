//! Checks that an outage neither skips music that nobody heard, nor sets back a listener that kept
//! playing.

use anyhow::{Result, ensure};

/// How much music a failover may skip.
const FAILOVER_SECS: f64 = 10.0;
/// How long a room keeps playing after its last listener has gone.
const IDLE_SECS: f64 = 60.0;
/// Without a listener, the room repeats the music that neither the log nor the clock files cover.
const REPEATED_SECS_MAX: f64 = 15.0;
/// The position of a listener that ran out of songs is known from reports that come once a second.
const SETBACK_SECS_MAX: f64 = 3.0;

/// The positions of a room around one outage, in seconds from the start of its queue.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Outage {
    /// Where the room was when the outage began.
    pub stopped: f64,
    /// How much a listener has heard during the outage, if one has played on and returned promptly.
    pub heard: Option<f64>,
    /// Where the room was afterwards.
    pub resumed: f64,
    /// The longest time for which a listener had been hearing the room again by then.
    pub heard_since: f64,
    /// For how long the room had a leader again, but no listener.
    pub idle: f64,
}

impl Outage {
    /// Checks that no more music was skipped than a failover and an idle room explain, and that the
    /// room did not go back too far.
    pub fn check(&self) -> Result<()> {
        let heard_until = self.stopped + self.heard.unwrap_or(0.0);
        let unheard = self.resumed - heard_until - self.heard_since;
        let explained = FAILOVER_SECS + self.idle.min(IDLE_SECS);
        ensure!(unheard <= explained, "{unheard:.0} s of music were played to nobody: {self:?}");

        let setback = heard_until - self.resumed;
        match self.heard {
            Some(_) => ensure!(
                setback <= SETBACK_SECS_MAX,
                "a listener that played on was set back by {setback:.0} s: {self:?}"
            ),
            None => ensure!(setback <= REPEATED_SECS_MAX, "{setback:.0} s are repeated: {self:?}"),
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(heard: Option<f64>, resumed: f64, idle: f64) -> String {
        let outage = Outage { stopped: 100.0, heard, resumed, heard_since: 5.0, idle };
        outage.check().err().map(|error| error.to_string()).unwrap_or_default()
    }

    #[test]
    fn unheard_music_and_setbacks_are_found() {
        assert_eq!(verdict(None, 103.0, 0.0), "");
        assert_eq!(verdict(None, 170.0, 600.0), "");
        assert_eq!(verdict(Some(90.0), 195.0, 0.0), "");
        assert!(verdict(None, 120.0, 0.0).starts_with("15 s of music were played to nobody"));
        assert!(verdict(None, 180.0, 600.0).starts_with("75 s of music"));
        assert!(
            verdict(Some(90.0), 105.0, 0.0).starts_with("a listener that played on was set back")
        );
        assert!(verdict(None, 0.0, 0.0).starts_with("100 s are repeated"));
    }
}
