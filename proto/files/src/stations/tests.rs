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
    for (text, error) in [
        ("#EXTM3U\n#EXT-X-VERSION:3\nhttp://a/1.ts\n", StationListError::Hls),
        ("<!doctype html>\nhttp://a/\n", StationListError::OtherFormat),
        ("ID3\x04\0\0sound", StationListError::OtherFormat),
        ("#EXTM3U\nsong.mp3\n", StationListError::NoAddress),
        ("", StationListError::NoAddress),
        (large.as_str(), StationListError::TooLarge),
    ] {
        assert_eq!(parse(text.as_bytes()), Err(error));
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
    fn any_text_gives_clean_stations_or_an_error(text in r"(#EXTINF:-1,|File1=|Title1=|http://|\(#1|\)|\n|\x1b|\PC){0,30}") {
        for station in parse(text.as_bytes()).unwrap_or_default().stations {
            prop_assert!(!station.name.contains(char::is_control) && !station.addresses.is_empty());
            prop_assert!(station.addresses.iter().all(|it| it.starts_with("http") && !it.contains(char::is_control)));
        }
    }
}
