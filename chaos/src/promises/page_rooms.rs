//! A web page is sent what its room is at the revision that the message names: the same sound at
//! the same instants, and the same queue. [`super::streams`] holds a page to the rules of every
//! watcher, and asks here about each message.

use jam_proto::event::Event;
use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};

use super::replay::RoomReplay;
use crate::history::{PageRoom, PageSpan};

/// Of a queue, a page is sent so many entries.
const LISTED_MAX: usize = 100;

/// Folds the log's events for one page, as far as it has come.
#[derive(Default)]
pub(super) struct Folded(Option<Room>);

impl Folded {
    /// What is wrong with a message, if anything. No message before it had a higher revision.
    pub fn fault(&mut self, replay: &RoomReplay, sent: &PageRoom) -> Option<&'static str> {
        let Some(room) = self.fold_to(replay, sent.revision) else {
            return Some("the log has no such revision");
        };
        // An instant in nanoseconds is off by less than two flicks.
        let within = |span: &PageSpan| SharedTime(Flicks::from_nanos(span.from_ns).0 + 2);
        let Some(first) = sent.spans.first() else { return Some("it has no spans") };
        if !room
            .spans(within(first))
            .take(sent.spans.len())
            .map(PageSpan::from)
            .eq(sent.spans.iter().cloned())
        {
            return Some("its spans are not the room's");
        }
        // The node took the queue at some instant of these spans.
        let is_queue_at = |span: &PageSpan| {
            let queue = room.queue_head_at(within(span).max(room.last_effective()), LISTED_MAX);
            queue.iter().map(|entry| entry.id.0).eq(sent.entries.iter().map(|it| it.entry))
        };
        (!sent.spans.iter().any(is_queue_at)).then_some("its queue is not the room's")
    }

    fn fold_to(&mut self, replay: &RoomReplay, revision: u64) -> Option<&Room> {
        for next in self.0.as_ref().map_or(0, |room| room.revision().0) + 1..=revision {
            let event = Event::from_wire(&replay.events.get(&next)?.0).ok()?;
            match &mut self.0 {
                Some(room) => room.fold(&event).ok()?,
                None => self.0 = Room::begin(&event),
            }
        }
        self.0.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use jam_cluster::web::Spans;
    use serde_json::json;

    use super::super::replay::Replay;
    use super::super::story::{Story, code};
    use super::super::streams;
    use super::super::verdict::Verdict;
    use crate::history::{Got, PageRoom, What};

    /// Of a page that is sent a room with two songs, after `spoil` has changed the message.
    fn verdict(spoil: impl Fn(&mut PageRoom)) -> Verdict {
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
        spoil(&mut sent);
        story.note(What::Watched { watcher: 1, got: Got::Page(sent) });
        streams::judge(&story.history, &Replay::of(&story.history))
    }

    #[test]
    fn a_page_is_held_to_the_log() {
        verdict(|_| {}).assert_held();
        verdict(|sent| sent.revision -= 1).assert_broken("goes back to revision");
        verdict(|sent| sent.revision += 1).assert_broken("no such revision");
        verdict(|sent| sent.spans[1].position_ns += 1).assert_broken("spans are not the room's");
        verdict(|sent| sent.entries.reverse()).assert_broken("queue is not the room's");
    }
}
