//! The ways to write a number: digits, ordinals, Roman numerals and English words.

use std::collections::BTreeMap;
use std::sync::LazyLock;

const CARDINALS: &str = "zero one two three four five six seven eight nine ten eleven twelve thirteen fourteen fifteen sixteen \
    seventeen eighteen nineteen twenty thirty forty fifty sixty seventy eighty ninety";
const ORDINALS: &str = "zeroth first second third fourth fifth sixth seventh eighth ninth tenth eleventh twelfth thirteenth \
    fourteenth fifteenth sixteenth seventeenth eighteenth nineteenth twentieth thirtieth fortieth fiftieth sixtieth seventieth \
    eightieth ninetieth";
const ROMAN_UNITS: [&str; 10] = ["", "i", "ii", "iii", "iv", "v", "vi", "vii", "viii", "ix"];
/// Larger Roman numerals are rare in titles, and some are words, such as "mix".
const ROMAN_MAX: u32 = 39;
const SCALES: [(u32, &str); 3] = [(1_000_000, "million"), (1_000, "thousand"), (100, "hundred")];
/// Titles write these words as digits.
const HOMOPHONES: [(u32, &str); 3] = [(2, "to"), (2, "too"), (4, "for")];

/// The values of numbers by their spelling, without spaces.
static VALUES: LazyLock<BTreeMap<String, u32>> = LazyLock::new(|| {
    let round = SCALES.iter().flat_map(|(scale, _)| (1..=20).map(move |times| times * scale));
    let spelled = |value| {
        spellings(value).into_iter().map(move |spelling| (spelling.replace(' ', ""), value))
    };
    (0..100).chain(1900..2100).chain(round).flat_map(spelled).collect()
});

/// The value of a folded word such as `5`, `05`, `5th`, `five`, `fifth` or `v`.
pub fn number(word: &str) -> Option<u32> {
    word.parse().ok().or_else(|| VALUES.get(word).copied())
}

/// The other spellings of a word that is a number or sounds like one. Each has one or more words.
pub(crate) fn alternatives(word: &str) -> Vec<String> {
    if let Some((value, _)) = HOMOPHONES.iter().find(|(_, homophone)| *homophone == word) {
        return vec![value.to_string()];
    }

    let Some(value) = number(word) else { return Vec::new() };
    let mut all = spellings(value);
    let homophones = HOMOPHONES.iter().filter(|(digits, _)| word.parse() == Ok(*digits));
    all.extend(homophones.map(|(_, homophone)| (*homophone).to_owned()));
    all.retain(|spelling| spelling != word);
    all
}

/// What people call the decade of a year: `1980s 80s eighties`.
pub fn decade(year: u32) -> String {
    let first = year / 10 * 10;
    let tens = year % 100 / 10 * 10;
    let word =
        if tens >= 20 { in_words(tens, CARDINALS).replace('y', "ies") } else { String::new() };
    format!("{first}s {tens:02}s {word}")
}

/// All ways to write a number: in digits, as an ordinal, in words, as a spoken year, and in Roman
/// numerals.
fn spellings(value: u32) -> Vec<String> {
    let ending = match (value % 100 / 10, value % 10) {
        (1, _) | (_, 0 | 4..) => "th",
        (_, 1) => "st",
        (_, 2) => "nd",
        (_, 3) => "rd",
    };

    let mut all = vec![value.to_string(), format!("{value}{ending}")];
    if value < 100 {
        all.extend([CARDINALS, ORDINALS].map(|names| in_words(value, names)));
    } else if value / 100 < 100 && value % 100 >= 10 {
        // As years are spoken.
        all.push([value / 100, value % 100].map(|half| in_words(half, CARDINALS)).join(" "));
    }

    // "I" is nearly always the pronoun.
    if (2..=ROMAN_MAX).contains(&value) {
        all.push("x".repeat(value as usize / 10) + ROMAN_UNITS[value as usize % 10]);
    }

    for (scale, name) in SCALES {
        if let (times @ 1..100, 0) = (value / scale, value % scale) {
            all.push(format!("{} {name}", in_words(times, CARDINALS)));
            if times == 1 {
                all.push(name.to_owned());
            }
        }
    }
    all
}

/// Spells a value below 100. `names` has the words for 0 to 20, and then for the further tens.
fn in_words(value: u32, names: &str) -> String {
    let name = |at: u32| names.split(' ').nth(at as usize).unwrap_or_default().to_owned();
    match (value / 10, value % 10) {
        (0 | 1, _) => name(value),
        // Twenty is at index 20, thirty at 21, and so on.
        (tens, 0) => name(18 + tens),
        (tens, units) => format!("{} {}", in_words(tens * 10, CARDINALS), name(units)),
    }
}
