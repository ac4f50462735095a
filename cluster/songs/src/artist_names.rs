//! Finds and compares the names in a credit, for the library and for added files alike.
//!
//! Only separators that no name contains are used: a semicolon, a bullet, a slash between spaces,
//! and "feat.". So AC/DC and Earth, Wind & Fire stay whole.

use jam_search::fold;

const GUEST_MARKS: [&str; 5] = ["featuring ", "feat.", "feat ", "ft.", "ft "];

/// The form that all spellings of a name share: it is folded, and has neither "The" at an end nor
/// "and" within.
pub fn plain_name(name: &str) -> String {
    without_article(&fold(name)).replace(" and ", " ")
}

/// Removes "the" from either end of a folded name.
pub fn without_article(folded: &str) -> &str {
    folded.strip_prefix("the ").or(folded.strip_suffix(" the")).unwrap_or(folded)
}

/// All names in a credit, including its guests.
pub fn names(credited: &str) -> Vec<&str> {
    let mut names = Vec::new();
    let mut rest = credited;
    while let Some((main, guests)) = split_guests(rest) {
        names.extend(split_list(main));
        rest = guests;
    }
    names.extend(split_list(rest));
    names
}

/// Splits a text at semicolons, bullets and slashes between spaces.
pub fn split_list(text: &str) -> impl Iterator<Item = &str> {
    let names = text
        .split([';', '；'])
        .flat_map(|part| part.split(" • "))
        .flat_map(|part| part.split(" / "));
    names.map(str::trim).filter(|name| !name.is_empty())
}

/// Returns `Ann` and `Bo` for `Ann feat. Bo` and `Ann (ft. Bo)`. `Little Feat & Friends` has no
/// guest.
pub fn split_guests(credited: &str) -> Option<(&str, &str)> {
    credited.match_indices([' ', '(', '[']).find_map(|(at, opener)| {
        let mut guests = after_mark(&credited[at + 1..])?.trim();
        if opener != " " {
            guests = guests.strip_suffix([')', ']']).unwrap_or(guests);
        }

        let main = credited[..at].trim_end_matches([' ', ',']);
        let is_mark_part_of_name = guests.starts_with(['&', '/', '•', '('])
            || guests.starts_with("and ")
            || after_mark(guests).is_some();
        (!main.is_empty() && !guests.is_empty() && !is_mark_part_of_name).then_some((main, guests))
    })
}

/// If a text begins with one of the [`GUEST_MARKS`], returns the rest.
fn after_mark(text: &str) -> Option<&str> {
    GUEST_MARKS.iter().find_map(|mark| {
        let (start, rest) = text.split_at_checked(mark.len())?;
        start.eq_ignore_ascii_case(mark).then_some(rest)
    })
}
