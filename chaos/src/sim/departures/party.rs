//! Three simulated personal machines that have joined by tokens, and their operator.
//!
//! Machines are identified by their index in [`NAMES`]. A machine's node id is its index plus one.

pub(super) mod growth;

use std::cell::Cell;
use std::io::Cursor;
use std::path::Path;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Parser;
use futures_util::future::join_all;
use jam_api::config::CommandLine;
use jam_cluster::node::observer::NodeObserver;
use jam_engine::group::shard::{Group, GroupStatus};
use jam_link::{Address, Options};
use jam_proto::ids::TrackId;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::failover_client::FailoverClient;
use jam_proto::wire::v1::machines_client::MachinesClient;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_proto::wire::v1::{
    InviteMachineRequest, LeaveClusterRequest, ShowFailoverRequest, TransferRequest, UploadChunk,
    UploadStart,
};
use jam_world::{Clock, World};
use tokio::time::{sleep, timeout};
use tonic::Request;
use tonic::transport::Channel;
use tracing::Instrument;

use crate::sim::clock::SECOND_NS;
use crate::sim::copy_counter::{CopyCounter, ExitOnMissingCopy};
use crate::sim::{Machine, Pace, SimHosts, Time, log};

pub(super) const FOUNDER: usize = 0;
pub(super) const ALL: [usize; 3] = [0, 1, 2];
const NAMES: [&str; 3] = ["ann", "bob", "cat"];
const OPERATOR: &str = "operator";
const FLAGS: &str = "jamd --data=/jam --id=1 --peers=1=127.0.0.1:7801 --listen=0.0.0.0:7701 --peer-listen=0.0.0.0:7801 \
                     --insecure-listen --personal --renditions=none --heartbeat-ms=60 --election-ms=200..300";
/// The minimum and the maximum latency of a message.
const LATENCY_MS: (u64, u64) = (1, 5);
/// The disks are so slow that a leader's entries may reach its followers before its own disk.
const DISK_PACE: Pace = Pace { mean_us: 2000, stall_one_in: 0, stall_ms_max: 0 };
const JOURNAL_BYTES: usize = 64 << 10;
const INVITE_LIFETIME_SECS: u32 = 900;
const SONG_RATE: u32 = 8000;
/// The id of the fault that cuts the founder off. Power cuts have their machine's index.
const PARTITION: u64 = 9;
/// How long a machine stays off after a scheduled power cut. It is long enough for the others to
/// elect a leader and go on.
const OUTAGE: Duration = Duration::from_millis(1500);
const CALL_TIMEOUT: Duration = Duration::from_secs(12);
const RETRY_PAUSE: Duration = Duration::from_millis(250);
const WAIT_TIMEOUT: Duration = Duration::from_secs(90);

/// A simulated cluster of personal machines. Its methods step the simulation until they are done.
pub(super) struct Party {
    hosts: SimHosts,
    machines: [Machine; 3],
    /// The world of each machine's latest process.
    worlds: [Option<World>; 3],
    /// The Raft group of each running process, once it has started.
    groups: [Arc<OnceLock<Group>>; 3],
    /// Each machine's own flags: `--found`, or `--join` with a token.
    flags: Vec<String>,
    /// The files of the songs that the cluster has acknowledged.
    songs: Vec<Vec<u8>>,
    /// The machine with a scheduled power cut that has not struck yet.
    power_cut_victim: Option<usize>,
    copy_counter: Arc<CopyCounter>,
    /// The scheduled power cut has struck.
    has_power_failed: bool,
    pending_restart: Option<Restart>,
}

/// When a machine gets its power back.
struct Restart {
    machine: usize,
    at: Duration,
}

impl Party {
    /// Creates the machines, without starting any node.
    fn new(seed: u64) -> Self {
        let time = Time::new();
        log::start(time.clone());
        let mut party = Self {
            hosts: SimHosts::new(seed, LATENCY_MS, &time),
            machines: NAMES.map(|name| Machine::new(seed, name, &time)),
            worlds: Default::default(),
            groups: Default::default(),
            flags: vec!["--found".to_owned()],
            songs: Vec::new(),
            power_cut_victim: None,
            copy_counter: Arc::default(),
            has_power_failed: false,
            pending_restart: None,
        };

        let operator = Machine::new(seed, OPERATOR, &time);
        for machine in party.machines.iter().chain([&operator]) {
            machine.disk().set_pace(DISK_PACE);
            machine.disk().install_folder(Path::new("/jam"));

            // Some seeds give dates that are months off, and certificates need the right one.
            let behind_secs =
                party.machines[FOUNDER].clocks().unix_secs() - machine.clocks().unix_secs();
            machine.jump_wall(behind_secs * SECOND_NS);
            party.hosts.add(machine);
        }
        party
    }

