//! Playlists as stations write them, and arbitrary ones.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

fn media(text: &str) -> Media {
    match parse(text.as_bytes()) {
        Ok(Playlist::Media(media)) => media,
        other => panic!("{other:?}"),
    }
}

fn links(text: &str) -> Vec<String> {
    match parse(text.as_bytes()) {
        Ok(Playlist::Master(variants)) => variants.into_iter().map(|it| it.link).collect(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_title_follows_the_duration_as_text_or_as_attributes() {
    let cases = [
        ("4,Ann - Tide, Live", "Ann - Tide, Live"),
        (r#"4,title="Tide, Live",artist="Ann",url="a""#, "Ann - Tide, Live"),
        (r#"4,title="",artist="""#, ""),
        ("4, no desc", ""),
        ("4", ""),
    ];
    for (value, title) in cases {
        assert_eq!(media(&format!("#EXTM3U\n#EXTINF:{value}\na.ts")).segments[0].title, title);
    }
}

#[test]
fn escaped_quotation_marks_do_not_garble_a_title() {
    let cases = [
        (r#"title="text=\"Break\" id=\"7\"",artist=" ",url="length=\"00:00:00\"""#, "Break"),
        (r#"title="text=\"Tide, Live\" song_spot=\"M\"",artist="Ann""#, "Ann - Tide, Live"),
        (r#"title="Tide, 12\" Mix",artist="Ann""#, r#"Ann - Tide, 12" Mix"#),
        (r#"artist="Ann",title="\"Tide, Live\"""#, r#"Ann - "Tide, Live""#),
    ];
    for (value, shown) in cases {
        let list = media(&format!("#EXTM3U\n#EXTINF:4,{value}\na.ts"));
        assert_eq!(jam_files::stations::readable(&list.segments[0].title), shown);
    }
}

#[test]
fn tags_apply_to_the_segments_that_follow_them() {
    let list = media(
        "\u{feff}#EXTM3U\r\n#EXT-X-TARGETDURATION:4\r\n#EXT-X-MEDIA-SEQUENCE:7\r\n\
         #EXT-X-MAP:URI=\"a,b.mp4?c=d\",BYTERANGE=\"10@0\"\n\
         #EXTINF:3.5, no desc\n#EXT-X-BYTERANGE:20@10\nall.mp4\n\n\
         #EXT-X-DISCONTINUITY\n#EXT-X-BYTERANGE:5\nall.mp4\n\
         #EXT-X-PART:DURATION=1,URI=\"part.mp4\"\n#EXT-X-GAP\n#EXTINF:1e9,\nlast.mp4",
    );
    let [first, second, third] = list.segments.as_slice() else { panic!("{list:?}") };

    assert_eq!([first.sequence, third.sequence], [7, 9]);
    assert_eq!([first, second, third].map(|one| one.duration.as_millis()), [3500, 4000, 60_000]);
    assert_eq!([first, second, third].map(|one| one.is_discontinuity), [false, true, false]);
    assert_eq!(second.resource.range, Some(ByteRange { start: 30, end: 35 }));
    assert_eq!(third.map.as_ref().expect("a map").link, "a,b.mp4?c=d");
    assert!(third.is_gap && third.resource.range.is_none() && !list.has_ended);
}

#[test]
fn encryption_is_refused_by_name() {
    let keyed = |method: &str| {
        parse(format!("#EXTM3U\n#EXT-X-KEY:METHOD={method},URI=\"key\"\n1.ts\n").as_bytes())
    };
    assert_eq!(keyed("AES-128"), Err(HlsError::Encrypted("AES-128")));
    assert_eq!(keyed("SAMPLE-AES"), Err(HlsError::Encrypted("SAMPLE-AES")));
    assert_eq!(keyed("<b>"), Err(HlsError::Encrypted("an unknown method")));
    assert!(keyed("NONE").is_ok());
}

#[test]
fn the_best_sound_that_needs_no_ffmpeg_and_no_video_comes_first() {
    let master = "#EXTM3U\n\
        #EXT-X-STREAM-INF:BANDWIDTH=640000,CODECS=\"ec-3\"\ndolby\n\
        #EXT-X-STREAM-INF:BANDWIDTH=96000,CODECS=\"mp4a.40.5\"\nplus\n\
        #EXT-X-STREAM-INF:BANDWIDTH=900000,CODECS=\"avc1.4d401f, mp4a.40.2\"\nvideo\n\
        #EXT-X-STREAM-INF:AVERAGE-BANDWIDTH=999999,BANDWIDTH=64000\nlow\n\
        #EXT-X-STREAM-INF:BANDWIDTH=320000,CODECS=\"mp4a.40.2\"\nhigh\n";
    assert_eq!(links(master), ["high", "low", "video", "plus", "dolby"]);
}

#[test]
fn the_default_audio_rendition_replaces_its_variants() {
    let master = "#EXTM3U\n\
        #EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"a\",URI=\"other\"\n\
        #EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"a\",DEFAULT=YES,URI=\"main\"\n\
        #EXT-X-STREAM-INF:BANDWIDTH=1,RESOLUTION=2x2,AUDIO=\"a\"\nsmall\n\
        #EXT-X-STREAM-INF:BANDWIDTH=2,RESOLUTION=4x4,AUDIO=\"a\"\nlarge\n";
    assert_eq!(links(master), ["main"]);
}

#[test]
fn a_page_and_an_oversized_playlist_are_refused() {
    assert!(parse(b"<html>\nBusy\n").is_err());
    assert!(parse("#EXTM3U\n".repeat(PLAYLIST_BYTES_MAX / 8 + 1).as_bytes()).is_err());
}

const LINE: &str = "(#EXTINF:|#EXT-X-(BYTERANGE|MEDIA-SEQUENCE|STREAM-INF|MAP):|)\
    (URI=|18446744073709551615|NaN|[-0-9@,\"é.]){0,4}";

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_lines_give_an_error_or_a_playlist_within_the_limits(
        lines in prop::collection::vec(LINE, 0..8),
    ) {
        let text = format!("#EXTM3U\n{}", lines.join("\n"));
        if let Ok(Playlist::Media(list)) = parse(text.as_bytes()) {
            for (index, segment) in list.segments.iter().enumerate() {
                prop_assert_eq!(segment.sequence - list.segments[0].sequence, index as u64);
                prop_assert!(!segment.duration.is_zero() && segment.duration <= DURATION_MAX);
                prop_assert!(segment.resource.range.is_none_or(|range| range.start < range.end));
            }
        }
    }
}
