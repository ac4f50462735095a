//! How songs are grouped into albums and credited to artists.

use std::collections::BTreeSet;

use jam_proto::wire::log::v1::Credit;
use jam_proto::wire::v1::ListRequest;
use jam_proto::wire::v1::catalog_client::CatalogClient;

use super::node::Node;
use crate::cluster::channel;
use crate::music::{Music, PICTURE};

#[tokio::test]
async fn albums_are_neither_split_nor_mixed() {
    let albums: &[&[(&str, &str)]] = &[
        &[("Hits/1", "TALB=Hits|TPE1=A|TDRC=1984"), ("Hits/2", "TALB=hits|TPE1=B|TDRC=1999")],
        &[("Other/Hits/1", "TALB=Hits|TPE1=C")],
        &[("Wall/CD1/1", "TALB=Wall"), ("Wall/CD2/1", "TALB=Wall")],
        &[("Box (Disc 1)/1", "TALB=Box"), ("Box (Disc 2)/1", "TALB=Box")],
        &[("A/Now/1", "TALB=Now|TPE1=A|TCMP=1"), ("B/Now/2", "TALB=Now|TPE1=B|TCMP=1")],
        &[("mixed/1", "TALB=+|TPE1=K/DA")],
        &[("mixed/2", "TALB=÷|TPE1=Ann\0Bo")],
        &[("W/Blue/1", "TALB=W|TPE2=W")],
        &[("W/Green/1", "TALB=W|TPE2=W")],
        &[(
            "mixed/3",
            "TALB=Live|TXXX=MusicBrainz Album Id\x001b6f1c1e-52d7-4c1a-9a55-3f2b7f0c9d11",
        )],
        &[(
            "mixed/4",
            "TALB=Live|TXXX=MusicBrainz Album Id\x002b6f1c1e-52d7-4c1a-9a55-3f2b7f0c9d11",
        )],
    ];

    let music = Music::new();
    for (sound, (path, tags)) in (0..).zip(albums.concat()) {
        music.put(format!("{path}.wav"), sound, tags);
    }
    music.write("Wall/cover.gif", PICTURE);

    let items = Node::start(&[&music.flag()]).await.items();
    let song = |path: &str| items[&format!("{path}.wav")].details();
    let mut keys = BTreeSet::from([0]);
    for album in albums {
        let key = song(album[0].0).album_key;
        assert!(keys.insert(key), "{album:?} is part of another album");
        assert!(album.iter().all(|(path, _)| song(path).album_key == key), "{album:?} is split");
    }

    assert_eq!((song("Wall/CD2/1").disc, song("Wall/CD2/1").has_cover), (2, true));
    assert_eq!(song("Box (Disc 2)/1").disc, 2);
    let artists = |path| Vec::from_iter(song(path).artists.into_iter().map(|artist| artist.name));
    assert_eq!(artists("mixed/1"), ["K/DA"]);
    assert_eq!(artists("mixed/2"), ["Ann", "Bo"]);
}

