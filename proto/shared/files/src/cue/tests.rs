use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

#[test]
fn a_track_belongs_to_the_file_in_which_it_starts() {
    let text = "PERFORMER Ann\nFILE a b.wav WAVE\nTRACK 01 AUDIO\nINDEX 01 00:00:00\nTRACK 02 AUDIO\n\
                TITLE \"12\" Mix\"\nINDEX 00 03:00:00\nFILE \"c.wav\" WAVE\nINDEX 01 00:00:00\nTRACK 03 MODE1/2352";
    let files = parse(text).expect("valid").files;
    let found: Vec<_> = files.iter().map(|file| (&*file.name, file.tracks.len())).collect();
    assert_eq!(found, [("a b.wav", 1), ("c.wav", 1)]);
    let second = &files[1].tracks[0].details;
    assert_eq!((&*second.title, &*second.artist, second.number), ("12\" Mix", "Ann", 2));

    let siblings = ["C.flac", "c.log", "c.mp3"].map(OsString::from);
    assert_eq!(files[1].find("x.cue".as_ref(), &siblings[..2]), Some(&siblings[0]));
    assert_eq!(files[1].find("x.cue".as_ref(), &siblings), None);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn tracks_cover_the_image_or_the_wrong_line_is_named(starts in prop::collection::vec(0..400_000u32, 1..5)) {
        let mut text = "FILE \"a.wav\" WAVE\r\n".to_owned();
        for (number, at) in (1..).zip(&starts) {
            text += &format!(" track {number} audio\r\n\tINDEX 01 {}:{:02}:{:02}\r\n", at / 4500, at / 75 % 60, at % 75);
        }
        if let Some(index) = starts.windows(2).position(|pair| pair[0] >= pair[1]) {
            let error = parse(&text).expect_err("it goes backwards").to_string();
            prop_assert!(error.starts_with(&format!("line {}:", 5 + 2 * index)), "{}", error);
        } else {
            let bounds = [&[0], &starts[1..], &[0]].concat();
            let found: Vec<_> = parse(&text)?.files[0].tracks.iter().map(|track| [track.start, track.end]).collect();
            prop_assert_eq!(found, bounds.windows(2).collect::<Vec<_>>());
        }
    }
}
