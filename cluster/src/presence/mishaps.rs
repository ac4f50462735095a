//! What went wrong at listeners, as they report it, summed up for Prometheus.

use jam_proto::wire::v1::Listener;

use super::Presence;
use crate::metrics::Page;

/// One report adds no more than this, so that a listener who lies can't drown the others.
const PER_REPORT_MAX: u64 = 10;

/// Sums over all listeners that have reported to this node.
#[derive(Debug, Default)]
pub(super) struct Mishaps {
    underruns: u64,
    gaps: u64,
}

impl Mishaps {
    /// Counts what is new in a report. A stream's first report counts nothing: another node may have counted that.
    pub(super) fn note(&mut self, before: Option<&Listener>, now: &Listener) {
        let Some(before) = before else { return };
        let more = |before: u64, now: u64| now.saturating_sub(before).min(PER_REPORT_MAX);
        self.underruns += more(before.underruns, now.underruns);
        self.gaps += more(before.silences, now.silences);
    }
}

impl Presence {
    /// Writes the sums.
    pub fn tell(&self, page: &mut Page) {
        let Mishaps { underruns, gaps } = self.lock().mishaps;
        let help = "Times that a listener's sound card got nothing in time.";
        page.counter("jam_listener_underruns_total", help, underruns);
        let help = "Times that a listener was silent while its room played.";
        page.counter("jam_listener_gaps_total", help, gaps);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_new_counts_and_only_so_much() {
        let said = |underruns, silences| Listener { underruns, silences, ..Listener::default() };
        let mut mishaps = Mishaps::default();
        mishaps.note(None, &said(5, 5));
        mishaps.note(Some(&said(5, 5)), &said(7, 4));
        mishaps.note(Some(&said(7, 4)), &said(7, u64::MAX));
        assert_eq!((mishaps.underruns, mishaps.gaps), (2, PER_REPORT_MAX));
    }
}
