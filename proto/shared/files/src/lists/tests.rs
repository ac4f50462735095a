use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quick_xml::escape::escape;

use super::*;

fn written(format: Format, songs: &[Entry]) -> String {
    let lines = (1..).zip(songs).map(|(n, Entry { location, title, length_ms, .. })| match format {
        Format::M3u => format!("#EXTINF:{},{title}\n{location}\n", length_ms / 1000),
        Format::Pls => format!("Title{n}={title}\nfile{n} = {location}\nLength{n}={}\n", length_ms / 1000),
        _ => format!(
            "<track><location>{}</location>\n<title>{}</title><duration>{length_ms}</duration></track>",
            escape(location), escape(title)
        ),
    });
    let body: String = lines.collect();
    match format {
        Format::M3u => format!("#EXTM3U\n{body}"),
        Format::Pls => format!("[playlist]\n{body}Version=2"),
        _ => format!("<playlist><trackList>{body}</trackList></playlist>"),
    }
}

#[test]
fn only_a_line_of_its_own_marks_a_stream() {
    assert_eq!(parse(Format::M3u, "#EXT-X-VERSION:3\na.ts"), Err(ListError::Stream));
    let list = parse(Format::M3u, "#EXTINF:-1,#EXT-X-Files\na.mp3").expect("a list");
    assert_eq!((&*list.entries[0].title, list.entries[0].length_ms), ("#EXT-X-Files", 0));
}

#[test]
fn broken_and_oversized_lists_are_refused() {
    let cut = parse(Format::Xspf, "<playlist>\n<trackList>");
    assert!(matches!(cut, Err(ListError::Syntax { line: 2, .. })), "{cut:?}");
    assert_eq!(parse(Format::Pls, "ID3\0\0a"), Err(ListError::NotText));
    assert_eq!(
        parse(Format::M3u, &"a\n".repeat(ENTRIES_MAX + 1)),
        Err(ListError::TooLong(ENTRIES_MAX))
    );
    assert!(read_text(io::repeat(b'a')).expect_err("endless").to_string().contains("32 MiB"));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn lists_are_read_back_in_any_encoding(
        songs in prop::collection::vec(("[aé风/&=%]{1,9}", "[aß,<&\"=#]{0,9}", 0..9000u32), 0..14),
        format in prop::sample::select(&[Format::M3u, Format::Pls, Format::Xspf][..]),
        (newline, encoding) in ("\r\n|\n|\r", 0..4),
    ) {
        let entry = |(location, title, secs)| Entry { location, title, length_ms: secs * 1000, ..Entry::default() };
        let songs: Vec<Entry> = songs.into_iter().map(entry).collect();
        let text = written(format, &songs).replace('\n', &newline);
        let bytes: Vec<u8> = match encoding {
            0 => text.into(),
            1 => format!("\u{feff}{text}").into(),
            2 => format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
            _ => format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect(),
        };
        let text = read_text(&bytes[..])?;
        prop_assert_eq!(Format::detect(&text), Some(format));
        prop_assert_eq!(parse(format, &text)?.entries, songs);
    }
}
