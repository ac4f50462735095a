//! A listener's streams on upgraded connections: the same rights and endings as over HTTP/2.

use futures_util::stream;
use jam_link::upgrade::Upgradable;
use jam_link::{Address, Bearer, Options};
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::Purpose;
use jam_proto::rules::{MemberChange, Role};
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::time_client::TimeClient;
use jam_proto::wire::v1::watch_message::Kind;
use jam_proto::wire::v1::{StatusRequest, TimeProbe, WatchMessage, WatchRequest};
use jam_world::World;
use tokio::time::timeout;
use tonic::body::Body;
use tonic::{Status, Streaming};
use tower::util::BoxService;

use crate::cluster::TIMEOUT;
use crate::people::site::Site;

/// For one call. It fails as `Unimplemented` if the upgrade is unsupported, and as `Aborted` if the
/// caller is refused.
fn upgraded(
    site: &Site,
    token: &str,
) -> BoxService<http::Request<Body>, http::Response<Body>, Status> {
    let address = Address::parse(&site.cluster.address(1)).expect("an address");
    let bearer = Bearer::new(Some(token)).expect("ASCII");
    BoxService::new(tower::service_fn(move |mut request: http::Request<Body>| {
        bearer.sign_headers(request.headers_mut());
        let address = address.clone();
        async move {
            let connected = Upgradable::connect(&World::real(), &address, Options::default()).await;
            let called = connected.expect("a connection").call(request).await;
            called.map_err(|declined| match declined.is_unsupported {
                true => Status::unimplemented(""),
                false => Status::aborted(""),
            })
        }
    }))
}

async fn watch(site: &Site, token: &str) -> Result<Streaming<WatchMessage>, Status> {
    let request = WatchRequest { room: site.room.to_string(), ..Default::default() };
    Ok(RoomsClient::new(upgraded(site, token)).watch(request).await?.into_inner())
}

/// The next message that is not a keepalive, or the code with which the stream ends.
async fn next(stream: &mut Streaming<WatchMessage>) -> Result<Kind, Option<ErrorCode>> {
    loop {
        let message = timeout(TIMEOUT, stream.message()).await.expect("a message");
        match message.map_err(|status| ErrorCode::of(&status))?.and_then(|it| it.kind) {
            Some(Kind::Progress(_)) => {}
            kind => return kind.ok_or(None),
        }
    }
}

#[tokio::test]
async fn only_a_member_gets_the_events_and_a_kick_ends_them() {
    let site = Site::start(1, &[]).await;
    let bob = site.invite("Bob", Purpose::Account).await;
    let anonymous = watch(&site, "no token").await.expect_err("no upgrade");
    assert_eq!(anonymous.code(), tonic::Code::Aborted);
    let mut outside = watch(&site, &bob).await.expect("an upgrade");
    assert_eq!(next(&mut outside).await, Err(Some(ErrorCode::NotMember)));

    let send =
        async |command| assert_eq!(site.send(&site.operator, &site.room, command).await, Ok(()));
    send(Command::Member { person: "Bob".into(), change: MemberChange::Role(Role::Dj) }).await;
    let mut inside = watch(&site, &bob).await.expect("an upgrade");
    assert!(matches!(next(&mut inside).await, Ok(Kind::Hello(_))));
    assert!(matches!(next(&mut inside).await, Ok(Kind::Snapshot(_))));
    send(Command::Play { entry: None }).await;
    assert!(matches!(next(&mut inside).await, Ok(Kind::Events(_))));
    send(Command::Member { person: "Bob".into(), change: MemberChange::Kick }).await;
    assert_eq!(next(&mut inside).await, Err(Some(ErrorCode::NotMember)));
}

#[tokio::test]
async fn probes_are_answered_in_order_and_proxies_and_other_methods_get_no_upgrade() {
    let site = Site::start(1, &[]).await;
    let probes = || stream::iter([1, 2, 3].map(|seq| TimeProbe { seq, ..Default::default() }));
    let anonymous = TimeClient::new(upgraded(&site, "no token")).sync(probes()).await;
    assert_eq!(anonymous.expect_err("no upgrade").code(), tonic::Code::Aborted);
    let synced = TimeClient::new(upgraded(&site, &site.operator)).sync(probes()).await;
    let mut replies = synced.expect("an upgrade").into_inner();
    for seq in [Some(1), Some(2), Some(3), None] {
        assert_eq!(replies.message().await.expect("a reply").map(|reply| reply.seq), seq);
    }
    let mut proxied = tonic::Request::new(probes());
    proxied.metadata_mut().insert("x-forwarded-for", "192.0.2.1".parse().expect("a value"));
    let proxied = TimeClient::new(upgraded(&site, &site.operator)).sync(proxied).await;
    assert_eq!(proxied.expect_err("no upgrade").code(), tonic::Code::Unimplemented);
    let request = StatusRequest { room: site.room.to_string() };
    let status = RoomsClient::new(upgraded(&site, &site.operator)).status(request).await;
    assert_eq!(status.expect_err("no upgrade").code(), tonic::Code::Unimplemented);
}
