//! Turns events and changes of the player's state into lines of text or JSON.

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

pub(crate) use self::events::is_internal;
pub use self::events::{event_json, event_text};
use crate::followed;
use crate::notice::Notice;
use crate::outage::{NEWS_AFTER_NS, Outage};
use crate::unheard::unheard;

/// Turns news into lines. It also remembers the player's last state, in order to report the changes
/// that come without news.
pub(crate) struct Notices {
    is_json: bool,
    /// Whether people are also notified of outages that are too short to be audible.
    reports_short_outages: bool,
    /// The outage in which the cluster has no leader.
    leaderless: Outage,
    /// The outage in which no node sends the room's events.
    unfollowed: Outage,
    state: PlayerState,
    entry: Option<EntryId>,
    underruns: u64,
    /// The total silence that has been reported so far.
    silent_ns: i64,
    /// How many polls must pass before the next underrun is reported. A busy machine has many
    /// underruns.
    quiet_polls: u32,
    trouble: Option<String>,
    /// The last leader, while the cluster has none.
    lost_leader: Option<u64>,
    /// How many frames the output has lost so far.
    lost_frames: u64,
    /// How many it had lost when the leader was lost.
    lost_frames_at_outage: u64,
    coarse: bool,
    /// This flag and the next are set by [`Self::omit_start`], and cleared when the player first
    /// leaves its pause.
    omits_pause: bool,
    omits_play: bool,
    /// The id of the last live sound. The player's status may still name it after its end.
    stream: Option<EntryId>,
    /// The title and the problem of the live sound that were last reported.
    live: LiveDetails,
    upgrade_advice: Option<String>,
    /// Whether the last song was called.
    pub requests_closed: bool,
}

impl Notices {
    pub fn new(is_json: bool) -> Self {
        Self {
            is_json,
            reports_short_outages: true,
            leaderless: Outage::default(),
            unfollowed: Outage::default(),
            state: PlayerState::Joining,
            entry: None,
            underruns: 0,
            silent_ns: 0,
            quiet_polls: 0,
            trouble: None,
            lost_leader: None,
            lost_frames: 0,
            lost_frames_at_outage: 0,
            coarse: false,
            omits_pause: false,
            omits_play: false,
            stream: None,
            live: LiveDetails::default(),
            upgrade_advice: None,
            requests_closed: false,
        }
    }

    /// Omits the notices for people about the room's initial pause and its end. `jam host` ends
    /// that pause, and prints its own message.
    pub fn omit_start(&mut self) {
        self.omits_pause = !self.is_json;
        self.omits_play = !self.is_json;
    }

    /// Sets whether people are notified of every outage, or only of the long ones.
    pub fn set_reports_short_outages(&mut self, reports_short_outages: bool) {
        self.reports_short_outages = reports_short_outages;
    }

    /// The lines for the outages that have lasted long enough by the raw time `now_ns`.
    pub fn overdue(&mut self, now_ns: i64) -> Vec<String> {
        let outages = [&mut self.leaderless, &mut self.unfollowed];
        outages.into_iter().filter_map(|outage| outage.overdue(now_ns)).collect()
    }

