//! Smart playlists, and the pictures and biographies of artists.

use serde_json::{Value, json};

use super::app::{App, Home, list, names, text};
use crate::music::PICTURE;

#[tokio::test]
async fn apps_get_smart_playlists_and_artists_as_far_as_they_may_see_them() {
    let home = Home::start(1).await;
    let olga = home.olga().await;
    let bob = home.bob().await;
    let artist = describes_an_artist(&home, &olga, &bob);
    let id = shares_a_smart_playlist(&olga, &bob);

    olga.native("Library/Configure", json!({"source": "Music", "restricted": true}));
    assert_eq!(names(&olga.ok(&format!("getPlaylist?id={id}"))["entry"]), "C A");
    let seen = bob.native("Playlists/Show", json!({"playlist": id}));
    let row = &seen["playlist"]["row"];
    assert_eq!(
        json!([seen["total"], row["songs"], row["length_ms"], row["cover"]]),
        json!([0, 0, 0, ""])
    );
    assert_eq!(bob.error(&format!("getCoverArt?id={artist}")), 70);
    let refusal = bob.native_text("Sources/Artist", json!({"id": artist}));
    assert!(refusal.starts_with("the library has no such artist"), "{refusal}");
}

/// Returns the id of the artist.
fn describes_an_artist(home: &Home, olga: &App, bob: &App) -> String {
    let owls = text(&olga.ok("getSong?id={C}")["artistId"]);
    let zoe = text(&olga.ok("getSong?id={A}")["artistId"]);

    let has_picture = |id: &str| {
        let cover = text(&bob.ok(&format!("getArtist?id={id}"))["coverArt"]);
        let request = format!("HEAD /rest/getCoverArt?id={cover}&size=64&apiKey={}", bob.key);
        bob.http(&request, "", "").0.contains("content-type: image/")
    };

    assert!(!has_picture(&owls));
    assert!(has_picture(&zoe), "the cover of an album stands in");

    home.music.write("Owls/Artist.GIF", PICTURE);
    home.music
        .write("Owls/artist.nfo", b"<artist><biography>Up all night &lt;3</biography></artist>");
    home.music.write("artist.nfo", b"Nobody in particular");
    assert!(has_picture(&owls));
    assert_eq!(bob.ok(&format!("getArtistInfo2?id={owls}"))["biography"], "Up all night &lt;3");
    assert_eq!(bob.ok(&format!("getArtistInfo?id={zoe}"))["biography"], Value::Null);

    olga.ok(&format!("star?artistId={owls}"));
    let profile = bob.native("Sources/Artist", json!({"id": owls}));
    assert_eq!(
        json!([
            profile["picture"],
            profile["biography"],
            names(&profile["genres"]),
            profile["followers"]
        ]),
        json!([owls, "Up all night <3", "Folk", 1])
    );
    owls
}

/// Returns its id.
fn shares_a_smart_playlist(olga: &App, bob: &App) -> String {
    let rules = json!({"rules": [{"field": "rating", "operator": "over", "value": "3"}], "order": ["-rating"]});
    let made = olga.native(
        "Playlists/SaveSmart",
        json!({"name": "Best", "visibility": "public", "rules": rules}),
    );
    let id = text(&made["playlist"]["row"]["id"]);

    olga.ok("setRating?id={A}&rating=4");
    olga.ok("setRating?id={C}&rating=5");
    bob.ok("setRating?id={D}&rating=5");

    for app in [olga, bob] {
        let all = list(&app.ok("getPlaylists")["playlist"]);
        let best = all.iter().find(|it| it["name"] == "Best").expect("it is listed");
        assert_eq!(
            json!([best["songCount"], best["duration"], best["readonly"]]),
            json!([2, 180, true])
        );
        assert_eq!(names(&app.ok(&format!("getPlaylist?id={id}"))["entry"]), "C A");
        let download = app.native("Offline/List", json!({"id": id}));
        assert_eq!(download["total"], 2);
    }

    assert_eq!(olga.error(&format!("updatePlaylist?playlistId={id}&songIdToAdd={{D}}")), 50);
    let has_rules = |app: &App| {
        app.native("Playlists/Show", json!({"playlist": id}))["playlist"]["rules"].is_object()
    };
    assert_eq!([olga, bob].map(has_rules), [true, false]);

    let by_name = json!({"type": "song", "within": id, "arrangement": {"order": "name"}});
    let page = list(&bob.native("Browse/Page", by_name)["entries"]);
    assert_eq!(json!([page.len(), page[0]["row"]["title"]]), json!([2, "A"]));

    let similar = bob.native("Radio/Similar", json!({"id": id}));
    assert!(!list(&similar["songs"]).is_empty(), "{similar}");
    id
}
