//! Measures what access control costs. Guests with access tokens and unverified clients take turns
//! in one cluster.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use jam_link::Bearer;
use jam_proto::ids::RoomCode;
use jam_proto::people::{Purpose, Role};
use jam_proto::wire::v1::accounts_client::AccountsClient;
use jam_proto::wire::v1::auth_client::AuthClient;
use jam_proto::wire::v1::{Credentials, InviteRequest};
use tokio::task::JoinSet;
use tokio::time::sleep;
use tonic::transport::Endpoint;

use super::audience::{WATCHERS, time_commands};
use super::load::{Client, Rate, Seeks, closed_loop, dial};
use super::spread::{Spread, percentile, table};
use super::stage::Stage;
use super::usage::cpu_us;
use crate::history::output::Output;
use crate::history::seed::Stream;
use crate::workload::guest::{drawn, invitation};

const CLIENTS: usize = 64;
/// The flood comes from this many addresses, so that the per-address limits admit more attempts
/// than a node can hash.
const FLOOD_ADDRESSES: u8 = 64;
/// The time between two attempts from one address.
const FLOOD_PAUSE: Duration = Duration::from_millis(200);

/// The sides take turns so quickly that the machine's changes of speed fall on both.
const TURN: Duration = Duration::from_millis(250);
/// A p99 takes more commands, so there is one such turn for every few trials.
const FLOOD_TURN: Duration = Duration::from_secs(2);
const TRIALS_PER_FLOOD: usize = 5;

/// The index of the side that has logins, or the flood. Side 0 is the baseline.
const WITH: usize = 1;

/// How much to measure.
#[derive(clap::Args)]
pub struct People {
    /// How often each figure is measured; all trials must fit in a token's ten-minute lifetime
    #[arg(long, default_value_t = 40, value_parser = clap::value_parser!(u16).range(1..=1000))]
    trials: u16,
    /// Measure only the figures that have this in their name
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    only: String,
    /// The song that the nodes store
    #[arg(long, value_name = "FILE", default_value = "docs/tunes/lantern-street.mp3")]
    song: PathBuf,
}

/// Measures, and prints a table.
pub async fn run(args: &People, output: Output) -> anyhow::Result<()> {
    let mut stage = Stage::start(&args.song, 1, &["--renditions", "none"]).await?;
    let rooms: Arc<[String]> = stage.make_rooms(1).await?.into();
    stage.settle().await?;
    // Sessions are opened only after this. A session opened before the feature level is raised has
    // no origin, and the guests would take turns with it.
    let tokens = invite(&stage, &rooms[0]).await?;

    let mut figures: BTreeMap<String, [Vec<f64>; 2]> = BTreeMap::new();
    let mut add = |what: String, side: usize, figure: f64| {
        figures.entry(what).or_default()[side].push(figure);
    };
    let trials = |what: &str| if what.contains(&args.only) { usize::from(args.trials) } else { 0 };

    let nobody = vec![Bearer::default(); CLIENTS];
    let mut sessions = Stream::new(0, "sessions");
    let leader = vec![stage.leader];
    let all: Vec<usize> = stage.cluster.running().collect();
    for (what, tokens, nodes) in [
        ("logins, 1 writing at the leader".to_owned(), &tokens[..1], &leader),
        (format!("logins, {CLIENTS} writing at the leader"), &tokens, &leader),
        (format!("logins, {CLIENTS} writing at all nodes"), &tokens, &all),
        // Both sides are alike, so what differs is noise.
        (format!("no logins, {CLIENTS} writing at the leader"), &nobody, &leader),
    ] {
        let mut sides = open(&stage, tokens, nodes, &mut sessions).await?;
        for side in turns(trials(&what)) {
            let before_us = cpu_us(stage.cluster.pids())?;
            let rate = load(&mut sides[side], &rooms, TURN).await?;
            let each_us = (cpu_us(stage.cluster.pids())? - before_us) / rate.commands as f64;
            add(format!("{what}: commands/s"), side, rate.per_sec);
            add(format!("{what}: CPU of all nodes a command, µs"), side, each_us);
        }
    }

    let watchers = [Bearer::default(), tokens[0].clone()];
    let what = format!("logins: to the last of {WATCHERS} watchers, ms");
    for side in turns(trials(&what)) {
        let taken_ms = time_commands(&mut stage, &watchers[side], &rooms[0]).await?;
        add(what.clone(), side, percentile(&taken_ms, 50));
    }

    let what = "wrong passwords at the leader: p99 of one writer, ms";
    for (turn, side) in (1..).zip(turns(trials(what).div_ceil(TRIALS_PER_FLOOD))) {
        let target = stage.cluster.address(stage.leader);
        let flood = if side == WITH { Some(flood(&target, turn)?) } else { None };
        sleep(2 * FLOOD_PAUSE).await;
        let rate = load(&mut stage.clients, &rooms, FLOOD_TURN).await?;
        add(what.to_owned(), side, rate.p99_ms);
        drop(flood);
        sleep(FLOOD_PAUSE).await;
    }

    anyhow::ensure!(
        !figures.is_empty(),
        "no figure has {:?} in its name; try \"leader\"",
        args.only
    );
    print(&figures, output)
}

