use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

#[test]
fn paths_imply_artist_album_disc_number_and_title() {
    assert_implied(&[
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
    ]);
}

#[test]
fn folders_that_sort_releases_are_not_taken_for_artists() {
    assert_implied(&[
        ("Ann/Albums/Rivers/03 Delta.mp3", "Ann|Rivers|0|3|Delta"),
        ("Ann/02 - Singles & EPs/Rivers/CD2/03 Delta.mp3", "Ann|Rivers|2|3|Delta"),
        ("Ann/Studio Albums/Vol 4/03 Delta.mp3", "Ann|Vol 4|0|3|Delta"),
        ("Albums/Ann - Rivers/03 Delta.mp3", "Ann|Rivers|0|3|Delta"),
        ("Ann Discography (1999-2018) [320]/2003 - Rivers/03 Delta.mp3", "Ann|Rivers|0|3|Delta"),
        ("Ann - Complete Works 1999 - 2018/Albums/Rivers/03 Delta.mp3", "Ann|Rivers|0|3|Delta"),
        ("A.N.N. [FLAC]/Rivers/03 Delta.flac", "A.N.N.|Rivers|0|3|Delta"),
        ("Ann/Singles/CD2/03 Delta.mp3", "Ann|Singles|2|3|Delta"),
        ("Folk/The 1975 (UK)/Rivers/03 Delta.mp3", "The 1975 (UK)|Rivers|0|3|Delta"),
    ]);
}

#[test]
fn the_sides_of_a_record_are_discs() {
    assert_implied(&[
        ("Ann/Rivers/A1 Delta.mp3", "Ann|Rivers|1|1|Delta"),
        ("Ann - Rivers/b2. Delta.mp3", "Ann|Rivers|2|2|Delta"),
        ("Ann/Rivers/Ann - C3 - Delta.mp3", "Ann|Rivers|3|3|Delta"),
        ("A1/Rivers/A1 - Delta.mp3", "A1|Rivers|0|0|Delta"),
        ("Party/B2 - Delta.mp3", "B2||0|0|Delta"),
        ("Ann/Rivers/H2O.mp3", "Ann|Rivers|0|0|H2O"),
        ("Ann/Rivers/03 B2 Unit.mp3", "Ann|Rivers|0|3|B2 Unit"),
        ("Ann/Talks/E01 Delta.mp3", "Ann|Talks|0|0|E01 Delta"),
    ]);
}

#[test]
fn scene_names_are_split_at_hyphens() {
    assert_implied(&[
        (
            "Ann_Lee-Two_Rivers-1997-GRP/03-ann_lee-the_delta.mp3",
            "Ann Lee|Two Rivers|0|3|the delta",
        ),
        ("new/Jo-B-Rivers-WEB-1997-G4/CD2/03-jo-b-delta-g4.mp3", "Jo-B|Rivers|2|3|delta"),
        ("VA-Summer-2CD-2004-GRP/03-bo-sun.mp3", "bo|Summer|0|3|sun"),
        ("Ann/Rivers/03-ann-delta.mp3", "Ann|Rivers|0|3|delta"),
        ("Ann/Rivers/03-ebb-tide.mp3", "Ann|Rivers|0|3|ebb-tide"),
        ("Ann/Rivers/03 Ann-Marie.mp3", "Ann|Rivers|0|3|Ann-Marie"),
        ("Ann/12-31-1999-SBD/03 Delta.mp3", "Ann|12-31-1999-SBD|0|3|Delta"),
    ]);
}

fn assert_implied(cases: &[(&str, &str)]) {
    for &(path, expected) in cases {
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
    fn every_path_has_a_title(path in r"( - |CD|Диск|19|-1997-|A1|EPs|[0-9 ./_()\[\]İé–dt-]){0,24}") {
        prop_assert!(!Implied::by(Path::new(&path)).title.is_empty());
    }
}
