//! The timeline, which determines what plays at each instant.
//!
//! A timeline is a short list of pieces. Each piece gives a start time, an entry, a position in it,
//! and whether it plays or is paused. The state at an instant is computed from the piece that
//! contains the instant. Song lengths are exact, so the last piece also determines when its song
//! ends, and the queue determines what comes next. The end of a song therefore needs no message.

use std::collections::VecDeque;

use super::following::Following;
use crate::event::Entry;
use crate::fade::Fade;
use crate::ids::EntryId;
use crate::limits;
use crate::time::{Flicks, SharedTime};

/// One interval of a room's past, present or scheduled future.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Piece {
    /// When it begins. It ends where the next piece begins.
    pub from: SharedTime,
    /// The current entry, or `None` if the queue is empty.
    pub entry: Option<Entry>,
    /// The position in the entry at `from`.
    pub position: Flicks,
    /// Whether the room is playing rather than paused.
    pub playing: bool,
    /// The fade with which it begins. Its length is never zero.
    pub fade: Option<Fade>,
    /// For how long it fades out before the next piece begins.
    pub fade_out: Flicks,
}

impl Piece {
    /// Creates a piece without fades.
    pub fn new(from: SharedTime, entry: Option<Entry>, position: Flicks, playing: bool) -> Self {
        Self { from, entry, position, playing, fade: None, fade_out: Flicks::ZERO }
    }

    /// Creates a paused piece without a song.
    pub(crate) fn silence(from: SharedTime) -> Self {
        Self::new(from, None, Flicks::ZERO, false)
    }

    /// Returns when the song reaches its last frame, or `None` if no song is playing.
    pub fn end(&self) -> Option<SharedTime> {
        if !self.playing {
            return None;
        }
        let entry = self.entry.as_ref()?;
        Some(self.from + (entry.length() - self.position))
    }
}

/// The pieces of a room, with strictly increasing `from`. A piece of zero length was never heard,
/// so it is dropped. Their number is bounded however many commands arrive, because every snapshot
/// holds them all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Timeline {
    past: VecDeque<Piece>,
    last: Piece,
    /// How the song of the last piece changes to the next one. The room keeps only a plan that
    /// fits its queue.
    pub planned: Option<Fade>,
}

impl Timeline {
    /// Creates a timeline with one piece. The time before it is silent.
    pub fn new(first: Piece) -> Self {
        Self { past: VecDeque::new(), last: first, planned: None }
    }

    /// Returns the last piece, which gives the state once all events have taken effect.
    pub fn last(&self) -> &Piece {
        &self.last
    }

    /// Returns when the next song becomes current if no further event occurs, or `None` if no song
    /// is playing.
    pub fn end(&self) -> Option<SharedTime> {
        let song_end = self.last.end()?;
        let handover = |fade: Fade| self.last.from + (fade.handover - self.last.position);
        Some(self.due_fade().map_or(song_end, handover))
    }

    /// The plan, unless the event that is being applied has just made it obsolete.
    fn due_fade(&self) -> Option<Fade> {
        let current = self.last.entry.as_ref()?;
        let fade = self.planned?;
        (fade.outgoing == current.id && self.last.position < fade.handover).then_some(fade)
    }

    /// The position at which the song after the last piece's starts.
    fn next_start(&self) -> Flicks {
        self.due_fade().map_or(Flicks::ZERO, |fade| fade.start)
    }

    /// Makes the last piece, which has just started the incoming song, begin with `fade`.
    pub fn begin_fade(&mut self, fade: Fade) {
        self.last.position = fade.start;
        self.last.fade = (fade.length > Flicks::ZERO).then_some(fade);

        let earlier = self.past.iter_mut().rev().filter(|piece| piece.fade.is_some());
        for piece in earlier.skip(limits::FADES_MAX - 1) {
            piece.fade = None;
        }
    }

    /// Makes the last piece, which is about to be replaced, fade out for `length`.
    pub fn fade_out(&mut self, length: Flicks) {
        self.last.fade_out = length;

        let earlier = self.past.iter_mut().rev().filter(|piece| piece.fade_out > Flicks::ZERO);
        for piece in earlier.skip(limits::FADES_MAX - 1) {
            piece.fade_out = Flicks::ZERO;
        }
    }

