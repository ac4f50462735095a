//! Decides which events are news to people.
//!
//! A list or an album gets its entries one by one, with the same event as a song that somebody
//! adds. Only the order tells them apart, so such an event waits until the order was read again,
//! and later events wait behind it. Likewise, only the order tells the last song from a clear, and
//! its cancellation from new requests.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use jam_listener::print::{schedule, text};
use jam_proto::event::{Event, EventKind};
use jam_proto::playing::Kind;

use super::OrderWindow;

/// The longest that a slow node delays a notice.
const WAIT_NS_MAX: i64 = 3_000_000_000;

#[derive(Default)]
pub(crate) struct OrderNotices {
    /// The order is being read for the first time. Until then, a refill of the list would look like
    /// a request.
    pub awaits_order: bool,
    /// Each with its text, and the raw time at which it came.
    waiting: VecDeque<(Event, String, i64)>,
    /// The order as of the last notices.
    known: Option<Arc<OrderWindow>>,
    /// The albums and playlists that were announced, or were there from the start.
    groups: BTreeSet<u64>,
}

impl OrderNotices {
    pub fn push(&mut self, event: &Event, words: String, now_ns: i64) {
        // Autoplay and radios note the reason for each pick, and replace picks as people come and
        // go.
        let is_routine = event.by.is_automatic()
            && matches!(event.kind, EventKind::Noted { .. } | EventKind::Removed { .. });
        if !event.by.is_upkeep() && !is_routine {
            self.waiting.push_back((event.clone(), words, now_ns));
        }
    }

    /// The notices that are due, each with its event if it has one.
    pub fn take(
        &mut self,
        order: Option<&Arc<OrderWindow>>,
        now_ns: i64,
    ) -> Vec<(Option<Event>, String)> {
        let is_due = |(event, _, since_ns): &&(Event, String, i64)| {
            !matches!(event.kind, EventKind::Enqueued { .. } | EventKind::Cleared)
                || order.map_or(!self.awaits_order, |order| order.head.revision >= event.revision.0)
                || now_ns.saturating_sub(*since_ns) >= WAIT_NS_MAX
        };
        let due = self.waiting.iter().take_while(is_due).count();
        let mut notices = Vec::new();
        let [was_closed, is_closed] =
            [self.known.as_ref(), order].map(|it| it.is_some_and(|it| it.head.requests_closed));
        for (event, mut words, _) in self.waiting.drain(..due) {
            match event.kind {
                EventKind::Cleared if is_closed => continue,
                // A last song that follows an announcement gets a new entry.
                EventKind::Enqueued { .. } if was_closed || is_closed => continue,
                _ => {}
            }
            if let EventKind::Enqueued { entry, .. } = &event.kind {
                words = match Kind::of(entry) {
                    Kind::Announcement => text::clean(&format!("announcement: {}", entry.title)),
                    Kind::Song | Kind::Episode | Kind::Live => words,
                };
            }
            if let (EventKind::Enqueued { entry, .. }, Some(order)) = (&event.kind, order) {
                let album = order.row_of(entry.id).filter(|row| row.group != 0);
                if order.list_of(entry).is_some()
                    || album.is_some_and(|it| !self.groups.insert(it.group))
                {
                    continue;
                }
                if let Some(row) = album.filter(|row| !row.group_title.is_empty()) {
                    words = text::clean(&format!("{} added {}", row.by, row.group_title));
                }
            }
            notices.push((Some(event), words));
        }
        if let Some(order) = order {
            if order.head.missed_times > self.known.as_ref().map_or(0, |it| it.head.missed_times) {
                let words = match &order.head.last_miss {
                    Some(miss) => format!("the schedule's {}", schedule::miss(miss)),
                    // An older node sends only the count.
                    None => text::MISSED_TIME.to_owned(),
                };
                notices.push((None, words));
            }
            match self.known.replace(order.clone()) {
                Some(before) => notices.extend(change(&before, order).map(|words| (None, words))),
                None => self.groups.extend(order.rows.values().map(|row| row.group)),
            }
        }
        notices
    }
}

/// Announces a list or a radio. `replaced` may be empty.
pub(crate) fn playing_from(title: &str, replaced: &str) -> String {
    text::clean(&match replaced.is_empty() || replaced == title {
        true => format!("playing from {title}"),
        false => format!("playing from {title} instead of {replaced}"),
    })
}

