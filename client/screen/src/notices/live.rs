//! Notices about live sound that come without an event: its titles, its sender's problems, and the
//! listeners who cannot play it.

use jam_listener::print::live::{LiveDetails, outdated, upgrade_advice};
use jam_listener::print::text;
use jam_proto::room::Room;
use jam_proto::wire::v1 as wire;
use serde_json::json;

use super::Notices;

impl Notices {
    /// The lines for what has changed since the last call.
    pub fn of_live(
        &mut self,
        room: Option<&Room>,
        details: LiveDetails,
        here: &[wire::Listener],
    ) -> Vec<String> {
        let Some(live) = room.and_then(Room::current_live) else {
            self.live = LiveDetails::default();
            self.upgrade_advice = None;
            return Vec::new();
        };

        let stream = live.stream.0;
        let mut lines = Vec::new();

        // A gap has no title. If the same song continues after it, it is not reported again.
        if !details.title.is_empty() && details.title != self.live.title {
            let value = json!({"event": "live_title", "stream": stream, "title": details.title});
            lines.push(self.format(value, format!("playing {}", text::clean(&details.title))));
            self.live.title = details.title;
        }

        if !details.problem.is_empty() && details.problem != self.live.problem {
            let value =
                json!({"event": "live_problem", "stream": stream, "message": details.problem});
            let name = text::clean(&live.name);
            lines.push(self.format(value, format!("! {name}: {}", text::clean(&details.problem))));
        }
        self.live.problem = details.problem;

        let advice = upgrade_advice(here);
        if let Some(message) = &advice
            && advice != self.upgrade_advice
        {
            let value = json!({"event": "must_upgrade", "users": outdated(here)});
            lines.push(self.format(value, format!("! {message}")));
        }
        self.upgrade_advice = advice;
        lines
    }
}

#[cfg(test)]
mod tests {
    use jam_audio::{PlayerState, PlayerStatus};
    use jam_listener::net::news::News;

    use super::*;
    use crate::live_room::{STREAM, empty_room, start_station};

    #[test]
    fn each_title_and_problem_is_reported_once() {
        let mut room = empty_room();
        let started = News::Happened(start_station(&mut room));
        let mut notices = Notices::new(false);
        assert_eq!(notices.of(&started, Some(&room)), ["bob started the station Radio One"]);

        let mut poll = |title: &str, problem: &str| {
            let details = LiveDetails { title: title.into(), problem: problem.into() };
            notices.of_live(Some(&room), details, &[]).join("\n")
        };

        assert_eq!(poll("Tide\u{7}", ""), "playing Tide");
        assert_eq!(poll("", "it is down"), "! Radio One: it is down");
        assert_eq!(poll("", "it is down"), "");
        assert_eq!(poll("Tide\u{7}", ""), "");
    }

    #[test]
    fn a_gap_in_live_sound_is_not_reported_as_a_download() {
        let mut room = empty_room();
        start_station(&mut room);
        let mut notices = Notices::new(false);
        let mut poll = |state| {
            let status = PlayerStatus { state, entry: Some(STREAM), ..PlayerStatus::default() };
            notices.of_status(&status, false, Some(&room)).join("\n")
        };

        assert_eq!(poll(PlayerState::Playing), "playing Radio One");
        assert_eq!(poll(PlayerState::Starved), "waiting for the live sound");
        assert_eq!(poll(PlayerState::Paused), "");
    }
}
