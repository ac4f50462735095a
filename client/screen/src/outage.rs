//! Outages of single nodes. Most are over within a second, and nobody hears them: people are told
//! only of those that last.

/// How long it takes until an outage is news: ns.
pub(crate) const NEWS_AFTER_NS: i64 = 1_000_000_000;

/// An outage, or none.
#[derive(Debug, Default)]
pub(crate) struct Outage {
    /// What people are told if it lasts.
    words: Option<String>,
    /// When it was noticed, on the raw clock.
    since_ns: Option<i64>,
    is_told: bool,
}

impl Outage {
    /// It begins. `is_told`: people are told at once.
    pub fn begin(&mut self, words: &str, is_told: bool) {
        let words = (!is_told).then(|| words.to_owned());
        *self = Self { words, since_ns: None, is_told };
    }

    /// It is about to end: nothing more is told of its beginning.
    pub fn ease(&mut self) {
        self.words = None;
    }

    /// It is over. Whether people were told that it began.
    pub fn end(&mut self) -> bool {
        std::mem::take(self).is_told
    }

    /// What people are told now, since it lasts.
    pub fn overdue(&mut self, now_ns: i64) -> Option<String> {
        self.words.as_ref()?;
        let since_ns = *self.since_ns.get_or_insert(now_ns);
        if now_ns - since_ns < NEWS_AFTER_NS {
            return None;
        }
        self.is_told = true;
        self.words.take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_lasts_is_told_and_so_is_its_end() {
        let mut outage = Outage::default();
        outage.begin("node 1 is lost", false);
        assert_eq!(outage.overdue(5), None);
        assert_eq!(outage.overdue(NEWS_AFTER_NS), None);
        assert!(!outage.end(), "it was short");
        outage.begin("node 2 is lost", false);
        assert_eq!(outage.overdue(5), None);
        assert_eq!(outage.overdue(5 + NEWS_AFTER_NS).as_deref(), Some("node 2 is lost"));
        assert_eq!(outage.overdue(9 + 2 * NEWS_AFTER_NS), None, "once is enough");
        assert!(outage.end());
        outage.begin("node 3 is lost", false);
        outage.ease();
        assert_eq!((outage.overdue(0), outage.overdue(2 * NEWS_AFTER_NS)), (None, None));
        outage.begin("node 4 is lost", true);
        assert!(outage.end());
    }
}
