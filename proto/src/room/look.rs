//! What anybody can ask of a room.

use std::collections::BTreeSet;

use super::{LastAction, Room, Sounding, Spans};
use crate::author::Author;
use crate::event::{Entry, Repeat};
use crate::ids::{EntryId, Revision, RoomCode};
use crate::limits::PIECE_KEPT_SECS;
use crate::time::{Flicks, SharedTime};

impl Room {
    /// What sounds at `time`, also in the future (by what is known) and up to 10 s back.
    pub fn at(&self, time: SharedTime) -> Sounding {
        match self.spans(time).next() {
            Some(span) => Sounding {
                position: span.position_at(time),
                entry: span.entry,
                playing: span.playing,
                until: span.until,
            },
            None => Sounding { entry: None, position: Flicks::ZERO, playing: false, until: None },
        }
    }

    /// The current song at `time`, as commands and displays mean it: every event counts, also one that is not heard yet.
    pub fn current_at(&self, time: SharedTime) -> Sounding {
        let heard = self.at(time);
        let lead = self.last_effective.since(time);
        if lead <= Flicks::ZERO {
            return heard;
        }
        let settled = self.at(self.last_effective);
        let plays_on = heard.playing
            && settled.playing
            && heard.entry.as_ref().map(|it| it.id) == settled.entry.as_ref().map(|it| it.id)
            && heard.position + lead == settled.position;
        if plays_on { heard } else { settled }
    }

