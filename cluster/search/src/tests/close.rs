//! Close matches, keywords and preferences.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::id;
use crate::*;

const SONGS: &[[&str; 2]] = &[
    ["Salt o’ the Morning", "Night Ferry"],
    ["Last Crossing, Pt. 2", "Night Ferry"],
    ["Last Crossing, Pt. 3", "Night Ferry"],
    ["Nine Lanterns", "Alder"],
    ["Ten Lanterns", "Alder"],
    ["Sonata No. 8 in A minor", "Halvorsen"],
    ["Sonata No. 9 in A minor", "Halvorsen"],
    ["Sailing Home 2 U", "Tern"],
    ["Undertow", "Tern"],
    ["Oh Marie", "The Gulls"],
    ["Oh Captain - Remastered 2012", "The Gulls"],
    ["Oh Marie (Live)", "Birch"],
    ["Driftwood", "Cordelia Winterbourne"],
    ["42 Steps", "Twenty Six Oars"],
    ["Voyage IV", "Birch"],
    ["Voyage VI", "Birch"],
    ["1987", "Birch"],
    ["Lanterns Were Mine Tonight", "Gold Coast"],
];
const RULES: [Option<Rule>; 1] = [Some(Rule { bias: 0, close_bias: Some(0), is_filtered: true })];

fn options(closeness: Closeness) -> Options<'static> {
    Options { closeness, ..Options::new(&RULES, 50) }
}

/// The titles, with a `~` before those of close matches.
fn found(words: &str, options: Options) -> Vec<String> {
    let mut index = Index::default();
    for (key, [title, artist]) in (0..).zip(SONGS) {
        let keywords = if *artist == "Alder" { decade(1984) + " Post-Punk" } else { decade(2003) };
        index.put_with_keywords(
            id(key),
            &Document { title, artist, album: "", class: 0 },
            &keywords,
        );
    }

    let found = index.search_with(&Query::new(words), options);
    assert_eq!(found.total, found.hits.len());
    let title = |hit: &Hit| "~".repeat(hit.is_close().into()) + SONGS[hit.id.key as usize][0];
    found.hits.iter().map(title).collect()
}

#[test]
fn an_extra_or_different_word_gives_a_close_match() {
    let cases: &[(usize, &[&str])] = &[
        (0, &["salt of the morning", "salt in the mornign", "night ferry salt evening"]),
        (2, &["last crossing part 3", "last crossing part three", "last crossing iii"]),
        (3, &["9 lanterns", "nine red lanterns", "nine candles", "nine gold lanterns"]),
        (6, &["halvorsen 9th", "halvorsens ninth sonata"]),
        (7, &["sailing home to you"]),
        (
            8,
            &[
                "Undertow (feat. Cordelia Winterbourne)",
                "undertow remastered 2012",
                "play undertow",
            ],
        ),
        (8, &["Tern - Undertow (Official Music Video) [4K]"]),
        (9, &["Oh Marie - Remastered 2012", "oh marie from the gulls"]),
        (13, &["forty-two steps", "26 oars"]),
        (15, &["voyage 6"]),
        (16, &["nineteen eighty seven"]),
    ];

    for (song, queries) in cases {
        for query in *queries {
            let found = found(query, options(Closeness::Loose));
            assert_eq!(found.first(), Some(&format!("~{}", SONGS[*song][0])), "{query}: {found:?}");
        }
    }
}

#[test]
fn an_artist_with_one_differing_word_finds_their_songs() {
    let loose = options(Closeness::Loose);
    assert_eq!(found("kordeelya winterbourne", loose), ["~Driftwood"]);
    assert_eq!(found("gold koste", loose), ["~Lanterns Were Mine Tonight"]);
    assert_eq!(found("winterbourne zebra", loose), [""; 0]);
    assert_eq!(found("gold koste", options(Closeness::Near)), [""; 0]);
}

#[test]
fn a_possessive_names_the_composer() {
    let mut index = Index::default();
    let songs = [
        ["Cloud 9", "Cloud 9"],
        ["Nine", ""],
        ["Symphony No. 5 in C minor, Op. 67", "Symphonies Ludwig van Beethoven"],
        ["Symphony No. 9 in D minor, Op. 125", "Symphonies Ludwig van Beethoven"],
        ["Symphony No. 9 in D major", "Symphonies Gustav Mahler"],
    ];
    for (key, [title, album]) in (0..).zip(songs) {
        index.put(id(key), &Document { title, artist: "Tern", album, class: 0 });
    }

    for (words, key) in [("beethoven's 9th", 3), ("beethovens fifth", 2), ("Mahler’s ninth", 4)] {
        let found = index.search_with(&Query::new(words), options(Closeness::Loose));
        assert_eq!(found.hits[0].id, id(key), "{words}");
    }
}

#[test]
fn little_in_common_is_no_match() {
    for query in [
        "zebra",
        "the zebra",
        "oh wonderful",
        "zebra remastered 2012",
        "tern zebra",
        "a day in june",
    ] {
        assert_eq!(found(query, options(Closeness::Loose)), [""; 0], "{query}");
    }
}

#[test]
fn preferences_decide_only_between_equal_matches() {
    let near = options(Closeness::Near);
    let ten = Options { preference: &|it| u64::from([4, 9].contains(&it.key)), ..near };
    let nine = Options { preference: &|it| u64::from(it.key == 3), ..near };
    assert_eq!(found("alder lanterns", ten), ["Ten Lanterns", "Nine Lanterns"]);
    assert_eq!(found("alder lanterns", nine), ["Nine Lanterns", "Ten Lanterns"]);
    assert_eq!(found("oh marie live", ten), ["Oh Marie (Live)", "~Oh Marie"]);
    let filtered = Options { filter: &|it| it.key != 9, ..ten };
    assert_eq!(found("oh marie live", filtered), ["Oh Marie (Live)"]);
}

#[test]
fn keywords_match_as_whole_words() {
    let count = |query| found(query, options(Closeness::Full)).len();
    assert_eq!(["80s", "1980's", "eighties punk", "postpunk", "00s tern"].map(count), [2; 5]);
    assert_eq!(["90s", "1990s", "pun", "funk"].map(count), [0; 4]);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_page_is_a_prefix_of_all_hits_and_full_matches_come_first(
        names in vec(("([ab2 (-]|two ){0,40}", "[ab ]{0,6}"), 0..40),
        query in "[ab2]{1,2}|([ab2 (-]|two ){1,60}",
        limit in 0..5_usize,
    ) {
        let mut index = Index::default();
        let query = Query::new(&query);
        for (key, (title, artist)) in (0..).zip(&names) {
            index.put(id(key), &Document { title, artist, ..Document::default() });
        }

        let loose = Options { preference: &|it| it.key % 3, ..options(Closeness::Loose) };
        let all = index.search_with(&query, loose);
        let page = index.search_with(&query, Options { limit, ..loose });
        prop_assert_eq!((page.total, &page.hits[..]), (all.total, &all.hits[..limit.min(all.total)]));

        let full = index.search_with(&query, Options { closeness: Closeness::Full, ..loose });
        prop_assert!(full.hits.iter().all(|hit| all.hits.iter().any(|it| it.id == hit.id)));
        prop_assert!(all.hits.iter().all(|hit| hit.is_close() || full.hits.contains(hit)));
        prop_assert!(all.hits.is_sorted_by_key(Hit::is_close));
    }
}
