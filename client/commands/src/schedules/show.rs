//! Prints a schedule.

use jam_listener::print::output::Output;
use jam_listener::print::schedule::miss;
use jam_listener::print::{dates, text};
use jam_proto::wire::v1::{Announcement, RoomSchedule, WeeklyTime};
use jiff::Timestamp;
use serde_json::json;

use crate::common::stations;

const DAYS: [&str; 7] = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

/// One line for each time, each announcement and the wall's text.
pub(super) fn lines(schedule: &RoomSchedule) -> Vec<String> {
    let RoomSchedule { times, announcements, wall_text, .. } = schedule;
    let mut lines: Vec<String> = times.iter().map(|weekly| time(weekly, schedule)).collect();
    lines.extend(announcements.iter().map(announcement));
    if !wall_text.is_empty() {
        lines.push(format!("the wall says: {}", text::clean(wall_text)));
    }
    lines
}

/// Prints the whole schedule, with its missed times and its warnings.
pub(super) fn all(schedule: &RoomSchedule, output: Output) {
    let misses = &schedule.misses;
    let mut lines = lines(schedule);
    lines.extend(misses.iter().map(miss));
    if lines.is_empty() {
        lines.push("nothing is scheduled; `jam schedule --help` has examples".to_owned());
    }
    output.show(|| json!(schedule), || lines.join("\n"));

    for time in &schedule.times {
        for warning in warnings(time, schedule) {
            output.warn(&warning);
        }
    }
    if let Some(warning) = overdue(schedule, Timestamp::now().as_second()) {
        output.warn(&warning);
    }
    if !misses.is_empty() {
        output.remark("`jam schedule dismiss` forgets the times that did not fire");
    }
}

/// The reasons why a time would not fire as planned.
pub(super) fn warnings(time: &WeeklyTime, schedule: &RoomSchedule) -> Vec<String> {
    let id = time.id;
    if schedule.without_music.contains(&id) {
        // The id is shown only to the person who chose the music.
        let advice = if time.list.is_empty() || stations::is_id(&time.list) {
            "remove the time, and set a new one"
        } else {
            "remove the time, and set a new one, or see `jam playlist deleted`"
        };
        return vec![format!("the music of time {id} is gone; {advice}")];
    }

    let own = schedule.warnings.iter().filter(|warning| warning.time == id);
    own.map(|warning| text::clean(&format!("time {id} {}", warning.text))).collect()
}

/// The warning for a time that is due and still being tried. The list already shows its next date,
/// as if it had fired.
fn overdue(schedule: &RoomSchedule, now_unix: i64) -> Option<String> {
    let RoomSchedule { next_time: id, next_due_unix: due_unix, .. } = *schedule;
    (id != 0 && due_unix < now_unix).then(|| {
        let due = dates::minute(due_unix);
        format!(
            "time {id} was due at {due} and has not fired yet; Jam keeps trying for ten minutes"
        )
    })
}

/// The line for a weekly time, such as `  1  weekdays 07:00 Europe/Berlin: start Morning, on
/// Bedroom at volume 30; next 2027-01-04 07:00 CET`.
pub(super) fn time(time: &WeeklyTime, schedule: &RoomSchedule) -> String {
    let mut what = match time.action.as_str() {
        "start" if time.list_title.is_empty() => "resume".to_owned(),
        "start" if time.shuffle => format!("shuffle {}", time.list_title),
        "start" => format!("start {}", time.list_title),
        other => other.replace('-', " "),
    };
    if !time.speakers.is_empty() {
        let names: Vec<&str> = time.speakers.iter().map(|speaker| speaker.name.as_str()).collect();
        what += &format!(", on {}", names.join(" and "));
    }
    if let Some(volume) = time.volume {
        what += &format!(" at volume {volume}");
    }

    let is_blocked =
        schedule.warnings.iter().any(|warning| warning.time == time.id && !warning.partly);
    let next = match time.next_unix {
        0 => "off".to_owned(),
        _ if is_blocked => "can't fire".to_owned(),
        unix => format!("next {}", dates::minute(unix)),
    };

    let clock = format!("{:02}:{:02}", time.minute / 60, time.minute % 60);
    let days = match days(&time.days) {
        days if !time.once => days,
        _ if time.days.len() == DAYS.len() => "once".to_owned(),
        days => format!("once, {days}"),
    };
    let when = format!("{days} {clock} {}", time.zone);
    format!("{:>3}  {}", time.id, text::clean(&format!("{when}: {what}; {next}")))
}

/// Names days of the week, which are numbered from 1 for Monday.
fn days(days: &[u32]) -> String {
    match days {
        [1, 2, 3, 4, 5, 6, 7] => "daily".to_owned(),
        [1, 2, 3, 4, 5] => "weekdays".to_owned(),
        [6, 7] => "weekends".to_owned(),
        _ => {
            let named = (1..).zip(DAYS).filter(|(number, _)| days.contains(number));
            named.map(|(_, name)| name).collect::<Vec<_>>().join(",")
        }
    }
}

pub(super) fn announcement(clip: &Announcement) -> String {
    let when = match clip.every_minutes {
        0 => "on request".to_owned(),
        minutes => format!("every {}", text::count(minutes as usize, "minute")),
    };
    let lost = if clip.lost { "; its clip is lost, so announce the file again" } else { "" };
    format!("{:>3}  {when}: announce {}{lost}", clip.id, text::clean(&clip.title))
}

#[cfg(test)]
mod tests {
    use jam_proto::wire::v1::ScheduledSpeaker;

    use super::*;

    #[test]
    fn a_time_is_overdue_until_it_has_fired() {
        let schedule = RoomSchedule { next_time: 2, next_due_unix: 600, ..Default::default() };
        assert_eq!(overdue(&schedule, 599), None);
        assert!(overdue(&schedule, 610).is_some_and(|it| it.starts_with("time 2 was due at ")));
        assert_eq!(overdue(&RoomSchedule::default(), 610), None);
    }

    #[test]
    fn the_line_of_a_time_shows_its_days_action_and_state() {
        let alarm = WeeklyTime {
            id: 2,
            days: vec![1, 3],
            minute: 425,
            zone: "UTC".into(),
            action: "start".into(),
            list_title: "Morning".into(),
            speakers: vec![ScheduledSpeaker { id: String::new(), name: "Bedroom".into() }],
            volume: Some(30),
            off: true,
            ..Default::default()
        };

        let wanted = "  2  Mon,Wed 07:05 UTC: start Morning, on Bedroom at volume 30; off";
        assert_eq!(time(&alarm, &RoomSchedule::default()), wanted);
    }
}
