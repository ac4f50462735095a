//! An account that listens to one room. Its speakers hand playback to each other, and it reports
//! each second that it hears twice.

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
/// The most seconds in one report.
const BATCH_MAX: i64 = 5;

struct Account {
    context: WorkloadContext,
    nodes: Arc<NodeDirectory>,
    room: RoomCode,
}

/// Runs until the simulation ends.
pub(crate) async fn run(world: World, context: WorkloadContext) {
    let mut random = Stream::new(context.seed, NAME);
    // The harness generates these addresses, so all of them parse.
    let addresses = context.addresses.iter().flat_map(|address| Address::parse(address)).collect();
    let nodes = NodeDirectory::new(Dialer::new(world, Bearer::default()), addresses);
    let mut account = Account { context, nodes, room: RoomCode::from_random(random.draw()) };

    let left = account.context.time_left();
    let setup = async {
        account.open_room(&mut random).await;
        account.register(&mut random).await;
    };
    if timeout(left, setup).await.is_ok() {
        join(account.run_speakers(random), account.count_plays()).await;
    }
}

impl Account {
    /// Repeats a call, each time at another node, until it succeeds.
    async fn retry<T, F>(&self, call: impl Fn(NodeClient) -> F) -> T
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

    /// Uploads a song, and creates a room that repeats it for ever.
    async fn open_room(&self, random: &mut Stream) {
        let samples = position_coded(random.draw(), SONG_RATE, SONG_SECS);
        let song = Song::new(wav(&samples, 1, SONG_RATE), SONG_SECS);
        let incarnation = 1;
        let mut uploader =
            Client::new(NAME, incarnation, self.nodes.dialer().world(), self.context.clone());
        while !uploader.upload(&song).await {
            sleep(PAUSE).await;
        }

        // The checkers of order ignore sessions with this mark.
        let session = [SESSION_MARK, &random.draw().to_be_bytes()].concat();
        let open = &wire::OpenSessionRequest { session, user: "radio".into(), deadline_ms: 0 };
        self.retry(|node| async move { node.rooms().open_session(open.clone()).await }).await;

        let session = SessionId::from_wire(&open.session).expect("it has 16 bytes");
        let commands = [
            Command::Create { name: "radio".into() },
            Command::Enqueue { track: TrackId(song.track), next: false, title: String::new() },
            Command::Repeat { repeat: Repeat::One },
            Command::Play { entry: Some(EntryId(1)) },
        ];
        for (number, command) in (1..).zip(commands) {
            let sent = &RoomCommand { session, number, room: self.room.clone(), command };
            self.retry(|node| async move { node.rooms().submit(sent.to_request(0)).await }).await;
        }
    }

    /// Registers the account, and makes all further calls use its login.
    async fn register(&mut self, random: &mut Stream) {
        let (invite, credentials) = invitation(NAME, &Purpose::Account, random);
        let invite = &invite;
        let credentials = &wire::Credentials { password: "chaos password".into(), ..credentials };
        self.retry(|node| async move { node.accounts().invite(invite.clone()).await }).await;
        let reply =
            self.retry(|node| async move { node.auth().register(credentials.clone()).await }).await;

        let world = self.nodes.dialer().world();
        let path = self.context.home.join("lou.json");
        let token = RefreshToken::from_wire(&credentials.refresh_token).expect("it has 48 bytes");
        let saved = Saved::new(Reach::default(), token, reply, world.clock.unix_secs());
        saved.write(world.disk.as_ref(), &path).expect("this machine's disk has no faults");

        let dialer = Dialer::new(world.clone(), Credential::Login(Login::new(world, path, saved)));
        self.nodes = NodeDirectory::new(dialer, self.nodes.all().to_vec());
    }

    /// Reports plays until the workload ends, and then records what the cluster has stored.
    async fn count_plays(&self) {
        // Reporting never stops, so the timeout is its normal end.
        let _ = timeout(self.context.time_left(), self.report()).await;

        let all = wire::ExportPlaysRequest::default;
        let stored = self.retry(|node| async move { node.plays().export(all()).await }).await;
        let lines = stored.lines.iter().map(|line| (line.entry, line.seconds, line.listeners));
        self.context.recorder.note_as(PLAYS, &PlaysNote::Stored(lines.collect()));
    }

    /// Keeps reporting the seconds that the room has played. Each batch is sent twice at once, as
    /// by two devices.
    async fn report(&self) {
        let recorder = &self.context.recorder;
        let (mut room, mut now_ms) = self.read_room().await;
        let mut next_ms = 0_i64;

        loop {
            next_ms = next_ms.max(room.last_effective().as_millis() + 1);
            let seconds = ((now_ms - next_ms) / 1000 - 1).clamp(0, BATCH_MAX);
            let spans = (0..seconds)
                .filter_map(|offset| heard_second(&room, next_ms + offset * 1000))
                .collect();

            let batch = &wire::RecordPlaysRequest {
                room: self.room.to_string(),
                spans,
                user: String::new(),
            };
            for span in &batch.spans {
                recorder.note_as(PLAYS, &PlaysNote::Sent(span.entry));
            }
            let send = |node: NodeClient| async move { node.plays().record(batch.clone()).await };
            join(self.retry(send), self.retry(send)).await;
            next_ms += seconds * 1000;

            let before = room.revision();
            sleep(5 * PAUSE).await;
            (room, now_ms) = self.read_room().await;
            // A new clock epoch or a pause may have taken those seconds back.
            if room.revision() == before {
                for span in &batch.spans {
                    recorder.note_as(PLAYS, &PlaysNote::Acknowledged(span.entry));
                }
            }
        }
    }

    /// Reads the room and the current shared time in ms.
    async fn read_room(&self) -> (Room, i64) {
        let request = &wire::StatusRequest { room: self.room.to_string() };
        let status =
            self.retry(|node| async move { node.rooms().status(request.clone()).await }).await;
        let room =
            Room::from_wire(&status.room.unwrap_or_default()).expect("nodes send valid rooms");
        (room, SharedTime(status.shared_time).as_millis())
    }
}

/// The span of one second that starts at `from_ms`, if a single entry plays throughout it.
fn heard_second(room: &Room, from_ms: i64) -> Option<wire::HeardSpan> {
    let due = room.at(SharedTime::from_millis(from_ms));
    let until_ms = from_ms + 1000;
    let plays_throughout = due.playing && due.until > Some(SharedTime::from_millis(until_ms));
    if !plays_throughout {
        return None;
    }

    let entry = due.entry?;
    Some(wire::HeardSpan { entry: entry.id.0, track: entry.track.to_string(), from_ms, until_ms })
}
