//! Decides which events people are notified of.
//!
//! A list or an album gets its entries one by one, with the same event as a song that somebody
//! adds. Only the order distinguishes them, so such an event waits until the order has been read
//! again, and later events wait behind it. Likewise, only the order distinguishes calling the last
//! song from clearing the queue, and cancelling that call from new requests.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use jam_listener::print::{schedule, text};
use jam_proto::event::{Event, EventKind};
use jam_proto::playing::Kind;

use super::{NO_GROUP, OrderWindow};

/// The longest that a slow node delays a notice.
const WAIT_NS_MAX: i64 = 3_000_000_000;

#[derive(Default)]
pub(crate) struct OrderNotices {
    /// Whether the order is being read for the first time. Until that read ends, a refill of the
    /// list would look like a request.
    pub awaits_order: bool,
    waiting: VecDeque<WaitingNotice>,
    /// The order as of the last notices.
    known: Option<Arc<OrderWindow>>,
    /// The albums and playlists that were announced, or were there from the start.
    groups: BTreeSet<u64>,
}

struct WaitingNotice {
    event: Event,
    message: String,
    /// The raw time at which the event arrived.
    since_ns: i64,
}

pub(crate) struct DueNotice {
    /// `None` for a change of the order that has no event.
    pub event: Option<Event>,
    pub message: String,
}

impl OrderNotices {
    /// Queues the notice for an event, unless the event is routine.
    pub fn push(&mut self, event: &Event, message: String, now_ns: i64) {
        // Autoplay and radios note the reason for each pick, and replace picks as people come and
        // go.
        let is_routine = event.by.is_automatic()
            && matches!(event.kind, EventKind::Noted { .. } | EventKind::Removed { .. });
        if !event.by.is_upkeep() && !is_routine {
            self.waiting.push_back(WaitingNotice {
                event: event.clone(),
                message,
                since_ns: now_ns,
            });
        }
    }

    /// Removes and returns the notices that are due.
    pub fn take(&mut self, order: Option<&Arc<OrderWindow>>, now_ns: i64) -> Vec<DueNotice> {
        let mut notices = self.take_events(order, now_ns);
        if let Some(order) = order {
            for message in self.follow_order(order) {
                notices.push(DueNotice { event: None, message });
            }
        }
        notices
    }

    /// Removes the waiting events that are due, in their order, and returns their notices. An added
    /// song or a cleared queue is due once the order includes it, or after a timeout.
    fn take_events(&mut self, order: Option<&Arc<OrderWindow>>, now_ns: i64) -> Vec<DueNotice> {
        let is_due = |waiting: &&WaitingNotice| {
            let needs_order =
                matches!(waiting.event.kind, EventKind::Enqueued { .. } | EventKind::Cleared);
            let is_order_ready = match order {
                Some(order) => order.head.revision >= waiting.event.revision.0,
                None => !self.awaits_order,
            };
            let has_timed_out = now_ns.saturating_sub(waiting.since_ns) >= WAIT_NS_MAX;
            !needs_order || is_order_ready || has_timed_out
        };
        let due = self.waiting.iter().take_while(is_due).count();
        let was_closed = self.known.as_ref().is_some_and(|known| known.head.requests_closed);
        let is_closed = order.is_some_and(|order| order.head.requests_closed);

        let mut notices = Vec::new();
        for WaitingNotice { event, mut message, .. } in self.waiting.drain(..due) {
            match event.kind {
                EventKind::Cleared if is_closed => continue,
                // A last song that follows an announcement gets a new entry.
                EventKind::Enqueued { .. } if was_closed || is_closed => continue,
                _ => {}
            }

            if let EventKind::Enqueued { entry, .. } = &event.kind {
                message = match Kind::of(entry) {
                    Kind::Announcement => text::clean(&format!("announcement: {}", entry.title)),
                    Kind::Song | Kind::Episode | Kind::Live => message,
                };
            }

            // A refill of the list gets no notice, and an album gets one for all of its songs.
            if let (EventKind::Enqueued { entry, .. }, Some(order)) = (&event.kind, order) {
                if order.list_of(entry).is_some() {
                    continue;
                }
                if let Some(row) = order.row_of(entry.id)
                    && row.group != NO_GROUP
                {
                    let is_new_group = self.groups.insert(row.group);
                    if !is_new_group {
                        continue;
                    }
                    if !row.group_title.is_empty() {
                        message = text::clean(&format!("{} added {}", row.by, row.group_title));
                    }
                }
            }
            notices.push(DueNotice { event: Some(event), message });
        }
        notices
    }

    /// Remembers the order, and returns the messages for its changes that have no event.
    fn follow_order(&mut self, order: &Arc<OrderWindow>) -> Vec<String> {
        let mut messages = Vec::new();
        let known_misses = self.known.as_ref().map_or(0, |known| known.head.missed_times);
        if order.head.missed_times > known_misses
            && let Some(miss) = &order.head.last_miss
        {
            messages.push(format!("the schedule's {}", schedule::miss(miss)));
        }

        match self.known.replace(order.clone()) {
            Some(before) => messages.extend(describe_change(&before, order)),
            None => self.groups.extend(order.rows.values().map(|row| row.group)),
        }
        messages
    }
}

/// Announces a list or a radio. `replaced` may be empty.
pub(crate) fn playing_from(title: &str, replaced: &str) -> String {
    let message = if replaced.is_empty() || replaced == title {
        format!("playing from {title}")
    } else {
        format!("playing from {title} instead of {replaced}")
    };
    text::clean(&message)
}

/// Describes a change of the order that has no event of its own.
fn describe_change(before: &OrderWindow, now: &OrderWindow) -> Option<String> {
    match (before.head.requests_closed, now.head.requests_closed) {
        (false, true) => return Some("the last song was called; requests are closed".to_owned()),
        (true, false) => return Some("requests are open again".to_owned()),
        _ => {}
    }

    if before.has_same_list(now) && before.head.radio == now.head.radio {
        let has_stopped_shuffling = before.list()?.shuffle && !now.list()?.shuffle;
        return has_stopped_shuffling.then(|| "shuffle is off".to_owned());
    }

    let title =
        |window: &OrderWindow| window.radio().or_else(|| Some(window.list()?.title.clone()));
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
            Vec::from_iter(due.into_iter().map(|notice| notice.message))
        };
        let clear = |notices: &mut OrderNotices, revision| {
            let revision = Revision(revision);
            let at = SharedTime(1);
            let by = "ann".into();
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
    fn each_missed_time_is_reported_once() {
        let mut notices = OrderNotices::default();
        let miss = MissedTime { time: 3, action: "start".into(), ..MissedTime::default() };
        let reported = [1, 1, 2, 0].map(|missed_times| {
            let last_miss = (missed_times > 0).then(|| miss.clone());
            let page = OrderPage { missed_times, last_miss, ..OrderPage::default() };
            notices.take(Some(&Arc::new(OrderWindow::new(page))), 0).len()
        });
        assert_eq!(reported, [1, 0, 1, 0]);

        let page = OrderPage { missed_times: 1, last_miss: Some(miss), ..OrderPage::default() };
        let message = notices.take(Some(&Arc::new(OrderWindow::new(page))), 0).remove(0).message;
        assert!(message.starts_with("the schedule's time 3 (start) did not fire at "), "{message}");
    }

    #[test]
    fn notes_and_removals_are_reported_only_if_a_person_made_them() {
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

        let reported =
            Vec::from_iter(notices.take(None, 0).into_iter().map(|notice| notice.message));
        assert_eq!(reported, ["ann", "ann"]);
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
