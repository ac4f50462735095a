//! Processes that attack the nodes while a fault lasts, and the memory and CPU time that the nodes
//! use meanwhile.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};

use super::contention::{Contention, Meter};
use super::managed_node::ManagedNode;
use crate::harness::attack::Attack;
use crate::harness::cluster::program;

/// The niceness of an attacker: every other process on this machine has priority over it.
const NICE: &str = "19";
/// The interval between two samples of the nodes' resource usage.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Two cores.
const BURN_PERCENT_MAX: u32 = 200;
/// The unit of the CPU times in `/proc` (`USER_HZ`). It is the same on every current Linux.
const TICKS_PER_SEC: f64 = 100.0;

/// The target of an attack.
#[derive(Clone, Debug)]
pub struct Aim {
    /// The nodes' addresses, joined by commas.
    pub servers: String,
    /// The room where people listen.
    pub room: String,
    /// The hash, in hex, of a song that the cluster has.
    pub track: String,
}

/// The measurements of one attack. Instants count from the start of the run.
#[derive(Clone, Debug, PartialEq)]
pub struct Attacked {
    /// The kind of attack.
    pub attack: Attack,
    /// The room where people listened.
    pub room: String,
    /// When it began, in nanoseconds.
    pub from_ns: i64,
    /// When it ended, in nanoseconds.
    pub until_ns: i64,
    /// The CPU time that the attacker used, in seconds.
    pub used_secs: f64,
    /// The CPU time that all nodes together used meanwhile, in seconds.
    pub nodes_secs: f64,
    /// The highest resident memory of any one node meanwhile, in KiB.
    pub peak_kib: u64,
    /// The number of the attacker's actions: connections, batches of frames and requests.
    pub deeds: u64,
}

/// An attack in progress.
struct Running {
    child: Child,
    log: PathBuf,
    attacked: Attacked,
    /// The CPU time of all nodes at the first sample, in seconds.
    baseline_secs: Option<f64>,
    meter: Meter,
}

/// All attackers of a run.
#[derive(Default)]
pub struct Attackers {
    /// The key is the number of the fault.
    running: BTreeMap<usize, Running>,
    finished: Vec<Attacked>,
    /// The contention during each finished attack.
    contention: Vec<Contention>,
    last_sampled: Option<Instant>,
}

impl Attackers {
    /// Starts an attacker for the fault with this number. `dir_and_now_ns` holds the folder for its
    /// log and the current time of the run.
    ///
    /// # Errors
    /// If the process can't be started, or its log can't be created.
    pub fn begin(
        &mut self,
        number: usize,
        attack: Attack,
        aim: &Aim,
        secs: u64,
        dir_and_now_ns: (&Path, i64),
    ) -> anyhow::Result<()> {
        let (dir, now_ns) = dir_and_now_ns;
        let meter = Meter::start(now_ns);
        let name = attack.name();
        let path = dir.join(format!("attack-{number}-{name}.log"));
        let log = File::create(&path)?;

        let child = program("nice")
            .args(["-n", NICE])
            .arg(std::env::current_exe()?)
            .args(["attack", &name, "--secs", &secs.to_string()])
            .args(["--burn", &self.burn_percent().to_string()])
            .args(["--servers", &aim.servers, "--room", &aim.room, "--track", &aim.track])
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .context("can't start an attacker")?;

        let attacked = Attacked {
            attack,
            room: aim.room.clone(),
            from_ns: now_ns,
            until_ns: now_ns,
            used_secs: 0.0,
            nodes_secs: 0.0,
            peak_kib: 0,
            deeds: 0,
        };
        let running = Running { child, log: path, attacked, baseline_secs: None, meter };
        self.running.insert(number, running);
        Ok(())
    }

    /// The percentage of a core that the control stretch burns: the average CPU usage of the
    /// attacks since the last control, or the maximum if there were none.
    fn burn_percent(&self) -> u32 {
        let since_control =
            self.finished.iter().rev().take_while(|past| past.attack != Attack::Burn);
        let mut cpu_secs = 0.0_f64;
        let mut elapsed_secs = 0.0_f64;
        for attacked in since_control {
            cpu_secs += attacked.used_secs;
            elapsed_secs += (attacked.until_ns - attacked.from_ns) as f64 / 1e9;
        }

        if elapsed_secs > 0.0 {
            (cpu_secs / elapsed_secs * 100.0).ceil() as u32
        } else {
            BURN_PERCENT_MAX
        }
    }

