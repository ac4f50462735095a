//! What happens, in words or as JSON lines.

mod events;
mod live;
mod status;

use jam_audio::PlayerState;
use jam_listener::net::news::News;
use jam_listener::print::live::LiveDetails;
use jam_listener::print::text;
use jam_proto::event::EventKind;
use jam_proto::ids::EntryId;
use jam_proto::room::Room;
use jam_proto::sync::clock_follower::Moved;
use serde_json::{Value, json};

pub use self::events::{event_json, event_text};
use crate::followed;
use crate::outage::{NEWS_AFTER_NS, Outage};
use crate::unheard::unheard;

/// Turns news into lines, and notices by itself what comes about without a message.
pub(crate) struct Notices {
    json: bool,
    /// Also outages that are over before anybody hears them.
    tells_all: bool,
    /// Nobody leads.
    leaderless: Outage,
    /// Nobody sends the room's events.
    unfollowed: Outage,
    state: PlayerState,
    entry: Option<EntryId>,
    underruns: u64,
    /// Told so far, ns.
    silent_ns: i64,
    /// Looks until the next underrun is worth a line: a busy machine has many.
    quiet_looks: u32,
    trouble: Option<String>,
    /// Who led until nobody did.
    lost_leader: Option<u64>,
    /// Frames that the output lacked until now, and until the leader was lost.
    lost_frames: u64,
    lost_frames_then: u64,
    coarse: bool,
    /// These two hold until the player first leaves its pause.
    omits_pause: bool,
    omits_play: bool,
    /// The id of the last live sound. The player's status may still name it after its end.
    stream: Option<EntryId>,
    /// What was told of the live sound.
    live: LiveDetails,
    upgrade_advice: Option<String>,
    /// The last song was called.
    pub requests_closed: bool,
}

impl Notices {
    /// For people, or for programs.
    pub fn new(json: bool) -> Self {
        Self {
            json,
            tells_all: true,
            leaderless: Outage::default(),
            unfollowed: Outage::default(),
            state: PlayerState::Joining,
            entry: None,
            underruns: 0,
            silent_ns: 0,
            quiet_looks: 0,
            trouble: None,
            lost_leader: None,
            lost_frames: 0,
            lost_frames_then: 0,
            coarse: false,
            omits_pause: false,
            omits_play: false,
            stream: None,
            live: LiveDetails::default(),
            upgrade_advice: None,
            requests_closed: false,
        }
    }

    /// Does not tell people of the pause that the room begins in, and of its end. `jam host` ends
    /// it, and says so itself.
    pub fn omit_start(&mut self) {
        self.omits_pause = !self.json;
        self.omits_play = !self.json;
    }

    /// Whether people are told of every outage, or only of those that last.
    pub fn tell_all(&mut self, tells_all: bool) {
        self.tells_all = tells_all;
    }

    /// The lines for outages that have lasted for long enough now, by the raw clock.
    pub fn overdue(&mut self, now_ns: i64) -> Vec<String> {
        let outages = [&mut self.leaderless, &mut self.unfollowed];
        outages.into_iter().filter_map(|outage| outage.overdue(now_ns)).collect()
    }

