use std::io::{Read, repeat};

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quick_xml::escape::escape;

use super::*;
use crate::lists::{self, Format};

fn export(tracks: &str, lists: &str) -> String {
    format!(
        "<?xml version=\"1.0\"?>\n<!DOCTYPE plist>\n<plist version=\"1.0\"><dict>\n\
         <key>Playlists</key><array>{lists}</array><key>Tracks</key><dict>{tracks}</dict></dict></plist>"
    )
}

fn list(name: &str, flags: &str, ids: &[usize]) -> String {
    let item = |id| format!("<dict><key>Track ID</key><integer>{id}</integer></dict>");
    let items: String = ids.iter().map(item).collect();
    format!(
        "<dict><key>Name</key><string>{name}</string>{flags}<key>Playlist Items</key><array>{items}</array></dict>"
    )
}

#[test]
fn built_in_playlists_and_computed_ratings_are_left_out() {
    let tracks = "<key>7</key><dict><key>Name</key><string>Salt &#38; Tar</string><key>Favorited</key><true/>\
        <key>Rating Computed</key><true/><key>Rating</key><integer>60</integer><key>Album Rating</key><integer>50</integer>\
        <key>Play Date UTC</key><date>1970-01-02T00:00:01Z</date></dict>\
        <key>9</key><dict><key>Name</key><string/><key>Loved</key><false/><key>Rating</key><integer>100</integer></dict>";
    let lists = [
        list("Mediathek", "<key>Master</key><true/>", &[7, 9]),
        list("Musik", "<key>Distinguished Kind</key><integer>4</integer>", &[7]),
        list("Trips", "<key>Folder</key><true/>", &[7]),
        list("Coast", "", &[9, 8, 7, 9]),
    ];

    let Library { tracks, playlists, .. } = parse(&export(tracks, &lists.concat())).expect("valid");
    assert_eq!(playlists, [Playlist { name: "Coast".into(), tracks: vec![1, 0, 1] }]);
    assert_eq!((&*tracks[0].entry.title, tracks[0].played_unix), ("Salt & Tar", 86_401));
    let opinions = [tracks[0].opinion, tracks[0].album_opinion, tracks[1].opinion];
    assert_eq!(opinions.map(|it| (it.is_loved, it.stars)), [(true, 0), (false, 3), (false, 5)]);
}

#[test]
fn other_property_lists_and_oversized_ones_are_refused() {
    assert_eq!(parse("<plist><dict/></plist>"), Err(ListError::NotItunes));
    assert_eq!(parse(&"<dict>".repeat(100)), Err(ListError::NotItunes));
    let many = export(&"<dict/>".repeat(lists::ENTRIES_MAX + 1), "");
    assert_eq!(parse(&many), Err(ListError::TooLong(lists::ENTRIES_MAX)));
    let error = lists::read_export(b"<plist>".chain(repeat(b' '))).expect_err("it has no end");
    assert!(error.to_string().contains("256 MiB"), "{error}");
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(62), ..ProptestConfig::default() })]

    #[test]
    fn an_export_is_read_back_unless_it_is_cut(
        songs in prop::collection::vec(("[aé风<>&;#\"']{1,9}", any::<u32>()), 1..8),
        cut: prop::sample::Index,
        noise in "(<|/|>|&|key|dict|<true/>|</dict>|<array>){0,6}",
    ) {
        let track = |(id, (name, plays)): (usize, &(String, u32))| format!(
            "<key>{id}</key>\r\n<dict><key>Name</key><string>{}</string><key>Play Count</key><integer>{plays}</integer></dict>",
            escape(name),
        );
        let backwards: Vec<_> = (0..songs.len()).rev().collect();
        let xml = export(&songs.iter().enumerate().map(track).collect::<String>(), &list("A", "", &backwards));
        let read: Vec<_> = parse(&xml)?.tracks.into_iter().map(|it| (it.entry.title, it.plays)).collect();
        prop_assert_eq!(&read, &songs);
        let entries = lists::parse(Format::Xspf, &xml)?.entries;
        prop_assert!(entries.iter().map(|it| &it.title).eq(songs.iter().rev().map(|it| &it.0)));
        if let Some((start, end)) = xml.split_at_checked(cut.index(xml.len())) {
            prop_assert!(parse(start).is_err());
            let Library { tracks, playlists, .. } = parse(&[start, &noise, end].concat()).unwrap_or_default();
            prop_assert!(playlists.iter().flat_map(|it| &it.tracks).all(|at| *at < tracks.len()));
        }
    }
}
