//! Three simulated personal machines that joined by tokens, and their operator.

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
use jam_cluster::config::CommandLine;
use jam_cluster::group::shard::{Group, GroupStatus};
use jam_cluster::node::observer::NodeObserver;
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

use crate::sim::copy_counter::{Census, Strict};
use crate::sim::{Machine, Pace, SimHosts, Time, log};

pub(super) const FOUNDER: usize = 0;
pub(super) const ALL: [usize; 3] = [0, 1, 2];
const NAMES: [&str; 3] = ["ann", "bob", "cat"];
const OPERATOR: &str = "operator";
const FLAGS: &str = "jamd --data=/jam --id=1 --peers=1=127.0.0.1:7801 --listen=0.0.0.0:7701 --peer-listen=0.0.0.0:7801 \
                     --insecure-listen --personal --renditions=none --heartbeat-ms=60 --election-ms=200..300";
/// The id of the fault that cuts the founder off. Power cuts have their machine's index.
const PARTITION: u64 = 9;
/// Long enough for the others to elect a leader and go on.
const OUTAGE: Duration = Duration::from_millis(1500);
const CALL_TIMEOUT: Duration = Duration::from_secs(12);
const TIMEOUT: Duration = Duration::from_secs(90);

pub(super) struct Party {
    hosts: SimHosts,
    machines: [Machine; 3],
    /// Of the latest process of each machine.
    worlds: [Option<World>; 3],
    /// Of the running processes.
    groups: [Arc<OnceLock<Group>>; 3],
    /// `--found`, or `--join` with a token.
    flags: Vec<String>,
    /// Acknowledged files.
    songs: Vec<Vec<u8>>,
    fuse: Option<usize>,
    census: Arc<Census>,
    has_blown: bool,
    restart: Option<(usize, Duration)>,
}

impl Party {
    fn new(seed: u64) -> Self {
        let time = Time::new();
        log::start(time.clone());
        let mut party = Self {
            hosts: SimHosts::new(seed, (1, 5), &time),
            machines: NAMES.map(|name| Machine::new(seed, name, &time)),
            worlds: Default::default(),
            groups: Default::default(),
            flags: vec!["--found".to_owned()],
            songs: Vec::new(),
            fuse: None,
            census: Arc::default(),
            has_blown: false,
            restart: None,
        };
        for machine in party.machines.iter().chain([&Machine::new(seed, OPERATOR, &time)]) {
            // A leader's entries may then reach its followers before its own disk.
            machine.disk().set_pace(Pace { mean_us: 2000, ..Pace::default() });
            machine.disk().install_folder(Path::new("/jam"));
            // Some seeds give dates that are months off, and certificates need the right one.
            let off_secs =
                party.machines[FOUNDER].clocks().unix_secs() - machine.clocks().unix_secs();
            machine.jump_wall(off_secs * 1_000_000_000);
            party.hosts.add(machine);
        }
        party
    }

    fn join(&mut self, friend: usize) -> anyhow::Result<()> {
        let token = self.call(FOUNDER, async |node: &Node| {
            let request = node.request(InviteMachineRequest { lifetime_secs: 900 })?;
            Ok(MachinesClient::new(node.channel()?).invite(request).await?.into_inner().token)
        })?;
        self.flags.push(format!("--join={token}"));
        self.start(friend)?;
        self.wait("a new member", |party| party.status(friend).is_some())?;
        Ok(())
    }

    pub fn form(seed: u64) -> anyhow::Result<Self> {
        let mut party = Self::new(seed);
        party.start(FOUNDER)?;
        party.wait_for_voters(1)?;
        party.join(1)?;
        party.join(2)?;
        party.wait_for_voters(3)?;
        Ok(party)
    }

    pub fn elapsed(&self) -> Duration {
        self.hosts.elapsed()
    }

    /// Does nothing if the machine runs.
    pub fn start(&mut self, index: usize) -> anyhow::Result<()> {
        let (machine, name) = (&self.machines[index], NAMES[index]);
        if self.hosts.is_running(name) {
            return Ok(());
        }
        if machine.disk().is_dark() {
            machine.power_up();
        }
        self.hosts.heal(index as u64);
        let line = format!("{FLAGS} --advertise={name}:7701 {}", self.flags[index]);
        let (world, slot) = (machine.world(), self.groups[index].clone());
        let mut startup =
            CommandLine::try_parse_from(line.split_whitespace())?.check(&*world.disk)?;
        startup.config.timing.journal_bytes = 64 << 10;
        self.worlds[index] = Some(world.clone());
        let observer = NodeObserver {
            started: Arc::new(move |group, _| drop(slot.set(group.clone()))),
            log: Arc::new(Strict(self.census.clone(), machine.clone(), "/jam".into())),
            ..NodeObserver::default()
        };
        let run = async move {
            let never = Box::pin(std::future::pending());
            let node =
                jam_cluster::node::run_with_reload(startup, world, observer, None, None, never);
            let ended = node.await;
            tracing::warn!(?ended, "the node ended");
        };
        self.hosts.start(name, run.instrument(tracing::info_span!("node", name)))
    }

