//! Playlists, stars, plays, bookmarks and the saved queue.

use jam_proto::wire::v1::MeRequest;
use jam_proto::wire::v1::accounts_client::AccountsClient;
use serde_json::json;

use super::app::{App, Home, names, text};

#[tokio::test]
async fn what_an_app_stores_belongs_to_the_account() {
    let home = Home::start(1).await;
    let (olga, bob) = (home.olga().await, home.bob().await);
    edits_playlists(&olga, &bob);
    stars_and_scrobbles(&olga, &bob);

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
        format!("id={{C}}&albumId={}&artistId={}", text(&song["albumId"]), text(&song["artistId"]));
    let starred =
        |app: &App| ["song", "album", "artist"].map(|kind| names(&app.ok("getStarred2")[kind]));
    olga.ok(&format!("star?{ids}"));
    assert_eq!(starred(olga), ["C", "Côte", "Zoë"]);
    assert_eq!(starred(bob), ["", "", ""]);
    assert!(olga.ok("getSong?id={C}")["starred"].is_string());
    assert_eq!(names(&olga.native("Playlists/Likes", json!({}))["rows"]), "C");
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