    /// The piece that contains `time` and when it ends, unless that is the last piece.
    pub fn past_piece_at(&self, time: SharedTime) -> Option<(&Piece, SharedTime)> {
        let started = self.past.partition_point(|piece| piece.from <= time);
        let piece = self.past.get(started.checked_sub(1)?)?;
        let until = self.piece(started)?.from;
        (time < until).then_some((piece, until))
    }

    /// The fade that begins exactly at `from`, whether past or planned, and its outgoing entry.
    pub fn fade_from(&self, from: SharedTime) -> Option<(Fade, &Entry)> {
        let (fade, before) = if self.end() == Some(from) {
            (self.due_fade()?, &self.last)
        } else {
            let mut pairs = self.pieces().zip(self.pieces().skip(1));
            let (before, piece) = pairs.find(|(_, piece)| piece.from == from)?;
            (piece.fade?, before)
        };

        // A burst of commands may have dropped the piece of the outgoing song.
        let outgoing = before.entry.as_ref().filter(|entry| entry.id == fade.outgoing)?;
        (fade.length > Flicks::ZERO).then_some((fade, outgoing))
    }

    /// Returns all pieces in time order.
    pub fn pieces(&self) -> impl Iterator<Item = &Piece> {
        self.past.iter().chain([&self.last])
    }

    /// The entry of each piece that has one.
    pub fn entries_mut(&mut self) -> impl Iterator<Item = &mut Entry> {
        self.past.iter_mut().chain([&mut self.last]).filter_map(|piece| piece.entry.as_mut())
    }

    /// Whether the last piece would still be within `entry` at `at`.
    pub fn last_fits(&self, entry: &Entry, at: SharedTime) -> bool {
        let replaced = Piece { entry: Some(entry.clone()), ..self.last.clone() };
        replaced.position < entry.length() && replaced.end().is_none_or(|end| end > at)
    }

    /// Gives all pieces of an entry a song of another length, because a snapshot holds each entry
    /// once. What lies past the song's end becomes silence. If the entry is current,
    /// [`Self::last_fits`] must hold.
    pub fn replace_entry(&mut self, entry: &Entry) {
        let mut pieces = Vec::new();
        for (index, piece) in self.pieces().enumerate() {
            if piece.entry.as_ref().is_none_or(|own| own.id != entry.id) {
                pieces.push(piece.clone());
            } else if piece.position >= entry.length() {
                pieces.push(Piece::silence(piece.from));
            } else {
                let replaced = Piece { entry: Some(entry.clone()), ..piece.clone() };
                let until = self.piece(index + 1).map(|next| next.from);
                let early_end = replaced.end().filter(|end| Some(*end) < until);
                pieces.push(replaced);
                pieces.extend(early_end.map(Piece::silence));
            }
        }

        self.past.clear();
        self.last = pieces.remove(0);
        for piece in pieces {
            self.push(piece);
        }
    }

    /// Appends a piece. It replaces the last piece if both start at the same instant.
    pub fn push(&mut self, piece: Piece) {
        let previous = std::mem::replace(&mut self.last, piece);
        if previous.from < self.last.from {
            self.past.push_back(previous);
            if self.past.len() > limits::PIECES_MAX {
                self.drop_shortest();
            }
        }
    }

    /// Drops the shortest past piece, which extends its predecessor. A piece only qualifies if the
    /// predecessor's song is long enough to cover it. The last piece is never dropped, so the final
    /// state does not change.
    fn drop_shortest(&mut self) {
        let end_of = |index: usize| self.piece(index + 1).map(|next| next.from);
        let duration_of = |index: usize| end_of(index).map(|end| end.since(self.past[index].from));
        let can_extend_previous =
            |index: usize| self.past[index - 1].end().is_none_or(|end| Some(end) >= end_of(index));

        let droppable = (1..self.past.len()).filter(|index| can_extend_previous(*index));
        let shortest = droppable.min_by_key(|index| duration_of(*index));
        // With songs of a few frames each, no piece may qualify. The oldest one is dropped then.
        self.past.remove(shortest.unwrap_or(0));
    }

