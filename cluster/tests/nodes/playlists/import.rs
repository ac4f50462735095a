//! Lists from other players, from Spotify exporters and from spreadsheets.

use std::fs;

use super::stage::{Person, Stage, write_song};

const DEJA_VU: &str = "Zoë Ann/Côte/02 Déjà vu.mp3";
const HARBOUR: &str = "Zoë Ann/Côte/03 Harbour.mp3";
const INTRO: &str = "The Owls/Night/01 Intro.mp3";
const MOTH: &str = "The Owls/Night/02 Moth.mp3";
const LONG_MOTH: &str = "The Owls/Long/01 Moth.mp3";

/// The path of each listed song in the library, or `?` if it was not found.
fn import(person: &Person, name: &str, content: impl AsRef<[u8]>) -> Vec<String> {
    fs::write(person.jam.path(name), content).expect("a file");
    let mut lines = person.all(&format!("playlist import {name}"));
    let playlist = lines.pop().expect("the playlist");
    let mut paths =
        person.each("path", &format!("playlist show {}", playlist["id"].as_str().expect("an id")));
    for lacking in lines {
        paths.insert(lacking["position"].as_u64().expect("a position") as usize - 1, "?".into());
    }
    paths
}

/// With CRLF, in Windows-1252 and in UTF-16.
fn from_windows(text: &str) -> [Vec<u8>; 2] {
    let text = text.replace('\n', "\r\n");
    let wide = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    [text.chars().map(|letter| letter as u8).collect(), wide]
}

#[tokio::test]
async fn rows_are_matched_by_isrc_and_then_by_artist_title_and_length() {
    let stage = Stage::start(&[]).await;
    let rows = [
        ("Zebra|Kit|60000|de-a01-26-00003", HARBOUR),
        ("Déjà Vu (feat. Kit) - 2011 Remaster|\"Zoë Ann, Kit\"|101500|USX000000001", DEJA_VU),
        ("Déjà vu - Live|Zoë Ann|100000|", "?"),
        ("Déjà vu (Stereo Kit Remix)|Zoë Ann|100000|", "?"),
        ("Moth and Flame|Owls|199000|", LONG_MOTH),
        ("Moth & Flame|The Owls|100000|", MOTH),
        ("Moth & Flame|The Owls|150000|", "?"),
        ("Intro|The Owls||", INTRO),
        ("Intro|||", "?"),
        ("Zebra|Somebody Else|60000|", "?"),
    ];
    let table = format!(
        "Track Name|Artist Name(s)|Duration (ms)|ISRC\n{}\n",
        rows.map(|row| row.0).join("\n")
    );
    let ([excel, _], [_, unicode]) =
        (from_windows(&table.replace('|', ";")), from_windows(&table.replace('|', "\t")));
    let ann = stage.person("ann");
    for file in [table.replace('|', ",").into_bytes(), excel, unicode] {
        assert_eq!(import(&ann, "list.csv", file), rows.map(|row| row.1));
    }
    assert_eq!(ann.each("title", "playlist list"), ["list"]);
    assert_eq!(ann.last("playlist import list.csv --likes")["songs"], 5);
}

#[tokio::test]
async fn paths_from_other_machines_are_matched_unless_they_are_ambiguous() {
    let stage = Stage::start(&[]).await;
    let lines = [
        (r"D:\Musique\ZOË ANN\Côte\02 Déjà vu.flac", DEJA_VU),
        ("../Night/01 Intro.mp3", INTRO),
        ("01 Intro.mp3", "?"),
        ("/old/Other Band/Other Album/03 Harbour.mp3", "?"),
        ("/old/Zoe Ann - Harbour.ogg", HARBOUR),
        ("#EXTINF:200,The Owls - Moth & Flame\n/phone/4711.m4a", LONG_MOTH),
    ];

    let ann = stage.person("ann");
    for file in from_windows(&lines.map(|line| line.0).join("\n")) {
        assert_eq!(import(&ann, "list.m3u", file), lines.map(|line| line.1));
    }
    assert_eq!(
        import(&ann, "list.pls", format!("[playlist]\nFile2={MOTH}\nFile1={INTRO}\n")),
        [INTRO, MOTH]
    );

    let tracks = "<track><location>file:///m/Co%CC%82te/03%20Harbour.mp3</location></track>\
        <track><creator>The Owls</creator><title>Intro</title></track>";
    assert_eq!(
        import(&ann, "list.xspf", format!("<playlist><trackList>{tracks}</trackList></playlist>")),
        [HARBOUR, INTRO]
    );
    assert_eq!(
        import(&ann, "long.m3u", format!("{MOTH}\n{INTRO}\n").repeat(600)),
        [MOTH, INTRO].repeat(600)
    );
}

#[tokio::test]
async fn a_second_import_updates_the_playlist_and_keeps_the_edits_of_its_owner() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    for songs in [[INTRO, MOTH], [HARBOUR, INTRO]] {
        assert_eq!(import(&ann, "mix.m3u", songs.join("\n")), songs);
    }
    ann.all("playlist remove mix harbour");
    ann.all("playlist rename mix road");
    assert_eq!(import(&ann, "mix.m3u", [DEJA_VU, HARBOUR, INTRO].join("\n")), [INTRO, DEJA_VU]);
    ann.all("playlist import mix.m3u --name copy");
    assert_eq!(ann.each("title", "playlist list"), ["copy", "road"]);
}

