//! A node enforces access to private rooms.

use jam_proto::command::{Command, RoomCommand};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::SessionId;
use jam_proto::people::Purpose;
use jam_proto::rules::{Access, MemberChange, Role, Setting};
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{self as wire, watch_message};
use tokio::time::timeout;
use tonic::Streaming;

use super::site::{Site, settled};
use crate::cluster::TIMEOUT;

const SHARED_TOKEN: &str = "a-token-that-all-clients-share";

impl Site {
    async fn change_member(&self, name: &str, change: MemberChange) -> Result<(), ErrorCode> {
        self.send(&self.operator, &self.room, Command::Member { person: name.into(), change }).await
    }

    async fn watch(&self, token: &str) -> Result<Streaming<wire::WatchMessage>, ErrorCode> {
        let request = wire::WatchRequest { room: self.room.to_string(), ..Default::default() };
        settled(async || RoomsClient::new(self.at(1, token)).watch(request.clone()).await).await
    }

    /// Whether a user may read the room through every call, and whether it is in their list.
    async fn sees(&self, token: &str) -> (bool, bool) {
        let node = || RoomsClient::new(self.at(1, token));
        let request = || wire::StatusRequest { room: self.room.to_string() };
        let refusal = settled(async || node().status(request()).await).await.err();
        assert_eq!(settled(async || node().stale_status(request()).await).await.err(), refusal);
        assert_eq!(self.watch(token).await.err(), refusal);
        let listed = settled(async || node().list_rooms(wire::ListRoomsRequest {}).await).await;
        (refusal.is_none(), !listed.expect("a list").rooms.is_empty())
    }
}

/// The last event of a stream, and why it ended.
async fn end_of(
    mut stream: Streaming<wire::WatchMessage>,
) -> (Option<wire::event::Kind>, Option<ErrorCode>) {
    let mut last = None;
    loop {
        match stream.message().await.map(|message| message.expect("it ends with an error").kind) {
            Ok(Some(watch_message::Kind::Events(mut all))) => {
                last = all.events.pop().and_then(|event| event.kind)
            }
            Ok(_) => {}
            Err(status) => return (last, ErrorCode::of(&status)),
        }
    }
}

#[tokio::test]
async fn a_new_room_is_private_until_its_owner_opens_it() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    std::fs::write(&file, SHARED_TOKEN).expect("a token");
    let site = Site::start(1, &[&format!("--token-file={}", file.path().display())]).await;
    let bob = site.invite("Bob", Purpose::Account).await;
    for token in [&bob, SHARED_TOKEN] {
        assert_eq!(site.sees(token).await, (false, false));
        assert_eq!(site.send(token, &site.room, Command::Clear).await, Err(ErrorCode::NotMember));
    }
    for (access, seen) in [(Access::Open, (true, false)), (Access::Listed, (true, true))] {
        let command = Command::Configure(Setting::Access(access));
        assert_eq!(site.send(&site.operator, &site.room, command).await, Ok(()));
        assert_eq!((site.sees(&bob).await, site.sees(SHARED_TOKEN).await), (seen, seen));
    }
}

#[tokio::test]
async fn a_kick_ends_the_stream_and_a_close_is_its_last_event() {
    let site = Site::start(1, &[]).await;
    let bob = site.invite("Bob", Purpose::Account).await;
    assert_eq!(site.change_member("Bop", MemberChange::Kick).await, Err(ErrorCode::PersonUnknown));
    assert_eq!(site.change_member("BOB", MemberChange::Role(Role::Dj)).await, Ok(()));
    assert_eq!(site.sees(&bob).await, (true, true));
    let stream = site.watch(&bob).await.expect("a member");
    assert_eq!(site.change_member("Bob", MemberChange::Kick).await, Ok(()));
    assert_eq!(timeout(TIMEOUT, end_of(stream)).await, Ok((None, Some(ErrorCode::NotMember))));

    let mut stream = site.watch(&site.operator).await.expect("the owner");
    for first in ["the greeting", "the room"] {
        stream.message().await.expect(first);
    }
    let (node, session) = (|| RoomsClient::new(site.at(1, &site.operator)), SessionId([7; 16]));
    let open = wire::OpenSessionRequest { session: session.to_wire(), ..Default::default() };
    settled(async || node().open_session(open.clone()).await).await.expect("a session");
    let close =
        RoomCommand { session, number: 1, room: site.room.clone(), command: Command::Close };
    for attempt in ["the first one", "a repeat"] {
        let reply = settled(async || node().submit(close.to_request(0)).await).await;
        assert_eq!(reply.map(|reply| reply.rejection), Ok(None), "{attempt}");
    }
    let closed = Some(wire::event::Kind::Closed(wire::RoomClosed {}));
    assert_eq!(timeout(TIMEOUT, end_of(stream)).await, Ok((closed, Some(ErrorCode::RoomClosed))));
}
