//! The rights of unauthenticated clients, guests, accounts and operators on nodes that require
//! logins.

mod rules;
#[path = "../common/site.rs"]
pub mod site;
mod votes;

use jam_people::tokens::{Payload, SigningKey};
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::people::{Purpose, Role};
use jam_proto::rules::{Access, Setting};
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::accounts_client::AccountsClient;
use jam_proto::wire::v1::auth_client::AuthClient;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::segments_client::SegmentsClient;
use jam_proto::wire::v1::songs_client::SongsClient;
use site::{Site, credentials, settled};

use crate::cluster::wait;

impl Site {
    /// The response headers from node 1.
    pub fn get(&self, path: &str, token: &str) -> String {
        let headers = format!("Host: localhost\r\nAuthorization: Bearer {token}\r\n");
        self.cluster.http(1, &format!("HEAD {path}"), &headers, b"")
    }
}

/// The code of a call's error; `ok` if it has none.
fn code<T>(answer: Result<T, tonic::Status>) -> String {
    let code =
        |status| ErrorCode::of(&status).map_or(format!("{status:?}"), |code| code.to_string());
    answer.map_or_else(code, |_| "ok".to_owned())
}

/// Calls a method with an empty message.
async fn call(site: &Site, token: &str, path: &str) -> String {
    let request =
        http::Request::post(format!("/jam.v1.{path}")).header("content-type", "application/grpc");
    let body =
        tonic::body::Body::new(http_body_util::Full::new(bytes::Bytes::from_static(&[0; 5])));
    let response =
        tower::ServiceExt::oneshot(site.at(1, token), request.body(body).expect("a request"))
            .await
            .expect("an answer");
    code(tonic::Status::from_header_map(response.headers()).map_or(Ok(()), Err))
}

/// Every `Service/Method` of the public API, so that a new one is tried too.
fn methods() -> Vec<String> {
    let files =
        std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../proto/wire")).expect("files");
    let texts =
        files.map(|file| std::fs::read_to_string(file.expect("a file").path()).expect("text"));
    let text: String = texts.filter(|text| text.contains("package jam.v1;")).collect();
    let (mut service, mut methods) = ("", Vec::new());
    for line in text.lines() {
        match line.trim().split([' ', '(']).collect::<Vec<_>>()[..] {
            ["service", name, ..] => service = name,
            ["rpc", name, ..] => methods.push(format!("{service}/{name}")),
            _ => {}
        }
    }
    assert!(methods.len() > 30, "{methods:?}");
    methods
}

#[tokio::test]
async fn an_unauthenticated_client_can_only_request_admission() {
    let site = Site::start(1, &[]).await;
    for method in methods().iter().filter(|method| !method.starts_with("Auth/")) {
        let is_open = matches!(
            method.as_str(),
            "DeviceLogin/Poll" | "Offline/LoginEnd" | "Rediscovery/ProveAddresses"
        );
        let refusal = if is_open { "invalid" } else { "unauthenticated" };
        assert_eq!(call(&site, "a guess", method).await, refusal, "{method}");
    }

    for path in ["/metrics", "/audio/00"] {
        assert!(site.get(path, "a guess").starts_with("HTTP/1.1 401"), "{path}");
    }

    let applied = async || {
        let mut node = ClusterClient::new(site.at(1, &site.operator));
        node.status(wire::ClusterStatusRequest {}).await.expect("a status").into_inner().nodes[0]
            .applied
    };
    let before = applied().await;
    for (invite, refusal) in [(vec![], ErrorCode::Forbidden), (vec![1; 16], ErrorCode::InviteVoid)]
    {
        assert_eq!(site.admit(&Purpose::Account, credentials("Olga", invite)).await, Err(refusal));
    }

    for name in ["Olga", "Nobody"] {
        let guess =
            wire::Credentials { password: "wrong horse".into(), ..credentials(name, vec![]) };
        let tries =
            async || code(AuthClient::new(site.cluster.channel(1)).log_in(guess.clone()).await);
        assert_eq!(tries().await, "wrong_password");
        wait("a wait", async || (tries().await == "too_fast").then_some(())).await;
    }

    let waiting = wire::DeviceLoginRequest { refresh_token: vec![7; 48], device: "tv".into() };
    let mut node = wire::device_login_client::DeviceLoginClient::new(site.cluster.channel(1));
    assert!(!node.poll(waiting).await.expect("a code").into_inner().is_approved);
    assert_eq!(applied().await, before, "a stranger writes nothing");

    let headers = format!("Host: localhost\r\nAuthorization: Bearer {}\r\n", site.operator);
    let page = site.cluster.http(1, "GET /metrics", &headers, b"");
    assert!(page.contains("jam_rate_limited_total{what=\"wrong_password\"} 2"), "{page}");
    assert!(page.contains("jam_auth_failures_total{reason=\"invite_void\"} 1"), "{page}");
}