    pub fn cut_power(&mut self, index: usize) {
        tracing::info!(machine = NAMES[index], "the power is cut");
        self.groups[index] = Arc::default();
        self.restart.take_if(|(machine, _)| *machine == index);
        self.hosts.cut_power(index as u64, NAMES[index]);
    }

    /// The machine loses power at that write from now on, and starts again soon.
    pub fn light_fuse(&mut self, index: usize, write: u64) {
        self.machines[index].disk().light_fuse(write);
        self.fuse = Some(index);
    }

    /// Returns whether it had blown.
    pub fn put_out_fuse(&mut self) -> bool {
        if let Some(index) = self.fuse.take() {
            self.machines[index].disk().heal();
        }
        std::mem::take(&mut self.has_blown)
    }

    pub fn elect(&mut self, index: usize) -> anyhow::Result<()> {
        self.call(index, async move |node: &Node| {
            // An unfinished change has three voters too.
            let request = node.request(ShowFailoverRequest {})?;
            let shown = FailoverClient::new(node.channel()?).show(request).await?.into_inner();
            ensure!(shown.machines.iter().all(|it| it.survives_loss), "{:?}", shown.overview);
            let request = node.request(TransferRequest { to: index as u64 + 1 })?;
            let reply = ClusterClient::new(node.channel()?).transfer(request).await?;
            ensure!(
                jam_proto::place::of(reply.get_ref().leader) == index as u64 + 1,
                "another leads"
            );
            Ok(())
        })?;
        self.wait_for_voters(3)
    }

    /// Uploads a new song. Unless the founder takes the upload, it is cut off meanwhile, and so
    /// lacks the song.
    pub fn add_song(&mut self, index: usize) -> anyhow::Result<()> {
        let song = song(self.songs.len())?;
        self.songs.push(song.clone());
        if index != FOUNDER {
            self.hosts.isolate(PARTITION, NAMES[FOUNDER]);
        }
        self.call(index, async move |node: &Node| {
            let (id, bytes) = (id_of(&song).to_wire(), song.len() as u64);
            let start = UploadStart { id, bytes, offset: 0, file_name: "song.wav".to_owned() };
            let chunk = UploadChunk { start: Some(start), data: song.clone().into() };
            let request = node.request(tokio_stream::once(chunk))?;
            SongsClient::new(node.channel()?).upload(request).await?;
            Ok(())
        })?;
        self.hosts.heal(PARTITION);
        Ok(())
    }

    pub fn check_songs(&self, index: usize) -> anyhow::Result<()> {
        let disk = self.machines[index].disk();
        let files = disk.files(Path::new("/jam/songs"));
        let held: Vec<_> = files.iter().filter_map(|path| disk.contents(path)).collect();
        ensure!(self.songs.iter().all(|it| held.contains(it)), "{} lacks a song", NAMES[index]);
        Ok(())
    }

    /// Asks them all at once. True: any of them said that the votes have moved.
    pub fn leave(&mut self, leaving: &[usize]) -> anyhow::Result<bool> {
        let calls = leaving.iter().map(|&index| {
            let node = self.node(index);
            async move {
                let request = node.request(LeaveClusterRequest { ends_party: index == FOUNDER })?;
                let mut client = FailoverClient::new(node.channel()?);
                let reply = timeout(CALL_TIMEOUT, client.leave(request)).await??.into_inner();
                tracing::info!(?reply, "a machine leaves");
                anyhow::Ok(reply.is_done)
            }
        });
        let calls: Vec<_> = calls.collect();
        Ok(self.operate(join_all(calls))?.into_iter().any(|reply| matches!(reply, Ok(true))))
    }

    pub fn wait_until_started(&mut self) -> anyhow::Result<()> {
        self.wait("all nodes", |party| party.groups.iter().all(|it| it.get().is_some()))
    }

