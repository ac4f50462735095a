//! Read-only queries on a room.

use std::collections::BTreeSet;

use super::{LastAction, Room, Sounding, Spans};
use crate::author::Author;
use crate::event::{Entry, Repeat};
use crate::ids::{EntryId, Revision, RoomCode};
use crate::limits::PIECE_KEPT_SECS;
use crate::time::{Flicks, SharedTime};

impl Room {
    /// Returns the playback state at `time`, which may be up to 10 s in the past. The future is
    /// predicted from the known events.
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

    /// Returns the current song at `time` for commands and displays. Unlike [`Self::at`], it also
    /// reflects events that have not taken effect yet.
    pub fn current_at(&self, time: SharedTime) -> Sounding {
        let heard = self.at(time);
        let lead = self.last_effective.since(time);
        if lead <= Flicks::ZERO {
            return heard;
        }

        // The pending events make no difference if the same song just keeps playing through them.
        let settled = self.at(self.last_effective);
        let entry_id = |state: &Sounding| state.entry.as_ref().map(|entry| entry.id);
        let plays_on = heard.playing
            && settled.playing
            && entry_id(&heard) == entry_id(&settled)
            && heard.position + lead == settled.position;
        if plays_on { heard } else { settled }
    }

    /// Returns the span that contains `time` and all known later spans, in order. With repeat on,
    /// the iterator may never end.
    pub fn spans(&self, time: SharedTime) -> Spans<'_> {
        self.timeline.spans(self.following(), time)
    }

    /// Returns up to `count` entries that follow the current song at `time`, in order, with their
    /// start times (`None` while paused). With repeat on, it always returns `count` entries.
    pub fn next_after(&self, time: SharedTime, count: usize) -> Vec<(Option<SharedTime>, Entry)> {
        let mut spans = self.spans(time);
        let mut previous_id = spans.next().and_then(|span| span.entry).map(|entry| entry.id);
        let mut starts: Vec<(Option<SharedTime>, Entry)> = Vec::new();

        for span in spans {
            let start = span.playing.then_some(span.from);
            let id = span.entry.as_ref().map(|entry| entry.id);
            match (span.entry, starts.last_mut()) {
                // The entry was listed as paused, and this span is where it starts to play.
                (Some(entry), Some((listed_start, listed)))
                    if listed.id == entry.id && listed_start.is_none() =>
                {
                    *listed_start = start
                }
                (Some(entry), _) if id != previous_id => {
                    if starts.len() == count {
                        return starts;
                    }
                    starts.push((start, entry));
                }
                _ => {}
            }
            previous_id = id;
        }

        if !self.is_playing() {
            // The spans of a paused room end before the queue, so list its entries without start
            // times.
            let missing = count.saturating_sub(starts.len());
            let following = self.following();
            let entries = (0..missing).map_while(|index| following.get(index));
            starts.extend(entries.map(|entry| (None, entry)));
        }
        starts
    }

    /// The queue at `time`, the current entry first.
    pub fn queue_at(&self, time: SharedTime) -> Vec<Entry> {
        self.queue_head_at(time, usize::MAX)
    }

    /// The first `count` entries of [`Self::queue_at`].
    pub fn queue_head_at(&self, time: SharedTime, count: usize) -> Vec<Entry> {
        let room = self.advanced_to(time);
        let announced = room.timeline.pieces().filter(|piece| piece.from > time);
        let announced = announced.filter_map(|piece| piece.entry.clone());

        let current = self.at(time).entry;
        let entries = current.into_iter().chain(announced).chain(room.upcoming.iter());

        // A scheduled `back` can make an entry appear twice.
        let mut listed = BTreeSet::new();
        entries.filter(|entry| listed.insert(entry.id)).take(count).collect()
    }

    /// The number of entries in the queue at `time`, including the current one. If the last event
    /// takes effect after `time`, this is the number at that later instant.
    pub fn queue_len_at(&self, time: SharedTime) -> usize {
        self.view(time).entries()
    }

    /// The position of an entry in the queue at `time`. The current entry has position 0.
    pub(crate) fn position_at(&self, id: EntryId, time: SharedTime) -> Option<usize> {
        let view = self.view(time);
        if view.current_id() == Some(id) { Some(0) } else { Some(view.index_of(id)? + 1) }
    }

    /// The entry that follows the one at `position`, as counted by [`Self::position_at`].
    pub(crate) fn entry_after(&self, position: usize, time: SharedTime) -> Option<EntryId> {
        self.view(time).upcoming().nth(position).map(|entry| entry.id)
    }

    /// Whether the room had issued this entry id as of the last event.
    pub(crate) fn has_issued(&self, id: EntryId) -> bool {
        (1..self.next_entry).contains(&id.0)
    }

    /// Looks up an entry in the queue, on the timeline, in the history, or among the future rounds
    /// of repeated songs.
    pub fn entry(&self, id: EntryId) -> Option<Entry> {
        if let Some(upcoming) =
            self.upcoming.index_of(id).and_then(|index| self.upcoming.get(index))
        {
            return Some(upcoming);
        }

        let on_timeline = self.timeline.pieces().filter_map(|piece| piece.entry.as_ref());
        if let Some(started) = on_timeline.chain(self.history()).find(|entry| entry.id == id) {
            return Some(started.clone());
        }

        let following = self.following();
        following.get(following.index_of(id)?)
    }

    /// The played entries, oldest first, as of the last event. Only the last round of a repeated
    /// entry is included.
    pub fn history(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.history.iter().map(|played| &played.entry)
    }

    /// The played entries, oldest first, as of `time`.
    pub fn history_at(&self, time: SharedTime) -> Vec<Entry> {
        self.advanced_to(time).history().cloned().collect()
    }

    /// Returns a copy without the hidden history entries and without the timeline before `time`, or
    /// `None` if there is nothing to hide.
    pub(crate) fn without_past(
        &self,
        time: SharedTime,
        is_hidden: impl Fn(EntryId) -> bool,
    ) -> Option<Self> {
        let room = self.advanced_to(time);
        let has_past_piece = self.timeline.pieces().nth(1).is_some_and(|next| next.from <= time);
        let shows_removed_entry = has_past_piece && room.leaving().next().is_some();
        let has_something_to_hide =
            shows_removed_entry || room.history().any(|entry| is_hidden(entry.id));
        if !has_something_to_hide {
            return None;
        }

        let mut room = room.into_owned();
        room.history.retain(|played| !is_hidden(played.entry.id));
        // `prune` keeps the pieces of the last seconds, so this drops all that ended by `time`.
        room.timeline.prune(time + Flicks::from_secs(PIECE_KEPT_SECS));
        Some(room)
    }

    /// The repeat mode, once all events have taken effect.
    pub fn repeat(&self) -> Repeat {
        self.repeat
    }

    /// The code with which people join the room.
    pub fn code(&self) -> &RoomCode {
        &self.code
    }

    /// Returns a copy with another code, for a listener who must not learn the real one.
    pub fn with_code(&self, code: RoomCode) -> Self {
        Self { code, ..self.clone() }
    }

    /// The room's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Who created the room.
    pub fn created_by(&self) -> &Author {
        &self.created_by
    }

    /// The room's revision, which is the number of its events.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// When the last event takes effect. This never decreases.
    pub fn last_effective(&self) -> SharedTime {
        self.last_effective
    }

    /// Whether the room is playing once all events have taken effect. A room with an empty queue
    /// can be playing, in which case the next song that is added starts at once.
    pub fn is_playing(&self) -> bool {
        self.timeline.last().playing
    }

    /// The number of current and upcoming entries as of the last event. Songs that have ended since
    /// then are still counted.
    pub fn entries(&self) -> usize {
        let upcoming = self.upcoming.len();
        if self.current().is_some() { upcoming + 1 } else { upcoming }
    }

    /// The number of entries that the room stores: upcoming, current, in the history, or only on
    /// the timeline. Its size is roughly proportional to this.
    pub fn entries_kept(&self) -> usize {
        self.entries() + self.history.len() + self.leaving().count()
    }

    /// [`Self::entries_kept`] plus the number of people and notes in the room's lists.
    pub fn items_kept(&self) -> usize {
        self.entries_kept() + self.rules.items()
    }

    /// The size of the rules, plus the bytes that the stored entries do not share with their
    /// tracks.
    pub(crate) fn own_bytes(&self) -> u64 {
        let outside_queue = self.history().chain(self.current()).chain(self.leaving());
        let outside_queue_bytes: u64 = outside_queue.map(|entry| entry.own_bytes()).sum();
        outside_queue_bytes + self.upcoming.own_bytes() + self.rules.bytes()
    }

    /// Who last changed playback, and how.
    pub fn last_action(&self) -> Option<&LastAction> {
        self.last_action.as_ref()
    }

    /// Whether a new clock epoch has interrupted a song at `time`: the song is paused, and will
    /// resume without anybody's action.
    pub fn is_interrupted_at(&self, time: SharedTime) -> bool {
        let now = self.at(time);
        !now.playing
            && now.entry.is_some()
            && self.live().is_none()
            && self.last_action().is_none_or(|action| action.at <= time)
            && now.until.is_some_and(|until| self.at(until).playing)
    }

    /// Who paused the room, while it is paused. `None` in a room that has never played.
    pub fn stopped(&self) -> Option<&LastAction> {
        self.stopped.as_ref()
    }
}
