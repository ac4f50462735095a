//! Which songs make an album, and who is an artist.

use std::collections::BTreeSet;

use super::folder::{Music, PICTURE};
use super::node::Node;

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
