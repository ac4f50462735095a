//! Measures the competition for the processors during an attack: what other programs took, and how
//! long the run's own threads were runnable without running.
//!
//! The stall detector misses both, because the scheduler favours its thread, which mostly sleeps.
//! Whatever can't be read from `/proc` counts as no contention, and so excuses nothing.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Instant;

use rustix::thread::{CpuSet, sched_getaffinity};

/// The share of the processors that other programs may take. An idle machine's kernel and services
/// take a few percent.
const OTHERS_SHARE_MAX: f64 = 0.2;

/// The contention during one attack.
#[derive(Debug, Default)]
pub(super) struct Contention {
    /// How many processors the run may use.
    pub processors: usize,
    /// The share of their time that went to other programs, or to the hypervisor.
    pub others_share: f64,
    pub waits: Vec<Wait>,
}

/// The time between two samples. Instants count from the start of the run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wait {
    pub from_ns: i64,
    pub until_ns: i64,
    /// The longest time that any one thread of the nodes or the clients waited for a processor.
    pub waited_ns: i64,
}

impl Contention {
    /// Whether other programs took so much that times say nothing about the nodes. The attacker has
    /// the lowest priority, so it is then also too weak.
    pub fn is_busy(&self) -> bool {
        self.others_share > OTHERS_SHARE_MAX
    }

    /// The most that waiting for a processor can have added to a request within this span.
    pub fn delay_ns(&self, from_ns: i64, until_ns: i64) -> i64 {
        let delays_ns = self.waits.iter().map(|wait| {
            let overlap_ns = wait.until_ns.min(until_ns) - wait.from_ns.max(from_ns);
            overlap_ns.min(wait.waited_ns).max(0)
        });
        delays_ns.sum()
    }
}

/// A measurement in progress.
pub(super) struct Meter {
    began: Instant,
    began_ns: i64,
    allowed: CpuSet,
    machine_before: MachineTicks,
    own_ticks_before: u64,
    sampled_ns: i64,
    /// How long each thread had waited in all at the last sample, by its folder in `/proc`.
    run_delays_ns: BTreeMap<PathBuf, i64>,
    waits: Vec<Wait>,
}

impl Meter {
    /// `now_ns` is the current time of the run.
    pub fn start(now_ns: i64) -> Self {
        let began = Instant::now();
        let allowed = sched_getaffinity(None).unwrap_or_default();
        Self {
            began,
            began_ns: now_ns,
            machine_before: MachineTicks::read(&allowed),
            allowed,
            own_ticks_before: own_ticks(),
            sampled_ns: now_ns,
            run_delays_ns: BTreeMap::new(),
            waits: Vec::new(),
        }
    }

    /// Notes how long the threads of the nodes have waited since the last sample, and those of this
    /// process, which runs the clients.
    pub fn sample(&mut self, node_pids: &[u32]) {
        let pids = node_pids.iter().copied().chain([std::process::id()]);
        let delays_ns: BTreeMap<PathBuf, i64> = pids.flat_map(run_delays_ns).collect();
        let increases_ns = delays_ns
            .iter()
            .filter_map(|(thread, delay_ns)| Some(delay_ns - self.run_delays_ns.get(thread)?));
        let waited_ns = increases_ns.max().unwrap_or(0);

        let now_ns = self.began_ns + self.began.elapsed().as_nanos() as i64;
        self.waits.push(Wait { from_ns: self.sampled_ns, until_ns: now_ns, waited_ns });
        self.sampled_ns = now_ns;
        self.run_delays_ns = delays_ns;
    }

    pub fn finish(self) -> Contention {
        let machine = MachineTicks::read(&self.allowed);
        let total = machine.total.saturating_sub(self.machine_before.total);
        let used = machine.used.saturating_sub(self.machine_before.used);
        let own = own_ticks().saturating_sub(self.own_ticks_before);

        Contention {
            processors: self.allowed.count() as usize,
            others_share: used.saturating_sub(own) as f64 / total.max(1) as f64,
            waits: self.waits,
        }
    }
}

/// Clock ticks since the boot, summed over some processors.
#[derive(Debug, Default, PartialEq, Eq)]
struct MachineTicks {
    total: u64,
    /// Without interrupts, most of which a flood causes itself.
    used: u64,
}

impl MachineTicks {
    fn read(allowed: &CpuSet) -> Self {
        Self::parse(&fs::read_to_string("/proc/stat").unwrap_or_default(), allowed)
    }

