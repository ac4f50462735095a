//! The manual's configurations for nginx, Caddy and Traefik, at the root of a site and under a
//! path.

use std::fs;
use std::time::Duration;

use futures_util::{SinkExt, StreamExt};
use jam_link::Detours;
use jam_world::World;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::cluster::wait;
use crate::disks::SONG;
use crate::domain::certify;
use crate::jam::Running;
use crate::machine::{Machine, PASSWORD, http, json_of, status};
use crate::ports::free_ports;

const MANUAL: &str = include_str!("../../../docs/run/internet.md");
const HOST: &str = "host1.example.net";
const SITE: &str = "host1.example.net:443";

/// Starts a proxy at a port, for a base path.
type Proxy = fn(&Machine, u16, &str) -> Running;

/// The block of the manual that starts like this, for the machine's node.
fn recipe(machine: &Machine, start: &str, changes: &[(&str, &str)]) -> String {
    let block = MANUAL.split("```").find_map(|block| block.strip_prefix(start)).expect(start);
    changes.iter().fold(block.replace("127.0.0.1:7701", &machine.address()), |text, (old, new)| {
        assert!(text.contains(old), "{old}");
        text.replace(old, new)
    })
}

fn nginx(machine: &Machine, port: u16, base: &str) -> Running {
    let (listen, location) = (format!("listen 127.0.0.1:{port}"), format!("location {base}/ "));
    let changes = [
        ("listen 443", &*listen),
        ("/var/log/nginx/jam.log", "log"),
        ("/etc/nginx/jam", "site"),
        ("location / ", &location),
    ];
    let server = recipe(machine, "nginx", &changes);
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        .map(|it| format!("{it}_temp_path .;"))
        .concat();
    let config = format!(
        "daemon off; master_process off; pid pid; events {{}} http {{ access_log off; {temporary} {server} }}"
    );
    fs::write(machine.path("nginx.conf"), config).expect("a file");
    // A user's PATH lacks the folder of an installed nginx.
    let installed = "/usr/sbin/nginx";
    let mut nginx =
        machine.program(if fs::metadata(installed).is_ok() { installed } else { "nginx" });
    machine.background(nginx.args(["-c", "nginx.conf", "-e", "stderr", "-p"]).arg(machine.path("")))
}

fn caddy(machine: &Machine, port: u16, base: &str) -> Running {
    let site = format!("{HOST}:{port} {{\nbind 127.0.0.1\nlog\ntls site.pem site-key.pem");
    let page = format!("reverse_proxy {base}/* 127");
    let site = recipe(
        machine,
        "caddyfile",
        &[
            ("\tlog {", "admin off\nauto_https off\nlog {"),
            ("host1.example.net {", &site),
            ("reverse_proxy /* 127", &page),
        ],
    );
    fs::write(machine.path("Caddyfile"), site).expect("a file");
    machine.background(machine.program("caddy").args(["run", "--config", "Caddyfile"]))
}

fn traefik(machine: &Machine, port: u16, base: &str) -> Running {
    let (listen, page) = (format!("127.0.0.1:{port}"), format!("PathPrefix(`{base}/`)"));
    let offline = "global: { checkNewVersion: false, sendAnonymousUsage: false }\n";
    let main = recipe(machine, "yaml\n# traefik.yml", &[(":443", &listen), ("/etc/traefik/", "")]);
    let routes = recipe(
        machine,
        "yaml\n# jam.yml",
        &[("/etc/traefik/jam", "site"), ("PathPrefix(`/`)", &page)],
    );
    fs::write(machine.path("traefik.yml"), main + offline).expect("a file");
    fs::write(machine.path("jam.yml"), routes).expect("a file");
    machine.background(machine.program("traefik").arg("--configFile=traefik.yml"))
}

