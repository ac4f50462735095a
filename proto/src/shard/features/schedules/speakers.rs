//! The speakers of a weekly time. They are house speakers, because only those keep their ids from one run to the next.

use crate::author::Author;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::error_code::ErrorCode;
use crate::ids::check_text;
use crate::limits::USER_NAME_BYTES_MAX;
use crate::shard::features::orders::Act;
use crate::shard::{Applied, Shard};
use crate::wire::v1::{HouseSpeaker, ScheduledSpeaker, WeeklyTime};

const SPEAKERS_MAX: usize = 16;

/// The speakers that a time names, each once and with its id and name. They need not be running.
pub(super) fn resolve(
    shard: &Shard,
    time: &WeeklyTime,
    by: &Author,
) -> Result<Vec<ScheduledSpeaker>, Rejection> {
    if time.speakers.is_empty() {
        return Ok(Vec::new());
    }
    if time.speakers.len() > SPEAKERS_MAX {
        return Err(Denial::Full("speakers of one time", SPEAKERS_MAX).into());
    }
    let house = shard.speaker_list(by.id().ok_or(Denial::NeedsLogin)?).house;
    let mut resolved = Vec::new();
    for asked in &time.speakers {
        for text in [&asked.id, &asked.name].into_iter().filter(|text| !text.is_empty()) {
            check_text("a speaker", USER_NAME_BYTES_MAX, text).map_err(Malformed::from)?;
        }
        let speaker = match find(&house, asked) {
            // A time can be turned off also after a speaker was withdrawn.
            Err(_) if time.off && !asked.id.is_empty() => asked.clone(),
            found => found?,
        };
        if !resolved.contains(&speaker) {
            resolved.push(speaker);
        }
    }
    Ok(resolved)
}

fn find(house: &[HouseSpeaker], asked: &ScheduledSpeaker) -> Result<ScheduledSpeaker, Rejection> {
    let is_meant = |it: &&HouseSpeaker| match asked.id.is_empty() {
        true => it.id == asked.name || it.name.eq_ignore_ascii_case(&asked.name),
        false => it.id == asked.id,
    };
    let meant: Vec<&HouseSpeaker> = house.iter().filter(is_meant).collect();
    let message = match meant.as_slice() {
        [one] => return Ok(ScheduledSpeaker { id: one.id.clone(), name: one.name.clone() }),
        [] => format!(
            "'{}' is no `jam host`, headless player or bridge that you may use; `jam speakers` lists them",
            asked.name
        ),
        several => {
            let ids = several.iter().map(|it| format!("{} ({}'s)", it.id, it.owner));
            let ids = ids.collect::<Vec<_>>().join(", ");
            format!("several speakers are called '{}'; give an id: {ids}", asked.name)
        }
    };
    Err(Rejection::other(ErrorCode::Invalid, message))
}

/// Sends the room to each speaker that can take it. Returns why the others cannot.
pub(super) fn send_all(
    shard: &mut Shard,
    time: &WeeklyTime,
    act: Act<'_>,
    applied: &mut Applied,
) -> Vec<String> {
    let Act { code, by, times } = act;
    let Some(person) = by.id() else { return Vec::new() };
    let mut problems = Vec::new();
    for ScheduledSpeaker { id, name } in &time.speakers {
        if let Err(refusal) =
            shard.send_house_speaker(person, id, code, time.volume, times, applied)
        {
            problems.push(format!("it did not play on {name}: {refusal}"));
        }
    }
    problems
}
