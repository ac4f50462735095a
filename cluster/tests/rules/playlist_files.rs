//! The web app's imports and exports give the same results as those of `jam`.

use std::fs;

use jam_proto::people::Purpose;
use jam_proto::rules::Role;
use serde_json::{Value, json};

use crate::calls::{json_of, status};
use crate::jam::{Jam, text};
use crate::mp3::write_song;
use crate::site::Site;
use crate::stage::Stage;

const TABLE: &str = "\u{feff}Track Name;Artist Name(s);Duration (ms)\r\n\
    Déjà vu;Zoë Ann;100000\r\nNowhere;Nobody;1000\r\nMoth & Flame;The Owls;200000\r\n";

const ITUNES: &str = "<plist><dict><key>Tracks</key><dict>\
    <key>1</key><dict><key>Track ID</key><integer>1</integer>\
    <key>Name</key><string>Harbour</string><key>Artist</key><string>Zoë Ann</string>\
    <key>Album</key><string>Côte</string><key>Album Loved</key><true/>\
    <key>Rating</key><integer>80</integer></dict>\
    <key>2</key><dict><key>Track ID</key><integer>2</integer>\
    <key>Name</key><string>Nowhere</string><key>Loved</key><true/></dict>\
    </dict></dict></plist>";

/// The response to Ann's file.
async fn send(stage: &Stage, name: &str, content: &str) -> String {
    let header = format!("jam-file-name: {name}\r\n");
    stage.cluster.http(1, "POST /web/import?user=ann", &header, content).await
}

async fn preview(stage: &Stage, name: &str, content: &str) -> Value {
    json_of(&send(stage, name, content).await)
}

/// The id of each song of a preview, which is empty if it was not found.
fn found_ids(preview: &Value) -> Vec<&str> {
    let songs = preview["songs"].as_array().expect("songs");
    songs.iter().map(|song| song["found"]["id"].as_str().unwrap_or("")).collect()
}

fn write(person: &Jam, name: &str, content: &str) {
    fs::write(person.path(name), content).expect("a file");
}

#[tokio::test(start_paused = true)]
async fn a_preview_saves_nothing_and_finds_what_the_terminal_imports() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    let first = preview(&stage, "mix.csv", TABLE).await;
    let list = json!({"name": "mix", "songs": [0, 1, 2], "earlier": null, "has_namesake": false});
    assert_eq!(first["lists"], json!([list]));
    assert_eq!(first["songs"][1]["listed"]["title"], "Nowhere");
    assert!(ann.rows("playlist list").await.is_empty());

    write(&ann, "mix.csv", TABLE);
    ann.all(&["playlist import ~/mix.csv"]).await;
    let saved = ann.column("id", "playlist show mix").await;
    assert_eq!(found_ids(&first), [saved[0].as_str(), "", saved[1].as_str()]);

    let longer = preview(&stage, "mix.csv", &format!("{TABLE}Zebra;Kit;60000\r\n")).await;
    let playlist = ann.row("playlist list").await;
    let earlier = json!({"id": text(&playlist, "id"), "add": [found_ids(&longer)[3]]});
    assert_eq!(longer["lists"][0]["earlier"], earlier);
    assert_eq!(longer["lists"][0]["has_namesake"], true);
}

#[tokio::test(start_paused = true)]
async fn a_bare_file_name_is_found_by_the_folder_of_its_list() {
    let stage = Stage::start(&[]).await;
    assert_eq!(found_ids(&preview(&stage, "all.m3u", "01 Intro.mp3").await), [""]);

    let in_folder = preview(&stage, "The%20Owls%2FNight%2Fall.m3u", "01 Intro.mp3").await;
    assert_eq!(in_folder["songs"][0]["found"]["artist"], "The Owls");
    assert_eq!(in_folder["lists"][0]["name"], "all");
}

#[tokio::test(start_paused = true)]
async fn a_smart_playlist_is_counted_and_replaces_the_one_of_its_name() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    let intros = r#"{"name": "Starts", "all": [{"is": {"title": "Intro"}}]}"#;
    let first = preview(&stage, "a.nsp", intros).await;
    assert_eq!(first["smart"]["songs"], 2);
    assert_eq!(first["smart"]["request"]["playlist"], "");

    write(&ann, "a.nsp", intros);
    let saved = ann.row("playlist import ~/a.nsp").await;
    assert_eq!(first["smart"]["request"]["rules"], saved["rules"]);

    let second = preview(&stage, "a.nsp", &intros.replace("Intro", "Zebra")).await;
    assert_eq!(second["smart"]["songs"], 1);
    assert_eq!(second["smart"]["request"]["playlist"], saved["id"]);
}