    /// Invites the next machine, starts it with the token, and waits until it has joined.
    fn join(&mut self, friend: usize) -> anyhow::Result<()> {
        let token = self.call(FOUNDER, async |node: &AdminAccess| {
            let request =
                node.request(InviteMachineRequest { lifetime_secs: INVITE_LIFETIME_SECS })?;
            let reply = MachinesClient::new(node.channel()?).invite(request).await?;
            Ok(reply.into_inner().token)
        })?;

        self.flags.push(format!("--join={token}"));
        self.start(friend)?;
        self.wait_until("a new member", |party| party.status(friend).is_some())
    }

    /// Founds a cluster, and lets two friends join until all three machines vote.
    pub fn form(seed: u64) -> anyhow::Result<Self> {
        let mut party = Self::new(seed);
        party.start(FOUNDER)?;
        party.wait_for_voters(1)?;

        party.join(1)?;
        party.join(2)?;
        party.wait_for_voters(ALL.len())?;
        Ok(party)
    }

    pub fn elapsed(&self) -> Duration {
        self.hosts.elapsed()
    }

    /// Boots a machine if it is off, and starts its node. Does nothing if the node is running.
    pub fn start(&mut self, index: usize) -> anyhow::Result<()> {
        let machine = &self.machines[index];
        let name = NAMES[index];
        if self.hosts.is_running(name) {
            return Ok(());
        }

        if machine.disk().is_powered_off() {
            machine.power_up();
        }
        self.hosts.heal(index as u64);

        let world = machine.world();
        let command_line = format!("{FLAGS} --advertise={name}:7701 {}", self.flags[index]);
        let mut startup =
            CommandLine::try_parse_from(command_line.split_whitespace())?.check(&*world.disk)?;
        startup.config.timing.journal_bytes = JOURNAL_BYTES;
        self.worlds[index] = Some(world.clone());

        let group_slot = self.groups[index].clone();
        let observer = NodeObserver {
            started: Arc::new(move |group, _| {
                // The slot keeps the first group. `cut_power` replaces it with an empty one.
                let _ = group_slot.set(group.clone());
            }),
            log: Arc::new(ExitOnMissingCopy {
                counter: self.copy_counter.clone(),
                machine: machine.clone(),
                data_folder: "/jam".into(),
            }),
            ..NodeObserver::default()
        };

        let run = async move {
            let no_shutdown = Box::pin(std::future::pending());
            let node = jam_cluster::node::run(startup, world, observer, None, None, no_shutdown);
            let ended = node.await;
            tracing::warn!(?ended, "the node ended");
        };
        self.hosts.start(name, run.instrument(tracing::info_span!("node", name)))
    }

    /// Cuts a machine's power now, and cancels its pending restart.
    pub fn cut_power(&mut self, index: usize) {
        tracing::info!(machine = NAMES[index], "the power is cut");
        self.groups[index] = Arc::default();
        self.pending_restart.take_if(|restart| restart.machine == index);
        self.hosts.cut_power(index as u64, NAMES[index]);
    }

    /// Makes a machine lose power at its `nth_write` from now, and restart after [`OUTAGE`].
    pub fn schedule_power_cut(&mut self, index: usize, nth_write: u64) {
        self.machines[index].disk().schedule_power_cut(nth_write);
        self.power_cut_victim = Some(index);
    }

    /// Cancels the scheduled power cut, and returns whether it had already struck.
    pub fn cancel_power_cut(&mut self) -> bool {
        if let Some(index) = self.power_cut_victim.take() {
            self.machines[index].disk().heal();
        }
        std::mem::take(&mut self.has_power_failed)
    }

