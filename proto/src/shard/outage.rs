//! Rooms resume where an outage stopped them.
//!
//! A room is a function of time, so it would use up its queue while no node runs. A leader that
//! finds such a gap says so in its `ClockEpoch`, and changes no room until it has heard from the
//! listeners that played on. Its `EndOutage` then stops each room at the last instant that was
//! heard, and starts it again.

use std::collections::BTreeMap;

use super::{Applied, Outcome, Shard, Times};
use crate::author::Author;
use crate::convert::within_range;
use crate::event::{Event, EventKind};
use crate::ids::RoomCode;
use crate::room::Room;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

impl Shard {
    /// When the cluster lost its leader, while the rooms have yet to resume from that outage.
    pub fn outage(&self) -> Option<SharedTime> {
        self.epoch.stopped_at.map(within_range)
    }

    /// The rooms that play a song at `time`, or once their last event has taken effect.
    pub fn rooms_playing_at(&self, time: SharedTime) -> impl Iterator<Item = &Room> {
        self.rooms().map(|(_, room)| room).filter(move |room| plays_at(room, time))
    }

    /// Resumes the rooms whose codes are in the entry's range. The entry with an open range is the
    /// last one, and ends the outage.
    pub(super) fn end_outage(&mut self, end: &log::EndOutage, times: Times) -> Applied {
        let Some(stopped_at) = self.outage() else { return Applied::only(Outcome::Nothing) };
        let heard: BTreeMap<&str, SharedTime> = end
            .heard
            .iter()
            .map(|heard| (heard.room.as_str(), within_range(heard.until)))
            .collect();
        let is_last = end.until.is_empty();

        let floor_of = |code: &RoomCode| {
            let code = code.as_str();
            let is_covered = end.from.as_str() <= code && (is_last || code < end.until.as_str());
            let floor = heard.get(code).map_or(stopped_at, |until| stopped_at.max(*until));
            // A room that was heard until now needs no event, so its listeners notice nothing.
            (is_covered && floor < times.stamp).then_some(floor)
        };
        let events = self.resume_rooms(floor_of, times);

        if is_last {
            self.epoch.stopped_at = None;
        }
        Applied { events, ..Applied::only(Outcome::Nothing) }
    }

    /// Resumes each playing room for which `floor_of` returns an instant, from the position that
    /// the room had then.
    pub(super) fn resume_rooms(
        &mut self,
        floor_of: impl Fn(&RoomCode) -> Option<SharedTime>,
        times: Times,
    ) -> Vec<(RoomCode, Vec<Event>)> {
        let stopped = self.rooms().filter_map(|(code, room)| {
            let floor = floor_of(code).filter(|floor| plays_at(room, *floor))?;
            Some((code.clone(), floor))
        });
        let stopped: Vec<_> = stopped.collect();

        let mut events = Vec::new();
        for (code, floor) in stopped {
            let kind = EventKind::EpochBumped { epoch: self.epoch.epoch, floor };
            let event = self.append(&code, kind, &Author::default(), times);
            events.push((code, vec![event]));
        }
        events
    }
}

/// Whether a room plays a song at `time`. Events that were announced for a later time count as
/// having taken effect.
fn plays_at(room: &Room, time: SharedTime) -> bool {
    let sounding = room.at(time.max(room.last_effective()));
    sounding.playing && sounding.entry.is_some()
}
