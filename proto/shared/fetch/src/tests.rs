//! Requests on a network in memory, which opens no socket.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, pending, ready};
use jam_world::{Listener, Net, Stream, World};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use crate::{Error, Fetcher, Request, Response, address};

const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
/// Ends an answer after which the server neither sends nor closes.
const STALL: &str = "…";

/// Answers each connection with the next response, and records the requests.
#[derive(Debug, Default)]
struct Internet {
    answers: Mutex<Vec<String>>,
    requests: Arc<Mutex<Vec<String>>>,
}

impl Internet {
    fn requests(&self) -> Vec<String> {
        self.requests.lock().expect("no panic").clone()
    }
}

impl Net for Internet {
    fn lookup(&self, name: String) -> BoxFuture<'static, io::Result<Vec<String>>> {
        let (host, port) = name.rsplit_once(':').expect("a port");
        let ips = match host {
            "a.example" | "b.example" => vec!["11.0.0.1"],
            "nas.example" => vec!["10.0.0.1"],
            "both.example" => vec!["11.0.0.1", "10.0.0.1"],
            literal => vec![literal],
        };
        ready(Ok(ips.iter().map(|ip| format!("{ip}:{port}")).collect())).boxed()
    }

    fn dial(&self, _: String) -> BoxFuture<'static, io::Result<Stream>> {
        let (near, far) = duplex(4096);
        let answer = self.answers.lock().expect("no panic").remove(0);
        tokio::spawn(serve(far, answer, self.requests.clone()));
        let stream: Stream = Box::new(near);
        ready(Ok(stream)).boxed()
    }

    fn listen(&self, _: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        ready(Err(io::ErrorKind::Unsupported.into())).boxed()
    }
}

/// Sends one byte at a time.
async fn serve(mut stream: DuplexStream, answer: String, requests: Arc<Mutex<Vec<String>>>) {
    let mut request = vec![0; 4096];
    let count = stream.read(&mut request).await.expect("a request");
    let request = String::from_utf8_lossy(&request[..count]).into_owned();
    requests.lock().expect("no panic").push(request);

    for byte in answer.trim_end_matches(STALL).bytes() {
        if stream.write_all(&[byte]).await.is_err() {
            return;
        }
        tokio::task::yield_now().await;
    }
    if answer.ends_with(STALL) {
        pending::<()>().await;
    }
}

fn network(answers: &[&str], allowed: &[&str]) -> (Fetcher, Arc<Internet>) {
    let answers = Mutex::new(answers.iter().map(|it| it.to_string()).collect());
    let internet = Arc::new(Internet { answers, ..Internet::default() });
    let allowed = Vec::from_iter(allowed.iter().map(|it| address::parse_allowed(it).expect(it)));
    (Fetcher::new(&World { net: internet.clone(), ..World::real() }, &allowed), internet)
}

fn redirect(to: &str) -> String {
    format!("HTTP/1.1 302 Found\r\nLocation: {to}\r\nContent-Length: 0\r\n\r\n")
}

fn get(url: &str) -> Request {
    Request::get(address::parse(url).expect(url))
}

async fn text(response: Result<Response, Error>) -> Result<String, Error> {
    let bytes = response?.success()?.bytes(8).await?;
    Ok(String::from_utf8(bytes).expect("text"))
}

