//! Live sound in words, the same in every display.

use std::collections::BTreeSet;

use jam_proto::live::{self, Change, Hold, Kind, Live};
use jam_proto::room::Room;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;

use super::text;

pub const WAITING: &str = "waiting for the live sound";
/// The most people who must upgrade that are named. The rest are counted.
const NAMES_MAX: usize = 5;

/// What is known of live sound outside the log. Both texts come from its sender, and may be empty.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LiveDetails {
    /// The song that the stream names at the moment.
    pub title: String,
    /// Why the sender has no sound.
    pub problem: String,
}

/// What displays say of live sound below its caption. Its texts are fit for a terminal.
#[derive(Clone, Debug, PartialEq)]
pub struct LiveStatus {
    /// Who started it.
    pub origin: String,
    /// Why it is silent for everybody, if that is known.
    pub silence: Option<String>,
}

impl LiveStatus {
    pub fn of(room: &Room, live: &Live, details: &LiveDetails) -> Self {
        let problem = Some(text::clean(&details.problem)).filter(|problem| !problem.is_empty());
        let silence = match room.stopped() {
            _ if live.hold.is_none() => problem,
            None => Some("paused".to_owned()),
            stopped => text::silence(false, true, stopped),
        };
        let origin = format!("live, started by {}", text::clean(&live.by));
        Self { origin, silence }
    }

    /// Why one player is silent, if it is. `sounds` says whether that player plays the live sound.
    pub fn silence_here(&self, sounds: bool) -> Option<String> {
        if self.silence.is_none() && !sounds {
            return Some(WAITING.to_owned());
        }
        self.silence.clone()
    }
}

/// The song that waits for the live sound.
pub fn what_follows(room: &Room, now: SharedTime) -> String {
    let waiting = room.current_at(now).entry;
    let song = waiting.as_ref().map_or_else(|| "nothing yet".to_owned(), text::entry_song);
    format!("after the live sound: {song}")
}

/// The distinct users whose players are too old for live sound.
pub fn outdated(listeners: &[wire::Listener]) -> Vec<&str> {
    let outdated = listeners.iter().filter(|listener| live::must_upgrade(listener));
    let names: BTreeSet<&str> = outdated.map(|listener| listener.user.as_str()).collect();
    names.into_iter().collect()
}

/// A sentence about those who cannot hear live sound, if there are any.
pub fn upgrade_advice(listeners: &[wire::Listener]) -> Option<String> {
    let all = outdated(listeners);
    let names: Vec<String> = all.iter().take(NAMES_MAX).map(|name| text::clean(name)).collect();
    let more = match all.len() - names.len() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let advice = format!("{}{more} must upgrade Jam to hear live sound", names.join(", "));
    (!all.is_empty()).then_some(advice)
}

/// What happened to live sound. `by` is empty if it only followed something else, such as the start
/// of a list.
pub fn changed(by: &str, change: Change, live: &Live, problem: &str) -> String {
    let who = text::clean(by);
    let name = text::clean(&live.name);
    match (change, live.hold) {
        (Change::Started, _) if live.kind == Kind::Station => {
            format!("{who} started the station {name}")
        }
        (Change::Started, _) => format!("{who} started live sound: {name}"),
        (Change::Held, Some(Hold::Idle)) => format!("paused {name}: nobody was listening"),
        (Change::Held, Some(Hold::Interrupted)) => format!("{name} goes on after the requests"),
        (Change::Held, _) if by.is_empty() => format!("{name} is paused"),
        (Change::Held, _) => format!("{who} paused {name}"),
        (Change::Resumed, _) => format!("{name} goes on"),
        (Change::SongDeferred, _) => format!("the chosen song plays after {name}"),
        (Change::Ended, _) if by.is_empty() => format!("{name} has ended"),
        (Change::Ended, _) => format!("{who} ended {name}"),
        (Change::Skipped, _) => format!("{who} skipped {name}"),
        (Change::SenderGone, _) => format!("{name} has ended, because its sender is gone"),
        (Change::Failed, _) => format!("{name} can't be played: {}", text::clean(problem)),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use jam_proto::level::FeatureLevel;

    use super::*;
    use crate::live_room::{empty_room, start_station};

    #[test]
    fn a_streams_problem_stays_text() {
        let mut room = empty_room();
        start_station(&mut room);
        let silence = |problem: &str| {
            let details = LiveDetails { title: String::new(), problem: problem.into() };
            LiveStatus::of(&room, room.live().expect("it is live"), &details).silence
        };
        assert_eq!(silence(""), None);
        assert_eq!(silence("it is\ndown").as_deref(), Some("it is down"));
    }

    #[test]
    fn an_end_names_a_user_only_if_one_asked_for_it() {
        let mut room = empty_room();
        start_station(&mut room);
        let ended = |by| changed(by, Change::Ended, room.live().expect("it is live"), "");
        assert_eq!(ended("ann"), "ann ended Radio One");
        assert_eq!(ended(""), "Radio One has ended");
    }

    #[test]
    fn only_those_with_an_older_player_must_upgrade() {
        let listener = |user: &str, level, state: &str| wire::Listener {
            user: user.into(),
            level,
            state: state.into(),
            ..wire::Listener::default()
        };
        let all = [
            listener("ann", FeatureLevel::CURRENT.0, "playing"),
            listener("dan", 0, "remote"),
            listener("cy", 0, "paused"),
            listener("bob", 0, "paused"),
            listener("cy", 0, "paused"),
        ];
        assert_eq!(upgrade_advice(&all[..2]), None);
        let advice = upgrade_advice(&all);
        assert_eq!(advice.as_deref(), Some("bob, cy must upgrade Jam to hear live sound"));
    }
}
