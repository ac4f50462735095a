//! Entries of a queue as people write them: `3`, or `5-8`.

use jam_proto::ids::EntryId;

/// One entry, or an inclusive range of entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entries {
    first: EntryId,
    last: EntryId,
}

impl Entries {
    /// Reads one word.
    ///
    /// # Errors
    /// If it is neither a number nor a range of them.
    pub fn parse(word: &str) -> Result<Self, String> {
        let (first, last) = word.split_once('-').unwrap_or((word, word));
        let number = |text: &str| text.parse().ok().filter(|number| *number > 0).map(EntryId);
        match (number(first), number(last)) {
            (Some(first), Some(last)) if first <= last => Ok(Self { first, last }),
            _ => Err(format!(
                "'{}' must be an entry number from `jam queue`, such as 3, or a range, such as 5-8",
                word.escape_debug()
            )),
        }
    }

    /// The entry, if the range has exactly one.
    pub fn only(self) -> Option<EntryId> {
        (self.first == self.last).then_some(self.first)
    }

    /// Whether an entry is among them.
    pub fn contains(self, entry: EntryId) -> bool {
        (self.first..=self.last).contains(&entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_ranges_are_parsed() {
        assert_eq!(Entries::parse("3").map(Entries::only), Ok(Some(EntryId(3))));
        let range = Entries::parse("5-8").expect("a range");
        assert_eq!(range.only(), None);
        let within: Vec<u64> = (1..12).filter(|id| range.contains(EntryId(*id))).collect();
        assert_eq!(within, [5, 6, 7, 8]);
        for wrong in ["", "0", "8-5", "-3", "3-", "a", "1-2-3"] {
            assert!(Entries::parse(wrong).is_err(), "{wrong}");
        }
    }
}
