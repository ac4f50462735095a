//! Makes the start of `jam host` respect the room's weekly schedule.

use std::time::Duration;

use jam_commands::common::order::read;
use jam_listener::error::{Failure, is_refusal};
use jam_listener::options::target::Target;
use jam_listener::print::dates;
use jam_proto::wire::log::v1::FireTime;
use jam_proto::wire::v1::schedule_client::ScheduleClient;
use jam_proto::wire::v1::{RoomSchedule, ShowScheduleRequest, WeeklyTime};
use jiff::Timestamp;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::banner;
use super::party::Party;

const POLL: Duration = Duration::from_millis(200);
/// A new leader first waits five seconds for the listeners.
const CATCH_UP_MAX: Duration = Duration::from_secs(15);
/// A machine that is turned on within this time before a scheduled start waits for that start.
const SOON_SECS: i64 = 10 * 60;

/// Waits until the closing times that passed while the cluster was off have taken effect.
pub(super) async fn await_closing(party: &Party<'_>) -> Result<(), Failure> {
    let began = Instant::now();
    let mut target = party.target().await?;
    while began.elapsed() < CATCH_UP_MAX {
        let schedule = show(party, &mut target).await;
        if !is_behind(&schedule, Timestamp::now().as_second()) {
            break;
        }
        sleep(POLL).await;
    }
    Ok(())
}

/// Returns a message for the user if the room must be left as it is until a scheduled start.
pub(super) async fn awaited_start(
    party: &Party<'_>,
    target: &mut Target,
) -> Result<Option<String>, Failure> {
    let schedule = show(party, target).await;
    if schedule.times.is_empty() {
        return Ok(None);
    }

    let is_closed = read::head(&party.user, target).await?.requests_closed;
    if !awaits_start(&schedule, is_closed, Timestamp::now().as_second()) {
        return Ok(None);
    }

    let due = dates::minute(schedule.next_due_unix);
    let advice = if is_closed { " `jam last-song --cancel` opens requests now." } else { "" };
    Ok(Some(format!("Waiting for the scheduled start at {due}.{advice}")))
}

/// The room's schedule. It is empty if the user no longer owns the room. It is also empty, with
/// a warning, if it can't be read, since that must not keep the music from starting.
async fn show(party: &Party<'_>, target: &mut Target) -> RoomSchedule {
    let user = party.user.user().unwrap_or_default();
    let asked = ShowScheduleRequest { room: party.room.to_string(), user };
    target.cluster.extend(party.user.deadline);

    let asking = target.cluster.ask("the schedule", async |node, _| {
        node.service(ScheduleClient::new).show(asked.clone()).await
    });
    let read = asking.await;
    if let Err(failure) = &read
        && !is_refusal(failure)
    {
        let text =
            format!("Can't read the schedule: {failure}. The music may start outside its times.");
        banner::event(&party.user, "no_schedule", &text, json!({})).await;
    }
    read.unwrap_or_default()
}

fn next(schedule: &RoomSchedule) -> Option<&WeeklyTime> {
    schedule.times.iter().find(|time| time.id == schedule.next_time)
}

/// Whether the next scheduled time is overdue. A start that can still fire does not count, because
/// it may be waiting for this machine's speaker.
fn is_behind(schedule: &RoomSchedule, now_unix: i64) -> bool {
    let late_secs = now_unix - schedule.next_due_unix;
    next(schedule).is_some_and(|time| match time.action.as_str() {
        "start" => late_secs > FireTime::LATE_SECS_MAX,
        _ => late_secs >= 0,
    })
}

/// Whether a start is about to fire, or the room is outside its opening hours.
fn awaits_start(schedule: &RoomSchedule, requests_closed: bool, now_unix: i64) -> bool {
    let has_hours = schedule.times.iter().any(|time| !time.off && time.action == "last-song");
    let is_soon = schedule.next_due_unix - now_unix <= SOON_SECS;
    next(schedule).is_some_and(|time| time.action == "start")
        && (is_soon || (requests_closed && has_hours))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DUE: i64 = 1_798_786_800;

    /// The first of these times is the next one.
    fn schedule(actions: &[&str]) -> RoomSchedule {
        let times = (1..).zip(actions).map(|(id, action)| WeeklyTime {
            id,
            action: (*action).to_owned(),
            ..WeeklyTime::default()
        });
        let times = times.collect();
        RoomSchedule { times, next_time: 1, next_due_unix: DUE, ..RoomSchedule::default() }
    }

    #[test]
    fn the_player_waits_for_a_closing_time_but_not_for_an_alarm() {
        assert!(is_behind(&schedule(&["pause"]), DUE + 8 * 3600));
        assert!(!is_behind(&schedule(&["pause"]), DUE - 1));
        assert!(!is_behind(&schedule(&["start"]), DUE + 8));
        assert!(is_behind(&schedule(&["start", "pause"]), DUE + 86_400));
        assert!(!is_behind(&RoomSchedule::default(), DUE));
    }

    #[test]
    fn the_host_starts_no_music_just_before_an_alarm_or_outside_opening_hours() {
        for now in [DUE - 20, DUE + 8] {
            assert!(awaits_start(&schedule(&["start"]), false, now));
        }
        let earlier = DUE - 3600;
        assert!(awaits_start(&schedule(&["start", "last-song"]), true, earlier));
        assert!(
            !awaits_start(&schedule(&["start", "last-song"]), false, earlier),
            "opened by hand"
        );
        assert!(!awaits_start(&schedule(&["start"]), true, earlier), "closed by hand");
        assert!(!awaits_start(&schedule(&["last-song", "start"]), true, earlier));
    }
}