#[tokio::test]
async fn an_export_names_real_files_and_is_imported_as_it_was() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");
    write_song(&ann.jam.path("x.mp3"), &[("TIT2", "Upload"), ("TPE1", "Me")], 60);
    ann.all("library add x.mp3");
    let paths = import(&ann, "mine.m3u", format!("./#1.mp3\nx.mp3\n{DEJA_VU}"));
    assert_eq!(paths, ["#1.mp3", "", DEJA_VU]);
    let exported = ann.text("playlist export mine");
    assert!(exported.contains("#EXTINF:100,Zoë Ann - Déjà vu\n"), "{exported}");
    assert_eq!(
        exported
            .lines()
            .filter(|line| !line.starts_with('#') && stage.file(line).is_file())
            .count(),
        2
    );
    assert_eq!(import(&ann, "again.m3u8", exported), paths);
}

#[tokio::test]
async fn other_spellings_are_matched_and_other_artists_are_not() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");

    for (path, title, artist) in [
        ("1.mp3", "Rowing, Part II (Original)", "Elm vs. Oak"),
        ("2.mp3", "Elm - Low Sun", "Elm"),
        ("3.mp3", "Waltz", "Elm & His Band feat. Kit"),
        ("4.mp3", "Home?", "Elm"),
        ("5.mp3", "Home", "Elm"),
        ("Elm/Best Of/01 Rain.mp3", "Rain", "Elm"),
    ] {
        write_song(&stage.file(path), &[("TIT2", title), ("TPE1", artist)], 60);
    }

    ann.all("library scan --wait");

    let rows = [
        ("Rowin' (Pt. 2)|Oak", "1.mp3"),
        ("Home?|Elm", "4.mp3"),
        ("Home|Elm", "5.mp3"),
        ("Rowing, Pt. 3|Elm", "?"),
        ("Low Sun|Elm - Topic", "2.mp3"),
        ("Elm - Low Sun [Official HD Video]|ElmVEVO", "2.mp3"),
        ("Elm — Waltz (Lyrics)|", "3.mp3"),
        ("Low Sun - Elm|Tribute Trio", "?"),
        ("Waltz (Live Video)|Elm", "?"),
        ("Waltz|Ash & His Band", "?"),
        ("Waltz|Ash feat. Kit", "?"),
    ];
    for heading in ["Artist", "Artist Name 1", "Wykonawca"] {
        let table = format!("Title|{heading}\n{}", rows.map(|row| row.0).join("\n"));
        assert_eq!(import(&ann, "list.csv", table), rows.map(|row| row.1), "{heading}");
    }

    let lines = [
        ("/home/ann/Music/Best Of/01 Rain.mp3", "Elm/Best Of/01 Rain.mp3"),
        ("/old/Ash/Best Of/01 Rain.mp3", "?"),
        ("#EXTINF:60,Ash - Rain\nBest Of/01 Rain.mp3", "?"),
        ("#EXTINF:-1,Rain\n/old/Ash/Clouds/07.mp3", "?"),
    ];
    assert_eq!(import(&ann, "list.m3u", lines.map(|it| it.0).join("\n")), lines.map(|it| it.1));
}

#[tokio::test]
async fn an_itunes_library_gives_playlists_likes_ratings_and_plays() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("ann");

    let track = |id: u32, [title, artist, album]: [&str; 3], more: &str| {
        format!(
            "<key>{id}</key><dict><key>Name</key><string>{title}</string><key>Artist</key><string>{artist}</string>\
             <key>Album</key><string>{album}</string>{more}</dict>"
        )
    };

    let (loved, played) = ("<key>Loved</key><true/>", "<key>Play Count</key><integer>7</integer>");
    let tracks = [
        track(
            1,
            ["Harbour", "Zoë Ann", "Côte"],
            &format!("{loved}<key>Rating</key><integer>80</integer>"),
        ),
        track(2, ["Intro", "The Owls", "Night"], &format!("{played}<key>Album Loved</key><true/>")),
        track(3, ["Zebra", "Somebody Else", ""], loved),
    ];

    let items =
        [2, 3, 1].map(|id| format!("<dict><key>Track ID</key><integer>{id}</integer></dict>"));
    let xml = format!(
        "<plist><dict><key>Tracks</key><dict>{}</dict><key>Playlists</key><array><dict><key>Name</key><string>Sea</string>\
         <key>Playlist Items</key><array>{}</array></dict></array></dict></plist>",
        tracks.concat(),
        items.concat()
    );

    for _ in 0..2 {
        assert_eq!(import(&ann, "all.xml", &xml), [INTRO, "?", HARBOUR]);
    }
    assert_eq!(ann.each("title", "playlist list"), ["Sea"]);

    let lines = ann.all("import all.xml --dry-run");
    assert_eq!(lines[0]["artist"], "Somebody Else");
    assert_eq!(
        ["found", "not_found", "likes", "ratings", "plays"].map(|it| lines[1][it].clone()),
        [3, 1, 2, 1, 7]
    );
    assert!(ann.all("likes").is_empty());
    ann.all("like zebra");
    ann.all("import all.xml");
    assert_eq!(ann.each("title", "likes --type album"), ["Night"]);

    for (broken, code) in [
        (xml[..xml.len() / 2].to_owned(), "invalid"),
        (xml.replace("<string>", "<string>X"), "no_songs"),
        (xml.replace("<true/>", "<false/>").replace(played, "").replace(">80<", ">0<"), "no_songs"),
    ] {
        fs::write(ann.jam.path("broken.xml"), broken).expect("a file");
        assert_eq!(ann.refusal("import broken.xml"), code);
        assert_eq!(ann.all("likes").len(), 2);
    }
    assert_eq!(ann.last("import --undo")["undone"], true);
    assert_eq!(ann.text("import --undo").trim(), "there is no import to undo");
    assert_eq!(ann.each("title", "likes"), ["Zebra"]);
}
