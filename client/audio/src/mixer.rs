//! The mixer: the open songs, the source that plays the current one, and the fades between songs
//! that do not follow each other without a break. During a [`Crossfade`], a second source plays the
//! previous song. Each of the two sounds whether or not the other one is available.

use jam_proto::event::Entry;
use jam_proto::quality::Quality;
use jam_proto::room::{FadeOut, Room, Tail};
use jam_proto::time::SharedTime;

use super::crossfade::{self, Crossfade};
use super::due::{Due, Playhead, Song};
use super::fade::Fade;
use super::library::Library;
use super::resample::Resampler;
use super::ring::CHANNELS;
use super::spliced_source::{Part, SplicedSource};

/// Renders the song that is due.
pub struct Mixer {
    /// The songs on this machine.
    pub library: Library,
    rate: u32,
    fade: Fade,
    source: Option<SplicedSource>,
    crossfade: Option<Crossfade>,
    /// The gain that a skip's fade-out had reached at the end of the last block.
    level: f32,
    /// The next song, if it follows gaplessly at another sample rate.
    next: Option<Part>,
    /// When the source's current song reaches its end.
    ends: SharedTime,
    spare: Vec<Resampler>,
}

/// How many resamplers are kept for later songs of the same rate.
const SPARE_MAX: usize = 2;

impl Mixer {
    /// Creates a mixer for a device with this sample rate.
    pub fn new(library: Library, rate: u32) -> Self {
        Self {
            library,
            rate,
            fade: Fade::new(rate),
            source: None,
            crossfade: None,
            level: 1.0,
            next: None,
            ends: SharedTime(0),
            spare: Vec::new(),
        }
    }

    /// Resets the mixer for a new device.
    pub fn set_rate(&mut self, rate: u32) {
        self.stop();
        self.spare.clear();
        self.fade = Fade::new(rate);
        self.rate = rate;
    }

    /// Makes the sources play what is due at the playhead, at about `step` flicks for each device
    /// frame. Returns whether the current song plays. A tail may play without it.
    pub fn tune(
        &mut self,
        room: &Room,
        due: &Due,
        playhead: Playhead,
        step: f64,
        now_ns: i64,
    ) -> bool {
        let time = playhead.time();
        let tail = due.sounding().and_then(|_| room.tail_at(time));
        self.end_other_crossfade(tail.as_ref(), time);
        let Some(tail) = tail else { return self.tune_current(room, due, playhead, step, now_ns) };

        // At the handover, the source plays on as the second voice.
        let ends = crossfade::due_of(&tail).origin + tail.entry.length();
        let is_on_time = self.crossfade.is_none() && self.ends == ends;
        let outgoing = self.source.take_if(|source| is_on_time && source.entry() == tail.entry.id);

        // When a song comes or runs out in mid-fade, the old mix fades out as a whole, and the new
        // one fades in. A song that is in both keeps its level.
        if self.has_tail() && !self.is_available(&crossfade::due_of(&tail), playhead, now_ns) {
            self.fade_out();
        }
        let is_awaited = self.source.is_none() && !self.is_available(due, playhead, now_ns);
        let has_current = !is_awaited && self.tune_current(room, due, playhead, step, now_ns);

        if outgoing.is_some() {
            self.fade.skip_fade_in();
            let tail = crossfade::as_played(tail, room, &self.library);
            self.crossfade = Some(Crossfade::new(tail, outgoing, time));
        } else if self.crossfade.is_none() {
            self.fade.fade_in();
            let source = self.open_tail(&tail, playhead, step, now_ns);
            let tail = crossfade::as_played(tail, room, &self.library);
            self.crossfade = Some(Crossfade::new(tail, source, time));
        } else {
            self.add_late_tail(&tail, playhead, step, now_ns);
        }
        has_current
    }

    /// Whether the outgoing song of a fade plays.
    pub fn has_tail(&self) -> bool {
        self.crossfade.as_ref().is_some_and(|crossfade| crossfade.source.is_some())
    }

    /// Whether the song of `due` can be played from the playhead on.
    fn is_available(&self, due: &Due, playhead: Playhead, now_ns: i64) -> bool {
        let frame = due.frame_at(playhead).max(0.0) as u64;
        due.sounding().is_some_and(|song| self.library.has(&song, frame, now_ns))
    }

    /// A player that joins during a fade may get the current song before the outgoing one.
    fn add_late_tail(&mut self, tail: &Tail, playhead: Playhead, step: f64, now_ns: i64) {
        if !self.has_tail()
            && let Some(source) = self.open_tail(tail, playhead, step, now_ns)
            && let Some(crossfade) = &mut self.crossfade
        {
            crossfade.add_source(source, playhead.time());
        }
    }