/// Uses `jam`, the page's API and a WebSocket through a proxy. A request's body then takes
/// `slow_secs` to arrive.
async fn party_behind(proxy: Proxy, base: &str, slow_secs: usize) {
    let (url, port) = (format!("https://{HOST}{base}"), free_ports(1)[0]);
    let flags =
        ["--found", "--advertise", SITE, "--public-url", &url, "--trusted-proxies=127.0.0.1"];
    let mut machine = Machine::started(&flags).await;
    let detour = format!("{SITE}=127.0.0.1:{port}");
    let world = certify(
        &machine,
        HOST,
        detour.parse::<Detours>().expect("a detour").apply_to(World::real()),
    );
    let _proxy = proxy(&machine, port, base);
    let get = async |path| http(&world, SITE, &format!("GET {base}{path}"), "", "").await;
    wait("the page", async || get("/web/app/main.js").await.filter(|it| status(it) == "200")).await;
    assert_eq!(status(&get("/metrics").await.expect("a response")), "401");

    let reach = format!("--servers {url} --ca site-ca.pem --connect-to {detour}");
    machine.claim(&reach).await;
    let room = machine.done(&format!("create Party {reach}")).await["room"].take();
    fs::copy(SONG, machine.path("song.opus")).expect("a copy");
    machine.done(&format!("add song.opus {reach}")).await;
    let invite = machine.done(&format!("invite {reach}")).await.to_string();
    assert!(invite.contains(&format!("{url}/j/")), "{invite}");

    let body = json!({"action": "log_in", "name": "ann", "password": PASSWORD, "attempt": "ab".repeat(32)});
    let (request, origin) =
        (format!("POST {base}/web/session"), format!("Origin: https://{HOST}\r\n"));
    let response = http(&world, SITE, &request, &origin, &body.to_string()).await.expect("a login");
    assert!(response.contains(&format!("Path={base}/web/session;")), "{response}");
    let token = json_of(&response)["login"]["access_token"].take();
    let connect = async || jam_link::open(world.net.clone(), SITE.to_owned()).await.expect("TLS");
    let upgraded =
        tokio_tungstenite::client_async(format!("wss://{HOST}{base}/web/room"), connect().await);
    let mut socket = upgraded.await.expect("a WebSocket").0;
    let hello = json!({"type": "hello", "version": 1, "token": token, "room": room});
    socket.send(hello.to_string().into()).await.expect("sent");
    let welcome = socket.next().await.expect("open").expect("a message").to_string();
    assert!(welcome.contains(&format!("[\"{url}\"]")), "{welcome}");

    let (mut stream, token) = (connect().await, token.as_str().expect("a token"));
    let song = fs::read(SONG).expect("a song");
    let head = format!(
        "POST {base}/web/songs HTTP/1.0\r\nHost: {HOST}\r\nAuthorization: Bearer {token}\r\nContent-Length: {}\r\n\r\n",
        song.len()
    );
    stream.write_all(head.as_bytes()).await.expect("sent");
    let mut seconds = tokio::time::interval(Duration::from_secs(1));
    for piece in song.chunks(song.len() / (slow_secs + 1)) {
        seconds.tick().await;
        stream.write_all(piece).await.expect("the proxy keeps reading");
    }
    let mut start = [0; 12];
    stream.read_exact(&mut start).await.expect("a response");
    assert_eq!(status(&String::from_utf8_lossy(&start)), "200");
    keeps_app_passwords_out_of_logs(&mut machine, &world, base).await;
}

/// A proxy also logs the request when its node is down.
async fn keeps_app_passwords_out_of_logs(machine: &mut Machine, world: &World, base: &str) {
    let request = format!("GET {base}/rest/ping?v=1.16.1&c=test&u=ann&p=sesame");
    let answer = http(world, SITE, &request, "", "").await.expect("a response");
    assert!(answer.contains("subsonic-response"), "{answer}");
    machine.kill();
    let before = machine.read("log").len();
    assert_eq!(status(&http(world, SITE, &request, "", "").await.expect("a response")), "502");
    wait("a log line", async || machine.read("log")[before..].contains("502").then_some(())).await;
    assert!(!machine.read("log").contains("sesame"));
}

#[tokio::test]
async fn nginx_serves_a_path() {
    party_behind(nginx, "/music/jam", 0).await;
}

#[tokio::test]
async fn caddy_serves_a_site_or_a_path() {
    party_behind(caddy, "", 0).await;
    party_behind(caddy, "/jam", 0).await;
}

#[tokio::test]
#[ignore = "takes over a minute, and Debian has no Traefik"]
async fn traefik_serves_a_site_or_a_path_beyond_its_default_timeout() {
    party_behind(traefik, "/jam", 0).await;
    party_behind(traefik, "", 65).await;
}

#[tokio::test]
async fn a_proxy_may_pass_the_path_on_or_remove_it() {
    let machine = Machine::started(&["--found", "--public-url=http://jam.test/jam/"]).await;
    for (path, wanted) in [
        ("/jam/", "200"),
        ("/", "200"),
        ("/jam", "307"),
        ("/jam/livez?a", "200"),
        ("/jamlivez", "404"),
    ] {
        let response =
            http(&World::real(), &machine.address(), &format!("GET {path}"), "", "").await;
        assert_eq!(status(&response.expect(path)), wanted, "{path}");
    }
    for path in ["/web", "/audio/jam", "/a;b", "/a/../b", "//a"] {
        Machine::new()
            .refuses(&["--found", &format!("--public-url=http://jam.test{path}")], "choose a path");
    }
}
