//! Decides which outages of single nodes people are notified of. Most are over within a second and
//! are inaudible, so only longer ones are reported.

/// An outage is reported once it has lasted this long.
pub(crate) const NEWS_AFTER_NS: i64 = 1_000_000_000;

/// The state of one kind of outage. The default means that there is none.
#[derive(Debug, Default)]
pub(crate) struct Outage {
    /// The notice to print if the outage lasts.
    message: Option<String>,
    /// When it was noticed, on the raw clock.
    since_ns: Option<i64>,
    is_reported: bool,
}

impl Outage {
    /// Starts an outage. `is_reported` says that the caller prints the message at once.
    pub fn begin(&mut self, message: &str, is_reported: bool) {
        let message = if is_reported { None } else { Some(message.to_owned()) };
        *self = Self { message, since_ns: None, is_reported };
    }

    /// Drops the pending notice, because the outage is about to end.
    pub fn cancel_notice(&mut self) {
        self.message = None;
    }

    /// Ends the outage. Returns whether its beginning was reported.
    pub fn end(&mut self) -> bool {
        std::mem::take(self).is_reported
    }

    /// Returns the pending notice once the outage has lasted long enough.
    pub fn overdue(&mut self, now_ns: i64) -> Option<String> {
        self.message.as_ref()?;
        let since_ns = *self.since_ns.get_or_insert(now_ns);
        if now_ns - since_ns < NEWS_AFTER_NS {
            return None;
        }

        self.is_reported = true;
        self.message.take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_outage_and_its_end_are_reported() {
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
        outage.cancel_notice();
        assert_eq!((outage.overdue(0), outage.overdue(2 * NEWS_AFTER_NS)), (None, None));

        outage.begin("node 4 is lost", true);
        assert!(outage.end());
    }
}
