//! Station files as servers write them, and as people save them.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

/// Each station as `NAME=ADDRESS ADDRESS`.
fn read(bytes: impl AsRef<[u8]>) -> Vec<String> {
    let stations = parse(bytes.as_ref()).expect("stations").stations;
    stations.iter().map(|it| format!("{}={}", it.name, it.addresses.join(" "))).collect()
}

#[test]
fn mirrors_are_one_station() {
    let shoutcast = "[playlist]\nFile1=http://a/1\nTitle1=(#1 - 23/500) Jazz\nFile2=http://a/2\nTitle2=(#2 - 7/500) Jazz\n";
    assert_eq!(read(shoutcast), ["Jazz=http://a/1 http://a/2"]);
    let numbered = "#EXTINF:-1,Dub (#1): deep\nhttp://a/1\n#EXTINF:-1,Dub (#2): deep\nhttp://a/2\n";
    assert_eq!(read(numbered), ["Dub: deep=http://a/1 http://a/2"]);
    assert_eq!(read("#EXTINF:-1,Pop (#1 Hits)\nhttp://a/1"), ["Pop (#1 Hits)=http://a/1"]);
}

#[test]
fn stations_of_one_name_stay_separate_in_a_collection() {
    let twins = "File1=http://a/\nTitle1=One\nFile2=http://b/\nTitle2=One\n";
    assert_eq!(read(twins), ["One=http://a/ http://b/"], "a server's own list");
    let pls = format!("{twins}File3=http://c/\nTitle3=Two\n");
    assert_eq!(read(pls), ["One=http://a/", "One=http://b/", "Two=http://c/"]);

    let xspf = "<playlist><trackList>\
        <track><title>One</title><location>http://a/1</location><location>http://a/2</location></track>\
        <track><title>Two</title><location>http://c/</location></track>\
        <track><title>One</title><location>http://b/</location></track></trackList></playlist>";
    assert_eq!(read(xspf), ["One=http://a/1 http://a/2", "Two=http://c/", "One=http://b/"]);
}

#[test]
fn a_collection_keeps_each_address_once_and_counts_other_entries() {
    let text = "#EXTM3U\n#EXTINF:-1 logo=\"a,b\",One\nhttp://a/1?x=2\n#EXTINF:-1,One\n\"HTTPS://b/\"\nicy://c:8000\n\
        http://a/1?x=2\nsong.mp3\nmms://d/\n";
    assert_eq!(read(text), ["One=http://a/1?x=2", "One=https://b/", "=http://c:8000"]);
    assert_eq!(parse(text.as_bytes()).expect("stations").skipped, 2);
}

#[test]
fn encodings_and_line_ends_do_not_matter() {
    let text = "File1 = http://a/\r\nTitle1 = Café\r\n";
    let utf16: Vec<u8> =
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let latin: Vec<u8> = text.chars().map(|letter| letter as u8).collect();
    let with_mark = format!("\u{feff}{text}").into_bytes();
    for bytes in [utf16, latin, with_mark, text.replace('\n', "").into_bytes()] {
        assert_eq!(read(bytes), ["Café=http://a/"]);
    }

    for line_end in ["\r", "\r\n", " \n", "\n  \n\n"] {
        let text = ["#EXTM3U", "#EXTINF:-1,Café", "http://a/", ""].join(line_end);
        assert_eq!(read(text), ["Café=http://a/"]);
    }
}

#[test]
fn other_files_are_refused_with_the_reason() {
    let large = "#".repeat(FILE_BYTES_MAX + 1);
    let large_hls = format!("#EXTM3U\n#EXT-X-VERSION:3\n{large}");
    for (text, error) in [
        ("#EXTM3U\n#EXT-X-VERSION:3\nhttp://a/1.ts\n", StationListError::Hls),
        ("<!doctype html>\nhttp://a/\n", StationListError::OtherFormat),
        ("ID3\x04\0\0sound", StationListError::OtherFormat),
        ("#EXTM3U\nsong.mp3\n", StationListError::NoAddress),
        ("", StationListError::NoAddress),
        (large.as_str(), StationListError::TooLarge),
        (large_hls.as_str(), StationListError::Hls),
    ] {
        assert_eq!(parse(text.as_bytes()), Err(error));
    }
}

