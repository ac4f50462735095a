//! What a room's owner sets up in advance: weekly times, announcements, and the text on the wall.
//!
//! The leader works out what is due, and proposes it. Each occurrence is one log entry, which both acts and marks it as done.

mod alarms;
mod clips;
mod firing;
mod misses;
mod open_start;
mod speakers;
mod times;
mod warnings;

use std::sync::Arc;

use imbl::OrdMap;

use super::export::{Field, Value};
use super::orders::Act;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::event::{Event, EventKind};
use crate::ids::{RoomCode, TrackId, check_text, check_user_name};
use crate::level::FeatureLevel;
use crate::rules::Role;
use crate::shard::answers::Answer;
use crate::shard::{Applied, Outcome, Shard};
use crate::wire::log::v1 as log;
use log::StoredSchedule;
use log::change_schedule::Kind;

const WALL_TEXT_BYTES_MAX: usize = 200;
/// The most times and clips of all rooms together, which take at most 30 MB.
const ALL_ITEMS_MAX: usize = 10_000;

/// The schedule of each room that ever had one. An empty one stays, so that no id is used twice.
#[derive(Clone, Debug, Default, PartialEq)]
pub(in crate::shard) struct Schedules(OrdMap<RoomCode, Arc<StoredSchedule>>);

impl Feature for Schedules {
    type Change<'a> = &'a log::ChangeSchedule;

    const STORED_SINCE: FeatureLevel = FeatureLevel::HOUSE;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match &change.kind {
            Some(Kind::FollowStart(_)) => FeatureLevel::ALARMS,
            Some(Kind::Fire(fire)) if fire.is_deserted => FeatureLevel::ALARMS,
            None
            | Some(
                Kind::SaveTime(_)
                | Kind::SaveClip(_)
                | Kind::Remove(_)
                | Kind::Dismiss(_)
                | Kind::WallText(_)
                | Kind::Fire(_)
                | Kind::PlayDueClip(_),
            ) => FeatureLevel::HOUSE,
        }
    }

    /// Answers with the id of what was saved.
    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        proposal.answer_once(shard, |shard, sender, applied| {
            let code = &RoomCode::parse(&change.room).map_err(Malformed::from)?;
            let kind = change.kind.as_ref().ok_or(Malformed::Missing("the change"))?;
            let act = Act { code, by: &sender.author, times: proposal.times };
            if !matches!(kind, Kind::Fire(_) | Kind::FollowStart(_) | Kind::PlayDueClip(_)) {
                check_user_name(act.by).map_err(Malformed::from)?;
                shard.may_schedule(code, act.by)?;
            } else if proposal.caller.is_some() {
                return Err(Malformed::Contradiction("a person fires a schedule").into());
            }
            // A change has several steps, and a refusal of any of them must leave nothing behind.
            let mut changed = shard.clone();
            let mut steps = Applied::only(Outcome::Nothing);
            let id = apply_kind(&mut changed, kind, change.now_unix, act, &mut steps)?;
            *shard = changed;
            applied.events = by_room(steps.events);
            Ok(Answer::of(id))
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        snapshot.schedules = shard.schedules().map(|(_, schedule)| schedule.clone()).collect();
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        for schedule in &snapshot.schedules {
            for clip in &schedule.clips {
                shard.uses.pin(TrackId::from_wire(&clip.track)?);
            }
            let code = RoomCode::parse(&schedule.room)?;
            shard.features.schedules.0.insert(code, Arc::new(schedule.clone()));
        }
        Ok(())
    }

    /// Deletes all that a forgotten person has set up. The reasons of misses may name their lists and speakers.
    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        if !now.is_forgotten() {
            return;
        }
        let person = User::of(was).to_string();
        let before = shard.features.schedules.clone();
        for (code, schedule) in before.0.iter().filter(|(_, it)| mentions(it, &person)) {
            clips::release(shard, schedule.clips.iter().filter(|clip| clip.by == person));
            let schedule = shard.features.schedules.of_room(code);
            schedule.times.retain(|time| time.by != person);
            schedule.clips.retain(|clip| clip.by != person);
            schedule.misses.clear();
            schedule.open_start = None;
            if schedule.wall_text_by == person {
                schedule.wall_text.clear();
                schedule.wall_text_by.clear();
            }
        }
    }

    fn remove_room(shard: &mut Shard, code: &RoomCode) {
        if let Some(schedule) = shard.features.schedules.0.remove(code) {
            clips::release(shard, schedule.clips.iter());
        }
    }

    fn export(shard: &Shard, user: &User) -> Vec<Field> {
        let person = user.to_string();
        let own = shard.schedules().filter(|(_, schedule)| mentions(schedule, &person));
        let rooms = own.map(|(code, schedule)| {
            let own_times = schedule.times.iter().filter(|it| it.by == person);
            let own_times = own_times.filter_map(|it| it.time.as_ref());
            let own_clips = schedule.clips.iter().filter(|it| it.by == person);
            let wall_text =
                if schedule.wall_text_by == person { &schedule.wall_text[..] } else { "" };
            Value::record([
                ("room", Value::text(code)),
                ("times", Value::list(own_times.map(times::export))),
                ("announcements", Value::list(own_clips.map(clips::export))),
                ("wall_text", Value::text(wall_text)),
            ])
        });
        vec![("schedules", Value::list(rooms))]
    }
}

impl Shard {
    /// A room's schedule, if it ever had one.
    #[doc(hidden)]
    pub fn schedule(&self, code: &RoomCode) -> Option<&StoredSchedule> {
        self.features.schedules.0.get(code).map(AsRef::as_ref)
    }

