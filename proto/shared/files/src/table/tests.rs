use csv::{QuoteStyle, Terminator, WriterBuilder};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

fn song(title: &str, artist: &str, length_ms: u32) -> Song {
    Song { title: title.into(), artist: artist.into(), length_ms, ..Song::default() }
}

#[test]
fn a_date_is_read_unless_it_is_ambiguous() {
    let songs = parse("Title,Added At\nEbb,2020-03-04T05:06:00Z").expect("a table");
    assert_eq!(unix_secs(&songs[0].added), Some(1_583_298_360));

    for (text, expected) in [
        ("2020-03-04T06:06:00+01:00", Some(1_583_298_360)),
        ("2020-03-04 05:06:00", Some(1_583_298_360)),
        ("2020/3/4 5:06", Some(1_583_298_360)),
        ("04.03.2020 05:06", Some(1_583_298_360)),
        ("2020-03-04", Some(1_583_280_000)),
        ("03/04/2020", None),
        ("03/04/20", None),
        ("04.03.20", None),
        ("", None),
    ] {
        assert_eq!(unix_secs(text), expected, "{text}");
    }
}

#[test]
fn exporters_and_spreadsheets_give_the_same_songs() {
    for text in [
        "\"Track URI\",\"Track Name\",\"Album Artist Name(s)\",\"Artist Name(s)\",\"Track Duration (ms)\"\n\"x\",\"Né, ici\",\"VA\",\"Ann\",\"215000\"",
        "sep=;\r\nTrack Name;Artist Name(s);Duration (ms)\r\nNé, ici;Ann;215.000,00\r\n;;\r\n",
        "Title\t\t\r\r ARTIST \tSong\tTime\rAnn\tNé,\u{a0}ici\t03:35:00\r",
        "Track,title,artist,duration\n7,\"Né, ici\",Ann,215s\nTrack,title,artist,duration\n",
        "Artist, Title, Time\n \"Ann\", \"Né, ici\", 3:35",
        "Video ID,Song Title,Main Artist,Artist URL,Mood,Time\nx,\"Né, ici\",Ann,y,calm,215",
        "No,Title,Esittäjä,Genre,Seen,Time\n1,\"Né, ici\",Ann,Pop,2020-01-02T03:04Z,215",
        "Track name,Artist name,Type,Length\n\"Né, ici\",Ann,Favorite,3:35\nAnn,,Artist,",
        "URI du titre,a,URI,b,URI,c,d,e,f,g,h,i,j,k,l,m,ISRC\nx,\"Né, ici\",x,Ann,x,,,,,,1,2,215000,,,,",
    ] {
        assert_eq!(parse(text), Ok(vec![song("Né, ici", "Ann", 215_000)]), "{text}");
    }
}

#[test]
fn lengths_are_read_in_any_locale_or_left_out() {
    for text in
        ["215000", "215,000", "215.000", "215 000", "215'000", "215000.0", "2,15E+05", "215000 ms"]
    {
        assert_eq!(number(text), Some(215_000.0), "{text}");
    }
    for text in ["215", "215,0", "215000", "3:35.000", "0:03:35", "3:35:00 AM"] {
        assert_eq!(length_ms(text), Some(215_000.0), "{text}");
    }
    assert_eq!(["", "n/a", "0:04:00"].map(length_ms), [None; 3]);
}

#[test]
fn a_file_that_would_be_misread_is_refused() {
    assert_eq!(parse("One,Ann\nTwo,Bob\n"), Err(TableError::NoHeader));
    assert_eq!(parse("Title,Artist\n\"One,Ann\nTwo,Bob\n"), Err(TableError::OpenQuote(2)));
    assert_eq!(parse("Title,Artist\nOne,\"Ann\nTwo,Bob\n"), Err(TableError::OpenQuote(2)));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(50), ..ProptestConfig::default() })]

    #[test]
    fn any_dialect_is_read_back(
        songs in prop::collection::vec(("[xyé风,;|\"']{1,9}", "[xyß,;|\"]{0,9}", 0..4_000_000u32), 0..8),
        (dialect, turn, is_windows) in (0..4usize, 0..3usize, any::<bool>()),
    ) {
        let mut writer = WriterBuilder::new()
            .delimiter(DELIMITERS[dialect])
            .terminator(if is_windows { Terminator::CRLF } else { Terminator::Any(b'\n') })
            .quote_style(if is_windows { QuoteStyle::Necessary } else { QuoteStyle::Always })
            .from_writer(Vec::new());
        let header = ["Track Name", "Artist Name(s)", "Duration (ms)"].map(String::from);
        let rows = songs.iter().map(|(title, artist, ms)| [title.clone(), artist.clone(), ms.to_string()]);
        for mut row in [header].into_iter().chain(rows) {
            row.rotate_left(turn);
            writer.write_record(&row)?;
        }
        let text = String::from_utf8(writer.into_inner()?)?;
        prop_assert_eq!(parse(&text)?, songs.iter().map(|it| song(&it.0, &it.1, it.2)).collect::<Vec<_>>());
    }

    #[test]
    fn any_rows_give_named_songs_or_an_error(rows in "[a0-9é:.,;=\"\r\n ]{0,200}") {
        let songs = parse(&format!("Title,Time,Duration (ms)\n{rows}")).unwrap_or_default();
        prop_assert!(songs.iter().all(|song| !song.title.is_empty() && !song.title.contains('\n')));
    }
}