#[tokio::test]
async fn a_node_offers_the_indexed_header_for_access_tokens_alone() {
    let site = Site::start(1, &[]).await;
    let ask = async |header: &'static str, token: &str| {
        let mut request = tonic::Request::new(wire::ListRoomsRequest::default());
        request.metadata_mut().insert(header, format!("Bearer {token}").parse().expect("ASCII"));
        let answer = RoomsClient::new(site.cluster.channel(1)).stale_rooms(request).await;
        let offers = answer.as_ref().is_ok_and(|it| it.metadata().contains_key("jam-token-taken"));
        (code(answer), offers)
    };
    let admin = site.file(1, "admin-token").await;
    assert_eq!(ask("authorization", &site.operator).await, ("ok".to_owned(), true));
    assert_eq!(ask("authorization", &admin).await, ("ok".to_owned(), false));
    assert_eq!(ask("jam-token", &site.operator).await, ("ok".to_owned(), false));
    assert_ne!(ask("jam-token", &site.operator.replace('.', ".A")).await.0, "ok");
}

#[tokio::test]
async fn only_operators_change_the_cluster() {
    let site = Site::start(1, &["--trusted-proxies=127.0.0.1", "--open-registration"]).await;
    let account = site.admit(&Purpose::Account, credentials("Bobby", vec![])).await.expect("in");
    let admin = site.file(1, "admin-token").await;
    let guarded = |method: &&String| method.starts_with("Cluster/") && *method != "Cluster/Status";
    for method in methods().iter().filter(guarded) {
        assert_eq!(call(&site, &account, method).await, "forbidden", "{method}");
    }
    assert!(site.get("/metrics", &account).starts_with("HTTP/1.1 403"));
    for token in [&site.operator, &admin] {
        assert_eq!(call(&site, token, "Cluster/Snapshot").await, "ok");
    }
    let from_afar = format!("{admin}\r\nX-Forwarded-For: 192.0.2.1");
    assert!(site.get("/metrics", &from_afar).starts_with("HTTP/1.1 403"));

    let audit = site.file(1, "audit.log").await;
    assert_eq!(audit.matches("/jam.v1.Cluster/Snapshot").count(), 4, "{audit}");
    assert_eq!(audit.matches(r#""action":"register""#).count(), 4, "{audit}");
    let logs = audit + &site.cluster.log(1);
    for secret in
        ["Olga", "Bobby", "horse", "eyJ", "192.0.2.1", &admin, &site.file(1, "claim").await]
    {
        assert!(!logs.contains(secret), "{secret} is in\n{logs}");
    }
}

/// A second of sound, as a WAV file.
fn song() -> Vec<u8> {
    let head = b"RIFF\xa4\x3e\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0data\x80\x3e\0\0";
    head.iter().copied().chain((0..16_000).map(|at| (at % 61) as u8)).collect()
}

async fn upload(
    site: &Site,
    token: &str,
    (bytes, offset): (usize, usize),
    data: Vec<u8>,
) -> String {
    let id = blake3::hash(&song()).as_bytes().to_vec();
    let start = Some(wire::UploadStart {
        id,
        bytes: bytes as u64,
        offset: offset as u64,
        file_name: "a.wav".into(),
    });
    let chunks = futures_util::stream::iter([wire::UploadChunk { start, data: data.into() }]);
    code(SongsClient::new(site.at(1, token)).upload(chunks).await)
}

/// Whether a user may fetch the song. All endpoints that serve it must agree.
async fn hears(site: &Site, token: &str, track: TrackId) -> bool {
    let (mut songs, mut segments) =
        (SongsClient::new(site.at(1, token)), SegmentsClient::new(site.at(1, token)));
    let have = songs
        .have(wire::HaveRequest { id: track.to_wire() })
        .await
        .expect("an answer")
        .into_inner();
    let hears = have.track.is_some();

    for answer in [
        code(songs.fetch(wire::FetchRequest { id: track.to_wire(), ..Default::default() }).await),
        code(
            segments
                .manifests(wire::ManifestsRequest { track: track.to_wire(), kbps: vec![0] })
                .await,
        ),
        code(
            segments
                .segment(wire::SegmentRequest { track: track.to_wire(), ..Default::default() })
                .await,
        ),
    ] {
        assert_eq!(answer != "track_gone", hears, "{answer}");
    }

    for below in ["", "/waveform", "/original/manifest"] {
        let head = site.get(&format!("/audio/{track}{below}"), token);
        assert!(
            head.contains(if hears { "cache-control: private" } else { "404 Not Found" }),
            "{head}"
        );
    }

    let name = track.to_string();
    let spelled = format!("/audio/%{:x}{}", name.as_bytes()[0], &name[1..]);
    assert!(site.get(&spelled, token).starts_with("HTTP/1.1 404"));
    hears
}

#[tokio::test]
async fn audio_is_served_only_to_authorized_users() {
    let site = Site::start(1, &["--cdn-url=https://cdn.example.net"]).await;
    let (track, size) = (TrackId(blake3::hash(&song()).into()), song().len());
    let enqueue = || Command::Enqueue { track, next: false, title: String::new() };
    let elsewhere = RoomCode::from_random(2);
    site.create(&elsewhere).await;
    let account = site.invite("Bob", Purpose::Account).await;
    let guest = site.invite("Gus", Purpose::Room(site.room.clone(), Role::Guest)).await;
    let eve = site.invite("Eve", Purpose::Room(elsewhere.clone(), Role::Dj)).await;
    assert_eq!(upload(&site, &site.operator, (size, 0), song()).await, "ok");
    assert!(hears(&site, &site.operator, track).await && !hears(&site, &account, track).await);
    assert_eq!(site.send(&site.operator, &site.room, enqueue()).await, Ok(()));
    assert!(!hears(&site, &account, track).await, "the room is private");
    let open = Command::Configure(Setting::Access(Access::Open));
    assert_eq!(site.send(&site.operator, &site.room, open).await, Ok(()));
    assert!(hears(&site, &account, track).await && hears(&site, &guest, track).await);

    // Eve knows the hash, but does not have the file.
    assert_eq!(upload(&site, &eve, (size, size), vec![]).await, "wrong_offset");
    assert_eq!(upload(&site, &eve, (0, 0), vec![]).await, "hash_mismatch");
    assert_eq!(upload(&site, &eve, (size, 0), vec![0; size]).await, "hash_mismatch");
    assert_eq!(site.send(&eve, &elsewhere, enqueue()).await, Err(ErrorCode::TrackGone));
    assert!(!hears(&site, &eve, track).await);
    let sign = async |token| {
        AccountsClient::new(site.at(1, token))
            .sign_track(wire::SignTrackRequest { track: track.to_wire() })
            .await
    };
    assert_eq!(code(sign(&eve).await), "track_gone");
    assert_eq!(upload(&site, &eve, (size, 0), song()[..99].to_vec()).await, "incomplete");
    assert_eq!(upload(&site, &eve, (size, 99), song()[99..].to_vec()).await, "ok");
    assert_eq!(site.send(&eve, &elsewhere, enqueue()).await, Ok(()));

    let url = sign(&guest).await.expect("an address").into_inner().url;
    let (_, token) = url.split_once("?token=").expect("a token");
    let head = site.get(url.trim_start_matches("https://cdn.example.net"), "none");
    assert!(head.contains("cache-control: public"), "{head}");
    let other = format!("/audio/{}?token={token}", TrackId([1; 32]));
    assert!(site.get(&other, "none").starts_with("HTTP/1.1 403"));
    assert!(site.get(&format!("/metrics?token={token}"), "none").starts_with("HTTP/1.1 401"));
    assert_eq!(call(&site, token, "Rooms/ListRooms").await, "unauthenticated");
}

#[tokio::test]
async fn a_guest_sees_one_room_until_the_login_ends() {
    let site = Site::start(3, &[]).await;
    let elsewhere = RoomCode::from_random(2);
    site.create(&elsewhere).await;
    let guest = site.invite("Gus", Purpose::Room(site.room.clone(), Role::Listener)).await;
    let node = RoomsClient::new(site.at(2, &guest));
    let listed = settled(async || node.clone().list_rooms(wire::ListRoomsRequest {}).await).await;
    assert_eq!(listed.map(|listed| listed.rooms.len()), Ok(1));
    let status = async |room: &RoomCode| {
        settled(async || node.clone().status(wire::StatusRequest { room: room.to_string() }).await)
            .await
    };
    let watch = async |room: &RoomCode| {
        let request = wire::WatchRequest { room: room.to_string(), ..Default::default() };
        settled(async || node.clone().watch(request.clone()).await).await
    };
    assert_eq!(status(&elsewhere).await.err(), Some(ErrorCode::NotMember));
    assert_eq!(watch(&elsewhere).await.err(), Some(ErrorCode::NotMember));
    let room = status(&site.room).await.expect("a status").room.expect("a room");
    assert_eq!(room.created_by, "Olga", "and not what her session claimed");
    assert_eq!(site.send(&guest, &site.room, Command::Clear).await, Err(ErrorCode::NotAllowed));

    let mut stream = watch(&site.room).await.expect("a stream");
    let request = wire::LogOutRequest { everywhere: true, device: Vec::new() };
    let left =
        settled(async || AccountsClient::new(site.at(3, &guest)).log_out(request.clone()).await)
            .await;
    assert!(matches!(left, Ok(_) | Err(ErrorCode::LoggedOut)));
    let ended = async {
        while stream.message().await?.is_some() {}
        Ok(())
    };
    assert_eq!(
        code(tokio::time::timeout(crate::cluster::TIMEOUT, ended).await.expect("it ends")),
        "logged_out"
    );
    // The guest is deleted, and the log entries with the name are purged.
    let headers = format!("Host: localhost\r\nAuthorization: Bearer {}\r\n", site.operator);
    for node in 1..=3 {
        wait("a purge", async || {
            let page = site.cluster.http(node, "GET /metrics", &headers, b"");
            page.lines()
                .find_map(|line| line.strip_prefix("jam_purged_index "))
                .filter(|index| *index != "0")
                .map(drop)
        })
        .await;
    }
}

#[tokio::test]
async fn without_a_quorum_an_expired_token_still_reads() {
    let mut site = Site::start(3, &[]).await;
    let seed = hex::decode(site.file(1, "signing-key").await).expect("hex");
    let key = SigningKey::new(&seed.try_into().expect("32 bytes"));
    let fresh: Payload =
        jsonwebtoken::dangerous::insecure_decode_claims(&site.operator).expect("a JWT");
    let [old, too_old] =
        [23, 25].map(|hours| key.sign(&Payload { exp: fresh.exp - hours * 3600, ..fresh }));
    let reads = async |site: &Site, said: &str| {
        wait(said, async || (call(site, &old, "Rooms/StaleRooms").await == said).then_some(()))
            .await;
    };
    reads(&site, "token_expired").await;
    site.cluster.kill(2);
    site.cluster.kill(3);
    reads(&site, "ok").await;
    assert_eq!(call(&site, &old, "Time/Sync").await, "ok");
    assert_eq!(call(&site, &old, "Rooms/Submit").await, "no_quorum");
    assert_eq!(call(&site, &too_old, "Rooms/StaleRooms").await, "no_quorum");
    site.cluster.run(2);
    reads(&site, "token_expired").await;
}