#[tokio::test(start_paused = true)]
async fn an_itunes_library_without_playlists_brings_its_ratings() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    let ratings = &preview(&stage, "Library.xml", ITUNES).await["ratings"];
    assert_eq!(ratings["records"][0]["rating"], 4);
    assert_eq!(ratings["records"][1]["starred"], true);
    assert_eq!(ratings["missing"], json!([{"kind": "song", "title": "Nowhere", "artist": ""}]));
    assert_eq!(ratings["replaces"], false);

    write(&ann, "Library.xml", ITUNES);
    let summary = ann.rows("import ~/Library.xml").await.pop().expect("a summary");
    assert_eq!(summary["found"], 2);
    assert_eq!(preview(&stage, "Library.xml", ITUNES).await["ratings"]["replaces"], true);
}

#[tokio::test(start_paused = true)]
async fn an_export_is_that_of_the_terminal_and_keeps_private_playlists_private() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    let playlist = ann.row("playlist create Stripes zebra").await;
    let export = async |user: &str| {
        let request = json!({"playlist": playlist["id"], "user": user});
        stage.cluster.http(1, "POST /web/export", "", &request.to_string()).await
    };

    let printed = ann.text("playlist export Stripes").await;
    let exported = json_of(&export("ann").await);
    assert_eq!(text(&exported, "text").trim_end(), printed.trim_end());
    assert_eq!(status(&export("bob").await), "404");
}

#[tokio::test(start_paused = true)]
async fn an_export_places_each_source_and_names_the_missing_songs() {
    let usb = tempfile::tempdir().expect("a folder");
    let stage = Stage::start(&[&format!("--music=usb={}", usb.path().display())]).await;
    let ann = stage.person("ann");
    write_song(&usb.path().join("Sap.mp3"), &[("TIT2", "Sap"), ("TPE1", "Elm")], 10);
    write(&ann, "mix.csv", "Title,Artist\nZebra,Kit\nSap,Elm\nHarbour,Zoë Ann\n");
    ann.all(&["library scan --wait", "playlist import ~/mix.csv"]).await;
    fs::remove_file(stage.file("Zoë Ann/Côte/03 Harbour.mp3")).expect("a song");
    ann.all(&["library scan --wait"]).await;

    let one = ann.run("playlist export mix --prefix /sd/Music").await;
    assert!(one.stdout.contains("/sd/Music/#1.mp3\n") && one.stdout.contains("/web/sound/song-"));
    assert!(one.stderr.contains("'usb'") && one.stderr.contains("Zoë Ann - Harbour"), "{one:?}");

    let both = "playlist export mix --prefix /sd/a --prefix usb=/sd/b";
    assert_eq!(ann.column("location", both).await, ["/sd/a/#1.mp3", "/sd/b/Sap.mp3"]);
    ann.expect_shown("playlist export mix --prefix ~/", "lacks 1 song").await;
    assert!(!ann.typed("playlist export mix --prefix ..").await.contains("lacks"));
    ann.expect_shown("playlist export mix --prefix ubs=/sd", "no source 'ubs'").await;

    let playlist = ann.row("playlist list").await;
    let export = async |mut request: Value| {
        request["playlist"] = playlist["id"].clone();
        request["user"] = "ann".into();
        json_of(&stage.cluster.http(1, "POST /web/export", "", &request.to_string()).await)
    };
    let first = export(json!({"prefix": "/sd/Music"})).await;
    assert_eq!(first["unplaced_sources"], json!(["usb"]));
    assert_eq!(first["left_out_names"], json!(["Zoë Ann - Harbour"]));
    let second = export(json!({"folders": {"Music": "/sd/a", "usb": "/sd/b"}})).await;
    assert_eq!(text(&second, "text").trim_end(), ann.text(both).await.trim_end());
}

#[tokio::test(start_paused = true)]
async fn a_file_that_is_no_list_is_refused_with_the_reason() {
    let stage = Stage::start(&[]).await;
    for (name, content, reason) in [
        ("empty.m3u", "#EXTM3U", "it lists no songs"),
        ("notes.txt", "milk\neggs", "it has no header row"),
        ("book.xlsx", "PK\x03\x04\0\0sheet", "save a workbook as CSV"),
        ("all.zip", "PK\x03\x04\0\0lists", "unpack it"),
        ("history.txt", "[{\n\"track\": \"Ebb\"\n}]", "it is JSON, but no export"),
        ("a.nsp", "{", "it is not JSON"),
    ] {
        let response = send(&stage, name, content).await;
        assert_eq!(status(&response), "400", "{response}");
        assert!(response.contains(reason), "{response}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_guest_and_a_stranger_may_not_import() {
    let site = Site::start(1, &[]).await;
    let guest = site.invite("Gus", Purpose::Room(site.room.clone(), Role::Guest)).await;
    let login = format!("Authorization: Bearer {guest}\r\n");

    for (header, expected) in [(login.as_str(), "403"), ("", "401")] {
        let response = site.cluster.http(1, "POST /web/import", header, "").await;
        assert_eq!(status(&response), expected, "{response}");
    }
}
