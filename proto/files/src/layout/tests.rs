use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

#[test]
fn paths_imply_artist_album_disc_number_and_title() {
    for (path, expected) in [
        ("Ann/Rivers/03 - Delta.mp3", "Ann|Rivers|0|3|Delta"),
        ("Folk/Ann/1994 - Rivers [FLAC]/12 Delta.flac", "Ann|Rivers|0|12|Delta"),
        ("Ann - Rivers (1994)/CD2/3. Delta.mp3", "Ann|Rivers|2|3|Delta"),
        ("Ann/Rivers (Disc 2)/03 Ann - Delta.mp3", "Ann|Rivers|2|3|Delta"),
        ("Ann/Rivers/Teil 2/03 Delta - Live.mp3", "Ann|Rivers|2|3|Delta - Live"),
        ("mp3/Ann_Lee/Rivers/2-03_The_Delta.mp3", "Ann Lee|Rivers|2|3|The Delta"),
        ("Ann - Rivers - 03 - Delta.mp3", "Ann|Rivers|0|3|Delta"),
        ("Various Artists/Summer/03 - Bo - Sun.mp3", "Bo|Summer|0|3|Sun"),
        ("Ann/1989/Track 7.wav", "Ann|1989|0|7|Track 7"),
        ("Ann/21/1979.mp3", "Ann|21|0|0|1979"),
        ("Ann/Vol 4/99 Kites.mp3", "Ann|Vol 4|0|99|99 Kites"),
        ("Ann/Takes/take 09.mp3", "Ann|Takes|0|0|take 09"),
        ("Party/3 Owls - Night.mp3", "3 Owls||0|0|Night"),
        ("Downloads/10,000 Owls - 7 Seas.mp3", "10,000 Owls||0|0|7 Seas"),
        ("ann/Music/7 Seas.mp3", "||0|0|7 Seas"),
        ("2024-05-01 rehearsal.wav", "||0|0|2024-05-01 rehearsal"),
    ] {
        let Implied { artist, album, disc, number, title, .. } = Implied::by(Path::new(path));
        assert_eq!(format!("{artist}|{album}|{disc}|{number}|{title}"), expected, "{path}");
    }
}

#[test]
fn parts_have_numbers_in_many_forms() {
    for name in ["Part 2", "Part II", "Part Two", "Part_02", "Part 2 of 3", "Part 2 - Dusk"] {
        assert_eq!(split_number(name), Some(("Part", 2)), "{name}");
    }
    assert_eq!(split_number("Live 1999"), None);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn every_path_has_a_title(path in r"( - |CD|Диск|19|[0-9 ./_()\[\]İé–dt-]){0,24}") {
        prop_assert!(!Implied::by(Path::new(&path)).title.is_empty());
    }
}
