//! Maps Navidrome's fields and operators to Jam's.

use std::ops::RangeInclusive;

use chrono::{Datelike, NaiveDate};
use jam_media::clean;
use serde_json::Value;
use unicode_normalization::char::is_combining_mark;

use super::Rule;

#[derive(Clone, Copy)]
enum Kind {
    Text,
    Number,
    Date,
    Flag,
}

struct Field {
    /// Navidrome's name, in lower case.
    navidrome: &'static str,
    jam: &'static str,
    kind: Kind,
}

const FIELDS: &[Field] = &[
    Field { navidrome: "title", jam: "title", kind: Kind::Text },
    Field { navidrome: "artist", jam: "artist", kind: Kind::Text },
    Field { navidrome: "album", jam: "album", kind: Kind::Text },
    Field { navidrome: "albumartist", jam: "album-artist", kind: Kind::Text },
    Field { navidrome: "genre", jam: "genre", kind: Kind::Text },
    Field { navidrome: "year", jam: "year", kind: Kind::Number },
    Field { navidrome: "rating", jam: "rating", kind: Kind::Number },
    Field { navidrome: "playcount", jam: "plays", kind: Kind::Number },
    Field { navidrome: "bpm", jam: "tempo", kind: Kind::Number },
    Field { navidrome: "duration", jam: "length", kind: Kind::Number },
    Field { navidrome: "tracknumber", jam: "track", kind: Kind::Number },
    Field { navidrome: "discnumber", jam: "disc", kind: Kind::Number },
    Field { navidrome: "loved", jam: "liked", kind: Kind::Flag },
    Field { navidrome: "lastplayed", jam: "played", kind: Kind::Date },
    Field { navidrome: "dateadded", jam: "added", kind: Kind::Date },
];

/// Jam's dates have years of four digits.
const YEARS: RangeInclusive<i32> = 1000..=9999;

/// Translates one condition, whose `operator` is in lower case. Returns `None` if Jam has no such
/// rule, or the value does not fit it.
pub(super) fn translate(operator: &str, field: &str, value: &Value) -> Option<Rule> {
    let Field { jam: field, kind, .. } = *find(field)?;
    let rule =
        |operator: &'static str, value: String| Rule { field, operator, value, rules: Vec::new() };
    let number = |value: &Value| integer(value).map(|number| number.to_string());
    let part = || words(value);
    let days = || integer(value).filter(|days| *days >= 0).map(|days| days.to_string());

    Some(match (kind, operator) {
        (Kind::Text, "is") => rule("is", text(value)?),
        (Kind::Text, "isnot") => rule("is-not", text(value)?),
        (Kind::Text, "contains") => rule("contains", part()?),
        (Kind::Text, "notcontains") => rule("does-not-contain", part()?),
        (Kind::Text, "startswith") => rule("starts-with", part()?),
        (Kind::Text, "endswith") => rule("ends-with", part()?),
        (Kind::Number, "is") => rule("is", number(value)?),
        (Kind::Number, "isnot") => rule("is-not", number(value)?),
        (Kind::Number, "gt" | "after") => rule("over", number(value)?),
        (Kind::Number, "lt" | "before") => rule("under", number(value)?),
        (Kind::Number, "intherange") => {
            let [min, max] = range(value)?;
            Rule::group("all", vec![rule("at-least", number(min)?), rule("at-most", number(max)?)])
        }
        // Navidrome compares times with the date's midnight.
        (Kind::Date, "gt" | "after") => rule("since", date(value)?.to_string()),
        (Kind::Date, "lt" | "before") => rule("before", date(value)?.to_string()),
        (Kind::Date, "intherange") => {
            let [first, last] = range(value)?;
            // A range includes its last day, so it ends before the next one, if Jam can write that
            // date.
            let last = date(last)?;
            let end = last.succ_opt().filter(|next| YEARS.contains(&next.year())).unwrap_or(last);
            let since = rule("since", date(first)?.to_string());
            Rule::group("all", vec![since, rule("before", end.to_string())])
        }
        (Kind::Date, "inthelast") => rule("within", days()?),
        (Kind::Date, "notinthelast") => rule("not-within", days()?),
        (Kind::Flag, "is" | "isnot") => {
            let is_set = flag(value)? == (operator == "is");
            rule("is", if is_set { "yes" } else { "no" }.to_owned())
        }
        _ => return None,
    })
}

/// Describes the rules that Jam has for a field, for an error message.
pub(super) fn accepted(field: &str) -> Option<&'static str> {
    Some(match find(field)?.kind {
        Kind::Text => {
            "is or isNot with any text, and contains, notContains, startsWith or endsWith with words that have no wildcard, punctuation or outer space"
        }
        Kind::Number => "is, isNot, gt, lt or inTheRange, with whole numbers",
        Kind::Date => {
            "before, after or inTheRange with dates such as 2026-01-31, and inTheLast or notInTheLast with whole days"
        }
        Kind::Flag => "is or isNot, with true or false",
    })
}

pub(super) fn sort_field(name: &str) -> Option<&'static str> {
    match name.trim().to_lowercase().as_str() {
        "random" => Some("random"),
        "dateloved" => Some("liked"),
        // Jam's order by year uses the whole date.
        "date" => Some("year"),
        // Jam's order by likes is by their time, so later fields would break no tie.
        "loved" => None,
        other => find(other).map(|field| field.jam),
    }
}

/// Reads a text that is not empty. A title such as 1984 may be written as a number.
pub(super) fn text(value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) => clean(text),
        Value::Number(number) => number.to_string(),
        _ => return None,
    };
    (!text.is_empty()).then_some(text)
}

/// Reads a text of letters and digits, with single spaces between its words. Jam's rules ignore all
/// else, so that `(Live` would be found in "Alive". This also leaves out the wildcards of SQL.
fn words(value: &Value) -> Option<String> {
    let text = text(value)?;
    let is_letter = |letter: char| letter.is_alphanumeric() || is_combining_mark(letter);
    let is_word = |word: &str| !word.is_empty() && word.chars().all(is_letter);
    let is_plain = value.as_str().unwrap_or(&text).split(' ').all(is_word);
    is_plain.then_some(text)
}

/// Reads a whole number, also from `30.0` and `"30"`.
pub(super) fn integer(value: &Value) -> Option<i32> {
    let number: f64 = value.as_f64().or_else(|| value.as_str()?.trim().parse().ok())?;
    let whole = number as i32;
    (f64::from(whole) == number).then_some(whole)
}

fn find(name: &str) -> Option<&'static Field> {
    FIELDS.iter().find(|field| field.navidrome.eq_ignore_ascii_case(name.trim()))
}

fn range(value: &Value) -> Option<&[Value; 2]> {
    value.as_array()?.as_slice().try_into().ok()
}

/// Reads a date. The year must come first, since 01/02/2024 has two meanings.
fn date(value: &Value) -> Option<NaiveDate> {
    let dashed = value.as_str()?.trim().replace(['/', '.'], "-");
    let date = NaiveDate::parse_from_str(&dashed, "%Y-%m-%d").ok()?;
    YEARS.contains(&date.year()).then_some(date)
}

/// Reads a boolean in the forms that Go's `ParseBool` accepts.
fn flag(value: &Value) -> Option<bool> {
    value.as_bool().or_else(|| match text(value)?.to_lowercase().as_str() {
        "1" | "t" | "true" => Some(true),
        "0" | "f" | "false" => Some(false),
        _ => None,
    })
}
