//! Names a filtered list after its filters, such as "Funk (1980–1999)".
//!
//! The filters are signs and not words. People of all languages read the title, and a page could
//! not tell such words from those of an album's name.

use jam_proto::limits::TAG_BYTES_MAX;
use jam_proto::wire::v1::Arrangement;

/// `whole` is the title of the list without filters, and `genre` the name of `arrangement.genre`.
/// In the whole library, a genre replaces that title.
pub(super) fn title(
    whole: &str,
    is_library: bool,
    genre: Option<&str>,
    arrangement: &Arrangement,
) -> String {
    let (base, genre_filter) = match genre {
        Some(genre) if is_library => (genre, None),
        _ => (whole, genre),
    };

    let filters = [
        genre_filter.map(str::to_owned),
        years(arrangement),
        arrangement.liked.then(|| "♥".to_owned()),
        // The whole room reads the title, and ratings are private.
        (arrangement.rating_min > 0).then(|| "★".to_owned()),
        words(&arrangement.words),
    ];
    let filters = Vec::from_iter(filters.into_iter().flatten());
    if filters.is_empty() {
        return base.to_owned();
    }

    let named = format!("{base} ({})", filters.join(", "));
    if named.len() <= TAG_BYTES_MAX { named } else { format!("{base} (…)") }
}

fn years(arrangement: &Arrangement) -> Option<String> {
    match (arrangement.year_min, arrangement.year_max) {
        (0, 0) => None,
        (from, 0) => Some(format!("≥ {from}")),
        (0, to) => Some(format!("≤ {to}")),
        (from, to) if from == to => Some(from.to_string()),
        (from, to) => Some(format!("{from}–{to}")),
    }
}

/// Quotes the words of a filter. Control characters are removed, because terminals show the title.
fn words(typed: &str) -> Option<String> {
    let printable = typed.replace(char::is_control, " ");
    let words = Vec::from_iter(printable.split_whitespace());
    (!words.is_empty()).then(|| format!("“{}”", words.join(" ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn between(year_min: u32, year_max: u32) -> Arrangement {
        Arrangement { year_min, year_max, ..Arrangement::default() }
    }

    #[test]
    fn a_list_is_named_after_its_filters() {
        let sorted = Arrangement { order: "year".to_owned(), reverse: true, ..between(0, 0) };
        let personal = Arrangement { liked: true, rating_min: 4, ..between(1984, 1984) };
        for (genre, arrangement, expected) in [
            (None, sorted, "All songs"),
            (Some("Funk"), between(0, 0), "Funk"),
            (Some("Funk"), between(1980, 1999), "Funk (1980–1999)"),
            (None, between(1980, 0), "All songs (≥ 1980)"),
            (None, between(0, 1999), "All songs (≤ 1999)"),
            (None, personal, "All songs (1984, ♥, ★)"),
        ] {
            assert_eq!(title("All songs", true, genre, &arrangement), expected);
        }
        assert_eq!(title("Prince", false, Some("Funk"), &between(0, 0)), "Prince (Funk)");
    }

    #[test]
    fn typed_words_stay_printable_and_short() {
        let typed = |words: &str| Arrangement { words: words.to_owned(), ..between(0, 0) };
        assert_eq!(title("Sky", false, None, &typed(" blue\u{1b}\n hour")), "Sky (“blue hour”)");
        assert_eq!(title("Sky", false, None, &typed(" ")), "Sky");
        let long = "a".repeat(200);
        assert_eq!(title(&long, false, None, &typed(&long)), format!("{long} (…)"));
    }
}
