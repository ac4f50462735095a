//! One hostile client, which `jam-chaos run hostile` starts against its cluster in a process of its
//! own.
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

/// The prefix of attackers' session ids. It keeps the checkers from mistaking an attacker's
/// commands for ones that the cluster made up.
pub const SESSION_MARK: &[u8] = b"attacker";
/// The source address of attackers. It differs from that of other clients, as it would on a real
/// network.
pub const FROM: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 66);
/// The interval between two printed totals of `ACTIONS`.
const PRINT_INTERVAL: Duration = Duration::from_millis(500);
/// The iterations of the busy loop between two readings of the CPU time.
const SPINS: u32 = 10_000;
/// How long a burning thread sleeps when the process has used its share.
const BURN_PAUSE: Duration = Duration::from_millis(1);
/// The number of this process's actions so far: connections, batches of frames and requests.
static ACTIONS: AtomicU64 = AtomicU64::new(0);

/// The kind of attack.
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
    /// Its name in scenarios and on the command line.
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
    /// If the arguments are invalid. Being refused or disconnected by the nodes is no error.
    pub fn run(&self) -> anyhow::Result<()> {
        let track = blake3::Hash::from_hex(&self.track).context("--track is not a hash")?;
        let until = Instant::now() + Duration::from_secs(self.secs);
        let target = calls::Target {
            servers: self.servers.clone(),
            room: self.room.clone(),
            track: track.as_bytes().to_vec(),
        };

        let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
        // The timeout is the only way in which an attack ends.
        let _ = runtime.block_on(async {
            timeout_at(until, async { tokio::join!(self.attack(&target), print_actions()) }).await
        });
        runtime.shutdown_background();
        Ok(())
    }

    /// Attacks until the future is dropped.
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

/// Counts one action against a node.
fn count_action() {
    ACTIONS.fetch_add(1, Ordering::Relaxed);
}

/// Prints the number of actions regularly. The runner checks it, because an attacker that does
/// nothing proves nothing.
async fn print_actions() {
    loop {
        sleep(PRINT_INTERVAL).await;
        println!("{}", ACTIONS.load(Ordering::Relaxed));
    }
}

/// Uses as much CPU time as this many cores provide, up to the two cores of a small machine.
async fn burn(cores: f64) {
    count_action();
    let began = Instant::now();
    let spin = || {
        tokio::task::spawn_blocking(move || {
            loop {
                // The CPU time is that of the whole process, so one thread makes up for time that
                // the other did not get.
                if used_secs() < began.elapsed().as_secs_f64() * cores {
                    for spin in 0..SPINS {
                        std::hint::black_box(spin);
                    }
                } else {
                    std::thread::sleep(BURN_PAUSE);
                }
            }
        })
    };

    // The threads never finish, so there is no result to handle.
    let _ = tokio::join!(spin(), spin());
}

/// The CPU time of this process, in seconds.
fn used_secs() -> f64 {
    let used = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    used.tv_sec as f64 + used.tv_nsec as f64 / 1e9
}
