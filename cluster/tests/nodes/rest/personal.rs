//! Playlists, stars, plays, bookmarks and the saved queue.

use jam_proto::wire::v1::MeRequest;
use jam_proto::wire::v1::accounts_client::AccountsClient;
use serde_json::json;

use super::app::{App, Home, list, names, text};

#[tokio::test]
async fn data_that_an_app_stores_belongs_to_the_account() {
    let home = Home::start(1).await;
    let (olga, bob) = (home.olga().await, home.bob().await);
    edits_playlists(&olga, &bob);
    stars_and_scrobbles(&olga, &bob);
    rates_and_imports(&olga, &bob);
    edits_stations(&olga, &bob);

    olga.ok("createBookmark?id={C}&position=12000&comment=here");
    let mark = olga.ok("getBookmarks")["bookmark"][0].take();
    assert_eq!(
        json!([mark["position"], mark["comment"], mark["entry"]["title"]]),
        json!([12000, "here", "C"])
    );
    assert_eq!(bob.ok("getBookmarks")["bookmark"], json!([]));
    olga.ok("deleteBookmark?id={C}");
    assert_eq!(olga.ok("getBookmarks")["bookmark"], json!([]));

    olga.ok("savePlayQueueByIndex?id={A}&id=song-999&id={B}&id={A}&currentIndex=3&position=1500");
    assert_eq!(olga.error("savePlayQueueByIndex?id={A}&currentIndex=1"), 10);
    let queue = olga.ok("getPlayQueueByIndex");
    assert_eq!(
        json!([names(&queue["entry"]), queue["currentIndex"], queue["position"]]),
        json!(["A B A", 2, 1500])
    );
    assert_eq!(olga.ok("getPlayQueue")["current"], olga.with_ids("{A}"));
    assert_eq!(names(&bob.ok("getPlayQueue")["entry"]), "");
    let export = MeRequest { with_rooms: true, ..MeRequest::default() };
    let export =
        AccountsClient::new(home.site.at(1, &olga.token)).me(export).await.expect("an export");
    assert_eq!(export.into_inner().play_queue.expect("the queue").position_ms, 1500);
    olga.ok("savePlayQueue");
    assert_eq!(names(&olga.ok("getPlayQueue")["entry"]), "");
}

fn edits_playlists(olga: &App, bob: &App) {
    let id = text(&olga.ok("createPlaylist?name=Road&songId={A}&songId={B}&songId={A}")["id"]);
    let update = |rest: &str| format!("updatePlaylist?playlistId={id}&{rest}");
    let show = format!("getPlaylist?id={id}");
    assert_eq!(bob.error(&show), 70);
    olga.ok(&update("songIndexToRemove=0&songIndexToRemove=1&songIdToAdd={C}&public=true"));
    assert_eq!(olga.error(&update("songIndexToRemove=0&songIdToAdd=song-999")), 70);
    assert_eq!(olga.error(&update("songIndexToRemove=2")), 0);
    assert_eq!(bob.error(&update("songIdToAdd={D}")), 50);
    assert_eq!(names(&bob.ok(&show)["entry"]), "A C");

    olga.native("Playlists/Change", json!({"playlist": id, "add_editors": ["Bob"]}));
    bob.ok(&update("name=Road&comment=&public=true&songIdToAdd={D}"));
    let rewritten =
        olga.ok(&format!("createPlaylist?playlistId={id}&songId={{D}}&songId={{E}}&songId={{A}}"));
    assert_eq!(names(&rewritten["entry"]), "D E A");
    assert_eq!(
        olga.native("Playlists/Show", json!({"playlist": id}))["entries"][0]["added_by"],
        "Bob"
    );
    olga.ok(&format!("deletePlaylist?id={id}"));
    assert_eq!(olga.error(&show), 70);
}

