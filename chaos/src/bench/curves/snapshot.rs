//! What guests, rooms and songs cost a node, and how long writes pause while a large state is saved
//! or searched.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use futures_util::future::try_join_all;
use jam_proto::ids::RoomCode;
use jam_proto::people::{Purpose, Role};
use jam_proto::wire::v1::accounts_client::AccountsClient;
use jam_proto::wire::v1::auth_client::AuthClient;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::forget_request::Who;
use jam_proto::wire::v1::{Credentials, ForgetRequest, InviteRequest, SnapshotRequest};
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;

use super::load::{Job, dial, is_transient, seek};
use super::paced::Paced;
use super::spread::{Spread, percentile, table};
use super::stage::Stage;
use super::usage::{disk_mib, memory};
use crate::harness::cluster::TIMEOUT;
use crate::history::output::Output;
use crate::history::seed::Stream;
use crate::workload::guest::{drawn, invitation};

const CLIENTS: usize = 64;
/// As many as a node admits by one link at once.
const GUESTS_PER_ROOM: usize = 500;
const RENDER_TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const MIB: f64 = 1_048_576.0;

/// How much to measure.
#[derive(clap::Args)]
pub(crate) struct Snapshot {
    /// How many rooms are made, with one queued song each
    #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u32).range(1..=900_000))]
    rooms: u32,
    /// How many guests are made
    #[arg(long, default_value_t = 20_000, value_parser = clap::value_parser!(u32).range(1..=30_000))]
    guests: u32,
    /// Writes per second
    #[arg(long, default_value_t = 2000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    rate: u32,
    /// How long writes go on after each event, in seconds
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u64).range(1..))]
    secs: u64,
    /// The song in the queues
    #[arg(long, value_name = "FILE", default_value = "docs/tunes/lantern-street.mp3")]
    song: PathBuf,
    /// More flags for the nodes
    #[arg(last = true, value_name = "FLAG")]
    flags: Vec<String>,
}

#[derive(Clone, Copy)]
enum Event {
    Nothing,
    Snapshot,
    Deletion,
}

/// What a node uses after a snapshot, in bytes.
#[derive(Clone, Copy)]
struct Footprint {
    /// The median over the nodes.
    memory: f64,
    /// The median over the nodes.
    peak_memory: f64,
    /// The leader's snapshot.
    snapshot: f64,
    /// The leader's data folder.
    disk: f64,
}

impl Snapshot {
    /// Measures, and prints three tables.
    pub(crate) async fn run(&self, output: Output) -> anyhow::Result<()> {
        let given = self.flags.iter().map(String::as_str);
        let flags: Vec<&str> = given.chain(["--eager-renditions"]).collect();
        let mut stage = Stage::start(&self.song, CLIENTS, &flags).await?;
        for cap in ["rooms", "guests"] {
            stage.cluster.jam(&["cluster", "settings", cap, "1000000"])?;
        }

        output.say(self.song_cost(&stage).await?);
        let rooms = self.fill(&mut stage, output).await?;

        let mut rows = Vec::new();
        for (name, event) in [
            ("Nothing", Event::Nothing),
            ("A snapshot on all nodes at once", Event::Snapshot),
            ("Deleting a name from all rooms and logs", Event::Deletion),
        ] {
            let elections = stage.leader_changes().await?;
            let paced = Paced::start(&mut stage.clients, &rooms, self.rate);
            event.cause(&stage).await?;
            sleep(Duration::from_secs(self.secs)).await;
            let written = paced.stop(&mut stage.clients).await?;

            rows.push([
                name.to_owned(),
                format!("{:.1}", written.secs),
                format!("{:.0}", written.per_sec()),
                format!("{:.1}", percentile(&written.taken_ms, 99)),
                format!("{:.0}", percentile(&written.taken_ms, 100)),
                (stage.leader_changes().await? - elections).to_string(),
            ]);
        }

        let head = [
            "Beside the writes",
            "Seconds",
            "Writes/s",
            "p99, ms",
            "Longest pause, ms",
            "Elections",
        ];
        output.say(format_args!("\n{}", table(head, rows)));
        Ok(())
    }

    /// A table of the disk space per minute of the song, for its file and for its renditions.
    async fn song_cost(&self, stage: &Stage) -> anyhow::Result<String> {
        let rendered = async {
            while stage.gauge("jam_songs_unrendered").await? > 0 {
                sleep(POLL_INTERVAL).await;
            }
            anyhow::Ok(())
        };
        timeout(RENDER_TIMEOUT, rendered).await.context("the song got no renditions")??;

        let added = stage.cluster.jam(&["add", &self.song.to_string_lossy()])?;
        let number = |name: &str| added[name].as_f64().context("`jam add` tells the length");
        let minutes = number("frames")? / number("sample_rate")? / 60.0;
        let file = std::fs::metadata(&self.song)?.len() as f64;
        let stored = disk_mib(&stage.data(stage.leader).join("songs"))? * MIB;
        let row = [file, stored - file].map(|bytes| format!("{:.1}", bytes / minutes / 1e6));
        Ok(table(["A minute of the song's file, MB", "Its renditions on disk, MB"], [row]))
    }

