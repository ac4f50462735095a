//! Sorting and filtering lists.

use jam_proto::wire::v1::browse_client::BrowseClient;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_proto::wire::v1::ratings_client::RatingsClient;
use jam_proto::wire::v1::{
    Arrangement, BrowsePage, BrowseRequest, CreatePlaylistRequest, ImportRatingsRequest,
    ImportedRecord,
};
use serde_json::{Value, json};
use tonic::Status;

use super::node::Node;
use crate::cluster::channel;
use crate::music::{Music, PICTURE};

async fn start() -> (Music, Node) {
    let songs = [
        ("Sky/1.wav", "TIT2=Émber|TALB=Sky|TPE1=The Zoo|TRCK=1|TDRC=1999"),
        ("Sky/2.wav", "TIT2=Cold|TALB=Sky|TPE1=The Zoo feat. Bo|TRCK=2|TDRC=1999"),
        ("Tide/1.wav", "TIT2=The Ash|TALB=Tide|TPE1=Una|TRCK=1|TDRC=1984"),
        ("Urn/1.wav", "TIT2=9|TALB=Urn|TPE1=Ann|TRCK=1"),
    ];
    let music = Music::new();
    for (sound, (path, tags)) in (0..).zip(songs) {
        music.put(path, sound, tags);
    }
    music.write("Sky/cover.gif", PICTURE);
    let node = Node::start(&[&music.flag()]).await;
    (music, node)
}

fn request(kind: &str, how: Value) -> BrowseRequest {
    let arrangement = Some(serde_json::from_value::<Arrangement>(how).expect("an arrangement"));
    BrowseRequest { r#type: kind.into(), arrangement, user: "ann".into(), ..Default::default() }
}

async fn page(node: &Node, request: BrowseRequest) -> Result<BrowsePage, Status> {
    Ok(BrowseClient::new(channel(&node.address)).page(request).await?.into_inner())
}

async fn titles(node: &Node, request: BrowseRequest) -> String {
    let entries = page(node, request).await.expect("a page").entries.into_iter();
    Vec::from_iter(entries.map(|it| it.row.expect("a row").title)).join(", ")
}

#[tokio::test]
async fn lists_are_sorted_and_filtered_and_follow_a_retag() {
    let (music, node) = start().await;
    for (kind, how, expected) in [
        ("song", json!({}), "9, The Ash, Cold, Émber"),
        ("song", json!({"reverse": true}), "Émber, Cold, The Ash, 9"),
        ("song", json!({"order": "artist"}), "9, The Ash, Émber, Cold"),
        ("song", json!({"order": "artist", "reverse": true}), "Émber, Cold, The Ash, 9"),
        ("song", json!({"words": "ZOO emb"}), "Émber"),
        ("song", json!({"words": "zoo ash"}), ""),
        ("song", json!({"year_max": 1989}), "The Ash"),
        ("album", json!({"order": "year"}), "Tide, Sky, Urn"),
        ("album", json!({"order": "year", "reverse": true}), "Sky, Tide, Urn"),
        ("album", json!({"order": "artist"}), "Urn, Tide, Sky"),
        ("album", json!({"words": "una"}), "Tide"),
        ("artist", json!({"order": "songs"}), "The Zoo, Ann, Bo, Una"),
    ] {
        assert_eq!(titles(&node, request(kind, how.clone())).await, expected, "{kind}: {how}");
    }
    let artists = page(&node, request("artist", json!({}))).await.expect("a page").entries;
    let covered = artists.into_iter().filter_map(|it| it.row).filter(|it| !it.cover.is_empty());
    assert_eq!(Vec::from_iter(covered.map(|it| it.title)), ["The Zoo"], "Bo is only a guest");

    music.put("Tide/1.wav", 2, "TIT2=Coal and Smoke|TALB=Tide|TPE1=Una|TRCK=1|TDRC=1984");
    node.scan().await;
    assert_eq!(titles(&node, request("song", json!({}))).await, "9, Coal and Smoke, Cold, Émber");
    let initials = page(&node, request("song", json!({}))).await.expect("a page").initials;
    let initials = initials.iter().map(|it| format!("{}{}", it.letter, it.offset));
    assert_eq!(Vec::from_iter(initials), ["#0", "C1", "E3"]);

    for (how, hint) in [
        (json!({"order": "colour"}), "the order must be"),
        (json!({"words": "a ".repeat(17)}), "fewer words"),
        (json!({"words": "a".repeat(201)}), "fewer words"),
        (json!({"rating_min": 6}), "0 to 5"),
        (json!({"genre": "Rock"}), "id of a genre"),
        (json!({"year_min": 2000, "year_max": 1990}), "first year"),
    ] {
        let refusal = page(&node, request("song", how)).await.expect_err("bad input");
        assert!(refusal.message().contains(hint), "{refusal}");
    }
}

#[tokio::test]
async fn personal_orders_and_private_playlists_are_the_callers_own() {
    let (_music, node) = start().await;
    let id = |path: &str| node.items()[path].id.to_string();
    let records = vec![
        ImportedRecord { id: id("Sky/2.wav"), rating: 5, plays: 2, ..Default::default() },
        ImportedRecord {
            id: id("Urn/1.wav"),
            rating: 3,
            plays: 7,
            starred: true,
            ..Default::default()
        },
    ];
    let import = ImportRatingsRequest { run: 1, batch: 0, last: true, records, user: "ann".into() };
    RatingsClient::new(channel(&node.address)).import(import).await.expect("imported");
    let for_bo = |asked: &BrowseRequest| BrowseRequest { user: "bo".into(), ..asked.clone() };
    for (asked, own, other) in [
        (request("album", json!({"order": "plays"})), "Urn, Sky, Tide", "Sky, Tide, Urn"),
        (request("song", json!({"order": "rating", "rating_min": 3})), "Cold, 9", ""),
        (request("song", json!({"liked": true})), "9", ""),
        (BrowseRequest { within: "likes".into(), ..request("song", json!({})) }, "9", ""),
    ] {
        assert_eq!(titles(&node, for_bo(&asked)).await, other);
        assert_eq!(titles(&node, asked).await, own);
    }

    let ids = ["Sky/2.wav", "Urn/1.wav", "Sky/2.wav"].map(id).to_vec();
    let create = CreatePlaylistRequest {
        name: "Twice".into(),
        ids,
        user: "ann".into(),
        ..Default::default()
    };
    let created =
        PlaylistsClient::new(channel(&node.address)).create(create).await.expect("created");
    let within = created.into_inner().playlist.and_then(|it| it.row).expect("a playlist").id;
    let asked = BrowseRequest { within, ..request("song", json!({"order": "name"})) };
    page(&node, for_bo(&asked)).await.expect_err("it is private");
    let entries = page(&node, asked).await.expect("a page").entries;
    assert_eq!(Vec::from_iter(entries.iter().map(|it| it.entry)), [2, 1, 3]);
    assert_eq!(entries[0].added_by, "ann");
}
