use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::json;

use super::*;
use crate::lists::{self, Wanted};

const PLAYLISTS: &str = r#"{"playlists": [
  {"name": "Sea", "lastModifiedDate": "2024-05-06", "description": null, "items": [
    {"track": {"trackName": "Ebb", "artistName": "Elm", "albumName": "Tide"}, "episode": null, "localTrack": null},
    {"track": null, "episode": {"episodeName": "Talk", "showName": "Shore"}, "localTrack": null},
    {"track": null, "episode": null, "localTrack": {"uri": "spotify:local:Zo%C3%AB+Ann::A%3A+B%2BC:61"}}]},
  {"name": "Empty", "items": []}]}"#;

const LIBRARY: &str = r#"{"tracks": [{"artist": "Elm", "album": "Tide", "track": "Ebb"}],
  "albums": [{"artist": "Elm", "album": "Tide"}], "artists": [{"name": "Kit"}], "shows": [],
  "bannedTracks": [{"artist": "Elm", "album": "Tide", "track": "Flood"}], "other": ["spotify:local:::Memo:5"]}"#;

/// Each list as "title: artist/song/length, ...".
fn describe(parsed: &Lists) -> Vec<String> {
    let song = |index: &usize| {
        let song = &parsed.songs[*index];
        format!("{}/{}/{}", song.artist, song.title, song.length_ms)
    };
    let songs = |list: &lists::List| Vec::from_iter(list.songs.iter().map(song)).join(", ");
    parsed.lists.iter().map(|list| format!("{}: {}", list.title, songs(list))).collect()
}

fn marked(marks: &Export) -> Vec<String> {
    marks.marked.iter().map(|mark| format!("{} {}", mark.subject.kind(), mark.title)).collect()
}

#[test]
fn spotify_playlists_have_tracks_and_local_files_but_no_episodes() {
    for (name, text) in [("Playlist1.json", PLAYLISTS), ("a.txt", &format!("\u{feff}{PLAYLISTS}"))]
    {
        let parsed = lists::parse(Path::new(name), text, Wanted::All).expect("lists");
        assert_eq!(describe(&parsed), ["Sea: Elm/Ebb/0, Zoë Ann/A: B+C/61000"]);
    }
}

#[test]
fn a_spotify_library_has_likes_albums_and_artists() {
    let Collection { lists, marks } = parse(LIBRARY).expect("a library");
    assert_eq!(describe(&lists), ["Liked songs: Elm/Ebb/0, /Memo/5000"]);
    assert!(lists.lists[0].is_likes);
    assert_eq!(marked(&marks), ["song Ebb", "song Memo", "album Tide", "artist Kit"]);
    assert!(marks.is_partial, "another account's file must remove nothing");
}

#[test]
fn an_export_of_jam_leaves_out_placeholders_and_the_playlists_of_others() {
    let ebb = json!({"type": "song", "id": "song-1", "title": "Ebb", "added_unix": 7, "rating": 4});
    let hidden = json!({"type": "song", "title": "Unavailable song", "state": "restricted"});
    let playlist =
        |title: &str, role: &str| json!({"title": title, "role": role, "entries": [ebb]});
    let document = json!({
        "person": "", "playlists": [playlist("Mine", "owner"), playlist("Theirs", "editor")],
        "likes": [ebb], "ratings": [ebb, hidden], "follows": [{"type": "person", "title": "Bo"}],
    });

    let Collection { lists, marks } = parse(&document.to_string()).expect("an export");
    assert_eq!(describe(&lists), ["Mine: /Ebb/0", "Liked songs: /Ebb/0"]);
    assert_eq!(lists.lists[1].added_unix, [7]);
    assert_eq!(marked(&marks), ["song Ebb"]);
    assert_eq!([marks.marked[0].record.starred_unix, marks.marked[0].record.rating.into()], [7, 4]);
    assert!(marks.is_partial);
}

#[test]
fn other_json_is_refused_under_any_name() {
    for (text, reason) in [
        ("[\n{\n\"title\": \"Ebb\"\n}\n]", "no export that Jam reads"),
        ("{\n\"track\": {\n\"name\": \"Ebb\"\n}\n}", "no export that Jam reads"),
        (r#"{"tracks": [{"title": "Ebb"}]}"#, "no export that Jam reads"),
        (
            r#"{"playlists": [{"name": "Sea", "items": [{"title": "Ebb"}]}]}"#,
            "no export that Jam reads",
        ),
        ("{\"title\": \"Ebb\"}\n{\"title\": \"Flood\"}", "not valid JSON at line 2"),
        (&PLAYLISTS[..200], "incomplete"),
    ] {
        for name in ["a.json", "a.csv", "a.m3u"] {
            let refusal = lists::parse(Path::new(name), text, Wanted::All).err();
            assert!(
                refusal.as_ref().is_some_and(|why| why.english.contains(reason)),
                "{text}: {refusal:?}"
            );
        }
    }
}

#[test]
fn a_list_that_begins_with_a_bracket_is_no_json() {
    for text in
        ["[playlist]\nFile1=a.mp3", "[2020] Tide/01.mp3", "{demo}/01.mp3", "[1]\nTitle\nEbb"]
    {
        assert!(!detect(Path::new("list.txt"), text), "{text}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_name_of_a_local_file_is_read_back(title in "[a-zé青:+%&]{1,9}( [a-z]{1,9})?") {
        let encoded = percent_encoding::utf8_percent_encode(&title, percent_encoding::NON_ALPHANUMERIC);
        let uri = format!("spotify:local:::{}:5", encoded.to_string().replace("%20", "+"));
        let parsed = parse(&json!({"tracks": [], "other": [uri]}).to_string()).expect("a library");
        prop_assert_eq!(&parsed.lists.songs[0].title, &title);
    }

    #[test]
    fn a_damaged_export_is_never_read_as_a_table(at in 2..PLAYLISTS.len(), noise in ".{0,4}") {
        let text = [&PLAYLISTS[..at], noise.as_str(), &PLAYLISTS[at + 1..]].concat();
        match lists::parse(Path::new("a.csv"), &text, Wanted::All) {
            Ok(parsed) => prop_assert!(parsed.songs.len() <= 2),
            Err(why) => prop_assert!(why.english.contains("JSON"), "{}", why),
        }
    }
}
