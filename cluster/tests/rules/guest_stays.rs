//! What a guest may fetch, and for how long.

use serde_json::{Value, json};

use crate::calls::{json_of, status, wait};
use crate::jam::{Jam, text};
use crate::stage::Stage;

const MINUTE_SECS: i64 = 60;
const DAY_SECS: i64 = 24 * 3600;

/// Ann's party, whose guests may search her library.
struct Party {
    stage: Stage,
    ann: Jam,
}

/// A guest in the web app.
struct Page {
    cookie: String,
    login: Value,
}

impl Party {
    async fn start() -> Self {
        let stage = Stage::start(&[]).await;
        let ann = stage.person("ann");
        ann.claim(&stage.cluster).await;
        ann.done("create Kitchen").await;
        ann.done("room guests-search on").await;
        Self { stage, ann }
    }

    async fn link(&self) -> String {
        text(&self.ann.done("invite").await, "link").to_owned()
    }

    fn pass(&self, secs: i64) {
        self.stage.cluster.set_date((self.stage.cluster.date() + secs) as u64);
    }

    /// Asks `/web/session`, and keeps what a browser keeps.
    async fn session(&self, page: &mut Page, request: Value) -> Value {
        let headers = format!("Cookie: {}\r\n", page.cookie);
        let body = request.to_string();
        let response = self.stage.cluster.http(1, "POST /web/session", &headers, &body).await;
        assert_eq!(status(&response), "200", "{response}");

        if let Some(cookie) = response.lines().find_map(|line| line.strip_prefix("set-cookie: ")) {
            page.cookie = cookie.split(';').next().expect("a cookie").to_owned();
        }
        let answer = json_of(&response);
        if !answer["login"].is_null() {
            page.login = answer["login"].clone();
        }
        answer
    }

    async fn enter(&self, page: &mut Page) {
        let link = self.link().await;
        let (_, invite) = link.split_once('#').expect("a secret");
        let attempt = invite.repeat(2);
        let request =
            json!({"action": "enter", "name": "Sam", "invite": invite, "attempt": attempt});
        self.session(page, request).await;
    }

    async fn new_guest(&self) -> Page {
        let mut page = Page { cookie: "none=0".to_owned(), login: Value::Null };
        self.enter(&mut page).await;
        page
    }

    async fn resume(&self, page: &mut Page) -> Value {
        self.session(page, json!({"action": "resume", "salt": "a".repeat(64)})).await
    }

    /// The code of the error with which a song's sound is refused.
    async fn refusal_of(&self, page: &Page, song: &str) -> Option<String> {
        let headers = format!("Authorization: Bearer {}\r\n", text(&page.login, "access_token"));
        let request = format!("GET /web/sound/{song}");
        let response = self.stage.cluster.http(1, &request, &headers, "").await;
        if status(&response) == "200" {
            return None;
        }

        let code = response.lines().find_map(|line| line.strip_prefix("jam-error: "));
        Some(code.expect(&response).to_owned())
    }
}

#[tokio::test(start_paused = true)]
async fn a_guest_fetches_a_song_of_the_library_only_once_their_room_has_it() {
    let party = Party::start().await;
    let sam = party.new_guest().await;
    let songs = party.ann.column("id", "songs").await;
    for song in &songs {
        assert_eq!(party.refusal_of(&sam, song).await.as_deref(), Some("forbidden"), "{song}");
    }

    party.ann.done(&format!("add --item {}", songs[0])).await;
    wait("the song", async || party.refusal_of(&sam, &songs[0]).await.is_none().then_some(()))
        .await;
    assert_eq!(party.refusal_of(&sam, &songs[1]).await.as_deref(), Some("forbidden"));
}

#[tokio::test(start_paused = true)]
async fn a_fresh_token_ends_a_day_after_the_last_song_and_a_link_brings_the_guest_back() {
    let party = Party::start().await;
    let mut sam = party.new_guest().await;
    let person = sam.login["person"].clone();
    party.ann.done("last-song").await;

    party.pass(DAY_SECS - 4 * MINUTE_SECS);
    assert_eq!(party.resume(&mut sam).await["login"]["person"], person);
    party.pass(5 * MINUTE_SECS);
    assert_eq!(party.refusal_of(&sam, "song-1").await.as_deref(), Some("invite_void"));
    assert_eq!(party.resume(&mut sam).await["lapsed"], true);

    party.enter(&mut sam).await;
    assert_eq!(party.resume(&mut sam).await["login"]["person"], person);
}

#[tokio::test(start_paused = true)]
async fn a_page_that_only_renews_its_token_is_not_away() {
    let party = Party::start().await;
    let mut sam = party.new_guest().await;

    party.pass(DAY_SECS / 2);
    let renewal = json!({"action": "renew", "renewal": sam.login["renewal"]});
    party.session(&mut sam, renewal).await;

    party.pass(DAY_SECS - 10 * MINUTE_SECS);
    assert!(party.resume(&mut sam).await["login"].is_object());
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn a_player_ends_with_its_stay_and_the_same_guest_joins_again() {
    let party = Party::start().await;
    let sam = party.stage.person("sam");
    let player = sam.listen(&party.link().await);
    wait("a listener", async || party.ann.done("status").await["listeners"].get(0).map(drop)).await;
    let person = sam.row("whoami").await["person"].clone();

    party.pass(2 * DAY_SECS);
    assert_ne!(player.wait().await, 0);
    assert_eq!(sam.refusal("songs").await.0, "invite_void");

    sam.text(&format!("join {} --headless --output none --for 0.1", party.link().await)).await;
    assert_eq!(sam.row("whoami").await["person"], person);
}
