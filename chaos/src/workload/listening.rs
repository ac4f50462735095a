//! An account that listens to one room: its speakers pass the sound around, and it reports each
//! second twice.

mod speakers;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join;
use jam_link::{Address, Bearer};
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::net::connection::{Credential, Dialer, NodeClient};
use jam_listener::net::login::{Login, Reach, Saved};
use jam_proto::command::{Command, RoomCommand};
use jam_proto::event::Repeat;
use jam_proto::ids::{EntryId, RoomCode, SessionId, TrackId};
use jam_proto::people::Purpose;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::room::Room;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;
use jam_world::World;
use tokio::time::{sleep, timeout};
use tonic::{Response, Status};

use super::guest::invitation;
use super::{Client, Song, WorkloadContext};
use crate::coded_noise::{position_coded, wav};
use crate::harness::attack::SESSION_MARK;
use crate::history::listening::{PLAYS, PlaysNote};
use crate::history::seed::Stream;

const NAME: &str = "Lou";
const TIMEOUT: Duration = Duration::from_millis(1500);
const PAUSE: Duration = Duration::from_millis(100);
const SONG_SECS: f64 = 33.0;
const SONG_RATE: u32 = 8000;
/// Seconds in one report.
const BATCH_MAX: i64 = 5;

struct Account {
    context: WorkloadContext,
    nodes: Arc<NodeDirectory>,
    room: RoomCode,
}

/// Runs until the simulation ends.
pub(crate) async fn run(world: World, context: WorkloadContext) {
    let mut draws = Stream::new(context.seed, NAME);
    let addresses = context.addresses.iter().flat_map(|address| Address::parse(address)).collect();
    let nodes = NodeDirectory::new(Dialer::new(world, Bearer::default()), addresses);
    let mut account = Account { context, nodes, room: RoomCode::from_random(draws.draw()) };
    let left = account.time_left();
    let setup = async {
        account.open_room(&mut draws).await;
        account.register(&mut draws).await;
    };
    if timeout(left, setup).await.is_ok() {
        join(account.pass_sound_around(draws), account.count_plays()).await;
    }
}

impl Account {
    /// Until clients rest.
    fn time_left(&self) -> Duration {
        Duration::from_nanos((self.context.until_ns - self.context.recorder.now_ns()).max(0) as u64)
    }

    /// Repeats a call, each time at another node, until it succeeds.
    async fn insist<T, F>(&self, call: impl Fn(NodeClient) -> F) -> T
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        loop {
            if let Some(node) = self.nodes.dial_next().await
                && let Ok(Ok(answer)) = timeout(TIMEOUT, call(node)).await
            {
                return answer.into_inner();
            }
            sleep(PAUSE).await;
        }
    }

    async fn open_room(&self, draws: &mut Stream) {
        let samples = position_coded(draws.draw(), SONG_RATE, SONG_SECS);
        let song = Song::new(wav(&samples, 1, SONG_RATE), SONG_SECS);
        let mut uploader = Client::new(NAME, 1, self.nodes.dialer().world(), self.context.clone());
        while !uploader.upload(&song).await {
            sleep(PAUSE).await;
        }
        // The checkers of order leave such sessions alone.
        let session = [SESSION_MARK, &draws.draw().to_be_bytes()].concat();
        let open = &wire::OpenSessionRequest { session, user: "radio".into(), deadline_ms: 0 };
        self.insist(|node| async move { node.rooms().open_session(open.clone()).await }).await;
        let session = SessionId::from_wire(&open.session).expect("it has 16 bytes");
        let commands = [
            Command::Create { name: "radio".into() },
            Command::Enqueue { track: TrackId(song.track), next: false, title: String::new() },
            Command::Repeat { repeat: Repeat::One },
            Command::Play { entry: Some(EntryId(1)) },
        ];
        for (number, command) in (1..).zip(commands) {
            let sent = &RoomCommand { session, number, room: self.room.clone(), command };
            self.insist(|node| async move { node.rooms().submit(sent.to_request(0)).await }).await;
        }
    }

    async fn register(&mut self, draws: &mut Stream) {
        let (invite, own) = invitation(NAME, &Purpose::Account, draws);
        let (invite, own) =
            (&invite, &wire::Credentials { password: "chaos password".into(), ..own });
        self.insist(|node| async move { node.accounts().invite(invite.clone()).await }).await;
        let reply =
            self.insist(|node| async move { node.auth().register(own.clone()).await }).await;
        let (world, path) = (self.nodes.dialer().world(), self.context.home.join("lou.json"));
        let token = RefreshToken::from_wire(&own.refresh_token).expect("it has 48 bytes");
        let saved = Saved::new(Reach::default(), token, reply, world.clock.unix_secs());
        saved.write(world.disk.as_ref(), &path).expect("this machine's disk has no faults");
        let dialer = Dialer::new(world.clone(), Credential::Login(Login::new(world, path, saved)));
        self.nodes = NodeDirectory::new(dialer, self.nodes.all().to_vec());
    }

    async fn count_plays(&self) {
        let _ = timeout(self.time_left(), self.report()).await;
        let all = wire::ExportPlaysRequest::default;
        let stored = self.insist(|node| async move { node.plays().export(all()).await }).await;
        let lines = stored.lines.iter().map(|line| (line.entry, line.seconds, line.listeners));
        self.context.recorder.note_as(PLAYS, &PlaysNote::Stored(lines.collect()));
    }

    async fn report(&self) {
        let (recorder, (mut room, mut now_ms)) = (&self.context.recorder, self.look().await);
        let mut next_ms = 0_i64;
        loop {
            next_ms = next_ms.max(room.last_effective().as_millis() + 1);
            let seconds = ((now_ms - next_ms) / 1000 - 1).clamp(0, BATCH_MAX);
            let spans = (0..seconds).filter_map(|it| second(&room, next_ms + it * 1000)).collect();
            let batch = &wire::RecordPlaysRequest {
                room: self.room.to_string(),
                spans,
                user: String::new(),
            };
            batch.spans.iter().for_each(|it| recorder.note_as(PLAYS, &PlaysNote::Sent(it.entry)));
            let send = |node: NodeClient| async move { node.plays().record(batch.clone()).await };
            join(self.insist(send), self.insist(send)).await;
            next_ms += seconds * 1000;
            let before = room.revision();
            sleep(5 * PAUSE).await;
            (room, now_ms) = self.look().await;
            // A new clock epoch or a pause may have taken those seconds back.
            for span in batch.spans.iter().filter(|_| room.revision() == before) {
                recorder.note_as(PLAYS, &PlaysNote::Acknowledged(span.entry));
            }
        }
    }

    /// The room, and shared time in ms.
    async fn look(&self) -> (Room, i64) {
        let asked = &wire::StatusRequest { room: self.room.to_string() };
        let status =
            self.insist(|node| async move { node.rooms().status(asked.clone()).await }).await;
        let room =
            Room::from_wire(&status.room.unwrap_or_default()).expect("nodes send valid rooms");
        (room, SharedTime(status.shared_time).as_millis())
    }
}

/// The second from an instant on, if one entry fills it.
fn second(room: &Room, from_ms: i64) -> Option<wire::HeardSpan> {
    let (due, until_ms) = (room.at(SharedTime::from_millis(from_ms)), from_ms + 1000);
    let entry =
        due.entry.filter(|_| due.playing && due.until > Some(SharedTime::from_millis(until_ms)))?;
    Some(wire::HeardSpan { entry: entry.id.0, track: entry.track.to_string(), from_ms, until_ms })
}
