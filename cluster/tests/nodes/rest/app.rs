//! Nodes with a small library, and an app that calls them over HTTP/1.

use jam_proto::people::Purpose;
use serde_json::{Value, json};

use crate::app_library::{SONGS, music};
pub use crate::app_library::{list, names, text};
use crate::cluster::wait;
use crate::music::Music;
use crate::people::site::Site;

pub struct Home {
    pub site: Site,
    pub music: Music,
}

pub struct App<'a> {
    site: &'a Site,
    /// The account's access token.
    pub token: String,
    pub key: String,
}

impl Home {
    pub async fn start(size: usize) -> Self {
        let music = music();
        Self { site: Site::start(size, &[&music.flag()]).await, music }
    }

    /// The operator's app, once the library is indexed.
    pub async fn olga(&self) -> App<'_> {
        let app = self.app(self.site.operator.clone());
        app.scanned(SONGS.len()).await;
        app
    }

    pub async fn bob(&self) -> App<'_> {
        self.app(self.site.invite("Bob", Purpose::Account).await)
    }

    pub fn app(&self, token: String) -> App<'_> {
        let app = App { site: &self.site, token, key: String::new() };
        let made = app.native("AppPasswords/Manage", json!({"create": "phone", "request": "one"}));
        App { key: text(&made["password"]), ..app }
    }
}

impl App<'_> {
    pub async fn scanned(&self, count: usize) {
        let done = json!({"scanning": false, "count": count});
        wait("the scan", async || (self.call("getScanStatus")["scanStatus"] == done).then_some(()))
            .await;
    }

    /// The head and the body of an answer.
    pub fn http(&self, what: &str, headers: &str, body: &str) -> (String, String) {
        let headers = format!("Host: localhost\r\n{headers}");
        let page = self.site.cluster.http(1, what, &headers, body.as_bytes());
        let (head, body) = page.split_once("\r\n\r\n").expect("an answer");
        (head.to_owned(), body.to_owned())
    }

    /// A call of Jam's own API by the same person.
    pub fn native(&self, method: &str, message: Value) -> Value {
        let body = self.native_text(method, message);
        serde_json::from_str(&body).expect(&body)
    }

    /// The body of the answer to such a call, which is a sentence if it is refused.
    pub fn native_text(&self, method: &str, message: Value) -> String {
        let headers =
            format!("Content-Type: application/json\r\nAuthorization: Bearer {}\r\n", self.token);
        let (_, body) =
            self.http(&format!("POST /web/api/{method}"), &headers, &message.to_string());
        body
    }

    /// `METHOD?QUERY`, in which `{A}` stands for the id of the song with that title.
    pub fn call(&self, request: &str) -> Value {
        let request = self.with_ids(request);
        let (method, form) = request.split_once('?').unwrap_or((&request, ""));
        let form = format!("f=json&c=test&apiKey={}&{form}", self.key);
        let headers = "Content-Type: application/x-www-form-urlencoded\r\n";
        let (head, body) = self.http(&format!("POST /rest/{method}"), headers, &form);
        assert!(head.starts_with("HTTP/1.1 200"), "{head}");
        serde_json::from_str::<Value>(&body).expect(&body)["subsonic-response"].take()
    }

    /// The content of a successful answer.
    #[track_caller]
    pub fn ok(&self, request: &str) -> Value {
        let answer = self.call(request);
        assert_eq!(answer["status"], "ok", "{request}: {answer}");
        answer
            .as_object()
            .expect("an object")
            .values()
            .find(|it| it.is_object())
            .cloned()
            .unwrap_or_default()
    }

    pub fn error(&self, request: &str) -> Value {
        self.call(request)["error"]["code"].take()
    }

    pub fn with_ids(&self, request: &str) -> String {
        if !request.contains('{') {
            return request.to_owned();
        }
        let songs = list(&self.ok("search3?query=")["song"]);
        songs.iter().fold(request.to_owned(), |request, song| {
            request.replace(&format!("{{{}}}", text(&song["title"])), &text(&song["id"]))
        })
    }
}