/// What has changed without an event of its own.
fn change(before: &OrderWindow, now: &OrderWindow) -> Option<String> {
    match (before.head.requests_closed, now.head.requests_closed) {
        (false, true) => return Some("the last song was called; requests are closed".to_owned()),
        (true, false) => return Some("requests are open again".to_owned()),
        _ => {}
    }
    if before.has_same_list(now) && before.head.radio == now.head.radio {
        return (before.list()?.shuffle && !now.list()?.shuffle)
            .then(|| "shuffle is off".to_owned());
    }
    let title = |it: &OrderWindow| it.radio().or_else(|| Some(it.list()?.title.clone()));
    Some(playing_from(&title(now)?, &title(before).unwrap_or_default()))
}

#[cfg(test)]
mod tests {
    use jam_proto::ids::Revision;
    use jam_proto::time::SharedTime;
    use jam_proto::wire::v1::{MissedTime, OrderPage};

    use super::*;

    #[test]
    fn the_last_song_is_not_announced_as_a_clear() {
        let mut notices = OrderNotices::default();
        let take = |notices: &mut OrderNotices, revision, requests_closed| {
            let page = OrderPage { revision, requests_closed, ..OrderPage::default() };
            let due = notices.take(Some(&Arc::new(OrderWindow::new(page))), 0);
            Vec::from_iter(due.into_iter().map(|(_, words)| words))
        };
        let clear = |notices: &mut OrderNotices, revision| {
            let (revision, at, by) = (Revision(revision), SharedTime(1), "ann".into());
            let event =
                Event { revision, stamp: at, effective_at: at, by, kind: EventKind::Cleared };
            notices.push(&event, "cleared".to_owned(), 0);
        };
        clear(&mut notices, 2);
        assert!(take(&mut notices, 1, false).is_empty());
        assert_eq!(take(&mut notices, 3, true), ["the last song was called; requests are closed"]);
        assert_eq!(take(&mut notices, 4, false), ["requests are open again"]);
        clear(&mut notices, 5);
        assert_eq!(take(&mut notices, 5, false), ["cleared"]);
    }

    #[test]
    fn the_owner_is_told_once_of_each_missed_time() {
        let mut notices = OrderNotices::default();
        let told = [1, 1, 2, 0].map(|missed_times| {
            let page = OrderPage { missed_times, ..OrderPage::default() };
            notices.take(Some(&Arc::new(OrderWindow::new(page))), 0).len()
        });
        assert_eq!(told, [1, 0, 1, 0]);

        let miss = MissedTime { time: 3, action: "start".into(), ..MissedTime::default() };
        let page = OrderPage { missed_times: 1, last_miss: Some(miss), ..OrderPage::default() };
        let (_, words) = notices.take(Some(&Arc::new(OrderWindow::new(page))), 0).remove(0);
        assert!(words.starts_with("the schedule's time 3 (start) did not fire at "), "{words}");
    }

    #[test]
    fn notes_and_removals_are_news_only_from_people() {
        let entry = jam_proto::ids::EntryId(3);
        let mut notices = OrderNotices::default();
        for by in ["autoplay", "radio", "ann"] {
            for kind in
                [EventKind::Removed { entry }, EventKind::Noted { entry, text: "why".into() }]
            {
                let at = SharedTime(1);
                let event = Event {
                    revision: Revision(2),
                    stamp: at,
                    effective_at: at,
                    by: by.into(),
                    kind,
                };
                notices.push(&event, by.to_owned(), 0);
            }
        }
        let told = Vec::from_iter(notices.take(None, 0).into_iter().map(|(_, words)| words));
        assert_eq!(told, ["ann", "ann"]);
    }

    #[test]
    fn a_notice_waits_for_the_first_read_of_the_order() {
        let mut notices = OrderNotices { awaits_order: true, ..OrderNotices::default() };
        let at = jam_proto::time::SharedTime(0);
        let revision = jam_proto::ids::Revision(2);
        let event = Event {
            revision,
            stamp: at,
            effective_at: at,
            by: "ann".into(),
            kind: EventKind::Cleared,
        };
        notices.push(&event, "ann cleared the queue".to_owned(), 0);

        assert_eq!(notices.take(None, 0).len(), 0);
        notices.awaits_order = false;
        assert_eq!(notices.take(None, 0).len(), 1);
    }
}