    /// The columns are those of proc_stat(5).
    fn parse(stat: &str, allowed: &CpuSet) -> Self {
        let mut sum = Self::default();
        for line in stat.lines() {
            let Some((name, columns)) = line.split_once(' ') else { continue };
            let processor = name.strip_prefix("cpu").and_then(|n| n.parse::<usize>().ok());
            let is_allowed = processor.is_some_and(|n| n < CpuSet::MAX_CPU && allowed.is_set(n));
            if !is_allowed {
                continue;
            }

            if let [user, nice, system, idle, iowait, irq, softirq, steal, ..] =
                numbers(columns)[..]
            {
                let used = user + nice + system + steal;
                sum.used += used;
                sum.total += used + idle + iowait + irq + softirq;
            }
        }
        sum
    }
}

/// A process's line of `/proc/PID/stat`.
struct Process {
    pid: u64,
    parent: u64,
    /// Its CPU time, with that of the children that it has reaped.
    ticks: u64,
}

impl Process {
    /// The second field is a name in parentheses, which may contain any character. The parent is
    /// the 4th field, and the times are the 14th to 17th.
    fn parse(stat: &str) -> Option<Self> {
        let (pid, _) = stat.split_once(' ')?;
        let (_, rest) = stat.rsplit_once(')')?;
        let fields = numbers(rest);
        let ticks = fields.get(11..15)?.iter().sum();
        Some(Self { pid: pid.parse().ok()?, parent: fields[1], ticks })
    }
}

/// The words of a text as numbers. Any other word gives 0, so that the positions stay.
fn numbers(text: &str) -> Vec<u64> {
    text.split_whitespace().map(|word| word.parse().unwrap_or(0)).collect()
}

/// The CPU time of this process and all its descendants, in clock ticks.
fn own_ticks() -> u64 {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    // `self` is a second name for this process.
    let folders = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let stats = folders.filter_map(|entry| fs::read_to_string(entry.path().join("stat")).ok());
    let processes: Vec<Process> = stats.filter_map(|stat| Process::parse(&stat)).collect();
    tree_ticks(&processes, u64::from(std::process::id()))
}

fn tree_ticks(processes: &[Process], root: u64) -> u64 {
    let own = processes.iter().find(|process| process.pid == root);
    let children = processes.iter().filter(|process| process.parent == root);
    let children_ticks: u64 = children.map(|child| tree_ticks(processes, child.pid)).sum();
    own.map_or(0, |process| process.ticks) + children_ticks
}

/// How long each thread of a process has waited on a run queue, which is the second field of its
/// `schedstat`.
fn run_delays_ns(pid: u32) -> BTreeMap<PathBuf, i64> {
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let delays_ns = threads.filter_map(|thread| {
        let stat = fs::read_to_string(thread.path().join("schedstat")).ok()?;
        let delay_ns: i64 = stat.split_whitespace().nth(1)?.parse().ok()?;
        Some((thread.path(), delay_ns))
    });
    delays_ns.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_allowed_processors_count() {
        let stat = "cpu  9 9 9 9 9 9 9 9 0 0\n\
                    cpu0 7 7 7 7 7 7 7 7 0 0\n\
                    cpu1 1 2 4 8 16 32 64 128 0 0\n\
                    intr 5 0\n";
        let mut allowed = CpuSet::new();
        allowed.set(1);
        assert_eq!(MachineTicks::parse(stat, &allowed), MachineTicks { total: 255, used: 135 });
    }

    #[test]
    fn the_runs_own_time_includes_all_its_descendants() {
        let process = |pid: u64, parent: u64| {
            let stat = format!("{pid} (a ) b) S {parent} 7 7 0 -1 4 88 0 0 0 {pid} 10 20 30 20 0");
            Process::parse(&stat).expect("a process")
        };
        let all = [process(1, 0), process(2, 1), process(3, 2), process(4, 3), process(5, 1)];
        assert_eq!(tree_ticks(&all, 2), 62 + 63 + 64);
    }

    #[test]
    fn a_wait_delays_a_request_by_no_more_than_they_overlap() {
        let waits = vec![
            Wait { from_ns: 0, until_ns: 50, waited_ns: 40 },
            Wait { from_ns: 50, until_ns: 100, waited_ns: 5 },
            Wait { from_ns: 100, until_ns: 150, waited_ns: 50 },
        ];
        let contention = Contention { waits, ..Contention::default() };
        assert_eq!(contention.delay_ns(40, 90), 10 + 5);
    }
}