    /// Drops the pieces that ended long before `stamp`. No clock in the cluster is that far behind.
    pub fn prune(&mut self, stamp: SharedTime) {
        let kept_from = stamp - Flicks::from_secs(limits::PIECE_KEPT_SECS);
        // The song of a piece sounds until the end of the next piece's fade.
        let fade_end =
            |next: &Piece| next.from + next.fade.map_or(Flicks::ZERO, |fade| fade.length);
        while !self.past.is_empty() && self.piece(1).is_some_and(|next| fade_end(next) <= kept_from)
        {
            self.past.pop_front();
        }
    }

    /// Whether the retained pieces show that another entry replaced `entry` before its end.
    pub fn was_cut_short(&self, entry: EntryId) -> bool {
        let has_entry = |piece: &Piece| piece.entry.as_ref().is_some_and(|own| own.id == entry);
        let pairs = self.pieces().zip(self.pieces().skip(1));
        pairs
            .filter(|(piece, next)| has_entry(piece) && !has_entry(next))
            .filter(|(_, next)| next.fade.is_none())
            .any(|(piece, next)| piece.end().is_none_or(|end| next.from < end))
    }

    fn piece(&self, index: usize) -> Option<&Piece> {
        if index == self.past.len() { Some(&self.last) } else { self.past.get(index) }
    }

    /// Returns the spans from `time` on. `following` holds the songs after that of the last piece.
    pub fn spans<'a>(&'a self, following: Following<'a>, time: SharedTime) -> Spans<'a> {
        // Find the last piece that starts at or before `time`.
        let mut started = self.past.partition_point(|piece| piece.from <= time);
        if self.last.from <= time {
            started += 1;
        }
        let mut cursor = started.checked_sub(1).map_or(Cursor::Before, Cursor::Piece);

        // Skip the songs that played to their end before `time`.
        let is_in_last_piece = started == self.past.len() + 1;
        if is_in_last_piece
            && let Some(end) = self.end()
            && end <= time
        {
            // A fade leaves out the silent start of the first song.
            let origin = end - self.next_start();
            let (index, start) = following.locate(time.since(origin));
            cursor = Cursor::Queue { from: end.max(origin + start), index };
        }
        Spans { timeline: self, following, cursor }
    }
}

/// An interval in which one entry plays continuously, one entry is paused, or there is no entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Span {
    /// When it begins.
    pub from: SharedTime,
    /// When it is due to end, or `None` if no end is scheduled.
    pub until: Option<SharedTime>,
    /// The current entry, if there is one.
    pub entry: Option<Entry>,
    /// The position in the entry at `from`.
    pub position: Flicks,
    /// Whether the room is playing rather than paused.
    pub playing: bool,
}

impl Span {
    /// The position at an instant of this span.
    pub fn position_at(&self, time: SharedTime) -> Flicks {
        if self.playing && self.entry.is_some() {
            self.position + time.since(self.from)
        } else {
            self.position
        }
    }
}

/// The spans of a room from some instant on, in order. Each begins where the one before it ends.
#[derive(Clone, Debug)]
pub struct Spans<'a> {
    timeline: &'a Timeline,
    following: Following<'a>,
    cursor: Cursor,
}

/// Where the next span of a [`Spans`] comes from.
#[derive(Clone, Copy, Debug)]
enum Cursor {
    /// Before the first piece.
    Before,
    /// In the piece of this index.
    Piece(usize),
    /// After the last piece's song has ended: in the following song with this index, or past all of
    /// them.
    Queue { from: SharedTime, index: usize },
    /// After a span that never ends.
    End,
}

impl Spans<'_> {
    /// Returns how many of the following entries have started as of the next span. This is also how
    /// many songs have played to their end, including that of the last piece.
    pub(crate) fn begun(&self) -> usize {
        match self.cursor {
            Cursor::Queue { index, .. } => index + 1,
            Cursor::Before | Cursor::Piece(_) | Cursor::End => 0,
        }
    }
}