    /// Transfers the leadership to a machine, once the cluster can survive the loss of any machine.
    pub fn elect(&mut self, index: usize) -> anyhow::Result<()> {
        let node_id = index as u64 + 1;
        self.call(index, async move |node: &AdminAccess| {
            // Counting voters would not do, because an unfinished change has three voters too.
            let request = node.request(ShowFailoverRequest {})?;
            let failover = FailoverClient::new(node.channel()?).show(request).await?.into_inner();
            let survives_any_loss = failover.machines.iter().all(|machine| machine.survives_loss);
            ensure!(survives_any_loss, "{:?}", failover.overview);

            let request = node.request(TransferRequest { to: node_id })?;
            let reply = ClusterClient::new(node.channel()?).transfer(request).await?;
            ensure!(jam_proto::node_id::of(reply.get_ref().leader) == node_id, "another leads");
            Ok(())
        })?;
        self.wait_for_voters(ALL.len())
    }

    /// Uploads a new song to a machine. Unless that is the founder, the founder is cut off
    /// meanwhile, and so lacks the song.
    pub fn add_song(&mut self, index: usize) -> anyhow::Result<()> {
        let song = sawtooth_wav(self.songs.len())?;
        self.songs.push(song.clone());
        if index != FOUNDER {
            self.hosts.isolate(PARTITION, NAMES[FOUNDER]);
        }

        self.call(index, async move |node: &AdminAccess| {
            let start = UploadStart {
                id: track_id(&song).to_wire(),
                bytes: song.len() as u64,
                offset: 0,
                file_name: "song.wav".to_owned(),
            };
            let chunk = UploadChunk { start: Some(start), data: song.clone().into() };
            let request = node.request(tokio_stream::once(chunk))?;
            SongsClient::new(node.channel()?).upload(request).await?;
            Ok(())
        })?;

        self.hosts.heal(PARTITION);
        Ok(())
    }

    /// Fails unless the machine's disk holds every acknowledged song.
    pub fn check_songs(&self, index: usize) -> anyhow::Result<()> {
        let disk = self.machines[index].disk();
        let files = disk.files(Path::new("/jam/songs"));
        let held: Vec<_> = files.iter().filter_map(|path| disk.contents(path)).collect();
        ensure!(self.songs.iter().all(|song| held.contains(song)), "{} lacks a song", NAMES[index]);
        Ok(())
    }

    /// Asks these machines to leave, all at once. Returns whether any reported that the votes have
    /// moved.
    pub fn leave(&mut self, leaving: &[usize]) -> anyhow::Result<bool> {
        let calls = leaving.iter().map(|&index| {
            let node = self.admin_access(index);
            async move {
                let request = node.request(LeaveClusterRequest { ends_party: index == FOUNDER })?;
                let mut client = FailoverClient::new(node.channel()?);
                let reply = timeout(CALL_TIMEOUT, client.leave(request)).await??.into_inner();
                tracing::info!(?reply, "a machine leaves");
                anyhow::Ok(reply.is_done)
            }
        });
        let calls: Vec<_> = calls.collect();

        // A call may fail because of the power cut, and then counts as not done.
        let replies = self.run_as_operator(join_all(calls))?;
        Ok(replies.into_iter().any(|reply| matches!(reply, Ok(true))))
    }

    pub fn wait_until_started(&mut self) -> anyhow::Result<()> {
        self.wait_until("all nodes", |party| party.groups.iter().all(|slot| slot.get().is_some()))
    }

    /// Waits until the first `count` machines are the voters, and have applied their whole logs,
    /// with all songs in them.
    pub fn wait_for_voters(&mut self, count: usize) -> anyhow::Result<()> {
        self.wait_until(&format!("{count} voters"), |party| {
            let mut groups = party.groups[..count].iter().map(|slot| slot.get());
            groups.all(|group| group.is_some_and(|group| party.is_settled(group, count)))
        })
    }

    /// Whether a node sees this many voters on duty, has applied its whole log, and knows all
    /// songs.
    fn is_settled(&self, group: &Group, voter_count: usize) -> bool {
        let status = group.status();
        let voters = || status.members.iter().filter(|member| member.voter);
        if voters().count() != voter_count {
            return false;
        }

        let has_applied_log =
            group.has_caught_up() && status.applied == group.log_extent().last_index;
        if !has_applied_log {
            return false;
        }

        group.read(|shard| {
            let are_voters_on_duty = voters()
                .all(|voter| shard.machine(voter.id).is_some() && !shard.is_off_duty(voter.id));
            shard.epoch().term == status.term
                && are_voters_on_duty
                && self.songs.iter().all(|song| shard.track(&track_id(song)).is_some())
        })
    }

