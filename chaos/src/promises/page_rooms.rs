//! Checks that a web page receives its room as it was at the revision that the message names: the
//! same songs at the same times, and the same queue. [`super::streams`] applies the rules for all
//! watchers to a page, and calls this module for each message.

use jam_proto::event::Event;
use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};

use super::replay::RoomReplay;
use crate::history::{PageRoom, PageSpan};

/// A page receives at most this many entries of the queue.
const LISTED_MAX: usize = 100;
/// A time that was converted to nanoseconds and back is off by less than this.
const ROUNDING_FLICKS: i64 = 2;

/// The room at the last revision that one page has received, rebuilt from the log's events.
#[derive(Default)]
pub(super) struct ExpectedRoom(Option<Room>);

impl ExpectedRoom {
    /// Describes what is wrong with a message, if anything. No earlier message may have had a
    /// higher revision.
    pub fn fault(&mut self, replay: &RoomReplay, sent: &PageRoom) -> Option<&'static str> {
        let Some(room) = self.advance_to(replay, sent.revision) else {
            return Some("the log has no such revision");
        };

        let within =
            |span: &PageSpan| SharedTime(Flicks::from_nanos(span.from_ns).0 + ROUNDING_FLICKS);
        let Some(first) = sent.spans.first() else { return Some("it has no spans") };
        let expected_spans = room.spans(within(first)).take(sent.spans.len()).map(PageSpan::from);
        if !expected_spans.eq(sent.spans.iter().cloned()) {
            return Some("its spans are not the room's");
        }

        // The node read the queue at some instant during these spans.
        let is_queue_at = |span: &PageSpan| {
            let queue = room.queue_head_at(within(span).max(room.last_effective()), LISTED_MAX);
            queue.iter().map(|entry| entry.id.0).eq(sent.entries.iter().map(|listed| listed.entry))
        };
        (!sent.spans.iter().any(is_queue_at)).then_some("its queue is not the room's")
    }

    fn advance_to(&mut self, replay: &RoomReplay, revision: u64) -> Option<&Room> {
        let current = self.0.as_ref().map_or(0, |room| room.revision().0);
        for next in current + 1..=revision {
            let (event, _) = replay.events.get(&next)?;
            let event = Event::from_wire(event).ok()?;
            match &mut self.0 {
                Some(room) => room.apply(&event).ok()?,
                None => self.0 = Room::begin(&event),
            }
        }
        self.0.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use jam_web::Spans;
    use serde_json::json;

    use super::super::replay::Replay;
    use super::super::story::{Story, code};
    use super::super::streams;
    use super::super::verdict::Verdict;
    use crate::history::{Got, PageRoom, What};

    /// The verdict on a page that receives a room with two songs, after `corrupt` has changed the
    /// message.
    fn verdict(corrupt: impl Fn(&mut PageRoom)) -> Verdict {
        let mut story = Story::begin();
        story.enqueue("ann");
        story.enqueue("ann");
        story.play("bob");

        let room = story.shard.room(&code()).expect("the room");
        let spans = Spans::of(&story.shard, room, room.last_effective());
        let sent = json!({"revision": room.revision().0, "spans": spans, "entries": [{"entry": 1}, {"entry": 2}]});
        let mut sent: PageRoom = serde_json::from_value(sent).expect("a message");

        story.note(What::Watch { watcher: 1, node: 2, room: code().as_str().to_owned(), after: 0 });
        story.note(What::Watched { watcher: 1, got: Got::Page(sent.clone()) });
        corrupt(&mut sent);
        story.note(What::Watched { watcher: 1, got: Got::Page(sent) });
        streams::check(&story.history, &Replay::of(&story.history))
    }

    #[test]
    fn the_room_of_a_page_must_match_the_log() {
        verdict(|_| {}).assert_held();
        verdict(|sent| sent.revision -= 1).assert_broken("goes back to revision");
        verdict(|sent| sent.revision += 1).assert_broken("no such revision");
        verdict(|sent| sent.spans[1].position_ns += 1).assert_broken("spans are not the room's");
        verdict(|sent| sent.entries.reverse()).assert_broken("queue is not the room's");
    }
}
