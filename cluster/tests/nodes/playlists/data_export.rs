//! The data export, at sizes that take many parts.

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::data_export_client::DataExportClient;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_proto::wire::v1::{self as wire, DataExportPart};
use serde_json::Value;
use tonic::Status;

use super::stage::Stage;
use crate::cluster::wait;

async fn read(stage: &Stage, cursor: &str) -> Result<DataExportPart, Status> {
    let asked = wire::DataExportRequest { cursor: cursor.into(), user: "ann".into() };
    Ok(DataExportClient::new(stage.cluster.channel(1)).read(asked).await?.into_inner())
}

/// Gives Ann the playlist `Long`, and returns the id of its song.
async fn long_playlist(stage: &Stage, entries: usize) -> String {
    let ann = stage.person("ann");
    let song = ann.each("id", "search zebra --type song").remove(0);
    let add = wire::AddToPlaylistRequest {
        playlist: ann.each("id", "playlist create Long").remove(0),
        ids: vec![song.clone(); entries],
        user: "ann".into(),
        ..Default::default()
    };
    PlaylistsClient::new(stage.cluster.channel(1)).add(add).await.expect("they are added");
    song
}

fn numbers(list: &Value, field: &str) -> Vec<i64> {
    list.as_array().expect("a list").iter().map(|it| it[field].as_i64().expect(field)).collect()
}

#[tokio::test]
async fn an_account_has_every_field_in_the_shape_of_its_listing() {
    let stage = Stage::start(&["--open-registration"]).await;
    let ann = stage.account("ann");
    for command in [
        "create Den",
        "invite",
        "app-password create car",
        "like zebra",
        "playlist create Mine zebra",
    ] {
        ann.all(command);
    }
    // A liked song is copied in the background, which changes its row.
    let copied = async || Some(ann.last("likes")).filter(|it| it["state"] == "copied");
    wait("the copy", copied).await;
    let all = ann.last("me export");
    let mut fields: Vec<_> = all.as_object().expect("an object").keys().cloned().collect();
    fields.sort();
    assert_eq!(
        fields.join(" "),
        "app_passwords arrivals complete deleted_playlists devices episodes evenings follows guest_of invites kind likes mixes name \
         person play_queue playlists plays positions privacy ratings region removed_songs rooms schedules skips social speakers stations uploads wish_list wishes"
    );
    for (list, command) in [
        (&all["devices"], "devices"),
        (&all["invites"], "invites"),
        (&all["app_passwords"], "app-password list"),
        (&all["playlists"][0]["entries"], "playlist show mine"),
    ] {
        assert_eq!(list[0], ann.last(command), "{command}");
    }
    assert_eq!(serde_json::from_str::<Value>(&ann.text("me export")).expect("JSON"), all);
}

#[tokio::test]
async fn an_edit_between_two_parts_loses_no_entry() {
    let stage = Stage::start(&[]).await;
    long_playlist(&stage, 600).await;
    let account = read(&stage, "").await.expect("the account");
    let begun = read(&stage, &account.next).await.expect("the first entries");
    stage.person("ann").all("playlist remove Long 1");
    let (mut parts, mut cursor) = (vec![account.text, begun.text], begun.next);
    while !cursor.is_empty() {
        let part = read(&stage, &cursor).await.expect("a part");
        parts.truncate(part.index as usize);
        parts.push(part.text);
        cursor = part.next;
    }
    let all: Value = serde_json::from_str(&parts.concat()).expect("JSON");
    assert_eq!(numbers(&all["playlists"][0]["entries"], "entry"), Vec::from_iter(2..=600));
}

#[tokio::test]
async fn endless_edits_and_a_wrong_cursor_are_refused() {
    let stage = Stage::start(&[]).await;
    let mut part = read(&stage, "").await;
    for number in 0..=10 {
        stage.person("ann").all(&format!("playlist create List{number}"));
        part = read(&stage, &part.expect("it starts again").next).await;
    }
    let codes = [part, read(&stage, "7").await].map(|it| ErrorCode::of(&it.expect_err("refused")));
    assert_eq!(codes, [Some(ErrorCode::Changed), Some(ErrorCode::Invalid)]);
}
