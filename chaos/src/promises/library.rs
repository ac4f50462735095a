//! Checks that no item is lost and no refill of a queue is doubled. A song keeps its id through
//! moves and outages, and each shuffle queues it exactly once.
//!
//! The queue may withdraw a waiting entry and add its song again later, but a song never has two
//! entries.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::event::{Event, EventKind};
use jam_proto::room::Room;
use serde::{Deserialize, Serialize};

use super::replay::Replay;
use super::verdict::{Findings, Verdict};
use crate::history::History;

pub(crate) const TOPIC: &str = "library";
/// The name of a counter. A scenario that requires it gets a music folder.
pub(crate) const SOURCE_OFFLINE: &str = "music folder offline";

/// What the collector records. Each song has a title of its own.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Step {
    /// The catalog listed these songs, as pairs of title and id.
    Listed { songs: Vec<(String, String)> },
    /// A shuffle of the whole library was acknowledged in this room.
    Shuffled { room: String },
    /// The run ended. The folder has held these titles since all faults were healed.
    Ended { titles: BTreeSet<String> },
}

/// Whether the collector ran.
pub(crate) fn is_recorded(history: &History) -> bool {
    history.notes::<Step>(TOPIC).next().is_some()
}

pub(crate) fn check(history: &History, replay: &Replay<'_>) -> Verdict {
    let queued_in = |room: &str| {
        if replay.open().is_some() {
            return None;
        }

        let events = replay.room(room).into_iter().flat_map(|room| room.events.values());
        // The replay encoded these events itself, so they always decode.
        let events = events.filter_map(|(event, _)| Event::from_wire(event).ok());
        Some(queued_titles(events))
    };
    check_steps(history.notes(TOPIC), queued_in)
}

/// The title of each entry that a room ever had. An entry is left out if it was withdrawn before it
/// played and was the only entry of its song.
fn queued_titles(mut events: impl Iterator<Item = Event>) -> Vec<String> {
    let Some(mut room) = events.next().as_ref().and_then(Room::begin) else { return Vec::new() };

    let mut titles = Vec::new();
    for event in events {
        match &event.kind {
            EventKind::Enqueued { entry, .. } => titles.push(entry.title.clone()),
            EventKind::Removed { entry } => {
                let mut waiting = room.queue_at(event.effective_at).into_iter().skip(1);
                if let Some(withdrawn) = waiting.find(|queued| queued.id == *entry)
                    && titles.iter().filter(|title| **title == withdrawn.title).count() == 1
                {
                    titles.retain(|title| *title != withdrawn.title);
                }
            }
            _ => {}
        }
        room.apply(&event).expect("a replay has each event");
    }
    titles
}

/// Checks the collector's steps. `queued_in` returns a room's [`queued_titles`], or `None` if the
/// log is incomplete.
fn check_steps(
    steps: impl Iterator<Item = (usize, Step)>,
    queued_in: impl Fn(&str) -> Option<Vec<String>>,
) -> Verdict {
    let mut findings = Findings::default();
    let mut ids = BTreeMap::new();
    let mut listed = BTreeSet::new();
    let mut rooms = Vec::new();

    for (index, step) in steps {
        match step {
            Step::Shuffled { room } => rooms.push((index, room)),
            Step::Listed { songs } => {
                listed = songs.iter().map(|(title, _)| title.clone()).collect();
                for (title, id) in songs {
                    let previous = ids.insert(title.clone(), (index, id.clone()));
                    if let Some((then, old)) = previous
                        && old != id
                    {
                        findings.violated(
                            format!("{title} had the id {old}, and then {id}"),
                            [then, index],
                        );
                    }
                }
            }
            Step::Ended { titles } => {
                for lost in titles.difference(&listed) {
                    findings.violated(
                        format!("{lost} is in the folder and not in the catalog"),
                        [index],
                    );
                }

                for (shuffled, room) in &rooms {
                    let Some(queued) = queued_in(room) else { continue };
                    findings.count_check();
                    for title in &titles {
                        let times =
                            queued.iter().filter(|queued_title| *queued_title == title).count();
                        if times != 1 {
                            findings.violated(
                                format!("the shuffle in {room} queued {title} {times} times"),
                                [*shuffled, index],
                            );
                        }
                    }
                }
            }
        }
    }

    findings.verdict("no shuffle could be followed to its end")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(last_listing: &[(&str, &str)], queued: &[&str]) -> Verdict {
        let listed = |songs: &[(&str, &str)]| Step::Listed {
            songs: songs.iter().map(|&(title, id)| (title.into(), id.into())).collect(),
        };
        let ended = Step::Ended { titles: ["a".into(), "b".into()].into() };
        let steps = [
            listed(&[("a", "1")]),
            Step::Shuffled { room: "R".into() },
            listed(last_listing),
            ended,
        ];
        check_steps(steps.into_iter().enumerate(), |_| {
            Some(queued.iter().map(|&title| title.into()).collect())
        })
    }

    #[test]
    fn lost_items_and_doubled_refills_are_found() {
        let both = [("a", "1"), ("b", "2")];
        verdict(&both, &["b", "a"]).assert_held();
        verdict(&both, &["b", "a", "a"]).assert_broken("queued a 2 times");
        verdict(&both, &["a"]).assert_broken("queued b 0 times");
        verdict(&both[1..], &["a", "b"]).assert_broken("a is in the folder");
        verdict(&[("a", "3"), ("b", "2")], &["a", "b"]).assert_broken("had the id 1");
    }
}
