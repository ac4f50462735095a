mod close;

use std::collections::BTreeMap;

use levenshtein_automata::{Distance, LevenshteinAutomatonBuilder};
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::dictionary::Dictionary;
use super::posting::Field;
use super::*;

const SONGS: &[[&str; 3]] = &[
    ["Harbour Lights at Dawn", "Night Ferry", "Crossing"],
    ["Harbour Lights - 2011 Remaster", "Night Ferry", "Crossing"],
    ["Harbour Nights", "Night Ferry", "Harbour Lights"],
    ["Lights Harbour", "Somebody", ""],
    ["Don’t Wait", "AB/CD", ""],
    ["Straße", "Søren Æbelø", ""],
    ["让一切随风", "钟", ""],
    ["风随", "钟", ""],
    ["ガラス", "", ""],
    ["カラス", "", ""],
    ["Loud", "!!!", "÷ (Deluxe)"],
    ["Moonlight", "Sa$ha & M!lk", ""],
    ["Ёлка", "Зима", ""],
    ["1999", "XYZ", ""],
];

fn id(key: u64) -> Id {
    Id { kind: 0, key }
}

fn titles(query: &Query) -> Vec<&'static str> {
    let mut index = Index::default();
    for (key, [title, artist, album]) in (0..).zip(SONGS) {
        index.put(id(key), &Document { title, artist, album, class: 0 });
    }

    let found = index.search(query, &[Some(0)], 10);
    found.hits.iter().map(|hit| SONGS[hit.id.key as usize][0]).collect()
}

#[test]
fn the_song_that_was_meant_comes_first() {
    let cases: &[(&str, &[&str])] = &[
        (SONGS[0][0], &["dawn ferry", "harbour lights a", "harb dawn", "nightferry dawn"]),
        (
            SONGS[1][0],
            &["harbour lights", "harbuor lihgts", "garbour lights", "harbor lightss", "harbour li"],
        ),
        (SONGS[1][0], &["Night Ferry - Harbour Lights", "harbour lights by the night ferry"]),
        ("Lights Harbour", &["lights harbour"]),
        ("Don’t Wait", &["dont", "don't wait", "don t wait", "abcd", "ab cd", "AB/CD"]),
        ("Straße", &["STRASSE", "soren aebelo"]),
        ("让一切随风", &["随风", "切", "钟 一切"]),
        ("ガラス", &["がらす", "ｶﾞﾗｽ"]),
        ("カラス", &["カラ"]),
        ("Loud", &["!!!", "!!! loud", "÷", "loud ?"]),
        ("Moonlight", &["moon light", "sasha and milk", "sa$ha", "munlight", "monlig"]),
        ("Ёлка", &["елка", "зиам"]),
        ("1999", &["199", "x.y.z."]),
    ];

    for (title, queries) in cases {
        for query in *queries {
            assert_eq!(titles(&Query::new(query)).first(), Some(title), "{query}");
        }
    }
}

#[test]
fn every_word_must_match() {
    for query in ["", " ", "'", "harbour zebra", "1998", "the", "lod"] {
        assert_eq!(titles(&Query::new(query)), [""; 0], "{query}");
    }
    assert_eq!(titles(&Query::lenient("lod")), ["Loud"]);
}

#[test]
fn classes_filter_before_the_limit_and_the_count() {
    let mut index = Index::default();
    for class in 0..4 {
        index.put(id(class.into()), &Document { title: "Tide", class, ..Document::default() });
    }

    let found = index.search(&Query::new("tide"), &[None, Some(5), Some(0)], 1);
    assert_eq!((found.total, found.hits.len(), found.hits[0].id), (2, 1, id(2)));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn any_name_finds_itself(title in "(\\PC|[ a$!(-]){0,80}") {
        let mut index = Index::default();
        index.put(id(1), &Document { title: &title, artist: &title, album: &title, class: 0 });
        let found = index.search(&Query::lenient(&title), &[Some(u8::MAX)], 1);
        prop_assert_eq!(found.total, usize::from(!fold(&title).is_empty()));
    }

    #[test]
    fn changes_give_the_results_of_a_fresh_index(
        changes in vec((0..12_u64, proptest::option::of("[ab /]{1,12}")), 0..80),
        query in "[ab ]{1,8}",
    ) {
        let mut changed = Index::default();
        let mut fresh = Index::default();
        let apply = |index: &mut Index, key: u64, title: &Option<String>| match title {
            Some(title) => index.put(id(key), &Document { title, ..Document::default() }),
            None => index.remove(id(key)),
        };
        for (key, title) in &changes {
            apply(&mut changed, *key, title);
        }
        for (key, title) in BTreeMap::from_iter(changes) {
            apply(&mut fresh, key, &title);
        }

        let query = Query::new(&query);
        prop_assert_eq!(changed.search(&query, &[Some(0)], 5), fresh.search(&query, &[Some(0)], 5));
    }

    #[test]
    fn a_prefix_of_any_length_completes_to_the_longer_words_that_remain(
        words in vec("[abя]{1,4}", 0..60),
        prefix in "[abя]{1,2}",
    ) {
        let mut dictionary = Dictionary::default();
        for (slot, word) in (0..).zip(&words) {
            dictionary.add(word, Field::TITLE.posting(slot, 0..1));
        }
        dictionary.retain(|posting| posting.slot() % 3 != 0);

        let is_longer = |word: &String| word.starts_with(&prefix) && *word != prefix;
        let expected = (0..words.len()).filter(|slot| slot % 3 != 0 && is_longer(&words[*slot]));
        let postings = dictionary.completions(&prefix).concat();
        let mut found = Vec::from_iter(postings.iter().map(|posting| posting.slot()));
        found.sort_unstable();
        prop_assert_eq!(found, Vec::from_iter(expected));
    }

    #[test]
    fn skipping_misses_no_similar_word(
        words in btree_set("[abяю]{1,6}", 0..200),
        typed in "[abяю]{3,5}",
        by_prefix: bool,
    ) {
        let mut dictionary = Dictionary::default();
        for word in &words {
            dictionary.add(word, Field::TITLE.posting(0, 0..1));
        }

        let automaton = LevenshteinAutomatonBuilder::new(1, true).build_dfa(&typed);
        let accepts = |text: &str| matches!(automaton.eval(text), Distance::Exact(_));
        let expected = words.iter().filter(|word| {
            accepts(word) || by_prefix && word.char_indices().any(|(at, _)| accepts(&word[..at]))
        });
        let found = dictionary.similar(&automaton, &[], by_prefix);
        prop_assert!(found.iter().map(|it| &it.word[..]).eq(expected.map(String::as_bytes)));
    }
}