/// Each song is a path and its tags. Returns the titles of each album in order, with its artist.
async fn albums_of(songs: &[(&str, &str)]) -> Vec<String> {
    let music = Music::new();
    for (sound, (path, tags)) in (0..).zip(songs) {
        music.put(format!("{path}.wav"), sound, tags);
    }
    let node = Node::start(&[&music.flag()]).await;
    let list = async |kind: &str, within: &str| {
        let request =
            ListRequest { r#type: kind.into(), within: within.into(), ..Default::default() };
        CatalogClient::new(channel(&node.address)).list(request).await.expect("a list").into_inner()
    };
    let mut albums = Vec::new();
    for album in list("album", "").await.rows {
        let titles = list("song", &album.id).await.rows.into_iter().map(|song| song.title);
        albums.push(format!("{} by {}", titles.collect::<String>(), album.artist));
    }
    let revision = node.library().revision();
    node.scan().await;
    assert_eq!(node.library().revision(), revision, "the grouping is not stable");
    albums.sort();
    albums
}

#[tokio::test]
async fn discs_join_whatever_their_folders_are_called() {
    let albums = albums_of(&[
        ("Ann/Sun/01 a", "TALB=Sky|TPE1=Ann|TPOS=1"),
        ("Ann/Moon/01 b", "TALB=Sky|TPE1=The Ann|TPOS=2"),
        ("Ann/Sea/Ebb/01 c", "TALB=Sea|TPE1=Ann"),
        ("Ann/Sea/Ebb/02 d", "TALB=Sea|TPE1=Ann|TPE2=Ann"),
        ("Ann/Sea/Flood/01 e", "TALB=Sea|TPE1=Ann"),
        ("x/01 f", "TALB=Land (CD 1)|TPE1=Ann"),
        ("y/z/01 g", "TALB=Land (CD 2)|TPE1=Ann"),
        ("Air/101", "TIT2=h|TALB=Air|TPE1=Ann|TRCK=1"),
        ("Air/102", "TIT2=i|TALB=Air|TPE1=Ann|TRCK=2"),
        ("Air/201", "TIT2=j|TALB=Air|TPE1=Ann|TRCK=1"),
        ("Bo/Fire/CD1/01 k", ""),
        ("Bo/Fire/CD2/01 l", ""),
    ]);
    assert_eq!(albums.await, ["ab by Ann", "cde by Ann", "fg by Ann", "hij by Ann", "kl by Bo"]);
}

#[tokio::test]
async fn songs_without_number_tags_keep_the_order_of_their_names() {
    let albums = albums_of(&[
        ("09 x", "TIT2=a|TALB=One|TPE1=Ann"),
        ("10 x", "TIT2=b|TALB=One|TPE1=Ann"),
        ("100 x", "TIT2=c|TALB=One|TPE1=Ann"),
        ("take 09", "TIT2=d|TALB=Two|TPE1=Ann"),
        ("take 10", "TIT2=e|TALB=Two|TPE1=Ann"),
    ]);
    assert_eq!(albums.await, ["abc by Ann", "de by Ann"]);
}

#[tokio::test]
async fn namesakes_and_editions_stay_apart() {
    let albums = albums_of(&[
        ("new/01 a", "TALB=Best|TPE1=Ann"),
        ("new/01 b", "TALB=Best|TPE1=Bo"),
        ("1990/Live/01 c", "TALB=Live|TPE2=Ann|TDRC=1990"),
        ("1995/Live/01 d", "TALB=Live|TPE2=Ann|TDRC=1995"),
        ("Ann/Ann I/01 e", "TALB=Ann|TPE2=Ann"),
        ("Ann/Ann II/01 f", "TALB=Ann|TPE2=Ann"),
        ("Cy/Hum/Mono/01 g", "TALB=Hum|TPE2=Cy"),
        ("Cy/Hum/Stereo/01 g", "TALB=Hum|TPE2=Cy"),
    ]);
    assert_eq!(
        albums.await.join(", "),
        "a by Ann, b by Bo, c by Ann, d by Ann, e by Ann, f by Ann, g by Cy, g by Cy"
    );
}

#[tokio::test]
async fn guests_and_duets_make_no_compilation() {
    let albums = albums_of(&[
        ("One/01 a", "TALB=One|TPE1=Ann (feat. Bo)"),
        ("One/02 b", "TALB=One|TPE1=Ann ft. Cy"),
        ("Two/01 c", "TALB=Two|TPE1=Ann & Bo"),
        ("Two/02 d", "TALB=Two|TPE1=Ann"),
        ("Mix/01 e", "TALB=Mix|TPE1=Ann"),
        ("Mix/02 f", "TALB=Mix|TPE1=Bo"),
    ]);
    assert_eq!(albums.await, ["ab by Ann", "cd by Ann", "ef by Various Artists"]);
}

#[tokio::test]
async fn a_compilation_that_is_filed_by_artist_is_one_album() {
    let albums = albums_of(&[
        ("Cy/Film/01 a", "TALB=Film|TPE1=Cy|TDRC=1994"),
        ("Ann/Film/02 b", "TALB=Film|TPE1=Ann|TDRC=1994"),
        ("Bo/Film/05 c", "TALB=Film|TPE1=Bo|TDRC=1994"),
        ("Di/Film/03 d", "TALB=Film|TPE1=Di|TDRC=2001"),
        ("Ann/Best/01 e", "TALB=Best|TPE1=Ann|TDRC=1994"),
        ("Bo/Best/01 f", "TALB=Best|TPE1=Bo|TDRC=1994"),
        ("Cy/Best/02 g", "TALB=Best|TPE1=Cy|TDRC=1994"),
        ("Ann/Live/01 h", ""),
        ("Bo/Live/04 i", ""),
        ("Cy/Live/07 j", ""),
    ]);
    assert_eq!(
        albums.await.join(", "),
        "abc by Various Artists, d by Di, e by Ann, f by Bo, g by Cy, h by Ann, i by Bo, j by Cy"
    );
}

#[tokio::test]
async fn lists_of_names_are_split() {
    let cases = [
        ("Ann;Bo Featuring Cy", "Ann|Bo|Cy"),
        ("Ann [Ft.Bo]", "Ann|Bo"),
        ("Ann / Bo", "Ann|Bo"),
        ("Big Feat feat. Bo", "Big Feat|Bo"),
        ("Big Feat & Friends", "Big Feat & Friends"),
        ("Salt, Sand & Sea", "Salt, Sand & Sea"),
    ];

    let music = Music::new();
    for (sound, (credit, _)) in (0..).zip(cases) {
        music.put(
            format!("{sound}.wav"),
            sound,
            &format!("TPE1={credit}|TCON=Dub; R&B/Soul|TCOM=Di\0Ed|TBPM=127,96"),
        );
    }

    let names = |all: Vec<Credit>| Vec::from_iter(all.into_iter().map(|it| it.name)).join("|");
    let items = Node::start(&[&music.flag()]).await.items();
    for (index, (_, artists)) in cases.into_iter().enumerate() {
        let song = items[&format!("{index}.wav")].details();
        assert_eq!(song.bpm, 128);
        assert_eq!(
            [names(song.artists), names(song.genres), song.composer],
            [artists, "Dub|R&B/Soul", "Di; Ed"]
        );
    }
}

#[tokio::test]
async fn covers_follow_the_shared_table() {
    let table = include_str!("../../../../proto/shared/files/beside-cases.txt");
    let (music, lines) = (Music::new(), table.lines().filter(|line| !line.starts_with("//")));
    for (sound, path) in (0..).zip(lines.clone().flat_map(|line| line.split(" | "))) {
        if path.ends_with(".wav") { music.put(path, sound, "") } else { music.write(path, PICTURE) }
    }
    let items = Node::start(&[&music.flag()]).await.items();
    for line in lines {
        let [song, cover, _] = line.split(" | ").collect::<Vec<_>>()[..] else { continue };
        let found = items[song].details().file.expect("a file").cover_path;
        assert_eq!(String::from_utf8_lossy(&found), cover.trim_matches('-'), "{song}");
    }
}
