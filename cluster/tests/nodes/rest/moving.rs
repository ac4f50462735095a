//! `jam import`, with one cluster as the Subsonic server of another, and how plays rank search
//! results.

use std::fs;

use jam_proto::people::Purpose;
use jam_proto::wire::v1::PrivacyRequest;
use jam_proto::wire::v1::plays_client::PlaysClient;
use serde_json::{Value, json};

use super::app::{App, Home, list, names, text};
use crate::jam::Jam;

/// The first of three songs that match equally.
fn first(app: &App) -> String {
    text(&app.ok("search3?query=owls")["song"][0]["title"])
}

/// Title, rating and imported plays.
fn imported(app: &App) -> Value {
    let mut rows = list(&app.native("Ratings/List", json!({}))["rows"]);
    rows.sort_by_key(|it| text(&it["row"]["title"]));
    rows.iter()
        .map(|it| json!([it["row"]["title"], it["rating"], it["imported"]["plays"]]))
        .collect()
}

#[tokio::test]
async fn an_import_from_a_server_is_personal_and_replaces_the_last() {
    let (old, new) = (Home::start(1).await, Home::start(1).await);
    let (there, other) = (old.olga().await, old.bob().await);
    let (olga, jam) = (new.olga().await, Jam::at(&new.site.cluster, &[1]));
    let bob = new.bob().await;
    fs::write(jam.path("own"), "correct horse").expect("a file");
    fs::write(jam.path("there"), &there.key).expect("a file");
    assert_eq!(jam.run(&["login", "Olga", "--password-file", "own"]).code, 0);
    let url = format!("http://Olga@{}", old.site.cluster.address(1));
    let import = |password| jam.run(&["import", &url, "--subsonic-password-file", password]);

    let song = there.ok("getSong?id={D}");
    there.ok(&format!(
        "star?albumId={}&artistId={}",
        text(&song["albumId"]),
        text(&song["artistId"])
    ));
    for request in ["star?id={A}", "setRating?id={A}&rating=4", "scrobble?id={D}"] {
        there.ok(request);
    }
    other.ok("star?id={B}");
    let unranked = first(&bob);
    assert_ne!(unranked, "D");
    for (password, code) in [("there", 0), ("there", 0), ("own", 1)] {
        let ran = import(password);
        assert_eq!(ran.code, code, "{ran:?}");
        assert_eq!(
            imported(&olga),
            json!([["A", 4, 0], ["D", 0, 1], ["Night", 0, 0], ["Owls", 0, 0]])
        );
    }
    assert_eq!(names(&olga.ok("getStarred2")["song"]), "A");
    assert_eq!([first(&olga), first(&bob)], ["D", &unranked]);
    assert!(jam.lines(&["recent"]).is_empty());

    there.ok("unstar?id={A}");
    assert_eq!(import("there").code, 0);
    assert!(jam.lines(&["likes"]).is_empty());
}

#[tokio::test]
async fn ties_follow_own_likes_and_plays_and_then_a_crowd() {
    let home = Home::start(1).await;
    let olga = home.olga().await;
    let unranked = first(&olga);
    assert_ne!(unranked, "D");
    let mut tokens = Vec::new();
    for name in ["Ann", "Kim", "Sam"] {
        let token = home.site.invite(name, Purpose::Account).await;
        let other = home.app(token.clone());
        other.ok("scrobble?id={D}");
        assert_eq!(first(&other), "D");
        tokens.push(token);
    }

    // Listening in an app is private until each of them shares it.
    for token in tokens {
        assert_eq!(first(&olga), unranked);
        let share = PrivacyRequest { listening_now: Some(true), ..Default::default() };
        PlaysClient::new(home.site.at(1, &token)).privacy(share).await.expect("a new setting");
    }
    assert_eq!(first(&olga), "D");
    olga.ok("star?id={C}");
    assert_eq!(first(&olga), "C");
}
