//! The leader's plan for a room's next fade. This feature has no state of its own: the plan is part
//! of the room's timeline.

use super::Rooms;
use crate::author::Author;
use crate::event::EventKind;
use crate::fade::Fade;
use crate::ids::RoomCode;
use crate::shard::{Applied, Outcome, Times};
use crate::wire::log::v1 as log;

/// Sets or withdraws a room's plan. Returns `None` if the room has that plan already, or has
/// changed so that it does not fit.
pub(in crate::shard) fn plan_fade(
    rooms: &mut impl Rooms,
    plan: &log::PlanFade,
    times: Times,
) -> Option<Applied> {
    let code = RoomCode::parse(&plan.room).ok()?;
    let fade = plan.fade.as_ref().map(Fade::from_wire).transpose().ok()?;

    let room = rooms.room(&code)?;
    let fits = fade.is_none_or(|fade| room.fits(fade, times.effective_in(room)));
    if !fits || fade == room.planned_fade() {
        return None;
    }

    let event = rooms.append(&code, EventKind::FadePlanned { fade }, &Author::upkeep(), times);
    Some(Applied { events: vec![(code, vec![event])], ..Applied::only(Outcome::Nothing) })
}
