//! Notices about changes of the player's status between two polls. Songs begin and end without any
//! event.

use jam_audio::{PlayerState, PlayerStatus};
use jam_listener::print::live::WAITING;
use jam_listener::print::playing::name;
use jam_listener::print::text;
use jam_proto::playing::Sound;
use jam_proto::room::Room;
use serde_json::json;

use super::Notices;

/// The minimum number of polls between two lines about underruns. There are a few polls a second.
const QUIET_POLLS: u32 = 25;

impl Notices {
    /// The lines for what has changed since the last call. `song_here` is true if the audio that is
    /// due next is on this machine.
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
            let underruns = status.underruns;
            let lost_frames = status.lost_frames;
            tracing::warn!(underruns, lost_frames, "audio underrun");
        }
        self.lost_frames = status.lost_frames;
        lines.into_iter().flatten().collect()
    }

    /// Like [`Self::of_status`], for a player that has all of its songs on this machine.
    pub fn of_offline_status(&mut self, status: &PlayerStatus, room: Option<&Room>) -> Vec<String> {
        self.of_status(status, true, room)
    }

    /// The line for a change of the player's state or entry, unless that change needs no notice. It
    /// remembers both for the next call.
    fn of_state(
        &mut self,
        status: &PlayerStatus,
        song_here: bool,
        room: Option<&Room>,
    ) -> Option<String> {
        // If the song is on this machine, starving is an underrun, which has its own notice.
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

        let message = match state {
            PlayerState::Joining => return None,
            PlayerState::Paused if self.omits_pause => return None,
            // The player pauses for a moment before live sound begins.
            PlayerState::Paused
                if !self.is_json && live.is_some_and(|live| live.hold.is_none()) =>
            {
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
        Some(self.format(value, message))
    }

    fn of_underruns(&mut self, status: &PlayerStatus) -> Option<String> {
        self.quiet_polls = self.quiet_polls.saturating_sub(1);
        let may_report = self.is_json || self.quiet_polls == 0;
        if status.underruns <= self.underruns || !may_report {
            return None;
        }

        let times = text::count((status.underruns - self.underruns) as usize, "time");
        self.underruns = status.underruns;
        self.quiet_polls = QUIET_POLLS;

        let value = json!({"event": "underrun", "underruns": status.underruns});
        let message = format!("the audio buffer ran empty {times}: this machine is too busy");
        Some(self.format(value, message))
    }

    /// Reports a silence once it is over.
    fn of_silence(&mut self, status: &PlayerStatus) -> Option<String> {
        let silences = status.silence.times;
        let total_ns = status.silence.total_ns;
        let silent_ns = total_ns - self.silent_ns;
        if silent_ns <= 0 || status.state != PlayerState::Playing {
            return None;
        }

        self.silent_ns = total_ns;
        let value = json!({"event": "silence", "silences": silences, "silent_ns": total_ns});
        Some(self.format(value, format!("nothing was heard for {}", text::span(silent_ns))))
    }

    fn of_coarse_stamps(&mut self, status: &PlayerStatus) -> Option<String> {
        let was_coarse = std::mem::replace(&mut self.coarse, status.coarse_stamps);
        if was_coarse || !status.coarse_stamps {
            return None;
        }

        let value = json!({"event": "coarse_stamps", "stamp_sigma_ns": status.stamp_sigma_ns});
        let message = "this output reports its timing only in steps of milliseconds, which limits sync accuracy";
        Some(self.format(value, message.to_owned()))
    }

    /// Reports a problem with the output, or its end.
    fn of_trouble(&mut self, status: &PlayerStatus) -> Option<String> {
        if status.trouble == self.trouble {
            return None;
        }

        self.trouble.clone_from(&status.trouble);
        let Some(trouble) = &self.trouble else {
            let value = json!({"event": "output", "device": status.device});
            return Some(
                self.format(value, format!("{} is connected", text::clean(&status.device))),
            );
        };
        let value = json!({"event": "trouble", "message": trouble});
        let outlook = if status.device.is_empty() { " (Jam keeps trying)" } else { "" };
        Some(self.format(value, format!("! {}{outlook}", text::clean(trouble))))
    }
}
