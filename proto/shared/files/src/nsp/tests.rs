use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::{BYTES_MAX, NspError, Rule, json, parse};
use crate::decode_text;

const PLAIN: &str = r#"{
  "name": "Café jazz",
  "all": [
    {"is": {"genre": "Jazz // /* no comment */"}},
    {"gt": {"year": 1990}},
    {"is": {"loved": true}},
    {"before": {"dateAdded": "2024-01-02"}}
  ],
  "sort": "year,title",
  "limit": 100
}
"#;

fn written(rules: &[Rule]) -> String {
    let one = |rule: &Rule| match rule.rules.is_empty() {
        true => format!("{} {} {}", rule.field, rule.operator, rule.value),
        false => format!("{}({})", rule.field, written(&rule.rules)),
    };
    Vec::from_iter(rules.iter().map(one)).join(", ")
}

#[test]
fn each_operator_becomes_the_rule_that_means_the_same() {
    for (rule, expected) in [
        (r#"{"is": {"album": 1984}}"#, "album is 1984"),
        (r#"{"isNot": {"albumArtist": "Kit"}}"#, "album-artist is-not Kit"),
        (r#"{"notContains": {"title": "live"}}"#, "title does-not-contain live"),
        (r#"{"startsWith": {"artist": "Z"}}"#, "artist starts-with Z"),
        (r#"{"endsWith": {"genre": "rock"}}"#, "genre ends-with rock"),
        (r#"{"gt": {"playCount": -1}}"#, "plays over -1"),
        (r#"{"lt": {"bpm": 90}}"#, "tempo under 90"),
        (r#"{"inTheRange": {"year": [1981, 1990]}}"#, "all(year at-least 1981, year at-most 1990)"),
        (
            r#"{"inTheRange": {"dateAdded": ["2026-12-01", "2026-12-31"]}}"#,
            "all(added since 2026-12-01, added before 2027-01-01)",
        ),
        (r#"{"after": {"lastPlayed": "2021-10-01"}}"#, "played since 2021-10-01"),
        (r#"{"inTheLast": {"dateAdded": "30"}}"#, "added within 30"),
        (r#"{"notInTheLast": {"lastPlayed": 30}}"#, "played not-within 30"),
        (r#"{"isNot": {"loved": "1"}}"#, "liked is no"),
        (r#"{"is": {"rating": 5, "year": 2000}}"#, "all(rating is 5, year is 2000)"),
        (r#"{"all": [{"any": [{"lt": {"duration": 60}}]}]}"#, "all(any(length under 60))"),
    ] {
        let list = parse(&format!(r#"{{"any": [{rule}]}}"#)).expect(rule);
        assert_eq!(written(&list.rules), expected);
        assert!(list.is_any && !list.is_public);
    }
}

#[test]
fn a_part_of_a_text_is_refused_if_its_punctuation_would_be_lost() {
    let parse_rule = |operator: &str, text: &str| {
        parse(&format!(r#"{{"all": [{{"{operator}": {{"title": "{text}"}}}}]}}"#))
    };
    for operator in ["contains", "notContains", "startsWith", "endsWith"] {
        for text in ["(Live", "[live]", " Live", "Mix ", "?", "R&B", "I'll", "a_b"] {
            let outcome = parse_rule(operator, text);
            assert!(matches!(outcome, Err(NspError::Unsupported(_))), "{operator} {text}");
        }
        for text in ["Live at 5", "Björk", "हिन्दी"] {
            assert!(parse_rule(operator, text).is_ok(), "{operator} {text}");
        }
    }
    assert!(parse_rule("is", "Ebb (Live)").is_ok());
}

#[test]
fn a_descending_order_reverses_each_field() {
    for (keys, expected) in [
        (r#""sort": "lastPlayed", "order": "desc""#, "-played"),
        (r#""sort": "-year, +album,dateLoved", "order": "DESC""#, "year -album -liked"),
        (r#""sort": "random", "order": "desc""#, "random"),
        (r#""order": "desc", "offset": 0, "refreshDelay": "1d""#, "-title"),
    ] {
        let list =
            parse(&format!(r#"{{"all": [{{"gt": {{"rating": 3}}}}], {keys}}}"#)).expect(keys);
        assert_eq!(list.order.join(" "), expected);
    }
}

#[test]
fn every_rule_that_jam_lacks_is_named() {
    let lacking = [
        r#""contains": {"filepath":"live"}"#,
        r#""inPlaylist": {"id":"dVX0"}"#,
        r#""isMissing": {"genre":true}"#,
        r#""contains": {"title":"a%b"}"#,
        r#""gt": {"duration":60.5}"#,
        r#""before": {"dateAdded":"01/02/2024"}"#,
    ];
    let rules = lacking.map(|rule| format!("{{{rule}}}")).join(",");
    let rest =
        [r#""sort": "bitrate""#, r#""offset": 5"#, r#""limitPercent": 10"#, r#""limit": "n/a""#];
    let text = format!(
        r#"{{"all": [{{"is": {{"year": 1}}}}, {{"any": [{rules}]}}], {}}}"#,
        rest.join(",")
    );

    let error = parse(&text).expect_err("it is refused");
    assert!(matches!(&error, NspError::Unsupported(all) if all.len() == 10), "{error}");
    for rule in lacking.into_iter().chain(rest) {
        assert!(error.to_string().contains(rule), "{rule} in {error}");
    }
}

#[test]
fn a_file_is_read_as_people_save_it() {
    let expected = parse(PLAIN).expect("a playlist");
    assert_eq!(
        written(&expected.rules),
        "genre is Jazz // /* no comment */, year over 1990, liked is yes, added before 2024-01-02"
    );

    for (plain, saved) in [
        ("\n", "\r\n"),
        ("\n", " // why\r"),
        ("\n", " /* \"why\"\n */\n"),
        ("  ", "\u{a0}\t"),
        ("100\n", "100.0,\n"),
        ("}}\n  ]", "}}, // the last\n  ]"),
        ("1990", "\"1990\""),
        ("true", "\"True\""),
        ("2024-01-02", "2024/1/2"),
        ("year,title", "Year; Title"),
        ("\"all\"", "\"ALL\""),
        ("\"gt\"", "\"GT\""),
        ("é jazz", "\\u00e9\\njazz\\u0000"),
    ] {
        assert_eq!(parse(&PLAIN.replace(plain, saved)).as_ref(), Ok(&expected), "{saved:?}");
    }

    let with_mark = format!("\u{feff}{PLAIN}");
    let utf16: Vec<u8> = with_mark.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [with_mark.as_bytes(), &utf16[..]] {
        assert_eq!(parse(&decode_text(bytes)).as_ref(), Ok(&expected));
    }

    let misspelt = parse(&PLAIN.replace("limit", "limt")).expect("a playlist");
    assert_eq!(misspelt.unknown_keys, ["`limt`"]);
}

#[test]
fn a_broken_file_is_refused_with_its_cause() {
    let both = r#"{"all": [{"is": {"year": 1}}], "any": []}"#;
    assert_eq!(parse(both), Err(NspError::TwoGroups));

    let error = parse(r#"{"all": [{"gt": {"duration": 39.5}}]}"#).expect_err("it has a fraction");
    assert!(error.to_string().contains("whole numbers"), "{error}");
    for text in ["[]", "{}", r#"{"all": []}"#] {
        assert_eq!(parse(text), Err(NspError::NoRules), "{text}");
    }

    let error = parse("/* one\rtwo */\r\n{\n\"all\" []}").expect_err("it lacks a colon");
    assert!(error.to_string().contains("line 4"), "{error}");
    for text in [String::new(), "/* open".to_owned(), "[".repeat(10_000)] {
        assert!(matches!(parse(&text), Err(NspError::Syntax(_))));
    }
    assert_eq!(parse(&" ".repeat(BYTES_MAX + 1)), Err(NspError::TooLarge));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn strict_json_stays_as_it_is(texts in prop::collection::vec(r#"[a-c/*\\",\]} é]{0,8}"#, 0..4)) {
        let text = serde_json::Value::from(texts).to_string();
        prop_assert_eq!(json::strict(&text), text);
    }

    #[test]
    fn a_rule_is_kept_or_named(
        rules in prop::collection::vec(
            ("is|gt|contains|inTheLast|inPlaylist", "genre|year|loved|lastPlayed|codec", r#"1|true|null|"a"|\[1\]"#),
            1..6,
        ),
    ) {
        let one = |(operator, field, value): &(String, String, String)| format!(r#"{{"{operator}":{{"{field}":{value}}}}}"#);
        let file = |members: String| parse(&format!(r#"{{"all":[{members}]}}"#));
        let lacking = rules.iter().filter(|rule| file(one(rule)).is_err()).count();
        match file(Vec::from_iter(rules.iter().map(one)).join(",")) {
            Ok(list) => prop_assert_eq!((list.rules.len(), lacking), (rules.len(), 0)),
            Err(error) => {
                let names_each = matches!(error, NspError::Unsupported(all) if all.len() == lacking);
                prop_assert!(names_each);
            }
        }
    }
}
