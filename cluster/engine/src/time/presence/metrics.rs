//! Prometheus metrics: the number of listeners, and the underruns and gaps that they report.

use jam_proto::wire::v1::Listener;
use prometheus::{IntGaugeVec, Opts};

use super::{Presence, StreamId};
use crate::metrics::Page;

/// One report adds at most this much, so that a lying listener cannot drown out the others.
const PER_REPORT_MAX: u64 = 10;

/// Sums over all listeners that have reported to this node.
#[derive(Debug, Default)]
pub(super) struct PlaybackFaults {
    underruns: u64,
    gaps: u64,
}

impl PlaybackFaults {
    /// Counts what is new in a report. A stream's first report counts nothing: another node may
    /// have counted that.
    pub(super) fn note(&mut self, before: Option<&Listener>, now: &Listener) {
        let Some(before) = before else { return };
        let more = |before: u64, now: u64| now.saturating_sub(before).min(PER_REPORT_MAX);
        self.underruns += more(before.underruns, now.underruns);
        self.gaps += more(before.silences, now.silences);
    }
}

impl StreamId {
    /// Relayed streams have ids from here on. A node numbers its own streams from 0, and never gets
    /// this far.
    const FIRST_RELAYED: Self = Self(1 << 63);

    /// Returns the id for the stream of a listener whose reports a node relays.
    pub fn relayed(number: u64) -> Self {
        Self(number | Self::FIRST_RELAYED.0)
    }
}

impl Presence {
    /// Writes the listener metrics.
    pub fn write_metrics(&self, page: &mut Page) {
        let PlaybackFaults { underruns, gaps } = self.lock().faults;
        let help = "Times that a listener's sound card got nothing in time.";
        page.counter("jam_listener_underruns_total", help, underruns);
        let help = "Times that a listener was silent while its room played.";
        page.counter("jam_listener_gaps_total", help, gaps);
        let help = "Listeners in the summaries that edges have sent to this node.";
        page.gauge("jam_listeners_at_edges", help, self.lock().edge_devices as f64);
        let opts = Opts::new("jam_listeners_by_kind", "Listeners that report to this node.");
        let kinds = IntGaugeVec::new(opts, &["kind"]).expect("the name and the label are valid");
        let streams = &self.lock().streams;
        let relayed = streams.range(StreamId::FIRST_RELAYED..).count();
        kinds.with_label_values(&["cli"]).set((streams.len() - relayed) as i64);
        kinds.with_label_values(&["web"]).set(relayed as i64);
        page.add(&kinds);
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::ids::RoomCode;
    use tokio::time::Instant;

    use super::*;

    #[test]
    fn only_increases_count_and_they_are_capped() {
        let reported =
            |underruns, silences| Listener { underruns, silences, ..Listener::default() };
        let mut faults = PlaybackFaults::default();
        faults.note(None, &reported(5, 5));
        faults.note(Some(&reported(5, 5)), &reported(7, 4));
        faults.note(Some(&reported(7, 4)), &reported(7, u64::MAX));
        assert_eq!((faults.underruns, faults.gaps), (2, PER_REPORT_MAX));
    }

    #[test]
    fn relayed_listeners_are_counted_separately() {
        let presence = Presence::default();
        let room = RoomCode::from_random(1);
        for stream in [StreamId(7), StreamId::relayed(0), StreamId::relayed(7)] {
            presence.report(stream, &room, &Default::default(), Default::default(), Instant::now());
        }
        let mut page = Page::default();
        presence.write_metrics(&mut page);
        let kinds =
            "jam_listeners_by_kind{kind=\"cli\"} 1\njam_listeners_by_kind{kind=\"web\"} 2\n";
        assert!(page.text().contains(kinds), "{}", page.text());
    }
}