#[test]
fn lists_in_xml_and_those_of_windows_are_read() {
    let xspf = "<?xml version=\"1.0\"?><playlist><title/><trackList><track>\
        <location>http://a/1?x&amp;y</location><location>http://a/2</location><title>A song</title>\
        <annotation>Stream Title: Jazz\nBitrate: 128</annotation></track></trackList></playlist>";
    assert_eq!(read(xspf), ["Jazz=http://a/1?x&y http://a/2"]);
    let asx = "<ASX version=\"3.0\"><Entry><Title>R & B</TITLE><REF HREF=\"mms://a/\"/>\
        <Ref href = \"http://a/1?x=1&copy=2\"></entry><EntryRef href='http://a/2'/></asx>";
    assert_eq!(read(asx), ["R & B=http://a/1?x=1&copy=2", "=http://a/2"]);
    let smil =
        "<smil><head><title>Dub</title></head><body><audio src=\"http://a/\"/></body></smil>";
    assert_eq!(read(smil), ["Dub=http://a/"]);
    assert_eq!(read("[Reference]\r\nRef1=http://a/?x=1\r\n"), ["=http://a/?x=1"]);
}

#[test]
fn a_served_list_may_have_relative_addresses() {
    let list = parse_served(b"# Jazz\nlive\n", |link| Some(format!("http://a/{link}")));
    assert_eq!(list.expect("stations").stations[0].addresses, ["http://a/live"]);
}

#[test]
fn properties_are_no_part_of_a_name() {
    assert_eq!(read("#EXTINF:-1, group-title=\"A,B\",One, Two\nhttp://a/"), ["One, Two=http://a/"]);
}

#[test]
fn garbled_titles_are_repaired_and_correct_ones_stay() {
    for (sent, meant) in [
        ("Ada &amp; Bo - Don&amp;#8217;t Go", "Ada & Bo - Don’t Go"),
        ("Owls - text=\"The \"Slow\" Tide\" song_spot=\"M\" id=\"1\"", "Owls - The \"Slow\" Tide"),
        ("title=\"Tide\",artist=\"Owls\",url=\"song_spot=\"F\"\"", "Owls - Tide"),
        ("a&#10;b", "a b"),
    ] {
        assert_eq!(readable(sent), meant);
    }
    for correct in ["R&B; Soul", "CAFÉ’S", "SÃO PAULO", "Björk", "风"] {
        assert_eq!(readable(correct), correct);
    }
}

#[test]
fn a_list_is_distinguished_from_audio() {
    assert!(is_list("audio/x-scpls", b"") && is_list("text/plain", b"\xef\xbb\xbf#EXTM3U\n"));
    assert!(!is_list("audio/mpeg", b"\xff\xfb\x90\x00") && !is_list("", b"OggS"));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn written_stations_are_read_back(names in prop::collection::vec("[a-zé=,][a-zé=, ]{0,9}[a-z]", 1..9), is_pls: bool) {
        let mut text = String::new();
        let mut expected = Vec::new();
        for (number, name) in names.iter().enumerate() {
            text += &match is_pls {
                true => format!("File{number}=http://a/{number}\nTitle{number}={name}{number}\n"),
                false => format!("#EXTINF:-1,{name}{number}\nhttp://a/{number}\n"),
            };
            expected.push(format!("{name}{number}=http://a/{number}"));
        }
        prop_assert_eq!(read(text), expected);
    }

    #[test]
    fn any_markup_gives_clean_stations_or_an_error(text in r#"<asx>(</?entry>|</?title>|<ref href="http://a|"/>|&#10;|&|<|\PC){0,30}"#) {
        for station in parse(text.as_bytes()).unwrap_or_default().stations {
            prop_assert!(!station.name.contains(char::is_control) && !station.addresses.is_empty());
            prop_assert!(station.addresses.iter().all(|it| it.starts_with("http") && !it.contains(char::is_control)));
        }
    }

    #[test]
    fn any_text_gives_clean_stations_or_an_error(text in r"(#EXTINF:-1,|File1=|Title1=|http://|\(#1|\)|\n|\x1b|\PC){0,30}") {
        for station in parse(text.as_bytes()).unwrap_or_default().stations {
            prop_assert!(!station.name.contains(char::is_control) && !station.addresses.is_empty());
            prop_assert!(station.addresses.iter().all(|it| it.starts_with("http") && !it.contains(char::is_control)));
        }
    }
}
