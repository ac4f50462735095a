//! Says in advance why a time would not go as planned. The node adds what it knows of the music.

use super::firing::has_more_to_play;
use super::times::Action;
use crate::ids::{PersonId, RoomCode};
use crate::level::FeatureLevel;
use crate::shard::Shard;
use crate::wire::log::v1::StoredTime;
use crate::wire::v1::{ScheduledSpeaker, TimeWarning, WeeklyTime};

const FORMER_OWNER: &str =
    "can't fire, because a former owner of the room set it; turn it on again to take it over";
const NO_MUSIC: &str = "has no music of its own, and the room has nothing queued now";
const NO_SPEAKER: &str = "names no speaker, so it plays only on devices that are in the room then";

impl Shard {
    /// The warnings for a time that is on.
    #[doc(hidden)]
    pub fn time_warnings(&self, code: &RoomCode, stored: &StoredTime) -> Vec<TimeWarning> {
        let Some(time) = &stored.time else { return Vec::new() };
        let warning = |partly, text: &str| TimeWarning { time: time.id, partly, text: text.into() };
        let Ok(by) = self.scheduler_of(code, stored) else {
            return vec![warning(false, FORMER_OWNER)];
        };
        if Action::of(time).ok() != Some(Action::Start) {
            return Vec::new();
        }

        let mut texts = Vec::new();
        if time.list.is_empty() && self.has_nothing_to_resume(code) {
            texts.push(NO_MUSIC.to_owned());
        }
        if let Some(person) = by.id() {
            texts.extend(self.speaker_warnings(person, code, time));
        }
        texts.iter().map(|text| warning(true, text)).collect()
    }

    fn has_nothing_to_resume(&self, code: &RoomCode) -> bool {
        let now = self.last_stamp;
        let may_bring_back = self.are_requests_closed(code) && self.can_undo_clear(code);
        self.rooms[code].queue_len_at(now) == 0
            && !has_more_to_play(self, code, now)
            && !may_bring_back
    }

    fn speaker_warnings(
        &self,
        person: PersonId,
        code: &RoomCode,
        time: &WeeklyTime,
    ) -> Vec<String> {
        if !time.speakers.is_empty() {
            return time.speakers.iter().filter_map(|it| self.absence_of(person, it)).collect();
        }

        let can_wake = self.level >= FeatureLevel::ALARMS
            && self.wakeable_speakers(person, code).next().is_some();
        if can_wake || self.has_house_speaker_in(person, code) {
            return Vec::new();
        }
        vec![NO_SPEAKER.to_owned()]
    }

    fn absence_of(&self, person: PersonId, speaker: &ScheduledSpeaker) -> Option<String> {
        let why = match self.shared_row(person, &speaker.id) {
            Ok(Some(_)) => return None,
            Ok(None) if self.is_logged_out(&speaker.id) => "is logged out",
            Ok(None) => "is not running now, or was renamed",
            Err(_) => "you may no longer use",
        };
        Some(format!("can't play on {}, which {why}", speaker.name))
    }
}
