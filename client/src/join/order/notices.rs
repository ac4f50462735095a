//! Decides which events are news to people.
//!
//! A list or an album gets its entries one by one, with the same event as a song that somebody adds. Only the order tells them apart,
//! so such an event waits until the order was read again, and later events wait behind it.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use jam_proto::event::{Event, EventKind};

use super::OrderWindow;
use crate::print::text;

/// The longest that a slow node delays a notice.
const WAIT_NS_MAX: i64 = 3_000_000_000;

#[derive(Default)]
pub(in crate::join) struct OrderNotices {
    /// Each with its text, and the raw time at which it came.
    waiting: VecDeque<(Event, String, i64)>,
    /// The order as of the last notices.
    known: Option<Arc<OrderWindow>>,
    /// The albums and playlists that were announced, or were there from the start.
    groups: BTreeSet<u64>,
}

impl OrderNotices {
    pub fn push(&mut self, event: &Event, words: String, now_ns: i64) {
        if !event.by.is_upkeep() {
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
            !matches!(event.kind, EventKind::Enqueued { .. })
                || order.is_none_or(|order| order.head.revision >= event.revision.0)
                || now_ns.saturating_sub(*since_ns) >= WAIT_NS_MAX
        };
        let due = self.waiting.iter().take_while(is_due).count();
        let mut notices = Vec::new();
        for (event, mut words, _) in self.waiting.drain(..due) {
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
            match self.known.replace(order.clone()) {
                Some(before) => notices.extend(change(&before, order).map(|words| (None, words))),
                None => self.groups.extend(order.rows.values().map(|row| row.group)),
            }
        }
        notices
    }
}

/// Announces a list or a radio. `replaced` may be empty.
pub(in crate::join) fn playing_from(title: &str, replaced: &str) -> String {
    text::clean(&match replaced.is_empty() || replaced == title {
        true => format!("playing from {title}"),
        false => format!("playing from {title} instead of {replaced}"),
    })
}

/// What has changed without an event of its own.
fn change(before: &OrderWindow, now: &OrderWindow) -> Option<String> {
    if before.has_same_list(now) && before.head.radio == now.head.radio {
        return (before.list()?.shuffle && !now.list()?.shuffle)
            .then(|| "shuffle is off".to_owned());
    }
    let title = |it: &OrderWindow| it.radio().or_else(|| Some(it.list()?.title.clone()));
    Some(playing_from(&title(now)?, &title(before).unwrap_or_default()))
}
