//! Warns in advance that a time would not go as planned. The node adds its own warnings about the
//! music.

use super::times::Action;
use super::{Schedules, firing};
use crate::ids::{PersonId, RoomCode};
use crate::level::FeatureLevel;
use crate::shard::Core;
use crate::shard::features::View;
use crate::shard::features::evenings::Evenings;
use crate::shard::features::orders::RoomOrders;
use crate::speakers::Speakers;
use crate::wire::log::v1::StoredTime;
use crate::wire::v1::{ScheduledSpeaker, TimeWarning, WeeklyTime};

const FORMER_OWNER: &str =
    "can't fire, because a former owner of the room set it; turn it on again to take it over";
const NO_MUSIC: &str = "has no music of its own, and the room has nothing queued now";
const NO_SPEAKER: &str = "names no speaker, so it plays only on devices that are in the room then";

impl Schedules {
    /// The warnings for a time that is on.
    pub fn time_warnings(
        &self,
        view: View<'_>,
        orders: &RoomOrders,
        evenings: &Evenings,
        speakers: &Speakers,
        code: &RoomCode,
        stored: &StoredTime,
    ) -> Vec<TimeWarning> {
        let Some(time) = &stored.time else { return Vec::new() };
        let warning = |text: &str| TimeWarning { time: time.id, partly: true, text: text.into() };

        let Ok(by) = self.scheduler_of(view.core, code, stored) else {
            return vec![TimeWarning { partly: false, ..warning(FORMER_OWNER) }];
        };
        if Action::of(time).ok() != Some(Action::Start) {
            return Vec::new();
        }

        let mut texts = Vec::new();
        if time.list.is_empty() && has_nothing_to_resume(view, orders, evenings, code) {
            texts.push(NO_MUSIC.to_owned());
        }
        if let Some(person) = by.id() {
            texts.extend(speaker_warnings(view.core, speakers, person, code, time));
        }
        texts.iter().map(|text| warning(text)).collect()
    }
}

/// Whether a start without music of its own would find nothing to play.
fn has_nothing_to_resume(
    view: View<'_>,
    orders: &RoomOrders,
    evenings: &Evenings,
    code: &RoomCode,
) -> bool {
    let now = view.last_stamp;
    let may_bring_back =
        evenings.are_requests_closed(code) && evenings.can_undo_clear(orders, code);
    view.rooms[code].queue_len_at(now) == 0
        && !firing::has_more_to_play(view, orders, code, now)
        && !may_bring_back
}

/// Warns of each speaker that a time names and that is absent. If it names none, it warns unless a
/// speaker can be woken or is in the room already.
fn speaker_warnings(
    core: &Core,
    speakers: &Speakers,
    person: PersonId,
    code: &RoomCode,
    time: &WeeklyTime,
) -> Vec<String> {
    if !time.speakers.is_empty() {
        let named = time.speakers.iter();
        return named.filter_map(|speaker| absence_of(core, speakers, person, speaker)).collect();
    }

    let can_wake = core.level >= FeatureLevel::ALARMS
        && speakers.wakeable_speakers(core, person, code).next().is_some();
    if can_wake || speakers.has_house_speaker_in(core, person, code) {
        return Vec::new();
    }
    vec![NO_SPEAKER.to_owned()]
}

/// The warning for a named speaker that can't play now, or `None` if it can.
fn absence_of(
    core: &Core,
    speakers: &Speakers,
    person: PersonId,
    speaker: &ScheduledSpeaker,
) -> Option<String> {
    let why = match speakers.shared_row(person, &speaker.id) {
        Ok(Some(_)) => return None,
        Ok(None) if speakers.is_logged_out(core, &speaker.id) => "is logged out",
        Ok(None) => "is not running now, or was renamed",
        Err(_) => "you may no longer use",
    };
    Some(format!("can't play on {}, which {why}", speaker.name))
}
