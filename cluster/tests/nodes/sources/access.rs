//! Access to counts, file names, covers and scans.

use jam_proto::people::{Purpose, Role};
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{
    ChangeRoomRequest, ConfigureLibraryRequest, LibraryStatusRequest, ScanRequest,
};

use super::node::skipped;
use crate::cluster::wait;
use crate::music::{Music, PICTURE};
use crate::people::site::{Site, settled};

#[tokio::test]
async fn counts_and_covers_follow_the_access_to_their_source() {
    let music = Music::new();
    music.put("a.wav", 1, "");
    music.write("cover.gif", PICTURE);
    music.write("diary.mp3", b"not a song");
    let site = Site::start(1, &[&music.flag()]).await;
    let account = site.invite("Bob", Purpose::Account).await;
    let guest = site.invite("Gus", Purpose::Room(site.room.clone(), Role::Guest)).await;
    // Songs, names of skipped files, and whether the cover is served.
    let sees = async |token: &str| {
        let status = wait("the end of the scan", async || {
            let status =
                SourcesClient::new(site.at(1, token)).status(LibraryStatusRequest {}).await;
            Some(status.ok()?.into_inner()).filter(|status| !status.scanning)
        });
        let (status, cover) = (status.await, site.get("/web/covers/song-1?size=64", token));
        let has_cover = cover.starts_with("HTTP/1.1 200");
        // A guest finds the song, and gets its sound only once it is queued.
        let expected = if has_cover && token == guest { "HTTP/1.1 403" } else { &cover[..12] };
        assert_eq!(&site.get("/web/sound/song-1", token)[..12], expected);
        (status.items, skipped(&status).len(), has_cover)
    };
    assert_eq!(sees(&site.operator).await, (1, 1, true));
    assert_eq!(sees(&account).await, (1, 0, true));
    assert_eq!(sees(&guest).await, (0, 0, false));
    assert!(site.cluster.page(1, "/web/covers/song-1").starts_with("HTTP/1.1 401"));
    let scan = SourcesClient::new(site.at(1, &account)).scan(ScanRequest::default()).await;
    assert_eq!(scan.expect_err("not an operator").code(), tonic::Code::PermissionDenied);

    let library = LibraryClient::new(site.at(1, &site.operator));
    let open = ChangeRoomRequest {
        room: site.room.to_string(),
        guests_search: Some(true),
        ..Default::default()
    };
    settled(async || library.clone().change_room(open.clone()).await).await.expect("allowed");
    assert_eq!(sees(&guest).await, (1, 0, true));
    let restrict = ConfigureLibraryRequest {
        source: "Music".to_owned(),
        restricted: Some(true),
        ..Default::default()
    };
    settled(async || library.clone().configure(restrict.clone()).await).await.expect("restricted");
    assert_eq!(sees(&account).await, (0, 0, false));
}
