//! A Subsonic server with one song, a public playlist and a private one. Nodes reach such a server
//! through real sockets.

use axum::Router;
use http::Uri;
use serde_json::{Value, json};
use tokio::net::TcpListener;

/// Serves until the test ends, and returns the URL of the account.
pub async fn start() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let url = format!("http://olga@{}", listener.local_addr().expect("an address"));
    let router = Router::new().fallback(async |uri: Uri| {
        let mut response = answer(&uri);
        response["status"] = "ok".into();
        response["version"] = "1.16.1".into();
        json!({"subsonic-response": response}).to_string()
    });
    tokio::spawn(async move { axum::serve(listener, router).await });
    url
}

fn answer(uri: &Uri) -> Value {
    let query = uri.query().unwrap_or_default();
    let is_offset = |pair: &&str| pair.starts_with("offset=") || pair.starts_with("songOffset=");
    let is_first_page = query.split('&').filter(is_offset).all(|pair| pair.ends_with("=0"));
    let page = |record: &Value| if is_first_page { json!([record]) } else { json!([]) };

    let song = json!({
        "id": "s1", "title": "Dusk", "artist": "Owls", "album": "Blue Hour", "albumId": "a1",
        "duration": 5, "size": 9000, "suffix": "flac", "path": "Owls/Dusk.flac",
    });
    let album = json!({"id": "a1", "name": "Blue Hour", "songCount": 1, "song": [song]});
    let playlists = json!([
        {"id": "p1", "name": "Quokka XMirroredPlaylist", "owner": "olga", "public": false},
        {"id": "p2", "name": "Harbour", "owner": "olga", "public": true},
    ]);

    match uri.path().trim_start_matches("/rest/").trim_end_matches(".view") {
        "getAlbumList2" => json!({"albumList2": {"album": page(&album)}}),
        "search3" => json!({"searchResult3": {"song": page(&song)}}),
        "getAlbum" => json!({"album": album}),
        "getSong" => json!({"song": song}),
        "getPlaylists" => json!({"playlists": {"playlist": playlists}}),
        "getPlaylist" => json!({"playlist": {"entry": [song]}}),
        _ => json!({}),
    }
}
