//! Two listeners on sound cards with drift: the skew between them, and how the loss of the leader
//! shifts their phase.

use crate::harness::cluster::{JoinProcess, LocalCluster, monotonic_ns};
use crate::history::output::Output;
use crate::promises::phase::phase_change;
use crate::promises::skew::skew;
use crate::sound::alignment::{Heard, Song};

use super::{SETTLED_SECS, leave_and_hear, row_us};

const TOGETHER_SECS: f64 = 30.0;
/// A little longer than the period after a failover that is analysed.
const AFTER_SECS: f64 = 6.0;

/// Two recorded listeners, the undisturbed period, and the times at which the leader was killed.
pub(super) struct Together {
    ann: JoinProcess,
    bob: JoinProcess,
    from_ns: i64,
    to_ns: i64,
    lost_ns: Vec<i64>,
}

/// Records two listeners, then kills the leader again and again.
pub(super) fn record(
    cluster: &mut LocalCluster,
    room: &str,
    kills: usize,
) -> anyhow::Result<Together> {
    let mut ann = cluster.listen("ann", room, 80)?;
    let mut bob = cluster.listen("bob", room, -60)?;
    ann.play_on(SETTLED_SECS)?;
    bob.play_on(0.0)?;

    let from_ns = monotonic_ns();
    ann.play_on(TOGETHER_SECS)?;
    let to_ns = monotonic_ns();

    let mut lost_ns = Vec::new();
    for _ in 0..kills {
        let leader = cluster.wait_for_leader()?;
        lost_ns.push(monotonic_ns());
        cluster.kill(leader)?;
        ann.play_on(AFTER_SECS)?;
        cluster.start_node(leader)?;
        cluster.wait_for_all()?;
        // The next failover is compared with the trend of the phase before it.
        ann.play_on(AFTER_SECS)?;
    }
    Ok(Together { ann, bob, from_ns, to_ns, lost_ns })
}

impl Together {
    /// Analyses the recordings, and prints the rows.
    pub(super) fn report(
        self,
        settled: &Heard,
        songs: &[Song],
        output: Output,
    ) -> anyhow::Result<()> {
        let ann = leave_and_hear(self.ann, songs)?;
        let bob = leave_and_hear(self.bob, songs)?;
        if let Some(skew) = skew(&ann, &bob, self.from_ns, self.to_ns) {
            row_us(
                output,
                "skew of two listeners, cards at +80 and -60 ppm, p50, µs",
                &[skew.p50_ns],
            );
            row_us(output, "the same, p99, µs", &[skew.p99_ns]);
            row_us(output, "the same, highest, µs", &[skew.max_ns]);
        }

        let all = [&ann, &bob, settled];
        let changes: Vec<i64> = self
            .lost_ns
            .iter()
            .flat_map(|lost_ns| all.iter().filter_map(|heard| phase_change(heard, *lost_ns)))
            .map(|change| change.max_ns)
            .collect();
        row_us(output, "phase change of three listeners when the leader is killed, µs", &changes);

        let gaps: usize = all.iter().map(|heard| heard.gaps.len()).sum();
        let jumps: usize = all.iter().map(|heard| heard.jumps.len()).sum();
        let broken = [(gaps + jumps) as f64];
        super::row(output, "gaps and jumps of the three in all that time", &broken);
        Ok(())
    }
}
