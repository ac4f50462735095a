//! The recently rendered blocks: those that are sounding now, and those that can still be replaced.

use std::collections::VecDeque;

use jam_proto::quality::Quality;
use jam_proto::room::{FadeOut, Room};

use super::PlayerState;
use super::due::{Due, Playhead};
use super::ring::{Block, CHANNELS};

/// A rendered block, with the state from which it was rendered.
#[derive(Clone, Copy)]
pub struct RenderedBlock {
    /// The device frames and their samples.
    pub block: Block,
    /// The playhead at its first frame.
    pub playhead: Playhead,
    /// How far the playhead advances for each device frame, in flicks.
    pub step: f64,
    /// What was due.
    pub due: Due,
    /// The fade-out that was running.
    pub fade_out: Option<FadeOut>,
    /// The player's state during this block.
    pub state: PlayerState,
    /// Whether it has the outgoing song of a fade, which sounds even without the current one.
    pub has_tail: bool,
    /// The quality of the rendered audio.
    pub quality: Option<Quality>,
    /// Whether it is silent because a new clock epoch holds the song.
    pub is_interrupted: bool,
}

impl RenderedBlock {
    /// The playhead at one of the block's device frames.
    pub fn playhead_at(&self, frame: u64) -> Playhead {
        self.playhead.after((frame as i64 - self.block.start as i64) as f64 * self.step)
    }

    /// Truncates the block at a device frame, and returns the rest as a block of its own.
    fn split_at(&mut self, frame: u64) -> Self {
        let before = (frame - self.block.start) as usize;
        let mut rest = Self { playhead: self.playhead_at(frame), ..*self };
        rest.block.start = frame;
        rest.block.frames -= before as u16;
        rest.block.audio.copy_within(before * CHANNELS.., 0);

        self.block.frames = before as u16;
        rest
    }

    /// Whether any song sounds in the block.
    pub fn has_sound(&self) -> bool {
        self.state == PlayerState::Playing || self.has_tail
    }

    /// Whether the current song is left out of the block because it was not available.
    pub fn lacks_song(&self) -> bool {
        self.due.sounding().is_some() && self.state != PlayerState::Playing
    }

    /// The block's first device frame that no longer matches `room`, if there is one.
    pub fn first_mismatch(&self, room: &Room) -> Option<u64> {
        let (due, until) = Due::at(room, self.playhead.time());
        if due != self.due || room.fade_out_at(self.playhead.time()) != self.fade_out {
            return Some(self.block.start);
        }

        let frames = (-self.playhead.since(until?) / self.step).ceil();
        let frame = self.block.start + frames as u64;
        (frame < self.block.end()).then_some(frame)
    }
}

/// Rendered blocks ("pieces") in order, without overlap.
#[derive(Default)]
pub struct History {
    pieces: VecDeque<RenderedBlock>,
}

impl History {
    /// Adds the latest piece.
    pub fn push(&mut self, piece: RenderedBlock) {
        self.pieces.push_back(piece);
    }

    /// Removes all pieces.
    pub fn clear(&mut self) {
        self.pieces.clear();
    }

    /// The latest piece.
    #[cfg(test)]
    pub fn last(&self) -> Option<&RenderedBlock> {
        self.pieces.back()
    }

    /// The piece that contains a device frame.
    pub fn at(&self, frame: u64) -> Option<&RenderedBlock> {
        let after = self.pieces.partition_point(|piece| piece.block.end() <= frame);
        self.pieces.get(after).filter(|piece| piece.block.start <= frame)
    }

    /// Pieces that sound at `frame` or later.
    pub fn from(&self, frame: u64) -> impl Iterator<Item = &RenderedBlock> + Clone {
        let after = self.pieces.partition_point(|piece| piece.block.end() <= frame);
        self.pieces.range(after..)
    }

    /// Forgets what ended before `frame`.
    pub fn forget_before(&mut self, frame: u64) {
        while self.pieces.front().is_some_and(|piece| piece.block.end() <= frame) {
            self.pieces.pop_front();
        }
    }

    /// Removes and returns everything from `frame` on.
    pub fn take_back(&mut self, frame: u64) -> TakenBack {
        let after = self.pieces.partition_point(|piece| piece.block.end() <= frame);
        let mut pieces = self.pieces.split_off(after);
        if let Some(piece) = pieces.front_mut().filter(|piece| piece.block.start < frame) {
            let mut stays = *piece;
            *piece = stays.split_at(frame);
            self.pieces.push_back(stays);
        }
        TakenBack { frame, pieces }
    }

    /// Undoes [`Self::take_back`], and discards whatever was pushed since.
    pub fn restore(&mut self, mut taken: TakenBack) {
        self.take_back(taken.frame);
        self.pieces.append(&mut taken.pieces);
    }
}

/// The pieces that were removed from the history, and the frame at which they begin.
pub struct TakenBack {
    frame: u64,
    pieces: VecDeque<RenderedBlock>,
}

impl TakenBack {
    /// Fills `out` with the removed audio, followed by `beyond` and then by silence.
    pub fn sound(&self, out: &mut [f32], beyond: &[f32]) {
        out.fill(0.0);
        let samples = self.pieces.iter().flat_map(|piece| piece.block.sound()).chain(beyond);
        for (to, from) in out.iter_mut().zip(samples) {
            *to = *from;
        }
    }
}