    /// The schedules of all rooms.
    #[doc(hidden)]
    pub fn schedules(&self) -> impl Iterator<Item = (&RoomCode, &StoredSchedule)> {
        self.features.schedules.0.iter().map(|(code, schedule)| (code, schedule.as_ref()))
    }

    /// Whether a person may see and change a room's schedule, and have their times fire.
    #[doc(hidden)]
    pub fn may_schedule(&self, code: &RoomCode, person: &Author) -> Result<(), Rejection> {
        self.expect_role(code, person, Role::Owner)
    }

    /// Whether a room has a time that is going to fire. Such a room does not expire.
    pub(in crate::shard) fn is_scheduled(&self, code: &RoomCode) -> bool {
        let times = self.schedule(code).into_iter().flat_map(|schedule| &schedule.times);
        times.filter_map(|stored| stored.time.as_ref()).any(|time| !time.off)
    }
}

impl log::ChangeSchedule {
    /// As [`crate::op_info::queued_song`].
    pub(crate) fn queued_song(&self) -> Option<(&str, bool)> {
        match self.kind.as_ref()? {
            Kind::Fire(fire) => Some((self.room.as_str(), fire.list.is_some())),
            Kind::SaveClip(_) | Kind::PlayDueClip(_) => Some((self.room.as_str(), false)),
            _ => None,
        }
    }
}

impl Schedules {
    fn of_room(&mut self, code: &RoomCode) -> &mut StoredSchedule {
        let new = || Arc::new(StoredSchedule { room: code.to_string(), ..Default::default() });
        Arc::make_mut(self.0.entry(code.clone()).or_insert_with(new))
    }

    /// The id for one more time or clip.
    fn new_id(&mut self, code: &RoomCode) -> Result<u64, Denial> {
        let items: usize = self.0.values().map(|it| it.times.len() + it.clips.len()).sum();
        if items >= ALL_ITEMS_MAX {
            return Err(Denial::Full("times and announcements on this server", ALL_ITEMS_MAX));
        }
        let schedule = self.of_room(code);
        schedule.last_id += 1;
        Ok(schedule.last_id)
    }
}

fn apply_kind(
    shard: &mut Shard,
    kind: &Kind,
    now_unix: i64,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<u64, Rejection> {
    let Act { code, by, times } = act;
    shard.room(code).ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
    let mut id = 0;
    match kind {
        Kind::SaveTime(time) => id = times::save(shard, time, now_unix, act)?,
        Kind::SaveClip(clip) => id = clips::save(shard, clip, act, applied)?,
        Kind::Remove(id) => remove(shard, *id, act, applied)?,
        Kind::Dismiss(through) => {
            shard.features.schedules.of_room(code).misses.retain(|miss| miss.number > *through);
        }
        Kind::WallText(text) => set_wall_text(shard.features.schedules.of_room(code), text, by)?,
        Kind::Fire(fire) => firing::fire(shard, fire, now_unix, act, applied)?,
        Kind::FollowStart(seen) => open_start::follow(shard, seen, now_unix, act, applied),
        Kind::PlayDueClip(id) => {
            clips::play_due(shard, *id, act, applied);
            return Ok(0);
        }
    }
    // Clients learn of a change by the revision.
    let times = times.without_lead();
    let event = shard.append(code, EventKind::OrderChanged, &Author::upkeep(), times);
    applied.events.push((code.clone(), vec![event]));
    shard.mark_used(code, times);
    Ok(id)
}

fn remove(
    shard: &mut Shard,
    id: u64,
    act: Act<'_>,
    applied: &mut Applied,
) -> Result<(), Rejection> {
    let schedule = shard.features.schedules.of_room(act.code);
    if let Some(at) = schedule.times.iter().position(|time| time.id() == id) {
        schedule.times.remove(at);
        return Ok(());
    }
    let at = schedule.clips.iter().position(|clip| clip.id == id).ok_or_else(|| unknown(id))?;
    let clip = schedule.clips.remove(at);
    let track = TrackId::from_wire(&clip.track).map_err(Malformed::from)?;
    let events = shard.withdraw_announcement(track, act.code, act.times);
    applied.events.push((act.code.clone(), events));
    clips::release(shard, [&clip].into_iter());
    Ok(())
}

fn set_wall_text(schedule: &mut StoredSchedule, text: &str, by: &Author) -> Result<(), Malformed> {
    schedule.wall_text_by.clear();
    if !text.is_empty() {
        check_text("the text on the wall", WALL_TEXT_BYTES_MAX, text)?;
        schedule.wall_text_by = User::of(by).to_string();
    }
    text.clone_into(&mut schedule.wall_text);
    Ok(())
}

/// Joins the events of each room. Later steps of `apply` add to a room's first list, which must thus be its only one.
fn by_room(steps: Vec<(RoomCode, Vec<Event>)>) -> Vec<(RoomCode, Vec<Event>)> {
    let mut rooms: Vec<(RoomCode, Vec<Event>)> = Vec::new();
    for (code, events) in steps.into_iter().filter(|(_, events)| !events.is_empty()) {
        match rooms.iter_mut().find(|(known, _)| *known == code) {
            Some((_, earlier)) => earlier.extend(events),
            None => rooms.push((code, events)),
        }
    }
    rooms
}

fn mentions(schedule: &StoredSchedule, person: &str) -> bool {
    schedule.times.iter().any(|time| time.by == person)
        || schedule.clips.iter().any(|clip| clip.by == person)
        || schedule.wall_text_by == person
}

fn unknown(id: u64) -> Rejection {
    let message = format!("this room's schedule has no number {id}; `jam schedule` lists them");
    Rejection::other(ErrorCode::ItemUnknown, message)
}
