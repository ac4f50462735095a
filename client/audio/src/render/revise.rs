//! Replaces audio that was already rendered but is no longer due, as often as the room changes.

use jam_proto::room::Room;

use super::Renderer;
use crate::due::Due;
use crate::history::RenderedBlock;
use crate::{ClockView, PlayerState};

/// New audio replaces the old as soon as this much of it is rendered. The rest follows in the next
/// turn, because a user who drags a seek bar will have changed the room again by then.
const FIRST_MS: u64 = 100;
/// On a busy machine the device may reach a frame before the new audio for it is ready. The
/// replacement is then retried at a later frame, up to this many attempts in all.
const TRIES: u32 = 3;

impl Renderer {
    /// Replaces rendered audio that is no longer due, or whose song has become available. Returns
    /// whether there was any.
    pub(super) fn revise(&mut self, room: &Room, view: &ClockView, now_ns: i64) -> bool {
        let changed = std::mem::take(&mut self.room_changed);
        let realign = std::mem::take(&mut self.new_epoch);
        let Some(mut frame) = self.first_wrong(room, changed, realign, now_ns) else {
            self.aligned &= !realign;
            return false;
        };

        // The change may come right before the end of the rendered audio, so the fade-out may need
        // audio beyond that end.
        let beyond = self.mixer.continuation();
        for tries_left in (0..TRIES).rev() {
            let old = self.history.take_back(frame);
            self.mixer.replace(|tail| old.sound(tail, &beyond));
            let was_playing = self.render_replacement(frame, realign, room, view, now_ns);

            // If the device is faster in every attempt, a click is better than the wrong song.
            let blocks = self.history.from(frame).map(|piece| &piece.block);
            if self.ring.replace(blocks, tries_left == 0) {
                if realign && was_playing {
                    self.jumps += 1;
                }
                break;
            }

            self.history.restore(old);
            self.device_next = self.ring.claimed();
            frame = self.reachable();
        }
        true
    }

    /// Renders the first new sound from `frame` on. Returns whether a song sounds before it.
    fn render_replacement(
        &mut self,
        frame: u64,
        realign: bool,
        room: &Room,
        view: &ClockView,
        now_ns: i64,
    ) -> bool {
        let before = self.history.at(frame - 1).filter(|piece| piece.has_sound());
        let playhead = before.map(|piece| piece.playhead_at(frame));

        self.written = frame;
        if realign && playhead.is_some() {
            let (due, until) = Due::at(room, self.shared_at(view, frame));
            self.resumes_at = if due.state == PlayerState::Paused { until } else { None };
        }

        // Within an epoch the timeline continues. In a new one the playhead must be set from the
        // clock.
        self.aligned = !realign && playhead.is_some();
        self.playhead = playhead.unwrap_or(self.playhead);

        while self.written < frame + self.frames_in(FIRST_MS) {
            let piece = self.render_piece(room, view, now_ns);
            self.history.push(piece);
        }
        playhead.is_some()
    }

    /// The first frame that is wrong and can still be changed.
    fn first_wrong(&self, room: &Room, changed: bool, realign: bool, now_ns: i64) -> Option<u64> {
        let reachable = self.reachable();
        let wrong = |piece: &RenderedBlock| {
            if realign || (piece.lacks_song() && self.song_is_available(piece, now_ns)) {
                return Some(piece.block.start);
            }
            if changed { piece.first_mismatch(room) } else { None }
        };

        let frame = self.history.from(reachable).find_map(wrong)?;
        Some(frame.max(reachable))
    }

    fn song_is_available(&self, piece: &RenderedBlock, now_ns: i64) -> bool {
        let frame = piece.due.frame_at(piece.playhead).max(0.0) as u64;
        piece.due.sounding().is_some_and(|song| self.mixer.library.has(&song, frame, now_ns))
    }
}
