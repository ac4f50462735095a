//! Smart playlists through `jam`.

use std::fs;

use serde_json::json;

use super::stage::Stage;
use crate::jam::Jam;

const NSP: &str = "\u{feff}// Short songs\r\n{\"name\": \"Short\", \"all\": [{\"lt\": {\"duration\": 70}}], \"sort\": \"-title\", \"limit\": 1}";

#[tokio::test]
async fn a_smart_playlist_is_made_imported_played_and_exported() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    let made = ann.last("playlist smart Cote artist+is+zoe+ann liked+is+no --order=-length");
    assert_eq!(json!([made["smart"], made["songs"]]), json!([true, 3]));
    ann.all("like deja vu");
    assert_eq!(ann.each("title", "playlist show cote"), ["Harbour", "Intro"]);
    assert_eq!(ann.last("search cote --type playlist")["songs"], 2);
    assert_eq!(ann.refusal("playlist add cote zebra"), "forbidden");
    assert_eq!(ann.refusal("playlist smart Cote mood+is+sad"), "invalid");
    assert_eq!(ann.last("playlist smart cote --any")["rules"]["any"], true);
    assert_eq!(ann.last("playlist smart cote --match-all")["rules"]["any"], false);
    ann.all("playlist smart cote --order=length");
    let id = made["id"].as_str().expect("an id");
    assert_eq!(ann.last(&format!("playlist create Copy {id}"))["songs"], 2);

    ann.all("create Study");
    let first = ann.last("playlist play cote");
    assert_eq!(first["title"], "Intro");
    ann.all("pause");
    ann.all("playlist save Rest");
    assert_eq!(ann.each("title", "playlist show rest"), ["Intro", "Harbour"]);

    fs::write(ann.jam.path("short.NSP"), NSP).expect("a file");
    let imported = ann.each("id", "playlist import short.NSP");
    assert_eq!(ann.each("id", "playlist import short.NSP"), imported);
    assert_eq!(ann.each("title", "playlist show short"), ["Zebra"]);
    fs::write(ann.jam.path("short.NSP"), NSP.replace("duration", "bitrate")).expect("a file");
    let (_, message) = ann.with_words("playlist import short.NSP", Jam::refusal);
    assert!(message.contains(r#""lt": {"bitrate":70}"#), "{message}");

    let export: serde_json::Value = serde_json::from_str(&ann.text("me export")).expect("JSON");
    let lists = export["playlists"].as_array().expect("the playlists");
    let short = lists.iter().find(|list| list["title"] == "Short").expect("the imported one");
    assert_eq!(short["rules"]["rules"][0]["field"], "length");
}
