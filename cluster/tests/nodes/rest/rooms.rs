//! An app as the remote of a room.

use jam_proto::command::Command;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::rules::{Access, Role, Setting, Switch};
use serde_json::{Value, json};

use super::app::{App, Home, names};

impl Home {
    async fn send(&self, command: Command) {
        assert_eq!(self.site.send(&self.site.operator, &self.site.room, command).await, Ok(()));
    }

    async fn admit_guests(&self) {
        self.send(Command::Configure(Setting::Access(Access::Listed))).await;
        self.send(Command::Configure(Setting::Visitors(Role::Guest))).await;
    }

    fn queue(&self, app: &App) -> String {
        names(&app.ok(&format!("getPlaylist?id=room-{}", self.site.room))["entry"])
    }

    fn edit(&self, verb: &str, rest: &str) -> String {
        format!("{verb}Playlist?playlistId=room-{}&{rest}", self.site.room)
    }
}

/// One parameter for each of these one-letter titles.
fn songs(name: &str, titles: &str) -> String {
    titles.chars().map(|title| format!("{name}={{{title}}}")).collect::<Vec<_>>().join("&")
}

fn jukebox(app: &App, action: &str) -> Value {
    app.ok(&format!("jukeboxControl?action={action}"))
}

#[tokio::test]
async fn a_rewritten_playlist_neither_wipes_nor_doubles_the_queue() {
    let home = Home::start(1).await;
    let (olga, bob) = (home.olga().await, home.bob().await);
    let add = |titles: &str| home.edit("update", &songs("songIdToAdd", titles));
    home.send(Command::Configure(Setting::Access(Access::Private))).await;
    assert_eq!(names(&bob.ok("getPlaylists")["playlist"]), "");
    assert_eq!(bob.error(&add("A")), 70);
    home.admit_guests().await;
    assert_eq!(names(&bob.ok("getPlaylists")["playlist"]), "Jam: Kitchen");
    olga.ok(&add("AB"));
    bob.ok(&add("C"));
    home.send(Command::Skip { entry: EntryId(1) }).await;

    let remove_all = "songIndexToRemove=0&songIndexToRemove=1&songIndexToRemove=2";
    for request in [
        home.edit("create", &songs("songId", "ABD")),
        home.edit("create", &songs("songId", "DCBADCBA")),
        home.edit("create", ""),
        home.edit("update", remove_all),
        add("ABCD"),
        add("D"),
        format!("{}&{remove_all}", add("A")),
    ] {
        olga.ok(&request);
        assert_eq!(home.queue(&olga), "B C D", "{request}");
    }
    assert_eq!(olga.error(&home.edit("update", "songIndexToRemove=1")), 50);
    assert_eq!(olga.error(&format!("deletePlaylist?id=room-{}", home.site.room)), 50);
    home.send(Command::Configure(Setting::Switch(Switch::GuestsAdd, false))).await;
    assert_eq!(bob.error(&add("E")), 50);
    olga.ok(&add("A"));
    assert_eq!(home.queue(&bob), "B C D A");
}

#[tokio::test]
async fn the_jukebox_drives_the_current_room_under_its_rules() {
    let home = Home::start(1).await;
    let (olga, bob) = (home.olga().await, home.bob().await);
    home.admit_guests().await;

    assert_eq!(bob.error("jukeboxControl?action=status"), 70);
    assert_eq!(jukebox(&olga, "status")["currentIndex"], -1);

    jukebox(&olga, &format!("set&{}", songs("id", "ABC")));
    bob.ok(&home.edit("update", "songIdToAdd={G}"));
    for action in ["start", "clear", "skip&index=1", "remove&index=1", "shuffle"] {
        assert_eq!(bob.error(&format!("jukeboxControl?action={action}")), 50, "{action}");
    }

    let set = format!("set&{}", songs("id", "ADC"));
    for (action, queue, index, is_playing) in [
        ("start", "A B C G", 0, true),
        (set.as_str(), "A D C G", 0, true),
        ("skip&index=1", "D C G", 1, true),
        (set.as_str(), "D C G", 1, true),
        ("stop", "D C G", 1, false),
        ("add&id={E}", "D C G E", 1, false),
        ("remove&index=2", "D G E", 1, false),
        ("skip&index=0", "A D G E", 0, true),
        ("skip&index=3", "E D G", 3, true),
        ("clear", "E", 0, true),
    ] {
        let status = jukebox(&olga, action);
        let seen = json!([home.queue(&olga), status["currentIndex"], status["playing"]]);
        assert_eq!(seen, json!([queue, index, is_playing]), "{action}");
    }

    assert!(jukebox(&olga, "skip&index=0&offset=30")["position"].as_u64() >= Some(30));
    assert_eq!(names(&jukebox(&olga, "get")["entry"]), "E");
    assert_eq!(olga.error("jukeboxControl?action=skip&index=1"), 0);

    // The room in which she listens comes first.
    let other = RoomCode::from_random(2);
    home.site.create(&other).await;
    let speaker = json!({"speaker": "00000000000000aa", "room": other.to_string(), "sounds": true, "volume": 80});
    olga.native("Speakers/Attach", speaker);
    let status = jukebox(&olga, "setGain&gain=0.25");
    assert_eq!(json!([status["gain"], status["currentIndex"]]), json!([0.25, -1]));
}