    /// All that sounds from `time` on by what is known, in order: the span that holds `time`, and what follows it. In a room
    /// that repeats this has no end.
    pub fn spans(&self, time: SharedTime) -> Spans<'_> {
        self.timeline.spans(self.following(), time)
    }

    /// What follows the current song at `time`, in order: at most `count` entries with the instants
    /// at which they start (`None` while paused). In a room that repeats there are always so many.
    pub fn next_after(&self, time: SharedTime, count: usize) -> Vec<(Option<SharedTime>, Entry)> {
        let mut spans = self.spans(time);
        let mut before = spans.next().and_then(|span| span.entry).map(|entry| entry.id);
        let mut starts: Vec<(Option<SharedTime>, Entry)> = Vec::new();
        for span in spans {
            let start = span.playing.then_some(span.from);
            let id = span.entry.as_ref().map(|entry| entry.id);
            match (span.entry, starts.last_mut()) {
                // It was announced standing still, and this is where its clock starts.
                (Some(entry), Some(listed)) if listed.1.id == entry.id && listed.0.is_none() => {
                    listed.0 = start
                }
                (Some(entry), _) if id != before => {
                    if starts.len() == count {
                        return starts;
                    }
                    starts.push((start, entry));
                }
                _ => {}
            }
            before = id;
        }
        if !self.is_playing() {
            // Where the clock stands, the queue waits.
            let left = count.saturating_sub(starts.len());
            let following = self.following();
            starts.extend((0..left).map_while(|at| following.get(at)).map(|entry| (None, entry)));
        }
        starts
    }

    /// The queue at `time`, the current entry first.
    pub fn queue_at(&self, time: SharedTime) -> Vec<Entry> {
        self.queue_head_at(time, usize::MAX)
    }

    /// Its first `count` entries.
    pub fn queue_head_at(&self, time: SharedTime, count: usize) -> Vec<Entry> {
        let room = self.played_on(time);
        let announced = room.timeline.pieces().filter(|piece| piece.from > time);
        let announced = announced.filter_map(|piece| piece.entry.clone());
        let mut listed = BTreeSet::new();
        // An announced `back` can bring up an entry twice.
        self.at(time)
            .entry
            .into_iter()
            .chain(announced)
            .chain(room.upcoming.iter())
            .filter(|entry| listed.insert(entry.id))
            .take(count)
            .collect()
    }

    /// How many entries the queue has at `time`, the current one included; before the last event takes effect, how many it
    /// will have then.
    pub fn queue_len_at(&self, time: SharedTime) -> usize {
        self.view(time).entries()
    }

    /// Where an entry is in the queue at `time`. The current one has 0.
    pub(crate) fn position_at(&self, id: EntryId, time: SharedTime) -> Option<usize> {
        let view = self.view(time);
        if view.current_id() == Some(id) { Some(0) } else { Some(view.index_of(id)? + 1) }
    }

    /// The entry behind the one at such a position.
    pub(crate) fn entry_after(&self, position: usize, time: SharedTime) -> Option<EntryId> {
        self.view(time).upcoming().nth(position).map(|entry| entry.id)
    }

    /// Whether it has ever had an entry of this id, as of the last event.
    pub(crate) fn has_issued(&self, id: EntryId) -> bool {
        (1..self.next_entry).contains(&id.0)
    }

    /// An entry that is queued, played or leaving, or one that comes again by itself.
    pub fn entry(&self, id: EntryId) -> Option<Entry> {
        let pieces = self.timeline.pieces().filter_map(|piece| piece.entry.as_ref());
        let upcoming = self.upcoming.index_of(id).and_then(|index| self.upcoming.get(index));
        let known = || pieces.chain(self.history()).find(|entry| entry.id == id).cloned();
        upcoming.or_else(known).or_else(|| {
            let following = self.following();
            following.get(following.index_of(id)?)
        })
    }

    /// What was played, oldest first, as of the last event. Of an entry that came again, this has the last round.
    pub fn history(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.history.iter().map(|played| &played.entry)
    }

    /// What was played, oldest first, as of `time`.
    pub fn history_at(&self, time: SharedTime) -> Vec<Entry> {
        self.played_on(time).history().cloned().collect()
    }

    /// A copy without the hidden entries of its history, and without its timeline before `time`. `None`: it has nothing to hide.
    pub(crate) fn without_past(
        &self,
        time: SharedTime,
        is_hidden: impl Fn(EntryId) -> bool,
    ) -> Option<Self> {
        let room = self.played_on(time);
        let is_earlier = self.timeline.pieces().nth(1).is_some_and(|next| next.from <= time);
        let has_removed = is_earlier && room.leaving().next().is_some();
        (has_removed || room.history().any(|entry| is_hidden(entry.id))).then(|| {
            let mut room = room.into_owned();
            room.history.retain(|played| !is_hidden(played.entry.id));
            room.timeline.prune(time + Flicks::from_secs(PIECE_KEPT_SECS));
            room
        })
    }

    /// What it plays again, once all events are in effect.
    pub fn repeat(&self) -> Repeat {
        self.repeat
    }

    /// The code that people join it by.
    pub fn code(&self) -> &RoomCode {
        &self.code
    }

    /// The name that people gave it.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Who made it.
    pub fn created_by(&self) -> &Author {
        &self.created_by
    }

    /// How many events it had.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// From when on its last event can be heard. Never falls.
    pub fn last_effective(&self) -> SharedTime {
        self.last_effective
    }

    /// Whether the clock runs once all events are in effect. A dry room can be playing: the next song starts at once.
    pub fn is_playing(&self) -> bool {
        self.timeline.last().playing
    }

    /// Current and upcoming entries as of the last event; songs that ended since are still counted.
    pub fn entries(&self) -> usize {
        self.upcoming.len() + usize::from(self.timeline.last().entry.is_some())
    }

    /// All entries that it keeps: queued, current, remembered, or only with a place on the timeline. What it takes is about in
    /// proportion.
    pub fn entries_kept(&self) -> usize {
        self.entries() + self.history.len() + self.leaving().count()
    }

    /// These entries, and the people and notes that it lists.
    pub fn items_kept(&self) -> usize {
        self.entries_kept() + self.rules.items()
    }

    /// What its rules hold, and these entries besides what they share with their tracks.
    pub(crate) fn own_bytes(&self) -> u64 {
        let known = self.history().chain(self.current()).chain(self.leaving());
        known.map(|entry| entry.own_bytes()).sum::<u64>()
            + self.upcoming.own_bytes()
            + self.rules.bytes()
    }

    /// Who last changed what sounds, and how.
    pub fn last_action(&self) -> Option<&LastAction> {
        self.last_action.as_ref()
    }

    /// Whether a new clock epoch holds a song at `time`: it is paused, and resumes although nobody has acted since.
    pub fn is_interrupted_at(&self, time: SharedTime) -> bool {
        let now = self.at(time);
        !now.playing
            && now.entry.is_some()
            && self.last_action().is_none_or(|action| action.at <= time)
            && now.until.is_some_and(|until| self.at(until).playing)
    }

    /// While the clock stands: who stopped it. `None` in a room that was never played.
    pub fn stopped(&self) -> Option<&LastAction> {
        self.stopped.as_ref()
    }
}
