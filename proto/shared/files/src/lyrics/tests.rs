use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::decode_text;

fn shown(lyrics: &Lyrics) -> String {
    let line = |line: &Line| match lyrics.is_synced {
        true => format!("{} {}", line.start_ms, line.text),
        false => line.text.clone(),
    };
    lyrics.lines.iter().map(line).collect::<Vec<_>>().join("|")
}

fn parse(text: &str) -> Lyrics {
    Lyrics::parse(text).expect("lyrics")
}

#[test]
fn dialects_are_read() {
    for (text, expected) in [
        ("[0:1]a\n[00:02.5]b\n[00:03.045]c\n[00:04:20]d", "1000 a|2500 b|3045 c|4200 d"),
        ("[01:00:00,50]a\n[100:00.00]b\n[-00:01.00]c", "0 c|3600500 a|6000000 b"),
        ("[00:09] [00:01]again\r[00:05]once\r[00:11]", "1000 again|5000 once|9000 again|11000 "),
        ("[00:00.20]a\n[00:02]b\n[Offset: +500]", "0 a|1500 b"),
        ("[ti:A [live]]\n[offset:-250][00:01]a\n[x-app:1]", "1250 a"),
        (
            "[00:01]<00:01.0> up <00:01.5> here\n[00:03]风[00:03.4]吹[00:04]",
            "1000 up here|3000 风吹",
        ),
        ("[00:01]sol\nsun\n[00:02]\n[00:02]mar\n[00:02]sea", "1000 sol|1000 sun|2000 mar|2000 sea"),
        ("[00:01][Chorus: Ann] <b>a</b>\u{1b}[2J", "1000 [Chorus: Ann] <b>a</b> [2J"),
        ("[ar:Ann][00:01]a [00:02] [00:03]b", "1000 a|2000 b|3000 b"),
        ("[ar:Ann]\n\n[Verse 1: Bo]\na\n\n\nb\n\n", "[Verse 1: Bo]|a||b"),
        ("[00:00.00]a\n[00:00.00]a\n", "a|a"),
        ("a\nb\nc\nd\ne\n[1:30] solo", "a|b|c|d|e|solo"),
        ("[ti:Nothing]\n[00:05.00]\n", ""),
    ] {
        assert_eq!(shown(&parse(text)), expected, "{text:?}");
    }
}

#[test]
fn repeats_count_towards_the_limits() {
    let repeated = format!("{}{}", "[0:1]".repeat(1000), "a".repeat(1000));
    for text in [repeated, "a\n".repeat(LINES_MAX + 1), " ".repeat(BYTES_MAX + 1)] {
        assert_eq!(Lyrics::parse(&text), Err(LyricsError::TooLong));
    }
    assert_eq!(Lyrics::parse("ID3\0\0a"), Err(LyricsError::NotText));
}

#[test]
fn a_track_of_an_album_gets_its_part() {
    assert_eq!(shown(&parse("[0:1]a\n[0:5]b\n[0:9]c").excerpt(4000..9000)), "1000 b");
    assert_eq!(parse("a\nb").excerpt(0..9000), Lyrics::default());
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn lines_are_read_back_in_any_order_and_encoding(
        lines in prop::collection::btree_map(1000..7_000_000u32, "[aé风<:]{1,9}", 1..20),
        offset in -1000..1000i32,
        end in "\n|\r\n|\r",
        is_utf16: bool,
    ) {
        let mut text = format!("\u{feff}[offset:{offset:+}]{end}");
        for (ms, line) in lines.iter().rev() {
            text += &format!("[{:02}:{:02}.{:03}]{line}{end}", ms / 60_000, ms / 1000 % 60, ms % 1000);
        }
        let bytes = match is_utf16 {
            true => text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            false => text.into_bytes(),
        };
        let line = |(ms, text): (u32, String)| Line { start_ms: (ms as i32 - offset) as u32, text };
        prop_assert_eq!(parse(&decode_text(&bytes)).lines, lines.into_iter().map(line).collect::<Vec<_>>());
    }

    #[test]
    fn any_text_gives_sorted_printable_lines(text in r"(\[[0-9]{1,9}:[0-9]\]|\[offset:-?9{1,12}\]|[\[\]<>:.\n\x1b0é -]){0,40}") {
        let lines = parse(&text).lines;
        prop_assert!(lines.is_sorted_by_key(|line| line.start_ms));
        prop_assert!(lines.iter().all(|line| !line.text.contains(char::is_control)));
    }
}

#[test]
fn voice_marks_are_removed() {
    let lyrics = Lyrics::parse("[0:01]v2: <0:01>up <0:02>here\n[0:03]F: down\n[0:04]Ann: hello");
    let lines = lyrics.expect("lyrics").lines;
    assert_eq!(Vec::from_iter(lines.iter().map(|it| &*it.text)), ["up here", "down", "Ann: hello"]);
}