    /// Waits until the first `count` machines are the voters, and have applied their whole logs,
    /// with all songs in them.
    pub fn wait_for_voters(&mut self, count: usize) -> anyhow::Result<()> {
        self.wait(&format!("{count} voters"), |party| {
            party.groups[..count].iter().all(|group| {
                let Some(group) = group.get() else { return false };
                let status = group.status();
                let voters = || status.members.iter().filter(|it| it.voter);
                voters().count() == count
                    && group.has_caught_up()
                    && status.applied == group.log_extent().last_index
                    && group.read(|shard| {
                        shard.epoch().term == status.term
                            && voters().all(|it| {
                                shard.machine(it.id).is_some() && !shard.is_off_duty(it.id)
                            })
                            && party.songs.iter().all(|it| shard.track(&id_of(it)).is_some())
                    })
            })
        })
    }

    fn node(&self, index: usize) -> Node {
        let world = self.worlds[index].clone().expect("it was started");
        Node { world, machine: self.machines[index].clone() }
    }

    fn status(&self, index: usize) -> Option<GroupStatus> {
        self.groups[index].get().map(Group::status)
    }

    /// Repeats a call until it succeeds.
    fn call<T: 'static>(
        &mut self,
        index: usize,
        call: impl AsyncFn(&Node) -> anyhow::Result<T> + 'static,
    ) -> anyhow::Result<T> {
        let node = self.node(index);
        self.operate(async move {
            loop {
                match timeout(CALL_TIMEOUT, call(&node)).await.context("no answer").flatten() {
                    Ok(reply) => return reply,
                    Err(error) => tracing::info!("a call failed: {error:#}"),
                }
                sleep(Duration::from_millis(250)).await;
            }
        })
    }

    fn operate<T: 'static>(
        &mut self,
        work: impl Future<Output = T> + 'static,
    ) -> anyhow::Result<T> {
        let result = Rc::new(Cell::new(None));
        let slot = result.clone();
        self.hosts.start(OPERATOR, async move { slot.set(Some(work.await)) })?;
        self.wait("the operator", |party| !party.hosts.is_running(OPERATOR))?;
        result.take().context("the operator ended early")
    }

    fn wait(&mut self, what: &str, is_so: impl Fn(&Self) -> bool) -> anyhow::Result<()> {
        let deadline = self.elapsed() + TIMEOUT;
        while !is_so(self) {
            let now = self.elapsed();
            ensure!(
                now < deadline,
                "timed out waiting for {what}: {:?}",
                ALL.map(|it| self.status(it))
            );
            self.hosts.step()?;
            if let Some(index) = self.fuse.take_if(|it| self.machines[*it].disk().is_dark()) {
                self.cut_power(index);
                (self.has_blown, self.restart) = (true, Some((index, now + OUTAGE)));
            }
            if let Some((index, _)) = self.restart.take_if(|(_, at)| *at <= now) {
                self.start(index)?;
            }
        }
        Ok(())
    }
}

/// The operator's way to a node: from its own machine, where its admin token is valid.
struct Node {
    world: World,
    machine: Machine,
}

impl Node {
    fn channel(&self) -> anyhow::Result<Channel> {
        let address = Address::parse("127.0.0.1:7701")?;
        let options = Options {
            keep_alive: Some(jam_link::KeepAlive::millis(500, 1500)),
            ..Options::default()
        };
        Ok(jam_link::channel(&self.world, &address, options))
    }

    fn request<T>(&self, message: T) -> anyhow::Result<Request<T>> {
        let token = self.machine.disk().contents(Path::new("/jam/admin-token"));
        let token = String::from_utf8(token.context("no admin token yet")?)?;
        let mut request = Request::new(message);
        request.metadata_mut().insert("authorization", format!("Bearer {}", token.trim()).parse()?);
        Ok(request)
    }
}

fn id_of(song: &[u8]) -> TrackId {
    TrackId(*blake3::hash(song).as_bytes())
}

/// A second of a sawtooth.
fn song(number: usize) -> hound::Result<Vec<u8>> {
    let sample_format = hound::SampleFormat::Int;
    let spec =
        hound::WavSpec { channels: 1, sample_rate: 8000, bits_per_sample: 16, sample_format };
    let mut bytes = Cursor::new(Vec::new());
    let mut writer = hound::WavWriter::new(&mut bytes, spec)?;
    (0..8000).try_for_each(|frame| writer.write_sample((frame % 50 * 100 + number) as i16))?;
    writer.finalize()?;
    Ok(bytes.into_inner())
}
