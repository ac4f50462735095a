//! The OpenSubsonic API, as apps use it.

use futures_util::future::join_all;
use serde_json::{Value, json};

use crate::app_library::{SONGS, list, music, names, text};
use crate::calls::{json_of, status, wait};
use crate::cluster::Cluster;
use crate::site::Site;

/// An app with an app password.
#[derive(Clone)]
struct App<'a> {
    cluster: &'a Cluster,
    node: usize,
    /// The account's access token.
    token: String,
    key: String,
}

impl<'a> App<'a> {
    /// The operator's app, once the library is indexed.
    async fn of_operator(site: &'a Site) -> Self {
        let app = Self::new(site, site.operator.clone()).await;
        let done = json!({"scanning": false, "count": SONGS.len()});
        wait("the scan", async || (app.ok("getScanStatus").await == done).then_some(())).await;
        app
    }

    async fn new(site: &'a Site, token: String) -> Self {
        let app = Self { cluster: &site.cluster, node: 1, token, key: String::new() };
        let request = json!({"create": "phone", "request": "one"});
        let made = app.native("AppPasswords/Manage", request).await;
        Self { key: text(&made["password"]), ..app }
    }

    /// A call of Jam's own API by the same person.
    async fn native(&self, method: &str, message: Value) -> Value {
        let request = format!("POST /web/api/{method}");
        let headers = format!("Authorization: Bearer {}\r\n", self.token);
        json_of(&self.cluster.http(self.node, &request, &headers, &message.to_string()).await)
    }

    /// The content of a successful answer to `METHOD?QUERY`.
    async fn ok(&self, request: &str) -> Value {
        let (method, form) = request.split_once('?').unwrap_or((request, ""));
        let post = format!("POST /rest/{method}");
        let headers = "Content-Type: application/x-www-form-urlencoded\r\n";
        let form = format!("f=json&c=test&apiKey={}&{form}", self.key);
        let response = self.cluster.http(self.node, &post, headers, &form).await;
        assert_eq!(status(&response), "200", "{response}");

        let answer = json_of(&response)["subsonic-response"].take();
        assert_eq!(answer["status"], "ok", "{request}: {answer}");
        let mut fields = answer.as_object().expect("an object").values();
        fields.find(|field| field.is_object()).cloned().unwrap_or_default()
    }

    /// The id of the song with this title.
    async fn id(&self, title: &str) -> String {
        let songs = list(&self.ok("search3?query=").await["song"]);
        text(&songs.iter().find(|song| song["title"] == title).expect(title)["id"])
    }
}

#[tokio::test(start_paused = true)]
async fn the_same_rewrite_at_every_node_queues_its_songs_once() {
    let music = music();
    let site = Site::start(3, &[&music.flag()]).await;
    let olga = App::of_operator(&site).await;
    olga.ok(&format!("savePlayQueue?id={}", olga.id("A").await)).await;
    let playlist = format!("room-{}", site.room);
    let mut rewrite = format!("createPlaylist?playlistId={playlist}");
    for title in ["A", "B", "C", "D"] {
        rewrite += &format!("&songId={}", olga.id(title).await);
    }

    let apps = [1, 2, 3].map(|node| App { node, ..olga.clone() });
    join_all(apps.iter().map(|app| app.ok(&rewrite))).await;
    for app in &apps {
        assert_eq!(names(&app.ok(&format!("getPlaylist?id={playlist}")).await["entry"]), "A B C D");
        assert_eq!(names(&app.ok("getPlayQueue").await["entry"]), "A");
        assert_eq!(app.ok("jukeboxControl?action=start").await["playing"], true);
        assert_eq!(app.ok("jukeboxControl?action=stop").await["playing"], false);
    }
}

#[tokio::test(start_paused = true)]
async fn the_jukebox_plays_live_sound_in_place_of_the_song_that_waits() {
    let music = music();
    let site = Site::start(1, &[&music.flag()]).await;
    let olga = App::of_operator(&site).await;
    let song = olga.id("A").await;
    olga.ok(&format!("updatePlaylist?playlistId=room-{}&songIdToAdd={song}", site.room)).await;

    let start =
        json!({"room": site.room.to_string(), "kind": "pipe", "request": "0123456789abcdef"});
    olga.native("Live/Start", start).await;
    for (action, is_playing) in [("status", true), ("stop", false), ("start", true)] {
        let status = olga.ok(&format!("jukeboxControl?action={action}")).await;
        assert_eq!(status["playing"], is_playing, "{action}");
        assert_eq!(status["currentIndex"], -1, "{action}");
    }
}
