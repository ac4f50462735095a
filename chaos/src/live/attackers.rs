//! Processes that attack the nodes while a fault lasts, and how much memory and processor time the
//! nodes take meanwhile.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};

use super::managed_node::ManagedNode;
use crate::harness::attack::Attack;
use crate::harness::cluster::program;

/// How far an attacker stands back behind everybody else on this machine.
const NICE: &str = "19";
/// Between two looks at what the nodes take.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Two cores.
const BURN_PERCENT_MAX: u32 = 200;
/// Of the processor times that the kernel tells (`USER_HZ`), on every Linux of today.
const TICKS_PER_SEC: f64 = 100.0;

/// Whom and what an attack is about.
#[derive(Clone, Debug)]
pub struct Aim {
    /// The nodes' addresses, joined by commas.
    pub servers: String,
    /// The room where people listen.
    pub room: String,
    /// A song of the cluster: its hash in hex.
    pub track: String,
}

/// One attack, from its begin to its end by true time.
#[derive(Clone, Debug, PartialEq)]
pub struct Attacked {
    /// What it was.
    pub attack: Attack,
    /// The room where people listened.
    pub room: String,
    /// When it began, ns.
    pub from_ns: i64,
    /// When it was over, ns.
    pub until_ns: i64,
    /// Processor time that it took, s.
    pub used_secs: f64,
    /// Processor time that all nodes took meanwhile, s.
    pub nodes_secs: f64,
    /// The most memory that one node took meanwhile, KiB.
    pub peak_kib: u64,
    /// Connections, batches of frames and requests that it made.
    pub deeds: u64,
}

struct Running {
    child: Child,
    log: PathBuf,
    attacked: Attacked,
    /// Processor time of the nodes when they were looked at first.
    nodes_before: Option<f64>,
}

/// All of a run.
#[derive(Default)]
pub struct Attackers {
    running: BTreeMap<usize, Running>,
    over: Vec<Attacked>,
    looked: Option<Instant>,
}

impl Attackers {
    /// Lets one loose.
    ///
    /// # Errors
    /// If there can be no process, or its log can't be written.
    pub fn begin(
        &mut self,
        number: usize,
        attack: Attack,
        aim: &Aim,
        secs: u64,
        (dir, now_ns): (&Path, i64),
    ) -> anyhow::Result<()> {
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
        self.running.insert(number, Running { child, log: path, attacked, nodes_before: None });
        Ok(())
    }

    /// How much of a core the control burns: what the attacks since the last control took on
    /// average, or all that there is.
    fn burn_percent(&self) -> u32 {
        let attacks = self.over.iter().rev().take_while(|one| one.attack != Attack::Burn);
        let (used, lasted) = attacks.fold((0.0, 0.0), |(used, lasted), one| {
            (used + one.used_secs, lasted + (one.until_ns - one.from_ns) as f64 / 1e9)
        });
        if lasted > 0.0 { (used / lasted * 100.0).ceil() as u32 } else { BURN_PERCENT_MAX }
    }

    /// Looks at what the nodes take, now and then.
    pub fn look<'a>(&mut self, managed_nodes: impl Iterator<Item = &'a ManagedNode>) {
        let now = Instant::now();
        if self.running.is_empty() || self.looked.is_some_and(|at| now < at + POLL_INTERVAL) {
            return;
        }
        self.looked = Some(now);
        let pids: Vec<u32> = managed_nodes.filter_map(ManagedNode::pid).collect();
        let most = pids.iter().filter_map(|pid| memory_kib(*pid)).max().unwrap_or(0);
        let nodes_secs: f64 = pids.iter().filter_map(|pid| used_secs(*pid)).sum();
        for Running { attacked, nodes_before, .. } in self.running.values_mut() {
            attacked.peak_kib = attacked.peak_kib.max(most);
            // A node that was started again begins anew.
            attacked.nodes_secs = (nodes_secs - *nodes_before.get_or_insert(nodes_secs)).max(0.0);
        }
    }

    /// Ends the attack of this fault, if there is one.
    ///
    /// # Errors
    /// If it can't be killed, or did nothing: then nothing is known of how the nodes stand it.
    pub fn end(&mut self, number: usize, now_ns: i64) -> anyhow::Result<()> {
        let Some(running) = self.running.remove(&number) else { return Ok(()) };
        let Running { mut child, log, attacked, .. } = running;
        let used_secs = used_secs(child.id()).unwrap_or(0.0);
        child.kill().and_then(|()| child.wait()).context("can't kill an attacker")?;
        let told = fs::read_to_string(&log).unwrap_or_default();
        let deeds = told.lines().filter_map(|line| line.parse().ok()).next_back().unwrap_or(0);
        ensure!(deeds > 0, "the attacker did nothing; {} may say why", log.display());
        self.over.push(Attacked { until_ns: now_ns, used_secs, deeds, ..attacked });
        Ok(())
    }

    /// Those that are over.
    pub fn over(&self) -> &[Attacked] {
        &self.over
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

/// What of a process is in memory, KiB.
fn memory_kib(pid: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    resident_kib(&status)
}

/// Processor time that a process took so far, s.
fn used_secs(pid: u32) -> Option<f64> {
    processor_secs(&fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)
}

/// User and system time are the 14th and 15th field; the second one is a name in parentheses, which
/// may hold anything.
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
    fn memory_is_read_from_what_the_kernel_tells() {
        assert_eq!(resident_kib("Name:\tjamd\nVmRSS:\t   40540 kB\nThreads:\t9\n"), Some(40_540));
        assert_eq!(resident_kib("Name:\tgone\n"), None);
        assert!(memory_kib(std::process::id()).is_some_and(|kib| kib > 1000));
    }

    #[test]
    fn processor_time_is_read_from_what_the_kernel_tells() {
        let stat = "7 (a ) name) S 1 7 7 0 -1 4194560 88 0 0 0 150 50 0 0 20 0 1 0 9 0 0";
        assert_eq!(processor_secs(stat), Some(2.0));
        assert_eq!(processor_secs("7 (gone"), None);
        assert!(used_secs(std::process::id()).is_some());
    }

    #[test]
    fn the_control_burns_what_the_attacks_took() {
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
            attackers.over.push(attacked);
        }
        assert_eq!(attackers.burn_percent(), 50);
    }
}
