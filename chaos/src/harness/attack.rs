//! One client that attacks: what `jam-chaos run hostile` lets loose on a cluster, in a process of
//! its own.
//!
//! Each attack is bounded in connections and requests in flight, and ends when its time is over or
//! it is killed.

mod calls;
mod raw;

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::Context;
use clap::{Args, ValueEnum};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout_at};

/// How the sessions of attackers begin, so that no judge takes them for somebody's whose commands
/// were made up.
pub const SESSION_MARK: &[u8] = b"attacker";
/// Where attackers connect from: they have a line of their own, as they would in a network.
pub const FROM: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 66);
/// Between two lines that say what was done so far.
const TELL_EVERY: Duration = Duration::from_millis(500);
/// Between two looks at the processor's time.
const SPINS: u32 = 10_000;
const BREAK: Duration = Duration::from_millis(1);
/// What this process has done so far: connections, batches of frames, requests.
static DEEDS: AtomicU64 = AtomicU64::new(0);

/// What it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Attack {
    /// Uses as much CPU time as the preceding attacks but sends nothing, as a control.
    Burn,
    /// Thousands of connections that send the HTTP/2 preface and nothing more.
    Preface,
    /// Connections that answer pings and ask for nothing.
    Pings,
    /// Connections that hold the body of a POST.
    Posts,
    /// Cheap frames on one connection for each node, and transfers of the leader.
    Frames,
    /// Many enqueues of one album at one time.
    Enqueues,
    /// Watches of a room with a very long queue that are never read.
    Watchers,
    /// Status requests for such a room, a hundred at a time.
    Statuses,
    /// Lists of all rooms, two hundred at a time.
    Lists,
    /// Uploads that declare a large size and send little.
    Uploads,
    /// Listeners that report a high latency.
    Liars,
    /// Song downloads that are never read.
    Fetches,
}

impl Attack {
    /// What it is called, in scenarios and on the command line.
    pub fn name(self) -> String {
        let value = self.to_possible_value().expect("none is hidden");
        value.get_name().to_owned()
    }
}

/// `jam-chaos attack`.
#[derive(Args, Debug)]
pub struct Attacker {
    /// The kind of attack
    attack: Attack,
    /// The nodes
    #[arg(long, value_delimiter = ',', value_name = "HOST:PORT,…", required = true)]
    servers: Vec<String>,
    /// The room in which people listen
    #[arg(long)]
    room: String,
    /// The BLAKE3 hash of a song that the cluster has
    #[arg(long)]
    track: String,
    /// For burn: the share of a core, in percent; 200 is two cores
    #[arg(long, default_value = "200", value_name = "PERCENT")]
    burn: u32,
    /// How long to attack, in seconds
    #[arg(long, default_value = "10", value_name = "SECONDS")]
    secs: u64,
}

impl Attacker {
    /// Attacks until the time is over.
    ///
    /// # Errors
    /// If the arguments make no sense; what the nodes do to an attacker is no error.
    pub fn run(&self) -> anyhow::Result<()> {
        let track = blake3::Hash::from_hex(&self.track).context("--track is not a hash")?;
        let until = Instant::now() + Duration::from_secs(self.secs);
        let target = calls::Target {
            servers: self.servers.clone(),
            room: self.room.clone(),
            track: track.as_bytes().to_vec(),
        };
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
        let _ = runtime.block_on(async {
            timeout_at(until, async { tokio::join!(self.attack(&target), tell()) }).await
        });
        runtime.shutdown_background();
        Ok(())
    }

    /// Without an end.
    async fn attack(&self, target: &calls::Target) {
        match self.attack {
            Attack::Burn => burn(f64::from(self.burn) / 100.0).await,
            Attack::Preface => raw::hold(&target.servers, raw::Hold::Preface).await,
            Attack::Pings => raw::hold(&target.servers, raw::Hold::Pings).await,
            Attack::Posts => raw::hold(&target.servers, raw::Hold::Posts).await,
            Attack::Frames => {
                tokio::join!(raw::flood(&target.servers), calls::transfers(target));
            }
            Attack::Enqueues => calls::enqueues(target).await,
            Attack::Watchers => calls::watchers(target).await,
            Attack::Statuses => calls::statuses(target).await,
            Attack::Lists => calls::lists(target).await,
            Attack::Uploads => calls::uploads(target).await,
            Attack::Liars => calls::liars(target).await,
            Attack::Fetches => calls::fetches(target).await,
        }
    }
}

/// Something was done to a node.
fn did() {
    DEEDS.fetch_add(1, Ordering::Relaxed);
}

/// Says how much, for whoever judges: an attacker that does nothing proves nothing.
async fn tell() {
    loop {
        sleep(TELL_EVERY).await;
        println!("{}", DEEDS.load(Ordering::Relaxed));
    }
}

/// So many cores, of the two of a small machine.
async fn burn(cores: f64) {
    did();
    let began = Instant::now();
    let spin = || {
        tokio::task::spawn_blocking(move || {
            loop {
                // Of the whole process, so that one thread makes good what the other one did not
                // get.
                if used_secs() < began.elapsed().as_secs_f64() * cores {
                    for spin in 0..SPINS {
                        std::hint::black_box(spin);
                    }
                } else {
                    std::thread::sleep(BREAK);
                }
            }
        })
    };
    let _ = tokio::join!(spin(), spin());
}

/// Processor time of this process, s.
fn used_secs() -> f64 {
    let used = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    used.tv_sec as f64 + used.tv_nsec as f64 / 1e9
}