    /// The lines for one piece of news; `room` is the room with that news folded in.
    pub fn of(&mut self, news: &News, room: Option<&Room>) -> Vec<String> {
        let said = match news {
            News::Snapshot { room: code, name, revision } => Some((
                json!({"event": "room", "room": code.as_str(), "name": name, "revision": revision}),
                format!("in {} ({code})", text::clean(name)),
            )),
            News::Happened(event) if self.omits_play && matches!(event.kind, EventKind::Played) => {
                self.omits_play = false;
                None
            }
            News::Happened(event) => Some((event_json(event), event_text(event, room))),
            News::Following { node, again } => {
                let value = json!({"event": "following", "node": node});
                let was_told = self.unfollowed.end();
                let is_told = *again && (was_told || self.tells_all);
                let words = format!("reconnected: following the room at node {node}");
                return self.say_if(is_told, value, words);
            }
            News::Lost(why) => {
                let words =
                    format!("connection lost ({}); playing buffered audio", text::clean(why));
                self.unfollowed.begin(&words, self.tells_all);
                return self.say_if(self.tells_all, json!({"event": "lost", "why": why}), words);
            }
            News::Changed { from, to, why } => {
                let (value, words) = followed::changed(*from, *to, *why);
                return self.say_if(self.tells_all, value, words);
            }
            News::Outdated { node, why } => Some(followed::outdated(*node, *why)),
            News::UpToDate { node } => Some(followed::up_to_date(*node)),
            News::SongReady(track) => {
                let value = json!({"event": "song_ready", "track": track.to_string()});
                return self.say_if(false, value, String::new());
            }
            News::Leader { node, term, epoch } => {
                let value = json!({"event": "leader", "node": node, "term": term, "epoch": epoch});
                if self.lost_leader.take() != Some(*node) {
                    // There is more to tell of it in a moment.
                    self.leaderless.ease();
                    return self.say_if(false, value, String::new());
                }
                let is_told = self.leaderless.end();
                return self.say_if(is_told, value, format!("reconnected: node {node} leads"));
            }
            News::LeaderLost { node } => {
                self.lost_leader = Some(*node);
                self.lost_frames_then = self.lost_frames;
                // A listener can't tell a planned handover from a crash.
                let words =
                    format!("waiting for a leader after node {node}; playing buffered audio");
                self.leaderless.begin(&words, self.tells_all);
                let value = json!({"event": "leader_lost", "node": node});
                return self.say_if(self.tells_all, value, words);
            }
            News::Unheard { why, has_time } => Some(unheard(why, *has_time)),
            News::Failover { from, to, silent_ns, moved } => {
                let said = self.of_failover((*from, *to), *silent_ns, *moved);
                let lasted = self.leaderless.end() || *silent_ns >= NEWS_AFTER_NS;
                return self.say_if(lasted || self.tells_all, said.0, said.1);
            }
            News::Trouble(what) => Some((
                json!({"event": "trouble", "message": what}),
                format!("! {}", text::clean(what)),
            )),
        };
        said.map(|(value, words)| self.say(value, words)).into_iter().collect()
    }

    /// Another node leads: for how long none did, and what that did to the sound.
    fn of_failover(
        &mut self,
        (from, to): (u64, u64),
        silent_ns: i64,
        moved: Option<Moved>,
    ) -> (Value, String) {
        let frames = self.lost_frames.saturating_sub(self.lost_frames_then);
        self.lost_frames_then = self.lost_frames;
        let value = json!({
            "event": "failover",
            "from": from,
            "to": to,
            "silent_ns": silent_ns,
            "phase_change_ns": moved.map(|moved| moved.phase_ns),
            "bound_ns": moved.map(|moved| moved.bound_ns),
            "frames_lost": frames,
        });
        let lost = match frames {
            0 => "no frame lost".to_owned(),
            frames => format!("{} lost", text::count(frames as usize, "frame")),
        };
        let time = match moved {
            Some(Moved { phase_ns, bound_ns }) => {
                let (phase, bound) = (text::signed(phase_ns), text::error_bound(bound_ns));
                format!("time moved by {phase} ({bound})")
            }
            None => "the clock was reset".to_owned(),
        };
        let silent = text::span(silent_ns);
        let words =
            format!("node {to} leads after node {from}: {silent} without a leader, {time}, {lost}");
        (value, words)
    }

    fn say(&self, value: Value, words: String) -> String {
        if self.json { value.to_string() } else { words }
    }

    /// Programs are told in any case.
    fn say_if(&self, is_told: bool, value: Value, words: String) -> Vec<String> {
        if self.json || is_told { vec![self.say(value, words)] } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests;