    /// The lines for one piece of news. `room` already includes that news.
    pub fn of(&mut self, news: &News, room: Option<&Room>) -> Vec<String> {
        match news {
            News::Snapshot { room: code, name, revision } => {
                let json = json!({"event": "room", "room": code.as_str(), "name": name, "revision": revision});
                self.report(Notice { json, message: format!("in {} ({code})", text::clean(name)) })
            }
            News::Happened(event) if self.omits_play && matches!(event.kind, EventKind::Played) => {
                self.omits_play = false;
                Vec::new()
            }
            News::Happened(event) if is_internal(event) => self.report_json_only(event_json(event)),
            News::Happened(event) => {
                self.report(Notice { json: event_json(event), message: event_text(event, room) })
            }
            News::SongReady(track) => {
                self.report_json_only(json!({"event": "song_ready", "track": track.to_string()}))
            }
            News::Trouble(what) => {
                let json = json!({"event": "trouble", "message": what});
                self.report(Notice { json, message: format!("! {}", text::clean(what)) })
            }

            News::Following { node, again } => self.of_following(*node, *again),
            News::Lost(why) => self.of_lost_connection(why),
            News::Changed { from, to, why } => {
                self.report_if(self.reports_short_outages, followed::changed(*from, *to, *why))
            }
            News::Outdated { node, why } => self.report(followed::outdated(*node, *why)),
            News::UpToDate { node } => self.report(followed::up_to_date(*node)),

            News::Leader { node, term, epoch } => {
                let json = json!({"event": "leader", "node": node, "term": term, "epoch": epoch});
                self.of_leader(*node, json)
            }
            News::LeaderLost { node } => self.of_lost_leader(*node),
            News::Unheard { why, has_time } => self.report(unheard(why, *has_time)),
            News::Failover { from, to, silent_ns, moved } => {
                let notice = self.failover_notice(*from, *to, *silent_ns, *moved);
                let was_reported = self.leaderless.end();
                let was_long = was_reported || *silent_ns >= NEWS_AFTER_NS;
                self.report_if(was_long || self.reports_short_outages, notice)
            }
        }
    }

    fn of_following(&mut self, node: u64, is_reconnection: bool) -> Vec<String> {
        let was_reported = self.unfollowed.end();
        let is_for_people = is_reconnection && (was_reported || self.reports_short_outages);

        let json = json!({"event": "following", "node": node});
        let message = format!("reconnected: following the room at node {node}");
        self.report_if(is_for_people, Notice { json, message })
    }

    fn of_lost_connection(&mut self, why: &str) -> Vec<String> {
        let json = json!({"event": "lost", "why": why});
        let message = format!("connection lost ({}); playing buffered audio", text::clean(why));
        self.unfollowed.begin(&message, self.reports_short_outages);
        self.report_if(self.reports_short_outages, Notice { json, message })
    }

    fn of_leader(&mut self, node: u64, json: Value) -> Vec<String> {
        let lost_leader = self.lost_leader.take();
        if lost_leader != Some(node) {
            // A change of leader is followed by a failover notice, which has more to say.
            self.leaderless.cancel_notice();
            return self.report_json_only(json);
        }

        let was_reported = self.leaderless.end();
        let message = format!("reconnected: node {node} leads");
        self.report_if(was_reported, Notice { json, message })
    }

    fn of_lost_leader(&mut self, node: u64) -> Vec<String> {
        self.lost_leader = Some(node);
        self.lost_frames_at_outage = self.lost_frames;

        // A listener cannot distinguish a planned handover from a crash.
        let message = format!("waiting for a leader after node {node}; playing buffered audio");
        let json = json!({"event": "leader_lost", "node": node});
        self.leaderless.begin(&message, self.reports_short_outages);
        self.report_if(self.reports_short_outages, Notice { json, message })
    }

    /// Describes how long the cluster had no leader, and how that affected the audio.
    fn failover_notice(
        &mut self,
        from: u64,
        to: u64,
        silent_ns: i64,
        moved: Option<Moved>,
    ) -> Notice {
        let frames = self.lost_frames.saturating_sub(self.lost_frames_at_outage);
        self.lost_frames_at_outage = self.lost_frames;

        let json = json!({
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
                let phase = text::signed(phase_ns);
                let bound = text::error_bound(bound_ns);
                format!("time moved by {phase} ({bound})")
            }
            None => "the clock was reset".to_owned(),
        };
        let silent = text::span(silent_ns);
        let message =
            format!("node {to} leads after node {from}: {silent} without a leader, {time}, {lost}");
        Notice { json, message }
    }

    /// Chooses the line that matches the output format.
    fn format(&self, json: Value, message: String) -> String {
        if self.is_json { json.to_string() } else { message }
    }

    fn report(&self, notice: Notice) -> Vec<String> {
        vec![self.format(notice.json, notice.message)]
    }

    /// JSON output gets the notice regardless of `is_for_people`.
    fn report_if(&self, is_for_people: bool, notice: Notice) -> Vec<String> {
        if self.is_json || is_for_people { self.report(notice) } else { Vec::new() }
    }

    fn report_json_only(&self, json: Value) -> Vec<String> {
        if self.is_json { vec![json.to_string()] } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests;
