//! The forms of a request, browsing, search and access.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::app::{App, Home, list, names, text};

#[tokio::test]
async fn an_app_browses_and_searches_what_its_account_may_see() {
    let home = Home::start(1).await;
    let olga = home.olga().await;
    speaks_every_form(&olga);
    reaches_every_song(&olga);
    lists_and_searches(&olga);
    gets_media_without_a_copy(&olga);

    home.music.put("New/1.wav", 9, "TIT2=H|TPE1=Kit|TALB=New");
    olga.ok("startScan");
    olga.scanned(8).await;
    assert_eq!(names(&olga.ok("getAlbumList2?type=newest&size=1")["album"]), "New");
    assert_eq!(names(&olga.ok("search3?query=&songOffset=7")["song"]), "H");
    loses_a_restricted_source(&olga, &home.bob().await);
}

fn speaks_every_form(app: &App) {
    let get = |path: &str| app.http(&format!("GET /rest/{path}&u=Olga&p={}", app.key), "", "");
    let (head, xml) = get("search3.view?query=moth");
    assert!(head.contains("text/xml"), "{head}");
    assert!(xml.contains(r#" title="&lt;Moth&gt; &amp; &quot;Flame&quot;" "#), "{xml}");
    assert!(
        get("getGenres?f=xml").1.contains(r#"<genre songCount="2" albumCount="1">R&amp;B</genre>"#)
    );
    assert!(get("ping.view?f=json").1.contains(r#""status":"ok""#));

    let anonymous = |path: &str| app.http(&format!("GET /rest/{path}"), "", "").1;
    assert!(anonymous("getOpenSubsonicExtensions").contains(r#"name="formPost"><versions>1<"#));
    assert!(anonymous("ping").contains(r#"<error code="10""#));

    for (request, code) in [
        ("getVideos", 70),
        ("no/such.view", 70),
        ("getSong", 10),
        ("getSong?id=song-999", 70),
        ("getAlbum?id={A}", 70),
        ("stream?id=%ff", 70),
        ("getArtists?musicFolderId=9", 70),
        ("getAlbumList2?type=best", 0),
        ("getAlbumList2?type=byYear", 10),
        ("search3?songOffset=-1", 0),
        ("getUser?username=Bob", 50),
        ("ping?u=Olga", 43),
    ] {
        assert_eq!(app.error(request), code, "{request}");
    }
}

/// Also the song without tags, and the album without an artist.
fn reaches_every_song(app: &App) {
    let ids = |songs: &[Value]| songs.iter().map(|it| text(&it["id"])).collect::<BTreeSet<_>>();
    let open = |method: &str, it: &Value| app.ok(&format!("{method}?id={}", text(&it["id"])));
    let top = |all: &Value| -> Vec<Value> {
        list(&all["index"]).iter().flat_map(|it| list(&it["artist"])).collect()
    };
    let page = |offset| {
        list(&app.ok(&format!("search3?query=%22%22&songCount=3&songOffset={offset}"))["song"])
    };
    let all = [0, 3, 6, 9].map(page).concat();
    assert_eq!((all.len(), ids(&all).len()), (7, 7));

    let artists = top(&app.ok("getArtists"));
    assert_eq!(names(&json!(artists)), "Owls [Unknown artist] Various Artists Zoë");
    let albums = artists.iter().flat_map(|it| list(&open("getArtist", it)["album"]));
    let by_tags: Vec<_> = albums.flat_map(|it| list(&open("getAlbum", &it)["song"])).collect();
    assert_eq!(ids(&by_tags), ids(&all));

    let indexes = app.ok("getIndexes?musicFolderId=1");
    let (mut folders, mut by_folder) = (top(&indexes), list(&indexes["child"]));
    while let Some(folder) = folders.pop() {
        for child in list(&open("getMusicDirectory", &folder)["child"]) {
            assert_eq!(child["parent"], folder["id"]);
            if child["isDir"] == true { folders.push(child) } else { by_folder.push(child) }
        }
    }
    assert_eq!((by_folder.len(), ids(&by_folder)), (7, ids(&all)));
}

fn lists_and_searches(app: &App) {
    let album = text(&app.ok("getSong?id={A}")["albumId"]);
    assert_eq!(names(&app.ok(&format!("getAlbum?id={album}"))["song"]), "A B");
    assert_eq!(names(&app.ok(&format!("getMusicDirectory?id={album}"))["child"]), "A B");

    for (request, field, expected) in [
        ("getMusicFolders", "musicFolder", "Music"),
        ("getInternetRadioStations", "internetRadioStation", ""),
        ("getPodcasts", "channel", ""),
        ("getNewestPodcasts", "episode", ""),
        ("getShares", "share", ""),
        ("getNowPlaying", "entry", ""),
        ("getAlbumList2?type=alphabeticalByName&offset=1&size=2", "album", "Mix Night"),
        ("getAlbumList?type=alphabeticalByArtist&size=1", "album", "Night"),
        ("getAlbumList2?type=byYear&fromYear=1980&toYear=2010", "album", "Night Côte"),
        ("getAlbumList2?type=byYear&fromYear=2010&toYear=1980", "album", "Côte Night"),
        ("getAlbumList2?type=byGenre&genre=r%26b", "album", "Côte"),
        ("getAlbumList2?type=random&musicFolderId=0", "album", ""),
        ("getSongsByGenre?genre=Folk&offset=1", "song", "D"),
        ("getRandomSongs?genre=Folk&fromYear=2000", "song", ""),
        ("search3?query=zoe", "artist", "Zoë"),
        ("search2?query=cot*", "album", "Côte"),
        ("search3?query=zoe&songCount=0", "song", ""),
    ] {
        assert_eq!(names(&app.ok(request)[field]), expected, "{request}");
    }

    assert_eq!(list(&app.ok("getRandomSongs?fromYear=1990")["song"]).len(), 4);
    assert_eq!(names(&app.ok("getSimilarSongs2?id={C}&count=1")["song"]), "D");
}

fn gets_media_without_a_copy(app: &App) {
    let ask = |what: &str, headers: &str| {
        app.http(&format!("{}&apiKey={}", app.with_ids(what), app.key), headers, "")
    };
    let (head, part) = ask("GET /rest/stream?id={A}", "Range: bytes=8-11\r\n");
    assert!(head.starts_with("HTTP/1.1 206") && part == "WAVE", "{head}");
    assert!(ask("HEAD /rest/stream?id={A}&maxBitRate=32", "").0.contains("audio/ogg"));
    let length = format!("content-length: {}", app.ok("getSong?id={A}")["size"]);
    assert!(ask("HEAD /rest/download?id={A}", "").0.contains(&length));
    assert!(ask("HEAD /rest/getCoverArt?id={A}&size=64", "").0.contains("content-type: image/"));
    assert_eq!(app.error("getCoverArt?id={C}"), 70);
    let lyrics = app.ok("getLyricsBySongId?id={A}");
    assert_eq!(lyrics["structuredLyrics"][0]["line"][0], json!({"start": 1500, "value": "one"}));
    assert_eq!(app.ok("getLyrics?artist=Zoe&title=a")["value"], "one\ntwo & three");
    assert_eq!(app.ok("getLyricsBySongId?id={C}")["structuredLyrics"], json!([]));
    assert_eq!(app.native("Sources/Status", json!({}))["copied"], 0);
}

fn loses_a_restricted_source(olga: &App, bob: &App) {
    let song = bob.ok("getSong?id={A}");
    bob.ok("savePlayQueue?id={A}");
    assert_eq!(bob.error("startScan"), 50);

    olga.native("Library/Configure", json!({"source": "Music", "restricted": true}));
    for (field, methods) in [
        (
            "id",
            "getSong stream download getCoverArt getLyricsBySongId getSimilarSongs star scrobble createBookmark",
        ),
        ("albumId", "getAlbum getMusicDirectory getCoverArt"),
        ("artistId", "getArtist getArtistInfo2"),
        ("parent", "getMusicDirectory"),
    ] {
        for method in methods.split(' ') {
            assert_eq!(bob.error(&format!("{method}?id={}", text(&song[field]))), 70, "{method}");
        }
    }

    for request in [
        "search3",
        "search3?query=zoe",
        "getArtists",
        "getIndexes",
        "getRandomSongs",
        "getPlayQueue",
    ] {
        assert!(!bob.ok(request).to_string().contains("Zoë"), "{request}");
    }

    assert_eq!(olga.ok("getSong?id={A}"), song);
}

#[tokio::test]
async fn album_artists_are_listed_without_their_article_and_guests_are_not() {
    let home = Home::start(1).await;
    let app = home.olga().await;
    let tags = "TIT2=H|TPE1=The Larks feat. Bo; Owls|TPE2=The Larks|TALB=Dawn|TDRC=1970";
    home.music.write("The Larks/Dawn/1.wav", &crate::music::song(8, 90, tags));
    app.ok("startScan");
    app.scanned(8).await;
    for method in ["getArtists", "getIndexes"] {
        let all = app.ok(method);
        let first = json!([all["index"][0]["name"], names(&all["index"][0]["artist"])]);
        assert_eq!(first, json!(["L", "The Larks"]), "{method}");
        assert!(text(&all["ignoredArticles"]).contains("The"));
    }
    let artists = list(&app.ok("getSong?id={H}")["artists"]);
    let albums = artists
        .iter()
        .map(|it| names(&app.ok(&format!("getArtist?id={}", text(&it["id"])))["album"]));
    assert_eq!(albums.collect::<Vec<_>>(), ["Dawn", "Dawn", "Night Dawn Mix"]);
}