#[tokio::test(start_paused = true)]
async fn a_private_host_gets_no_connection_also_after_a_redirect() {
    for host in ["nas.example:80", "both.example:80", "127.0.0.1:7701", "[::1]:80"] {
        let url = format!("http://{host}/");
        let (fetcher, internet) = network(&[&redirect(&url)], &["nas.example:81"]);
        let refusal =
            Err(Error::Private { host: host.to_owned(), machine: "this machine".to_owned() });
        assert_eq!(text(fetcher.send(get(&url)).await).await, refusal);
        assert_eq!(text(fetcher.send(get("http://a.example/")).await).await, refusal);
        assert_eq!(internet.requests().len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn the_flag_that_the_refusal_names_allows_the_host() {
    let (strict, _) = network(&[], &[]);
    let strict = strict.on_machine("node 2 (bob)");
    let refusal = text(strict.send(get("http://nas.example/")).await).await;
    let refusal = refusal.expect_err("it is private").to_string();
    assert!(refusal.contains("node 2 (bob) does not allow it"), "{refusal}");
    assert!(refusal.contains("`--allow-fetch nas.example:80`, on every machine"), "{refusal}");

    let (fetcher, _) = network(&[OK], &["nas.example:80"]);
    assert_eq!(text(fetcher.send(get("http://nas.example/")).await).await, Ok("ok".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn credentials_stay_with_their_origin() {
    let with_token = get("http://a.example/").header("Authorization", "Token t");
    let cases =
        [(get("http://ann:p%40ss@a.example/"), "Basic YW5uOnBAc3M="), (with_token, "Token t")];
    for (request, credentials) in cases {
        let (fetcher, internet) = network(&[&redirect("/2"), &redirect("//b.example/3"), OK], &[]);
        text(fetcher.send(request.header("icy-metadata", "1")).await).await.expect("an answer");

        let requests = internet.requests();
        assert_eq!(
            Vec::from_iter(requests.iter().map(|it| it.contains(credentials))),
            [true, true, false]
        );
        assert!(
            requests[2].starts_with("GET /3 HTTP/1.1\r\nHost: b.example\r\nIcy-Metadata: 1\r\n")
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_post_follows_redirects_only_within_its_origin() {
    let (fetcher, internet) = network(&[&redirect("/2"), &redirect("http://b.example/")], &[]);
    let url = address::parse("http://a.example/").expect("a URL");
    let sent = text(fetcher.send(Request::post(url, "text/plain", "secret")).await).await;
    assert!(sent.expect_err("a refusal").to_string().contains("redirects to http://b.example"));
    let requests = internet.requests();
    assert!(requests[1].starts_with("POST /2 ") && requests[1].ends_with("\r\n\r\nsecret"));
}

#[tokio::test(start_paused = true)]
async fn an_old_shoutcast_server_is_understood() {
    let (fetcher, _) =
        network(&["ICY 200 OK\r\nicy-name:Old\r\nContent-Type:Audio/MPEG; x\r\n\r\nsound"], &[]);
    let response = fetcher.send(get("http://a.example/;")).await.expect("an answer");
    assert_eq!(response.header("icy-name"), Some(&b"Old"[..]));
    assert_eq!(response.media_type(), "audio/mpeg");
    assert_eq!(text(Ok(response)).await, Ok("sound".to_owned()));
}

#[tokio::test(start_paused = true)]
async fn failures_say_what_to_do_and_name_only_the_host() {
    let endless = redirect("/again");
    let local_file = redirect("file:///song.mp3");
    let cases = [
        ("HTTP/1.1 404 Not Found\r\n\r\n", "status 404; check the address", false),
        ("HTTP/1.1 503 Busy\r\n\r\n", "try again later", true),
        ("SSH-2.0-OpenSSH\r\n", "does not answer in HTTP", true),
        (STALL, "does not answer", true),
        ("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nabc", "broke off", true),
        ("HTTP/1.1 200 OK\r\n\r\nabc…", "try again later", true),
        ("HTTP/1.1 200 OK\r\n\r\n123456789", "more than 8 bytes", false),
        (endless.as_str(), "more than 10 times", false),
        (local_file.as_str(), "http:// or https://", false),
    ];

    for (answer, advice, is_temporary) in cases {
        let (fetcher, _) = network(&[answer; 11], &[]);
        let sent = fetcher.send(get("http://ann:s3cr3t@a.example/s3cr3t")).await;
        let error = text(sent).await.expect_err(answer);
        assert!(error.to_string().contains(advice), "{error}");
        assert!(!error.to_string().contains("s3cr3t"));
        assert_eq!(error.is_temporary(), is_temporary, "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_password_is_blamed_only_if_one_was_asked_for_or_sent() {
    for (user, answer, advice) in [
        ("", "ICY 401 Service Unavailable", "try again later"),
        ("", "ICY 400 Server Full", "try again later"),
        ("", "HTTP/1.0 403 Forbidden", "try again later"),
        ("", "HTTP/1.0 401 No", "a password; if it is only full or off the air, try again later"),
        ("", "HTTP/1.0 400 Bad Request", "check the address"),
        ("", "HTTP/1.0 401 No\r\nWWW-Authenticate: Basic", "check the password or the token"),
        ("ann:word@", "HTTP/1.0 403 Forbidden", "check the password or the token"),
    ] {
        let (fetcher, _) = network(&[&format!("{answer}\r\n\r\n")], &[]);
        let sent = fetcher.send(get(&format!("http://{user}a.example/"))).await;
        let error = text(sent).await.expect_err(answer).to_string();
        assert!(error.ends_with(advice), "{answer}: {error}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_cookies_of_a_redirect_return_only_to_their_origin() {
    let answers = [
        redirect("/2\r\nSet-Cookie: pass=old; Path=/\r\nSet-Cookie: seen=1"),
        redirect("//b.example/3\r\nSet-Cookie: pass=new; Domain=example"),
        redirect("//a.example/4"),
    ];
    let (fetcher, internet) = network(&[&answers[0], &answers[1], &answers[2], OK, OK], &[]);
    for _ in 0..2 {
        text(fetcher.send(get("http://a.example/")).await).await.expect("an answer");
    }

    let requests = internet.requests();
    let mut cookies = Vec::new();
    for request in &requests {
        cookies.push(request.lines().find_map(|line| line.strip_prefix("Cookie: ")));
    }
    assert_eq!(cookies, [None, Some("pass=old; seen=1"), None, Some("seen=1; pass=new"), None]);
}

#[tokio::test(start_paused = true)]
async fn a_fetcher_that_keeps_cookies_sends_them_with_later_requests_to_their_origin() {
    let first = OK.replacen("\r\n", "\r\nSet-Cookie: pass=1\r\n", 1);
    let (plain, internet) = network(&[&first, OK, OK, OK], &[]);
    let keeping = plain.keeping_cookies();
    for url in ["http://a.example/list", "http://a.example/1", "http://b.example/"] {
        text(keeping.send(get(url)).await).await.expect("an answer");
    }
    text(plain.send(get("http://a.example/")).await).await.expect("an answer");

    let requests = internet.requests();
    let mut cookies = Vec::new();
    for request in &requests {
        cookies.push(request.lines().find_map(|line| line.strip_prefix("Cookie: ")));
    }
    assert_eq!(cookies, [None, Some("pass=1"), None, None]);
}
