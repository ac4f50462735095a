//! Decades as people name them: `80s`, `the eighties`, `90s rock`.

use jam_proto::wire::v1::Arrangement;

/// The names of decades that leave out the century, by the decade's first year.
const SHORT_NAMES: [(u32, &[&str]); 10] = [
    (1930, &["30s", "thirties"]),
    (1940, &["40s", "forties"]),
    (1950, &["50s", "fifties"]),
    (1960, &["60s", "sixties"]),
    (1970, &["70s", "seventies"]),
    (1980, &["80s", "eighties"]),
    (1990, &["90s", "nineties"]),
    (2000, &["00s", "noughties"]),
    (2010, &["10s"]),
    (2020, &["20s", "twenties"]),
];

/// Next to the name of a decade, these words do not narrow a search.
const FILLERS: [&str; 5] = ["the", "from", "music", "songs", "hits"];

#[derive(Debug, PartialEq)]
pub(crate) struct Decade {
    pub first_year: u32,
    /// The other words, or empty if they are all fillers.
    pub rest: String,
}

impl Decade {
    /// Finds the first decade that these words name.
    pub fn named_in(words: &str) -> Option<Self> {
        let mut words: Vec<&str> = words.split_whitespace().collect();
        let (at, first_year) =
            words.iter().enumerate().find_map(|(at, word)| Some((at, first_year(word)?)))?;
        words.remove(at);

        let has_other_words =
            words.iter().any(|word| !FILLERS.contains(&word.to_lowercase().as_str()));
        let rest = if has_other_words { words.join(" ") } else { String::new() };
        Some(Self { first_year, rest })
    }

    /// A filter for the years of this decade.
    pub fn filter(&self) -> Arrangement {
        Arrangement {
            year_min: self.first_year,
            year_max: self.first_year + 9,
            ..Arrangement::default()
        }
    }
}

/// The first year of the decade that a word such as `80s` or `1980s` names.
fn first_year(word: &str) -> Option<u32> {
    let name = word.to_lowercase().replace(['\'', '’'], "");
    let short = SHORT_NAMES.iter().find(|(_, names)| names.contains(&name.as_str()));
    let in_full = || (1900..2100_u32).step_by(10).find(|year| name == format!("{year}s"));
    short.map(|(year, _)| *year).or_else(in_full)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decade_has_many_names() {
        for (words, first_year, rest) in [
            ("80s", 1980, ""),
            ("'80s", 1980, ""),
            ("80’S", 1980, ""),
            ("the Eighties", 1980, ""),
            ("songs from the 1920s", 1920, ""),
            ("00s music", 2000, ""),
            ("2010s", 2010, ""),
            ("20s", 2020, ""),
            ("90s hip hop", 1990, "hip hop"),
            ("the cure 80s", 1980, "the cure"),
        ] {
            let expected = Decade { first_year, rest: rest.to_owned() };
            assert_eq!(Decade::named_in(words), Some(expected), "{words}");
        }

        for words in ["", "s", "80", "1989", "85s", "1985s", "+80s", "blue hour"] {
            assert_eq!(Decade::named_in(words), None, "{words}");
        }
    }
}