impl Iterator for Spans<'_> {
    type Item = Span;

    /// Returns the next span: the silence before the first piece, then the pieces, and then the
    /// songs of the queue. A span without an end is the last.
    fn next(&mut self) -> Option<Span> {
        let span = match self.cursor {
            Cursor::Before => {
                let first = self.timeline.piece(0).map(|piece| piece.from);
                Span {
                    from: SharedTime(i64::MIN),
                    until: first,
                    entry: None,
                    position: Flicks::ZERO,
                    playing: false,
                }
            }

            Cursor::Piece(index) => {
                let piece = self.timeline.piece(index)?;
                let until = match self.timeline.piece(index + 1) {
                    Some(next) => Some(next.from),
                    None => self.timeline.end(),
                };
                let Piece { from, position, playing, .. } = *piece;
                Span { from, until, entry: piece.entry.clone(), position, playing }
            }

            Cursor::Queue { from, index } => {
                let entry = self.following.get(index);
                let position = if index == 0 { self.timeline.next_start() } else { Flicks::ZERO };
                Span {
                    from,
                    until: entry.as_ref().map(|entry| from + (entry.length() - position)),
                    entry,
                    position,
                    playing: true,
                }
            }
            Cursor::End => return None,
        };

        self.cursor = match (self.cursor, span.until) {
            (_, None) => Cursor::End,
            (Cursor::Before, _) => Cursor::Piece(0),
            (Cursor::Piece(index), _) if index < self.timeline.past.len() => {
                Cursor::Piece(index + 1)
            }
            (Cursor::Queue { index, .. }, Some(end)) => {
                Cursor::Queue { from: end, index: index + 1 }
            }
            (_, Some(end)) => Cursor::Queue { from: end, index: 0 },
        };
        Some(span)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use proptest::prelude::*;

    use super::super::queue::Queue;
    use super::*;
    use crate::event::{Repeat, Song};
    use crate::ids::TrackId;
    use crate::loudness::Gain;
    use crate::wire::v1::Track;

    fn entry(frames: u64) -> Entry {
        let track = Track { frames, sample_rate: 48_000, ..Default::default() };
        let song = Arc::new(Song::of(TrackId([0; 32]), &track));
        Entry { id: EntryId(frames), song, added_by: "".into(), gain: Gain(0) }
    }

    /// Seeks and pauses from 1 ms to 100 ms apart, in songs of 5 s and of 2 ms. The values are the
    /// wait in ms, whether the song is the long one, the position in ms, and whether it plays.
    fn piece() -> impl Strategy<Value = (i64, bool, i64, bool)> {
        (1..100i64, prop::bool::weighted(0.9), 0..5000i64, prop::bool::weighted(0.9))
    }

    /// The entry and the position at `time`, and whether the room is playing then.
    fn state_at(timeline: &Timeline, time: SharedTime) -> Option<(Option<EntryId>, Flicks, bool)> {
        let queue = Queue::default();
        let repeat = Repeat::Off;
        let following =
            Following { queue: &queue, current: None, repeat, round: None, next_entry: 1 };
        let span = timeline.spans(following, time).next()?;
        Some((span.entry.as_ref().map(|entry| entry.id), span.position_at(time), span.playing))
    }

    proptest! {
        #[test]
        fn a_burst_of_changes_keeps_few_pieces_and_the_final_state(
            pieces in prop::collection::vec(piece(), 0..900),
            later in prop::collection::vec(0..8000i64, 4),
        ) {
            let silence = Piece::silence(SharedTime(0));
            let mut timeline = Timeline::new(silence.clone());
            let mut all = vec![silence];
            let long = entry(5 * 48_000);
            let short = entry(96);

            for (wait, is_long, position, playing) in pieces {
                let last = timeline.last();
                // As in a real room, the next piece starts no later than the end of the song.
                let next = last.from + Flicks::from_millis(wait);
                let from = last.end().map_or(next, |end| end.min(next));
                let (entry, position) =
                    if is_long { (&long, Flicks::from_millis(position)) } else { (&short, Flicks::ZERO) };
                let piece = Piece::new(from, Some(entry.clone()), position, playing);
                timeline.push(piece.clone());
                all.push(piece);

                prop_assert!(timeline.past.len() <= limits::PIECES_MAX);
                prop_assert!(timeline.pieces().is_sorted_by(|one, next| one.from < next.from));
            }

            let last = all.last().expect("there is the silence");
            for later in later {
                let time = last.from + Flicks::from_millis(later);
                prop_assert_eq!(state_at(&timeline, time), state_at(&Timeline::new(last.clone()), time));
            }
            for (piece, next) in timeline.pieces().zip(timeline.pieces().skip(1)) {
                prop_assert!(all.contains(piece));
                prop_assert!(piece.end().is_none_or(|end| end >= next.from), "a song sounds past its end");
            }
        }
    }
}