/// Prints each figure's trials, without and with the feature, as a table and as JSON.
fn print(figures: &BTreeMap<String, [Vec<f64>; 2]>, output: Output) -> anyhow::Result<()> {
    let rows = figures.iter().map(|(what, [without, with])| {
        let percents = with.iter().zip(without).map(|(with, without)| 100.0 * with / without);
        let spread = |figures: &[f64]| Spread::of(figures.iter().copied()).to_string();
        [what.clone(), spread(without), spread(with), Spread::of(percents).to_string()]
    });

    output.say(table(["", "without", "with", "with / without, trial by trial, %"], rows));
    println!("{}", serde_json::to_string(figures)?);
    Ok(())
}

/// The side of each turn, in the order without, with, with, without, so that a machine that slows
/// down favours neither.
fn turns(trials: usize) -> impl Iterator<Item = usize> {
    (0..2 * trials).map(|turn| turn.div_ceil(2) % 2)
}

/// Invites one DJ per client to a room, and returns their access tokens.
async fn invite(stage: &Stage, room: &str) -> anyhow::Result<Vec<Bearer>> {
    let address = stage.cluster.address(stage.leader);
    let node = dial(&stage.cluster.world, &address).await?;
    let mut draws = Stream::new(0, "guests");
    let (invite, guest) =
        invitation("bench", &Purpose::Room(RoomCode::parse(room)?, Role::Dj), &mut draws);
    AccountsClient::new(node.clone())
        .invite(InviteRequest { uses: CLIENTS as u32, ..invite })
        .await?;

    let mut tokens = Vec::new();
    for _ in 0..CLIENTS {
        let guest =
            Credentials { refresh_token: drawn::<48>(&mut draws).to_vec(), ..guest.clone() };
        let login = AuthClient::new(node.clone()).enter(guest).await?.into_inner();
        tokens.push(Bearer::new(Some(&login.access_token))?);
    }
    Ok(tokens)
}

/// Opens an unverified client and a logged-in client for each token, spread over `nodes`. Both
/// sides are opened in the same way.
async fn open(
    stage: &Stage,
    tokens: &[Bearer],
    nodes: &[usize],
    sessions: &mut Stream,
) -> anyhow::Result<[Vec<Client>; 2]> {
    let mut sides = [Vec::new(), Vec::new()];
    for (token, node) in tokens.iter().zip(nodes.iter().cycle()) {
        let world = &stage.cluster.world;
        let address = stage.cluster.address(*node);
        for (side, token) in sides.iter_mut().zip([Bearer::default(), token.clone()]) {
            side.push(Client::open_as(token, world, &address, sessions.draw().into()).await?);
        }
    }
    Ok(sides)
}

/// Runs a closed loop of seeks for `duration`.
async fn load(
    clients: &mut Vec<Client>,
    rooms: &Arc<[String]>,
    duration: Duration,
) -> anyhow::Result<Rate> {
    let stride = clients.len();
    let script = |at| Seeks { rooms: rooms.clone(), at, stride };
    let (rate, returned) = closed_loop(std::mem::take(clients), duration, script).await?;
    *clients = returned;
    Ok(rate)
}

/// Attempts logins, each under a new name, until the result is dropped. Each `turn` uses new
/// addresses: a node throttles addresses that it knows to be guessing, so a flood costs most when
/// it begins.
#[allow(clippy::disallowed_methods, reason = "attackers choose their own addresses")]
fn flood(target: &str, turn: u16) -> anyhow::Result<JoinSet<()>> {
    let endpoint = Endpoint::from_shared(format!("http://{target}")).context("a node's address")?;
    let [high, low] = turn.to_be_bytes();

    let mut attackers = JoinSet::new();
    for number in 1..=FLOOD_ADDRESSES {
        let from = endpoint.clone().local_address(Some([127, high, low, number].into()));
        let mut node = AuthClient::new(from.connect_lazy());
        attackers.spawn(async move {
            sleep(FLOOD_PAUSE * u32::from(number) / u32::from(FLOOD_ADDRESSES)).await;
            loop {
                let name = crate::harness::cluster::monotonic_ns().to_string();
                let guess =
                    Credentials { name, refresh_token: vec![0; 48], ..Credentials::default() };
                // Each is refused, one way or another.
                let _ = tokio::join!(node.log_in(guess), sleep(FLOOD_PAUSE));
            }
        });
    }
    Ok(attackers)
}