    /// Samples the nodes' memory and CPU time, if an attack is running and a sample is due. The
    /// waits for a processor come in short bursts, so they are sampled on every call.
    pub fn look<'a>(&mut self, managed_nodes: impl Iterator<Item = &'a ManagedNode>) {
        let pids: Vec<u32> = managed_nodes.filter_map(ManagedNode::pid).collect();
        for running in self.running.values_mut() {
            running.meter.sample(&pids);
        }

        let now = Instant::now();
        if self.running.is_empty() || self.last_sampled.is_some_and(|at| now < at + POLL_INTERVAL) {
            return;
        }
        self.last_sampled = Some(now);

        let max_kib = pids.iter().filter_map(|pid| memory_kib(*pid)).max().unwrap_or(0);
        let nodes_secs: f64 = pids.iter().filter_map(|pid| used_secs(*pid)).sum();

        for Running { attacked, baseline_secs, .. } in self.running.values_mut() {
            attacked.peak_kib = attacked.peak_kib.max(max_kib);
            // The CPU time of a restarted node starts from zero, so the sum can fall.
            let baseline = *baseline_secs.get_or_insert(nodes_secs);
            attacked.nodes_secs = (nodes_secs - baseline).max(0.0);
        }
    }

    /// Ends the attack of this fault, if there is one.
    ///
    /// # Errors
    /// If the attacker can't be killed, or did nothing although the machine had time for it. An
    /// idle attacker shows nothing about how the nodes withstand the attack.
    pub fn end(&mut self, number: usize, now_ns: i64) -> anyhow::Result<()> {
        let Some(running) = self.running.remove(&number) else { return Ok(()) };
        let Running { mut child, log, attacked, meter, .. } = running;
        let contention = meter.finish();

        let used_secs = used_secs(child.id()).unwrap_or(0.0);
        child.kill().and_then(|()| child.wait()).context("can't kill an attacker")?;

        // The attacker prints its running total. An unreadable log counts as no actions, which is
        // reported below.
        let printed = fs::read_to_string(&log).unwrap_or_default();
        let actions = printed.lines().filter_map(|line| line.parse().ok()).next_back().unwrap_or(0);
        ensure!(
            actions > 0 || contention.is_busy(),
            "the attacker did nothing; {} may say why",
            log.display()
        );

        self.finished.push(Attacked { until_ns: now_ns, used_secs, deeds: actions, ..attacked });
        self.contention.push(contention);
        Ok(())
    }

    /// The attacks that have finished.
    pub fn over(&self) -> &[Attacked] {
        &self.finished
    }

    /// Takes the contention during each attack of [`Self::over`].
    pub(super) fn take_contention(&mut self) -> Vec<Contention> {
        std::mem::take(&mut self.contention)
    }
}

impl Drop for Attackers {
    fn drop(&mut self) {
        for Running { child, .. } in self.running.values_mut() {
            if let Err(error) = child.kill().and_then(|()| child.wait()) {
                tracing::warn!("can't clean up an attacker: {error}");
            }
        }
    }
}

/// The resident memory of a process, in KiB.
fn memory_kib(pid: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    resident_kib(&status)
}

/// The CPU time that a process has used so far, in seconds.
fn used_secs(pid: u32) -> Option<f64> {
    processor_secs(&fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)
}

/// Parses `/proc/PID/stat`. User and system time are the 14th and 15th fields. The second field is
/// a name in parentheses, which may contain any character.
fn processor_secs(stat: &str) -> Option<f64> {
    let (_, rest) = stat.rsplit_once(')')?;
    let ticks: Vec<f64> =
        rest.split_whitespace().skip(11).take(2).filter_map(|field| field.parse().ok()).collect();
    (ticks.len() == 2).then(|| ticks.iter().sum::<f64>() / TICKS_PER_SEC)
}

fn resident_kib(status: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    line.trim().strip_suffix("kB")?.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resident_memory_is_parsed_from_proc_status() {
        assert_eq!(resident_kib("Name:\tjamd\nVmRSS:\t   40540 kB\nThreads:\t9\n"), Some(40_540));
        assert_eq!(resident_kib("Name:\tgone\n"), None);
        assert!(memory_kib(std::process::id()).is_some_and(|kib| kib > 1000));
    }

    #[test]
    fn cpu_time_is_parsed_from_proc_stat() {
        let stat = "7 (a ) name) S 1 7 7 0 -1 4194560 88 0 0 0 150 50 0 0 20 0 1 0 9 0 0";
        assert_eq!(processor_secs(stat), Some(2.0));
        assert_eq!(processor_secs("7 (gone"), None);
        assert!(used_secs(std::process::id()).is_some());
    }

    #[test]
    fn the_control_burns_as_much_cpu_as_the_attacks_used() {
        let mut attackers = Attackers::default();
        assert_eq!(attackers.burn_percent(), 200);

        let earlier = [(Attack::Pings, 1.0), (Attack::Burn, 9.0)];
        for (attack, used_secs) in [earlier, [(Attack::Lists, 6.0), (Attack::Posts, 2.0)]].concat()
        {
            let attacked = Attacked {
                attack,
                room: String::new(),
                from_ns: 0,
                until_ns: 8_000_000_000,
                used_secs,
                nodes_secs: 0.0,
                peak_kib: 1,
                deeds: 1,
            };
            attackers.finished.push(attacked);
        }
        assert_eq!(attackers.burn_percent(), 50);
    }
}
