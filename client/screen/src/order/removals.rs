//! Tells the user when somebody else, or the cluster, has removed their requests.

use std::collections::BTreeSet;

use jam_listener::print::text;
use jam_proto::wire::v1::{OrderPage, RemovedRequest};

#[derive(Default)]
pub(crate) struct Removals {
    /// The ids of the removed rows on the last page. It is `None` before the first page, whose
    /// removals happened before this run.
    known: Option<BTreeSet<String>>,
}

impl Removals {
    /// A line for the removals that are new in `page`.
    pub fn news(&mut self, page: &OrderPage) -> Option<String> {
        let rows = page.removed.iter().map(|removal| removal.row.clone()).collect();
        let known = self.known.replace(rows)?;
        let new: Vec<_> =
            page.removed.iter().filter(|removal| !known.contains(&removal.row)).collect();

        let RemovedRequest { title, by, .. } = new.last()?;
        let what = match new.len() {
            1 => format!("your request {}", text::clean(title)).trim_end().to_owned(),
            count => format!("{count} of your requests"),
        };
        let message = if by.is_empty() {
            format!("{what} can no longer be played here")
        } else if page.requests_closed {
            format!("requests are closed, so {what} will not be played")
        } else {
            format!("{} removed {what}", text::clean(by))
        };
        Some(message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_removal_is_reported_once_and_earlier_ones_are_not() {
        let page = |rows: &[(&str, &str)]| {
            let removed = |(row, by): &(&str, &str)| RemovedRequest {
                row: (*row).to_owned(),
                title: "Reef".to_owned(),
                by: (*by).to_owned(),
            };
            OrderPage { removed: rows.iter().map(removed).collect(), ..OrderPage::default() }
        };
        let mut removals = Removals::default();
        let mut news = |rows| removals.news(&page(rows));

        assert_eq!(news(&[("r1", "ann")]), None);
        let line = news(&[("r1", "ann"), ("r2", "ann")]);
        assert_eq!(line.as_deref(), Some("ann removed your request Reef"));
        assert_eq!(news(&[("r1", "ann"), ("r2", "ann")]), None);

        let line = news(&[("r3", ""), ("r4", "")]);
        assert_eq!(line.as_deref(), Some("2 of your requests can no longer be played here"));

        let line = removals.news(&OrderPage { requests_closed: true, ..page(&[("r5", "ann")]) });
        let closed = "requests are closed, so your request Reef will not be played";
        assert_eq!(line.as_deref(), Some(closed));
    }
}
