//! What changed at the player since the last look: songs begin and end without any message.

use jam_audio::{PlayerState, PlayerStatus};
use jam_listener::print::live::WAITING;
use jam_listener::print::playing::name;
use jam_listener::print::text;
use jam_proto::playing::Sound;
use jam_proto::room::Room;
use serde_json::json;

use super::Notices;

/// Looks (a few a second) between two lines about underruns.
const QUIET_LOOKS: u32 = 25;

impl Notices {
    /// The lines for what has changed. `song_here`: all of the current song is on this machine.
    pub fn of_status(
        &mut self,
        status: &PlayerStatus,
        song_here: bool,
        room: Option<&Room>,
    ) -> Vec<String> {
        let lines = [
            self.of_state(status, song_here, room),
            self.of_underruns(status),
            self.of_silence(status),
            self.of_coarse_stamps(status),
            self.of_trouble(status),
        ];
        if status.lost_frames > self.lost_frames {
            let (underruns, lost_frames) = (status.underruns, status.lost_frames);
            tracing::warn!(underruns, lost_frames, "audio underrun");
        }
        self.lost_frames = status.lost_frames;
        lines.into_iter().flatten().collect()
    }

    fn of_state(
        &mut self,
        status: &PlayerStatus,
        song_here: bool,
        room: Option<&Room>,
    ) -> Option<String> {
        // A song that is here and late all the same is an underrun, which has a line of its own.
        let state = match status.state {
            PlayerState::Starved if song_here => PlayerState::Playing,
            state => state,
        };
        let live = room.and_then(Room::live);
        self.stream = live.map(|live| live.stream).or(self.stream);
        if state == self.state && status.entry == self.entry {
            return None;
        }
        let sound = match (room, status.entry) {
            (Some(room), Some(id)) => Sound::with_id(room, id),
            _ => Sound::Nothing,
        };
        // The player may still be at a stream that the room has ended.
        let is_live = status.entry.is_some() && status.entry == self.stream;
        let song_text = name(&sound).unwrap_or_else(|| "a song".to_owned());
        self.state = state;
        self.entry = status.entry;
        if !matches!(state, PlayerState::Joining | PlayerState::Paused) {
            self.omits_pause = false;
            self.omits_play = false;
        }
        let words = match state {
            PlayerState::Joining => return None,
            PlayerState::Paused if self.omits_pause => return None,
            // The player pauses for a moment before live sound begins.
            PlayerState::Paused if !self.json && live.is_some_and(|it| it.hold.is_none()) => {
                return None;
            }
            _ if is_live && sound.live().is_none() => return None,
            PlayerState::Starved if is_live => WAITING.to_owned(),
            PlayerState::Playing => format!("playing {song_text}"),
            PlayerState::Paused => "paused".to_owned(),
            PlayerState::Starved => {
                format!("{song_text} is still downloading; silent until it arrives")
            }
            PlayerState::Ended if self.requests_closed => text::EVENING_OVER.to_owned(),
            PlayerState::Ended => "the queue is empty; add a song and it starts at once".to_owned(),
        };
        let value = json!({
            "event": "state",
            "state": state.as_str(),
            "entry": status.entry.map(|entry| entry.0),
            "title": sound.title(),
            "artist": sound.entry().map(|entry| &entry.artist),
        });
        Some(self.say(value, words))
    }

    fn of_underruns(&mut self, status: &PlayerStatus) -> Option<String> {
        self.quiet_looks = self.quiet_looks.saturating_sub(1);
        if status.underruns <= self.underruns || !(self.json || self.quiet_looks == 0) {
            return None;
        }
        let value = json!({"event": "underrun", "underruns": status.underruns});
        let times = text::count((status.underruns - self.underruns) as usize, "time");
        self.underruns = status.underruns;
        self.quiet_looks = QUIET_LOOKS;
        Some(
            self.say(
                value,
                format!("the audio buffer ran empty {times}: this machine is too busy"),
            ),
        )
    }

    fn of_silence(&mut self, status: &PlayerStatus) -> Option<String> {
        let (silences, total_ns) = (status.silence.times, status.silence.total_ns);
        let silent_ns = total_ns - self.silent_ns;
        if silent_ns <= 0 || status.state != PlayerState::Playing {
            return None;
        }
        self.silent_ns = total_ns;
        let value = json!({"event": "silence", "silences": silences, "silent_ns": total_ns});
        Some(self.say(value, format!("nothing was heard for {}", text::span(silent_ns))))
    }

    fn of_coarse_stamps(&mut self, status: &PlayerStatus) -> Option<String> {
        let was_coarse = std::mem::replace(&mut self.coarse, status.coarse_stamps);
        (status.coarse_stamps && !was_coarse).then(|| {
            let value = json!({"event": "coarse_stamps", "stamp_sigma_ns": status.stamp_sigma_ns});
            let words = "this output reports its timing only in steps of milliseconds, which limits sync accuracy";
            self.say(value, words.to_owned())
        })
    }

    fn of_trouble(&mut self, status: &PlayerStatus) -> Option<String> {
        if status.trouble == self.trouble {
            return None;
        }
        self.trouble.clone_from(&status.trouble);
        let Some(trouble) = &self.trouble else {
            let value = json!({"event": "output", "device": status.device});
            return Some(self.say(value, format!("{} is connected", text::clean(&status.device))));
        };
        let value = json!({"event": "trouble", "message": trouble});
        let outlook = if status.device.is_empty() { " (Jam keeps trying)" } else { "" };
        Some(self.say(value, format!("! {}{outlook}", text::clean(trouble))))
    }
}
