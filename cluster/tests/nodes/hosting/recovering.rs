//! A recovery that keeps logins, links and app passwords.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};

use md5::{Digest, Md5};
use serde_json::{Value, json};

use super::host::{Home, text};
use crate::cluster::wait;
use crate::jam::{Ran, Running};

/// The whole response.
fn http(server: &str, request: &str, cookie: &str, body: &str) -> String {
    let mut stream = TcpStream::connect(server).expect("a node");
    let headers = format!("Host: localhost\r\nContent-Type: application/json\r\nCookie: {cookie}");
    let length = body.len();
    write!(stream, "{request} HTTP/1.0\r\n{headers}\r\nContent-Length: {length}\r\n\r\n{body}")
        .expect("sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    response
}

/// Enters by a link as a browser does, and returns the cookie.
fn enter(host: &Home, link: &str, name: &str, attempt: &str) -> String {
    let invite = link.rsplit('#').next().expect("an invite");
    let request =
        json!({"action": "enter", "name": name, "invite": invite, "attempt": attempt.repeat(64)});
    let response = host.session(&request);
    let cookie = response.lines().find_map(|line| line.strip_prefix("set-cookie: "));
    cookie.and_then(|it| it.split(';').next()).expect(&response).to_owned()
}

/// By token, for which the node needs the password's key.
fn is_app_admitted(server: &str, app: &Value) -> bool {
    let token = Md5::digest(format!("{}pepper", text(&app["password"])).as_bytes());
    let login = format!("u={}&s=pepper&t={}", text(&app["user"]), hex::encode(&token[..]));
    let request = format!("GET /rest/ping?v=1.16.1&c=test&f=json&{login}");
    http(server, &request, "none=1", "").contains(r#""ok""#)
}

#[tokio::test]
async fn a_host_who_is_asked_keeps_logins_links_and_app_passwords() {
    let [ann, bob, cat, phone] = ["ann", "bob", "cat", "pia"].map(Home::new);
    assert_eq!(Ran::of(&mut ann.host(&["--keep-logins"])).code, 2, "it needs --recover");
    let (host, first) = ann.silent(&[]).await;
    let link = text(&first["link"]);
    let server = text(&first["servers"]).trim_start_matches("http://");
    let app = ann.jam(&["app-password", "create", "car"]);
    let cookie = enter(&ann, link, "Gus", "a");
    phone.jam(&["--user=pia", "join", link, "--output=none", "--for=0.1"]);
    let mut friends = Vec::new();
    for friend in [&bob, &cat] {
        let token = ann.jam(&["cluster", "invite"]);
        friends.push(friend.silent(&["--join", text(&token["token"])]).await.0);
    }
    ann.line(|line| line["survives"] == true).await;
    for friend in friends {
        friend.crash();
    }
    ann.notice("no_quorum").await;
    host.crash();

    let jam = ann.host(&[]);
    let mut script = Command::new("/usr/bin/script");
    let recover = r#"exec "$PROGRAM" host --recover --output=none --headless"#;
    script.args(["-qefc", recover, "/dev/null"]);
    script.env_clear().envs(jam.get_envs().filter_map(|(name, value)| Some((name, value?))));
    script.env("PROGRAM", jam.get_program()).current_dir(ann.path(""));
    fs::remove_file(ann.path("out")).expect("the first run's output");
    script.stdin(Stdio::piped()).stdout(File::create(ann.path("out")).expect("a file"));
    let mut terminal = Running(script.spawn().expect("it runs"));
    let mut keyboard = terminal.0.stdin.take().expect("a pipe");
    let shows = async |words: &str| {
        wait(words, async || ann.read("out").contains(words).then_some(())).await
    };
    shows("Go on? [y/N]").await;
    keyboard.write_all(b"y\n").expect("typed");
    shows("Keep logins, links and app passwords? [y/N]").await;
    assert!(ann.read("out").contains("revocation since 2"), "it names a date");
    keyboard.write_all(b"y\n").expect("typed");
    shows("Guests: ").await;

    assert!(ann.read("out").contains(link), "the link is the same");
    enter(&ann, link, "Hal", "b");
    assert_eq!(phone.jam(&["whoami"])["name"], "pia");
    let resume = json!({"action": "resume", "salt": "c".repeat(64)}).to_string();
    let resumed = http(server, "POST /web/session", &cookie, &resume);
    assert!(resumed.contains("Gus"), "{resumed}");
    wait("the app's login", async || is_app_admitted(server, &app).then_some(())).await;
    keyboard.write_all(b"\x03").expect("typed");
    assert!(terminal.0.wait().expect("it ends").success());
}