    /// Makes the guests and then the rooms, and prints what each adds.
    async fn fill(&self, stage: &mut Stage, output: Output) -> anyhow::Result<Arc<[String]>> {
        let guests = self.guests as usize;
        let parties = stage.make_rooms(guests.div_ceil(GUESTS_PER_ROOM)).await?;

        // Fills the log's caches, which would otherwise be charged to the guests.
        let seeks = (0..guests).map(|at| Job {
            room: parties[at % parties.len()].clone(),
            commands: vec![seek(at as u64)],
        });
        stage.distribute(seeks.collect()).await?;
        let empty = footprint(stage).await?;

        let mut draws = Stream::new(0, "guests");
        for (at, room) in parties.iter().enumerate() {
            let count = GUESTS_PER_ROOM.min(guests - at * GUESTS_PER_ROOM);
            let leader = connect(stage, stage.leader).await?;
            admit(leader, room, count, &mut draws).await?;
        }
        let with_guests = footprint(stage).await?;

        let rooms = stage.make_rooms(self.rooms as usize).await?;
        let with_rooms = footprint(stage).await?;

        let row = |what: &str, count: u32, before: Footprint, after: Footprint| {
            let each = |growth: f64| format!("{:.0}", growth / f64::from(count));
            [
                format!("{what}, of {count}"),
                each(after.memory - before.memory),
                each(after.peak_memory - before.peak_memory),
                each(after.snapshot - before.snapshot),
                each(after.disk - before.disk),
            ]
        };
        let rows = [
            row("Guest", self.guests, empty, with_guests),
            row("Room", self.rooms, with_guests, with_rooms),
        ];
        let head = ["Bytes per node", "Memory", "Peak memory", "Snapshot", "Disk"];
        output.say(format_args!("\n{}", table(head, rows)));
        Ok(rooms.into())
    }
}

impl Event {
    /// Triggers the event: a snapshot on every node, or the deletion of a person's data.
    async fn cause(self, stage: &Stage) -> anyhow::Result<()> {
        match self {
            Self::Nothing => {}
            Self::Snapshot => {
                let snapshots = stage.cluster.running().map(|node| async move {
                    let mut node = ClusterClient::new(connect(stage, node).await?);
                    anyhow::Ok(node.snapshot(SnapshotRequest {}).await?)
                });
                try_join_all(snapshots).await?;
            }
            Self::Deletion => {
                let request = ForgetRequest { who: Some(Who::Unverified("host".to_owned())) };
                let leader = connect(stage, stage.leader).await?;
                AccountsClient::new(leader).forget(request).await?;
            }
        }
        Ok(())
    }
}

async fn connect(stage: &Stage, node: usize) -> anyhow::Result<Channel> {
    dial(&stage.cluster.world, &stage.cluster.address(node)).await
}

async fn footprint(stage: &Stage) -> anyhow::Result<Footprint> {
    stage.settle().await?;
    let nodes = memory(stage.cluster.pids())?;
    Ok(Footprint {
        memory: Spread::of(nodes.iter().map(|node| node.rss_mib)).median * MIB,
        peak_memory: Spread::of(nodes.iter().map(|node| node.peak_mib)).median * MIB,
        snapshot: stage.gauge("jam_snapshot_bytes").await? as f64,
        disk: disk_mib(&stage.data(stage.leader))? * MIB,
    })
}

/// Invites `count` guests to a room, and logs them in.
async fn admit(node: Channel, room: &str, count: usize, draws: &mut Stream) -> anyhow::Result<()> {
    let purpose = Purpose::Room(RoomCode::parse(room)?, Role::Guest);
    let (invite, guest) = invitation("A guest", &purpose, draws);
    AccountsClient::new(node.clone())
        .invite(InviteRequest { uses: count as u32, ..invite })
        .await?;

    let tokens: Vec<_> = (0..count).map(|_| drawn::<48>(draws)).collect();
    for together in tokens.chunks(CLIENTS) {
        let logins = together.iter().map(|token| {
            let guest = Credentials { refresh_token: token.to_vec(), ..guest.clone() };
            enter(AuthClient::new(node.clone()), guest)
        });
        timeout(TIMEOUT, try_join_all(logins)).await?.context("a guest was refused")?;
    }
    Ok(())
}

/// Logs a guest in, and retries during an election.
async fn enter(mut node: AuthClient<Channel>, guest: Credentials) -> anyhow::Result<()> {
    loop {
        match node.enter(guest.clone()).await {
            Err(status) if is_transient(&status) => sleep(POLL_INTERVAL).await,
            answer => return Ok(answer.map(drop)?),
        }
    }
}
