//! A node behind nginx, with the configuration that docs/run/internet.md gives.

use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command as Process, Stdio};
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::extract::Request;
use axum::response::Response;
use hyper::upgrade;
use hyper_util::rt::TokioIo;
use jam_api::server::{Caller, Handler, Rules, serve};
use jam_link::{Address, Bearer, Options, ProbeStream, connect};
use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{RoomCode, SessionId};
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::time_client::TimeClient;
use jam_proto::wire::v1::{OpenSessionRequest, WatchRequest};
use jam_world::World;
use rustix::process::{Pid, Signal, kill_process};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, copy, split};
use tokio::net::TcpSocket;
use tokio::sync::watch;
use tokio::time::timeout;
use tonic::service::interceptor::InterceptedService;
use tonic::transport::Channel;
use tower::ServiceExt;

use crate::cluster::{Cluster, TIMEOUT, wait};
use crate::ports::free_ports;
use crate::rooms::read;
use crate::tls::{DAY, Files};

const OPERATING: &str = include_str!("../../../docs/run/internet.md");
const TOKEN: &str = "what-listeners-show";

/// An nginx process with its own folder and ports.
struct Nginx {
    process: Child,
    /// The port with TLS.
    port: u16,
    /// The port without TLS.
    plain: u16,
}

impl Nginx {
    /// Starts nginx as a proxy for the address `node`. Returns `None` if nginx is not installed.
    fn start(files: &Files, node: &str) -> Option<Self> {
        let program = ["nginx", "/usr/sbin/nginx"]
            .into_iter()
            .find(|program| Process::new(program).arg("-v").stderr(Stdio::null()).status().is_ok());
        let Some(program) = program else {
            jam_testkit::not_run("a node behind a proxy", "nginx, which scripts/test unpacks");
            return None;
        };

        files.issue(1, DAY);
        let ports = free_ports(2);
        let (port, plain) = (ports[0], ports[1]);

        let documented =
            OPERATING.split("```nginx\n").nth(1).and_then(|rest| rest.split("```").next());
        let mut server = documented.expect("a configuration").to_owned();
        for (example, here) in [
            (
                "listen 443 ssl http2",
                format!("listen 127.0.0.1:{plain}; listen 127.0.0.1:{port} ssl http2"),
            ),
            ("/var/log/nginx/jam.log", files.path("access.log").display().to_string()),
            ("/etc/nginx/jam.pem", files.path("1.cert").display().to_string()),
            ("/etc/nginx/jam-key.pem", files.path("1.key").display().to_string()),
            ("127.0.0.1:7701", node.to_owned()),
        ] {
            assert!(server.contains(example), "{example}");
            server = server.replace(example, &here);
        }

        let kept = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|kind| format!("{kind}_temp_path {kind};"))
            .concat();
        let all = format!(
            "daemon off; pid nginx.pid; error_log nginx.log notice; events {{}}\n\
             http {{ access_log off; {kept}\n{server} }}"
        );
        std::fs::write(files.path("nginx.conf"), all).expect("a file");

        let folder = files.path("");
        let started = Process::new(program)
            .args([Path::new("-p"), &folder, Path::new("-c"), &folder.join("nginx.conf")])
            .args(["-e", "nginx.log"])
            .spawn();
        Some(Self { process: started.expect("nginx starts"), port, plain })
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.process), signal).expect("it runs");
    }
}

impl Drop for Nginx {
    fn drop(&mut self) {
        self.signal(Signal::TERM);
        self.process.wait().expect("it ends");
    }
}

async fn dial(world: &World, port: u16) -> Option<Channel> {
    let address = Address::parse(&format!("127.0.0.1:{port}")).expect("an address");
    connect(world, &address, Options::default()).await.ok()
}

fn bearer() -> Bearer {
    Bearer::new(Some(TOKEN)).expect("ASCII")
}

fn rooms(channel: Channel) -> RoomsClient<InterceptedService<Channel, Bearer>> {
    RoomsClient::with_interceptor(channel, bearer())
}

/// The status and the text of a page.
async fn page(channel: Channel, path: &str) -> (u16, String) {
    let request = http::Request::get(format!("https://127.0.0.1{path}"));
    let request = request.header("authorization", format!("Bearer {TOKEN}"));
    let request = request.body(tonic::body::Body::empty()).expect("a request");
    let response = channel.oneshot(request).await.expect("an answer");
    let status = response.status().as_u16();
    let text = to_bytes(Body::new(response.into_body()), usize::MAX).await.expect("a page");
    (status, String::from_utf8_lossy(&text).into_owned())
}