    /// Ends the crossfade, unless it is that of `tail`.
    fn end_other_crossfade(&mut self, tail: Option<&Tail>, time: SharedTime) {
        let Some(crossfade) = &self.crossfade else { return };
        if crossfade.is_over(time) {
            self.end_crossfade();
        } else if !tail.is_some_and(|tail| crossfade.renders(tail)) {
            self.fade_out();
        }
    }

    /// Opens the song of `tail` at the playhead, if it is available.
    fn open_tail(
        &mut self,
        tail: &Tail,
        playhead: Playhead,
        step: f64,
        now_ns: i64,
    ) -> Option<SplicedSource> {
        let due = crossfade::due_of(tail);
        if !self.is_available(&due, playhead, now_ns) {
            return None;
        }

        let song = Song::of(&tail.entry);
        let at = due.frame_at(playhead);
        let sound = self.library.take(&tail.entry, now_ns)?;
        let gain = self.library.gain(&tail.entry);
        let part = Part { entry: song.entry, frames: song.frames, sound, gain };
        let step = step * song.frames_per_flick();
        Some(SplicedSource::begin(self.resampler(song.rate), part, at, step, Vec::new()))
    }

    /// Like [`Self::tune`], for the current song alone. If it fails, there is no source.
    fn tune_current(
        &mut self,
        room: &Room,
        due: &Due,
        playhead: Playhead,
        step: f64,
        now_ns: i64,
    ) -> bool {
        let Some(song) = due.sounding() else {
            self.fade_out();
            return false;
        };
        if !self.is_available(due, playhead, now_ns) {
            self.fade_out();
            return false;
        }

        // Keep the source if it already plays this song, or has it spliced in next.
        let ends = due.origin + song.length();
        let follows = self.ends == due.origin;
        if let Some(source) = &mut self.source {
            if source.entry() == song.entry && self.ends == ends {
                self.splice(room, now_ns);
                return true;
            }
            if follows && source.next_entry() == Some(song.entry) {
                // The song that ended won't be needed soon.
                drop(source.promote());
                self.ends = ends;
                return true;
            }
        }

        let seamless = follows && self.source.is_some();
        let resampler = self.resampler(song.rate);
        let upcoming = self.next.take_if(|next| seamless && next.entry == song.entry);
        // A lead-in exists only for the song that the source had looked ahead into.
        let source = if upcoming.is_some() { self.source.as_ref() } else { None };
        let lead_in = source.and_then(|source| source.lead_in(&resampler));
        match lead_in {
            // The old source has already played across the seam, so it needs no fade.
            Some(_) => self.end_source(),
            None => self.fade_out(),
        }

        let Some(part) = upcoming.or_else(|| self.open(room, &song, playhead, now_ns)) else {
            return false;
        };
        let at = due.frame_at(playhead);
        let step = step * song.frames_per_flick();
        self.source =
            Some(SplicedSource::begin(resampler, part, at, step, lead_in.unwrap_or_default()));
        self.ends = ends;

        // The start of a song is not faded in.
        if seamless || at < 1.0 {
            self.fade.skip_fade_in();
        } else {
            self.fade.fade_in();
        }
        true
    }

    /// Renders what is due at the playhead, at `step` flicks for each device frame, or else
    /// silence, and applies the fades. Returns whether all frames that the source needed were
    /// available.
    pub fn render(
        &mut self,
        out: &mut [f32],
        due: &Due,
        fade_out: Option<FadeOut>,
        playhead: Playhead,
        step: f64,
    ) -> bool {
        let mut is_whole = true;
        match (&mut self.source, due.sounding()) {
            (Some(source), Some(song)) if self.library.audible() => {
                let missing = source.missing();
                source.render(out, due.frame_at(playhead), step * song.frames_per_flick());
                is_whole = source.missing() == missing;
            }
            _ => out.fill(0.0),
        }
        if self.library.audible()
            && let Some(crossfade) = &mut self.crossfade
        {
            crossfade.mix(out, playhead, step);
        }

        self.level = 1.0;
        if let Some(fade_out) = fade_out {
            for (index, frame) in out.as_chunks_mut::<CHANNELS>().0.iter_mut().enumerate() {
                self.level = fade_out.gain_at(playhead.after(index as f64 * step).time()) as f32;
                scale(frame, self.level);
            }
        }
        self.fade.apply(out);
        is_whole
    }

    /// The quality of the song that the source plays, if that is known.
    pub fn quality(&self) -> Option<Quality> {
        self.source.as_ref().and_then(SplicedSource::quality)
    }

    /// Ends the sources, and fades out the audio with which they would have continued.
    pub fn fade_out(&mut self) {
        if self.source.is_some() || self.has_tail() {
            let sound = self.mix_on();
            self.fade.fade_out(|tail| tail.copy_from_slice(&sound));
        }
        self.end_source();
    }

    /// Returns how the audio would continue, for the length of a fade. The source can't be used
    /// afterwards.
    pub fn continuation(&mut self) -> Vec<f32> {
        let mut sound = self.mix_on();
        self.fade.apply(&mut sound);
        sound
    }

