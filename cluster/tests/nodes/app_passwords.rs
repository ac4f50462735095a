//! App passwords: where they work, what revokes them, and where they never appear.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use jam_proto::people::{Purpose, Role};
use md5::{Digest, Md5};
use serde_json::{Value, json};

use crate::calls::metric_value;
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, Ran};
use crate::machine::{json_of, status};
use crate::people::site::Site;

const PING: &str = "/rest/ping?v=1.16.1&c=test&f=json";
const LOG_IN: &[&str] = &["login", "Olga", "--password-file=password"];

/// `ok`, or the protocol's error code.
fn outcome(response: &str) -> String {
    let answer = json_of(response)["subsonic-response"].take();
    if answer["status"] == "ok" { "ok".to_owned() } else { answer["error"]["code"].to_string() }
}

fn ping(cluster: &Cluster, node: usize, login: &str) -> String {
    outcome(&cluster.page(node, &format!("{PING}&{login}")))
}

fn token_of(password: &str) -> String {
    hex::encode(&Md5::digest(format!("{password}pepper").as_bytes())[..])
}

fn by_token(password: &str) -> String {
    format!("u=olga&s=pepper&t={}", token_of(password))
}

async fn log_in(site: &Site) -> Jam {
    let jam = Jam::at(&site.cluster, &[1]);
    fs::write(jam.path("password"), "correct horse").expect("a file");
    jam.done(LOG_IN).await;
    jam
}

async fn create(jam: &Jam, name: &str) -> String {
    let created = jam.done(&["app-password", "create", name]).await;
    assert_eq!(created["user"], "Olga");
    created["password"].as_str().expect("a password").to_owned()
}

fn manage(site: &Site, token: &str, body: Value) -> String {
    let headers = format!("Host: localhost\r\nAuthorization: Bearer {token}\r\n");
    site.cluster.http(1, "POST /web/api/AppPasswords/Manage", &headers, body.to_string().as_bytes())
}

/// The files that contain a text or these bytes.
fn files_with(folder: &Path, secret: &[u8]) -> String {
    let pattern: String = secret.iter().map(|byte| format!("\\x{byte:02x}")).collect();
    let mut grep = Command::new("grep");
    Ran::of(grep.env("LC_ALL", "C").current_dir(folder).args(["-rlaP", &pattern])).stdout
}

#[tokio::test]
async fn an_app_password_works_only_for_rest_which_accepts_no_other_credential() {
    let site = Site::start(1, &[]).await;
    let (cluster, asked) = (&site.cluster, json!({"create": "phone", "request": "1"}));
    let bob = site.invite("Bob", Purpose::Account).await;
    let created = json_of(&manage(&site, &site.operator, asked.clone()));
    assert_eq!(json_of(&manage(&site, &site.operator, asked)), created, "a retry");
    let password = created["password"].as_str().expect("a password");

    for (login, expected) in [
        (by_token(password), "ok"),
        (format!("u=OLGA&p={password}"), "ok"),
        (format!("u=Olga&p=enc:{}", hex::encode(password)), "ok"),
        (format!("apiKey={password}"), "ok"),
        (format!("u=Bob&p={password}"), "40"),
        (format!("u=Nobody&p={password}"), "40"),
        ("u=Olga&p=correct%20horse".to_owned(), "40"),
        (by_token("correct horse"), "40"),
        (format!("apiKey={}", site.operator), "44"),
    ] {
        assert_eq!(ping(cluster, 1, &login), expected, "{login}");
    }

    assert_eq!(status(&site.get("/web/rooms", password)), "401");
    assert_eq!(status(&cluster.page(1, &format!("/web/sound/song-1?apiKey={password}"))), "401");

    let session = |password: &str| {
        let body = json!({"action": "log_in", "name": "Olga", "password": password, "attempt": "ab".repeat(32)});
        let headers = "Host: localhost\r\nOrigin: http://localhost\r\n";
        cluster.http(1, "POST /web/session", headers, body.to_string().as_bytes())
    };
    assert!(session(password).contains("the name or the password is wrong"));

    let session = session("correct horse");
    let cookie = session.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
    let headers = format!(
        "Host: localhost\r\nOrigin: https://app.test\r\nCookie: {}\r\nAuthorization: Bearer {bob}\r\n",
        cookie.expect("a cookie")
    );
    let answer = cluster.http(1, &format!("GET {PING}"), &headers, b"");
    assert_eq!(outcome(&answer), "10");
    assert!(answer.contains("allow-origin: *") && !answer.contains("allow-credentials"));

    let guest = site.invite("Gus", Purpose::Room(site.room.clone(), Role::Guest)).await;
    for (token, asked, refusal) in [
        (&guest, json!({"create": "phone"}), "belong to an account"),
        (&bob, json!({"revoke": created["id"]}), "no app password of this name"),
        (&bob, json!({"create": "a\u{1b}[2J"}), "an app password's name"),
        (&site.operator, json!({"create": "phone"}), "already have"),
    ] {
        let answer = manage(&site, token, asked);
        assert!(answer.contains(refusal), "{answer}");
    }
    let more = (0..21).map(|number| manage(&site, &bob, json!({"create": number.to_string()})));
    assert_eq!(more.filter(|answer| answer.contains("limit of 20 app passwords")).count(), 1);
}