#[tokio::test]
async fn a_stream_through_nginx_outlives_its_reload() {
    let files = Files::new();
    std::fs::write(files.path("client-token"), TOKEN).expect("a file");
    let token_file = format!("--token-file={}", files.path("client-token").display());
    let flags = ["--trusted-proxies=127.0.0.1", &token_file, &files.token_flag()];
    let mut cluster = Cluster::of_nodes(1, &flags);
    let Some(nginx) = Nginx::start(&files, &cluster.address(1)) else { return };
    cluster.run(1);
    let world = files.world();
    let channel = wait("a node behind nginx", async || {
        let channel = dial(&world, nginx.port).await?;
        (page(channel.clone(), "/readyz").await.0 == 200).then_some(channel)
    })
    .await;
    assert_eq!(page(channel.clone(), "/metrics").await.0, 200);

    // This uses its own connection, because any other traffic on it would make nginx flush its
    // buffer.
    let quiet = dial(&world, nginx.port).await.expect("a connection");
    let mut time = TimeClient::with_interceptor(quiet, bearer());
    let sync = |probes| async move { time.sync(probes).await };
    let opened = timeout(TIMEOUT, ProbeStream::open(world.clock.clone(), sync)).await;
    assert!(opened.expect("nothing is kept back").is_ok());

    let (session, room) = (SessionId([1; 16]), RoomCode::from_random(1));
    let mut client = rooms(channel);
    let request =
        OpenSessionRequest { session: session.to_wire(), user: "ann".to_owned(), deadline_ms: 0 };
    client.open_session(request).await.expect("a session");
    let command = |number, command| {
        RoomCommand { session, number, room: room.clone(), command }.to_request(0)
    };
    let create = Command::Create { name: "a room".to_owned() };
    client.submit(command(1, create)).await.expect("a room");
    let request = WatchRequest { room: room.as_str().to_owned(), ..WatchRequest::default() };
    let mut stream = client.watch(request).await.expect("a stream").into_inner();
    let mut known = 0;
    read(&mut stream, &mut known, 1).await;

    nginx.signal(Signal::HUP);
    wait("a reload", async || {
        let log = std::fs::read_to_string(files.path("nginx.log")).unwrap_or_default();
        log.contains("gracefully shutting down").then_some(())
    })
    .await;
    let newcomer = wait("a connection", async || dial(&world, nginx.port).await).await;
    let play = command(2, Command::Play { entry: None });
    rooms(newcomer).submit(play).await.expect("taken by the new one");
    read(&mut stream, &mut known, 2).await;
}

/// Reports the client's address, and then echoes the upgraded connection.
async fn echo(mut request: Request, caller: Caller) -> Response {
    let upgrading = upgrade::on(&mut request);
    tokio::spawn(caller.tasks.task(async move {
        let stream = TokioIo::new(upgrading.await.expect("another protocol"));
        let (mut read, mut write) = split(stream);
        let from = format!("{}\n", caller.from.ip());
        write.write_all(from.as_bytes()).await.expect("taken");
        // An error also ends the echo.
        let _ = copy(&mut read, &mut write).await;
    }));
    let response = Response::builder().status(101);
    let response = response.header("connection", "upgrade").header("upgrade", "test");
    response.body(Body::empty()).expect("a response")
}

#[tokio::test]
async fn nginx_forwards_an_upgrade_with_the_client_address() {
    let (files, world) = (Files::new(), World::real());
    let at = SocketAddr::from(([127, 0, 0, 1], free_ports(1)[0]));
    let Some(nginx) = Nginx::start(&files, &at.to_string()) else { return };
    let proxies = "127.0.0.1".parse().expect("a proxy");
    let rules = Rules { proxies, ..Rules::default() };
    let listener = world.net.listen(at).await.expect("a port");
    let (_stop, stopped) = watch::channel(false);
    let handler: Handler = Arc::new(|request, caller| Box::pin(echo(request, caller)));
    tokio::spawn(serve(listener, handler, Arc::default(), rules, world.clock, stopped));

    let client = wait("nginx", async || {
        let socket = TcpSocket::new_v4().expect("a socket");
        // All of 127.0.0.0/8 is this machine.
        socket.bind(([127, 0, 0, 2], 0).into()).expect("an address of its own");
        socket.connect(([127, 0, 0, 1], nginx.plain).into()).await.ok()
    })
    .await;
    let mut client = BufReader::new(client);
    let ask = "GET /echo HTTP/1.1\r\nHost: localhost\r\nX-Forwarded-For: 198.51.100.7\r\n\
               Connection: upgrade\r\nUpgrade: test\r\n\r\n";
    client.write_all(ask.as_bytes()).await.expect("asks");
    let mut lines = String::new();
    while !lines.ends_with("\r\n\r\n") {
        assert!(client.read_line(&mut lines).await.expect("an answer") > 0, "{lines}");
    }
    assert!(lines.starts_with("HTTP/1.1 101 "), "{lines}");
    let mut from = String::new();
    client.read_line(&mut from).await.expect("an address");
    assert_eq!(from, "127.0.0.2\n", "what it says of itself does not count");
    let mut back = [0; 5];
    client.write_all(b"hello").await.expect("taken");
    client.read_exact(&mut back).await.expect("sent back");
    assert_eq!(&back, b"hello");
}
