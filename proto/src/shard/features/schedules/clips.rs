//! The clips of a room's announcements. Each pins its track, which would otherwise be forgotten between two plays.

use crate::author::User;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::ids::{EntryId, RoomCode, TrackId, check_text};
use crate::limits::{REPEATED_SECS_MIN, TAG_BYTES_MAX};
use crate::live::{Kind, Live};
use crate::room::Room;
use crate::shard::features::export::Value;
use crate::shard::features::orders::Act;
use crate::shard::{Applied, Shard};
use crate::time::{Flicks, SharedTime};
use crate::wire::log::v1::{SaveClip, StoredClip};
use crate::wire::v1::HeardSpan;

const CLIPS_MAX: usize = 20;
/// Guests cannot skip a clip, so it must not be a way to play them whole songs.
const CLIP_SECS_MAX: i64 = 120;
const EVERY_MINUTES_MAX: u32 = 24 * 60;

impl Shard {
    /// The rooms and ids of the clips that are to be queued at `now`. Looks at all clips.
    #[doc(hidden)]
    pub fn due_clips(&self, now: SharedTime) -> Vec<(RoomCode, u64)> {
        let mut due = Vec::new();
        for (code, schedule) in self.schedules() {
            let clips = schedule.clips.iter().filter(|clip| is_due(self, code, clip, now));
            due.extend(clips.map(|clip| (code.clone(), clip.id)));
        }
        due
    }

    /// Whether any room keeps this track as a clip. Looks at all clips.
    pub(in crate::shard) fn is_clip(&self, track: TrackId) -> bool {
        self.schedules().flat_map(|(_, schedule)| &schedule.clips).any(|it| it.track == track.0)
    }

    /// Whether a device reports that it has heard an announcement. Of an entry that the room has forgotten, only the track tells.
    pub(in crate::shard) fn is_announcement(&self, room: &Room, heard: &HeardSpan) -> bool {
        if let Some(entry) = room.entry(EntryId(heard.entry)) {
            return entry.added_by.is_announcement();
        }
        let mut clips = self.schedule(room.code()).into_iter().flat_map(|it| &it.clips);
        clips.any(|clip| hex::encode(&clip.track) == heard.track)
    }
}

/// A silent room has no gap between songs, and nothing follows the last song. Of live sound, only a station can be interrupted.
fn is_due(shard: &Shard, code: &RoomCode, clip: &StoredClip, now: SharedTime) -> bool {
    let is_on_air = |live: &Live| live.kind == Kind::Station && live.hold.is_none();
    let sounds = |room: &Room| {
        (room.is_playing() && room.queue_len_at(now) > 0) || room.live().is_some_and(is_on_air)
    };
    clip.every_minutes > 0
        && clip.due <= shard.aged(now).0
        && shard.room(code).is_some_and(|room| sounds(room))
        && !shard.are_requests_closed(code)
}

/// Returns the clip's id.
pub(super) fn save(
    shard: &mut Shard,
    asked: &SaveClip,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<u64, Rejection> {
    let Act { code, by, times } = act;
    let track = TrackId::from_wire(&asked.track).map_err(Malformed::from)?;
    let mut known = shard.schedule(code).into_iter().flat_map(|schedule| &schedule.clips);
    let known = known.find(|clip| clip.track == asked.track).cloned();
    let mut clip = match known {
        Some(clip) => clip,
        None => admit(shard, track, act)?,
    };
    clip.by = User::of(by).to_string();
    if !asked.title.is_empty() {
        check_text("a title", TAG_BYTES_MAX, &asked.title).map_err(Malformed::from)?;
        clip.title.clone_from(&asked.title);
    }
    clip.every_minutes = asked.every_minutes.unwrap_or(clip.every_minutes);
    if clip.every_minutes > EVERY_MINUTES_MAX {
        let message =
            "an announcement repeats at least once in 24 hours; choose a shorter interval";
        return Err(Rejection::other(ErrorCode::Invalid, message));
    }
    if asked.next || asked.every_minutes.is_some() {
        postpone(&mut clip, times.aged);
    }
    if asked.next {
        queue(shard, &clip, act, applied)?;
    }
    let id = clip.id;
    let clips = &mut shard.features.schedules.of_room(code).clips;
    match clips.iter_mut().find(|known| known.id == id) {
        Some(known) => *known = clip,
        None => clips.push(clip),
    }
    Ok(id)
}

/// Checks and pins the track of a new clip.
fn admit(shard: &mut Shard, track: TrackId, act: Act<'_>) -> Result<StoredClip, Rejection> {
    let may_hear = act.by.id().is_none_or(|person| shard.may_hear(person, &track));
    let song = shard.song(&track, "").filter(|_| may_hear).ok_or(Rejection::TrackGone(track))?;
    shard.expect_available(track, act.by, act.code)?;
    let lengths = Flicks::from_secs(REPEATED_SECS_MIN)..=Flicks::from_secs(CLIP_SECS_MAX);
    if !lengths.contains(&song.length()) {
        let message = "an announcement lasts from one second to two minutes; choose another clip";
        return Err(Rejection::other(ErrorCode::Invalid, message));
    }
    if shard.features.schedules.of_room(act.code).clips.len() >= CLIPS_MAX {
        return Err(Denial::Full("announcements in a room", CLIPS_MAX).into());
    }
    let id = shard.features.schedules.new_id(act.code)?;
    shard.uses.pin(track);
    Ok(StoredClip { id, track: track.to_wire(), title: song.title.clone(), ..Default::default() })
}

/// Queues a clip if it is due. One that the room cannot take now waits for its next turn.
pub(super) fn play_due(shard: &mut Shard, id: u64, act: Act<'_>, applied: &mut Applied) {
    let Act { code, times, .. } = act;
    let mut clips = shard.schedule(code).into_iter().flat_map(|schedule| &schedule.clips);
    let clip = clips.find(|clip| clip.id == id && is_due(shard, code, clip, times.stamp)).cloned();
    let Some(clip) = clip else { return };
    queue(shard, &clip, act, applied).ok();
    let clips = shard.features.schedules.of_room(code).clips.iter_mut();
    clips.filter(|clip| clip.id == id).for_each(|clip| postpone(clip, times.aged));
}

fn queue(
    shard: &mut Shard,
    clip: &StoredClip,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let track = TrackId::from_wire(&clip.track).map_err(Malformed::from)?;
    let song = shard.song(&track, &clip.title).ok_or(Rejection::TrackGone(track))?;
    let events = shard.queue_announcement(&song, act.code, act.times)?;
    applied.events.push((act.code.clone(), events));
    Ok(())
}

fn postpone(clip: &mut StoredClip, aged: SharedTime) {
    clip.due = (aged + Flicks::from_secs(60 * i64::from(clip.every_minutes))).0;
}

/// Unpins the tracks of clips that are being removed.
pub(super) fn release<'a>(shard: &mut Shard, clips: impl Iterator<Item = &'a StoredClip>) {
    let aged = shard.aged(shard.last_stamp);
    for track in clips.filter_map(|clip| TrackId::from_wire(&clip.track).ok()) {
        shard.uses.unpin(track, aged);
    }
}

pub(super) fn export(clip: &StoredClip) -> Value {
    Value::record([
        ("track", Value::text(hex::encode(&clip.track))),
        ("title", Value::text(&clip.title)),
        ("every_minutes", Value::Unsigned(clip.every_minutes.into())),
    ])
}