fn stars_and_scrobbles(olga: &App, bob: &App) {
    let song = olga.ok("getSong?id={A}");
    let ids =
        format!("id={{B}}&albumId={}&artistId={}", text(&song["albumId"]), text(&song["artistId"]));
    let starred =
        |app: &App| ["song", "album", "artist"].map(|kind| names(&app.ok("getStarred2")[kind]));
    olga.ok(&format!("star?{ids}"));
    assert_eq!(starred(olga), ["B", "Côte", "Zoë"]);
    assert_eq!(starred(bob), ["", "", ""]);
    assert!(olga.ok("getSong?id={B}")["starred"].is_string());
    assert_eq!(names(&olga.native("Playlists/Likes", json!({}))["rows"]), "B");
    olga.ok(&format!("unstar?{ids}"));
    assert_eq!(starred(olga), ["", "", ""]);

    olga.ok("scrobble?id={A}&submission=false");
    for _ in 0..3 {
        olga.ok("scrobble?id={C}");
    }
    assert_eq!(olga.ok("getSong?id={C}")["playCount"], 1);
    assert_eq!(names(&olga.ok("getAlbumList2?type=frequent")["album"]), "Night");
    assert_eq!(names(&olga.ok("getTopSongs?artist=Owls")["song"]), "C");
    assert_eq!(names(&bob.ok("getAlbumList2?type=recent")["album"]), "");
}

/// Olga has played C once.
fn rates_and_imports(olga: &App, bob: &App) {
    let song = olga.ok("getSong?id={A}");
    for (method, id) in [("getSong", "id"), ("getAlbum", "albumId"), ("getArtist", "artistId")] {
        let id = text(&song[id]);
        let rating = |app: &App| app.ok(&format!("{method}?id={id}"))["userRating"].as_u64();
        for stars in [5, 0, 3] {
            olga.ok(&format!("setRating?id={id}&rating={stars}"));
            assert_eq!([olga, bob].map(rating), [(stars > 0).then_some(stars), None]);
        }
    }
    assert_eq!(names(&olga.ok("getAlbumList2?type=highest")["album"]), "Côte");
    for (query, code) in [("id={A}", 10), ("id={A}&rating=6", 0), ("id=song-999&rating=1", 70)] {
        assert_eq!(olga.error(&format!("setRating?{query}")), code, "{query}");
    }

    olga.ok("star?id={E}");
    for run in [1, 2] {
        for (batch, (id, unix)) in [("{C}", 60), ("{D}", 120)].into_iter().enumerate() {
            let record = json!({"id": olga.with_ids(id), "starred": true, "starred_unix": unix, "plays": 40});
            let import =
                json!({"run": run, "batch": batch, "last": batch == 1, "records": [record]});
            assert_eq!(olga.native("Ratings/Import", import), json!({"unknown": 0}));
        }
    }

    let starred = olga.ok("getStarred2")["song"].take();
    assert_eq!(
        json!([names(&starred), starred[2]["playCount"], starred[2]["starred"]]),
        json!(["E D C", 41, "1970-01-01T00:01:00.000Z"])
    );
    assert_eq!(olga.native("Plays/Stats", json!({}))["plays"], 1);

    let (mut export, mut cursor) = (String::new(), String::new());
    while export.is_empty() || !cursor.is_empty() {
        let part = olga.native("DataExport/Read", json!({"cursor": cursor}));
        export += &text(&part["text"]);
        cursor = text(&part["next"]);
    }

    let export: serde_json::Value = serde_json::from_str(&export).expect("JSON");
    let mut rows = list(&export["ratings"]);
    rows.sort_by_key(|row| text(&row["title"]));
    assert_eq!(names(&json!(rows)), "A C Côte D Zoë");
    assert_eq!(json!([rows[0]["rating"], rows[1]["imported"]["plays"]]), json!([3, 40]));
}

fn edits_stations(olga: &App, bob: &App) {
    let listed = |app: &App| app.ok("getInternetRadioStations")["internetRadioStation"].take();
    let create = "createInternetRadioStation?streamUrl=http://radio.example/1&homepageUrl=home";
    olga.ok(&format!("{create}&name=Jazz"));
    assert_eq!(olga.error(&format!("{create}&name=Other")), 0);
    let url = "http://radio.example/1";
    let jazz = json!({"id": "station-1", "name": "Jazz", "streamUrl": url, "homePageUrl": "home"});
    assert_eq!(listed(olga), json!([jazz]));
    olga.ok("updateInternetRadioStation?id=station-1&name=Dub&streamUrl=http://radio.example/2");
    let own = olga.native("Stations/List", json!({}))["stations"][0].take();
    assert_eq!(json!([own["name"], own["url"]]), json!(["Dub", "http://radio.example/2"]));
    assert_eq!(listed(bob), json!([]));
    assert_eq!(bob.error("deleteInternetRadioStation?id=station-1"), 70);
    olga.ok("deleteInternetRadioStation?id=station-1");
    assert_eq!(listed(olga), json!([]));
}