    /// Continues both sources at their last gains, for the length of a fade.
    fn mix_on(&mut self) -> Vec<f32> {
        let mut sound = vec![0.0; self.fade.samples()];
        if let Some(source) = &mut self.source {
            let step = f64::from(source.rate()) / f64::from(self.rate);
            source.render_on(&mut sound, step);
        }
        if let Some(crossfade) = &mut self.crossfade {
            crossfade.mix_on(&mut sound, self.rate);
        }
        scale(&mut sound, self.level);
        sound
    }

    /// Ends the source, and fades out the audio that is being replaced. `tail` supplies that audio.
    pub fn replace(&mut self, tail: impl FnOnce(&mut [f32])) {
        self.end_source();
        // The running fades belong to the source's position, and the replaced audio already
        // contains its own fades.
        self.fade.clear();
        self.fade.fade_out(tail);
    }

    /// Stops at once, without a fade.
    pub fn stop(&mut self) {
        self.end_source();
        self.fade.clear();
    }

    /// Opens the current song and those that one key press can bring, the next and the previous,
    /// because opening may be slow.
    pub fn prepare(&mut self, room: &Room, playhead: Playhead, now_ns: i64) {
        let current = room.at(playhead.time()).entry;
        let following = room.next_after(playhead.time(), 1).into_iter().map(|(_, entry)| entry);
        let before = room.history().next_back().cloned();
        for entry in current.into_iter().chain(following).chain(before) {
            if !self.plays(&entry) {
                self.library.prepare(&entry, now_ns);
            }
        }
    }

    /// Opens `song`, which is due at the playhead.
    fn open(&mut self, room: &Room, song: &Song, playhead: Playhead, now_ns: i64) -> Option<Part> {
        let (sound, gain) = match song.first_chunk {
            Some(first) => (self.library.open_live(song.entry, first), 1.0),
            None => {
                let entry = room.at(playhead.time()).entry?;
                (self.library.take(&entry, now_ns)?, self.library.gain(&entry))
            }
        };
        Some(Part { entry: song.entry, frames: song.frames, sound, gain })
    }

    /// Whether the entry's decoder is in use, for the current song, the next one or a tail.
    fn plays(&self, entry: &Entry) -> bool {
        let is_next = self.next.as_ref().is_some_and(|next| next.entry == entry.id);
        let source = self.source.as_ref();
        let is_on = |source: &SplicedSource| {
            source.entry() == entry.id || source.next_entry() == Some(entry.id)
        };
        let is_tail = self.crossfade.as_ref().is_some_and(|fade| fade.entry() == entry.id);
        is_next || is_tail || source.is_some_and(is_on)
    }

    /// Appends the next song to the source's input. If its sample rate differs, the source gets
    /// only its first frames.
    fn splice(&mut self, room: &Room, now_ns: i64) {
        let Some(source) = self.source.as_mut().filter(|source| source.wants_next()) else {
            return;
        };
        let (next, _) = Due::at(room, self.ends);
        let Some(song) = next.sounding() else { return };
        if next.origin != self.ends {
            return;
        }

        if let Some(entry) = room.at(self.ends).entry
            && self.library.has(&song, 0, now_ns)
            && let Some(sound) = self.library.take(&entry, now_ns)
        {
            let gain = self.library.gain(&entry);
            let mut part = Part { entry: song.entry, frames: song.frames, sound, gain };
            if song.rate == source.rate() {
                source.chain(part);
            } else {
                source.look_ahead(&mut part, song.rate);
                self.next = Some(part);
            }
        }
    }

    /// Takes a spare resampler for songs of this rate, or creates one.
    fn resampler(&mut self, rate: u32) -> Resampler {
        match self.spare.iter().position(|spare| spare.in_rate() == rate) {
            Some(index) => self.spare.remove(index),
            None => Resampler::new(rate, self.rate),
        }
    }

    /// Ends both sources without a fade.
    fn end_source(&mut self) {
        if let Some(part) = self.next.take() {
            self.library.give_back(part.entry, part.sound);
        }

        self.end_crossfade();
        if let Some(source) = self.source.take() {
            self.recycle(source);
        }
    }

    fn end_crossfade(&mut self) {
        if let Some(source) = self.crossfade.take().and_then(|crossfade| crossfade.source) {
            self.recycle(source);
        }
    }

    /// Keeps the resampler and the decoders of a source for reuse.
    fn recycle(&mut self, source: SplicedSource) {
        let (resampler, parts) = source.into_parts();
        if self.spare.len() >= SPARE_MAX {
            self.spare.remove(0);
        }
        self.spare.push(resampler);
        for part in parts {
            self.library.give_back(part.entry, part.sound);
        }
    }
}

fn scale(samples: &mut [f32], gain: f32) {
    for sample in samples {
        *sample *= gain;
    }
}