#[tokio::test]
async fn guessing_is_limited_but_an_app_that_has_logged_in_keeps_working() {
    let site = Site::start(1, &[]).await;
    let password = create(&log_in(&site).await, "phone").await;
    assert_eq!(ping(&site.cluster, 1, &by_token(&password)), "ok");
    let guess = |number| site.cluster.page(1, &format!("{PING}&u=Olga&p=guess{number}"));
    assert!((0..200).map(guess).any(|answer| answer.contains("app logins from this address")));

    // More bytes than a connection may send without a login.
    let mut stream = BufReader::new(TcpStream::connect(site.cluster.address(1)).expect("a node"));
    let (login, padding) = (by_token(&password), "x".repeat(8000));
    let request = format!("GET {PING}&{login} HTTP/1.1\r\nHost: localhost\r\nX: {padding}\r\n\r\n");
    for _ in 0..300 {
        stream.get_mut().write_all(request.as_bytes()).expect("sent");
        let mut answer = Vec::new();
        (0..2).for_each(|_| drop(stream.read_until(b'}', &mut answer)));
        assert_eq!(outcome(&String::from_utf8_lossy(&answer)), "ok");
    }
    let headers = format!("Host: localhost\r\nAuthorization: Bearer {}\r\n", site.operator);
    let metrics = site.cluster.http(1, "GET /metrics", &headers, b"");
    assert_eq!(metric_value(&metrics, "jam_rate_limited_total{what=\"app_logins\"}"), Some(1.0));
}

#[tokio::test]
async fn ending_all_logins_revokes_app_passwords() {
    let site = Site::start(1, &[]).await;
    let jam = log_in(&site).await;
    let answer = |password: &str| ping(&site.cluster, 1, &by_token(password));
    let (phone, car) = (create(&jam, "phone").await, create(&jam, "car").await);
    jam.done(&["app-password", "revoke", "phone"]).await;
    assert_eq!(jam.done(&["app-password", "list"]).await["name"], "car");
    assert_eq!(jam.done(&["me", "export"]).await["app_passwords"][0]["name"], "car");
    jam.done(&["logout"]).await;
    assert_eq!([answer(&phone), answer(&car)], ["40", "ok"]);

    fs::write(jam.path("both"), "correct horse\ncorrect horse\n").expect("a file");
    let admin = format!("--token={}", site.file(1, "admin-token").await);
    let ends: [&[&str]; 3] = [
        &["logout", "--everywhere"],
        &["passwd", "--password-file=both"],
        &["people", "reset", "Olga", &admin],
    ];
    for end in ends {
        jam.done(LOG_IN).await;
        let password = create(&jam, "phone").await;
        assert_eq!(answer(&password), "ok");
        jam.done(end).await;
        assert_eq!(answer(&password), "40", "{end:?}");
    }
}

#[tokio::test]
async fn no_log_or_backup_has_a_secret_and_a_restore_revokes() {
    let mut site = Site::start(1, &["--log=trace,openraft=info,sled=info"]).await;
    let jam = log_in(&site).await;
    let password = create(&jam, "kitchen tablet").await;
    for version in ["--http1.1", "--http2-prior-knowledge"] {
        for login in [by_token(&password), format!("u=nobody&p={password}")] {
            let url = format!("http://{}{PING}&{login}", site.cluster.address(1));
            let answer =
                Ran::of(Command::new("curl").args(["-s", "--noproxy", "*", version, &url]));
            assert!(answer.stdout.contains("subsonic-response"), "{answer:?}");
        }
    }
    jam.done(&["cluster", "backup", "monday.jam"]).await;
    let (key, data) = (site.file(1, "app-keys").await, site.cluster.data(1));
    site.cluster.kill(1);
    fs::write(data.join("stderr"), site.cluster.log(1)).expect("a file");
    fs::copy(jam.path("monday.jam"), data.join("backup")).expect("a copy");
    let with_name = files_with(&data, b"kitchen tablet");
    assert!(with_name.contains("backup") && with_name.lines().count() > 1, "{with_name}");
    assert_eq!(files_with(&data, key.as_bytes()), "app-keys\n");
    let raw_key = hex::decode(&key).expect("hex");
    let raw_key = raw_key.split(|byte| *byte == b'\n').max_by_key(|it| it.len()).expect("a part");
    for secret in [password.as_bytes(), token_of(&password).as_bytes(), raw_key] {
        assert_eq!(files_with(&data, secret), "");
    }

    let mut restored = Cluster::of_nodes(1, &[]);
    let folder = format!("--data={}", restored.data(1).display());
    jam.done(&["cluster", "restore", "monday.jam", &folder]).await;
    restored.run(1);
    restored.leader().await;
    assert_eq!(ping(&restored, 1, &format!("u=Olga&p={password}")), "40");
}

#[tokio::test]
async fn a_password_outlives_its_node_and_works_at_one_that_was_down() {
    let mut site = Site::start(3, &[]).await;
    let jam = log_in(&site).await;
    site.cluster.kill(3);
    let password = create(&jam, "phone").await;
    (1..=2).for_each(|node| site.cluster.kill(node));
    (2..=3).for_each(|node| site.cluster.run(node));
    assert_eq!(site.file(3, "app-keys").await, site.file(1, "app-keys").await);
    for node in 2..=3 {
        wait("a login", async || {
            let answer = site.cluster.page(node, &format!("{PING}&{}", by_token(&password)));
            (status(&answer) == "200" && outcome(&answer) == "ok").then_some(())
        })
        .await;
    }
}