    fn admin_access(&self, index: usize) -> AdminAccess {
        let world = self.worlds[index].clone().expect("it was started");
        AdminAccess { world, machine: self.machines[index].clone() }
    }

    fn status(&self, index: usize) -> Option<GroupStatus> {
        self.groups[index].get().map(Group::status)
    }

    /// Repeats a call to a machine's node until it succeeds.
    fn call<T: 'static>(
        &mut self,
        index: usize,
        call: impl AsyncFn(&AdminAccess) -> anyhow::Result<T> + 'static,
    ) -> anyhow::Result<T> {
        let node = self.admin_access(index);
        self.run_as_operator(async move {
            loop {
                match timeout(CALL_TIMEOUT, call(&node)).await.context("no answer").flatten() {
                    Ok(reply) => return reply,
                    Err(error) => tracing::info!("a call failed: {error:#}"),
                }
                sleep(RETRY_PAUSE).await;
            }
        })
    }

    /// Runs a future as a process on the operator's machine, and returns its result.
    fn run_as_operator<T: 'static>(
        &mut self,
        work: impl Future<Output = T> + 'static,
    ) -> anyhow::Result<T> {
        let result = Rc::new(Cell::new(None));
        let slot = result.clone();
        self.hosts.start(OPERATOR, async move { slot.set(Some(work.await)) })?;
        self.wait_until("the operator", |party| !party.hosts.is_running(OPERATOR))?;
        result.take().context("the operator ended early")
    }

    /// Steps the simulation until a condition holds. Meanwhile, it carries out the scheduled power
    /// cut and the restart after it.
    fn wait_until(&mut self, what: &str, condition: impl Fn(&Self) -> bool) -> anyhow::Result<()> {
        let deadline = self.elapsed() + WAIT_TIMEOUT;
        while !condition(self) {
            let now = self.elapsed();
            ensure!(
                now < deadline,
                "timed out waiting for {what}: {:?}",
                ALL.map(|index| self.status(index))
            );
            self.hosts.step()?;

            if let Some(victim) = self.power_cut_victim
                && self.machines[victim].disk().is_powered_off()
            {
                self.power_cut_victim = None;
                self.cut_power(victim);
                self.has_power_failed = true;
                self.pending_restart = Some(Restart { machine: victim, at: now + OUTAGE });
            }

            if let Some(restart) = self.pending_restart.take_if(|restart| restart.at <= now) {
                self.start(restart.machine)?;
            }
        }
        Ok(())
    }
}

/// The operator's access to a node. Calls come from the node's own machine, where its admin token
/// is valid.
struct AdminAccess {
    world: World,
    machine: Machine,
}

impl AdminAccess {
    fn channel(&self) -> anyhow::Result<Channel> {
        let address = Address::parse("127.0.0.1:7701")?;
        let options = Options {
            keep_alive: Some(jam_link::KeepAlive::millis(500, 1500)),
            ..Options::default()
        };
        Ok(jam_link::channel(&self.world, &address, options))
    }

    /// Wraps a message in a request that carries the admin token.
    fn request<T>(&self, message: T) -> anyhow::Result<Request<T>> {
        let token = self.machine.disk().contents(Path::new("/jam/admin-token"));
        let token = String::from_utf8(token.context("no admin token yet")?)?;

        let mut request = Request::new(message);
        request.metadata_mut().insert("authorization", format!("Bearer {}", token.trim()).parse()?);
        Ok(request)
    }
}

fn track_id(song: &[u8]) -> TrackId {
    TrackId(*blake3::hash(song).as_bytes())
}

/// A WAV file with one second of a sawtooth. `number` is added to each sample, so that the files
/// differ.
fn sawtooth_wav(number: usize) -> hound::Result<Vec<u8>> {
    let spec = hound::WavSpec {
        channels: 1,
        sample_rate: SONG_RATE,
        bits_per_sample: 16,
        sample_format: hound::SampleFormat::Int,
    };

    let mut bytes = Cursor::new(Vec::new());
    let mut writer = hound::WavWriter::new(&mut bytes, spec)?;
    for frame in 0..SONG_RATE as usize {
        writer.write_sample((frame % 50 * 100 + number) as i16)?;
    }
    writer.finalize()?;
    Ok(bytes.into_inner())
}
