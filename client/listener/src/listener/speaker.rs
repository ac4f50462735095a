//! A listener as one of an account's speakers: it stays listed, takes part in hand-offs, and obeys
//! the remote volume.

pub mod away;
mod handoff;
pub mod standby;

use std::collections::VecDeque;
use std::future::pending;
use std::time::Duration;

use jam_audio::PlayerState;
use jam_proto::ids::RoomCode;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::retry::Retrying;
use super::{Listener, ListenerSnapshot};
use crate::error::Failure;
use crate::error::call_error::CallError;
use crate::net::connection::NodeClient;

pub use handoff::Level;
use handoff::{Handoff, Ready, Request};
use standby::{Assignment, Standby};

/// How often a speaker that wants the sound checks whether its player is ready.
const READY_POLL: Duration = Duration::from_millis(10);
/// The pause after the cluster has refused the speaker list.
const REFUSED_PAUSE: Duration = Duration::from_secs(60);

/// `jam host` resumes the music this soon after its start, when the speaker that had the sound may
/// not be listed yet.
const RESUME_WITHIN: Duration = Duration::from_secs(10);

/// How a speaker begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// It plays at once, whatever the other speakers do.
    Sounding,
    /// It is silent until it is asked to play.
    Silent,
    /// It plays if no other speaker does.
    IfAlone,
    /// It takes over playback when it is ready.
    Taking {
        /// Whether the other speakers keep playing.
        also: bool,
    },
    /// It is silent, like a speaker that has handed playback over. It takes over if its owner later
    /// starts the music and no other speaker plays.
    Remote,
}

pub struct SpeakerConfig<'a> {
    /// It must be random.
    pub id: u64,
    /// An empty name stands for the name of the login.
    pub name: &'a str,
    /// The volume with which the listener was started.
    pub volume: u8,
    pub start: Start,
    /// Whether it is offered as a house speaker.
    pub is_house: bool,
}

/// A finished call.
struct Answer {
    /// `None` for a watch.
    request: Option<Request>,
    result: Result<wire::SpeakerList, CallError>,
}

/// A listener's role as a speaker. Call [`Speaker::step`] after each [`Speaker::changed`], and
/// whenever the listener has news.
pub struct Speaker {
    handoff: Handoff,
    nodes: Retrying,
    watch: JoinSet<Answer>,
    call: JoinSet<Answer>,
    answers: Vec<Answer>,
    waiting: VecDeque<Request>,
    /// The level that was last applied to the player.
    level: Level,
    start: Start,
    was_listed: bool,
    /// Whether a command was given since the last step.
    has_input: bool,
    was_playing: bool,
    paused_until: Instant,
    started: Instant,
}

impl Speaker {
    /// Creates the speaker of a listener that was just started.
    pub fn new(listener: &Listener, config: SpeakerConfig) -> Self {
        let SpeakerConfig { id, name, volume, start, is_house } = config;
        let mut handoff = Handoff::new(wire::AttachSpeakerRequest {
            speaker: format!("{id:016x}"),
            name: name.to_owned(),
            room: listener.room_code.to_string(),
            sounds: start == Start::Sounding,
            stays_silent: start == Start::Silent,
            volume: volume.into(),
            is_house,
            ..Default::default()
        });
        if let Start::Taking { also } = start {
            handoff.take_when_ready = Some(also);
        }
        listener.player.set_window(handoff.window);

        Self {
            handoff,
            nodes: Retrying::new(listener.nodes.clone()),
            watch: JoinSet::new(),
            call: JoinSet::new(),
            answers: Vec::new(),
            waiting: VecDeque::new(),
            level: Level { volume, is_muted: false },
            start,
            was_listed: false,
            has_input: true,
            was_playing: true,
            paused_until: Instant::now(),
            started: Instant::now(),
        }
    }

    /// The speaker of a listener that was just started for an assignment.
    fn away(listener: &Listener, standby: &Standby, assignment: &Assignment) -> Self {
        let config = SpeakerConfig {
            id: 0,
            name: "",
            volume: assignment.volume(),
            start: Start::Silent,
            is_house: false,
        };
        let mut speaker = Self::new(listener, config);
        let room = assignment.room.to_string();
        let volume = assignment.row.volume;
        speaker.handoff.own = wire::AttachSpeakerRequest { room, volume, ..standby.own.clone() };
        speaker.handoff.is_away = true;
        speaker.handoff.is_borrowed = assignment.row.is_borrowed;
        speaker
    }

    /// Whether the cluster has listed it as a house speaker.
    pub fn is_in_house(&self) -> bool {
        self.handoff.row().is_some_and(|row| !row.house.is_empty())
    }

    /// When its sound ends here, if the cluster has moved it to another room or person.
    pub fn left_at_ms(&self) -> Option<i64> {
        self.handoff.departed().map(|row| row.at_ms)
    }

    /// Returns when there is something to do. Cancel safe.
    pub async fn changed(&mut self) {
        if self.has_input {
            return;
        }

        let is_eager = self.call.is_empty() && self.is_taking();
        tokio::select! {
            biased;
            Some(Ok(answer)) = self.call.join_next() => self.answers.push(answer),
            Some(Ok(answer)) = self.watch.join_next() => self.answers.push(answer),
            () = sleep(READY_POLL), if is_eager => {}
            () = pending() => {}
        }
    }

    /// Applies the received replies to the player, and starts the next calls.
    ///
    /// # Errors
    /// A request was refused. The speaker goes on.
    pub fn step(
        &mut self,
        listener: &Listener,
        snapshot: &ListenerSnapshot,
    ) -> Result<(), Failure> {
        let mut outcome = Ok(());
        self.has_input = false;
        if let Some(clock) = &snapshot.clock {
            self.handoff.follow_epoch(clock.epoch);
        }

        for Answer { request, result } in std::mem::take(&mut self.answers) {
            if let Some(request) = &request {
                self.handoff.settle(request, result.is_err());
            }

            let is_upkeep = matches!(request, None | Some(Request::Attach(_)));
            match result {
                Ok(list) => {
                    self.handoff.apply_list(list, snapshot.now);
                    let is_idle =
                        |speaker: &wire::Speaker| !speaker.sounds && speaker.asked_room.is_empty();
                    if request == Some(Request::Volunteer)
                        && self.list().speakers.iter().all(is_idle)
                    {
                        self.handoff.take_when_ready = Some(false);
                    }
                }
                Err(error) => {
                    if is_upkeep {
                        self.paused_until = Instant::now() + REFUSED_PAUSE;
                    }
                    if !is_upkeep || !self.sounds() {
                        outcome = Err(error.into());
                    }
                }
            }
        }

        self.volunteer(&listener.user, snapshot);
        if Instant::now() >= self.paused_until {
            self.start_calls(snapshot);
        }
        self.handoff.advance(snapshot.now);
        listener.player.set_window(self.handoff.window);
        listener.update_claim(snapshot, self.handoff.row().map_or(0, |row| row.take));

        let level = self.level(self.id());
        if std::mem::replace(&mut self.level, level) != level {
            let Level { volume, is_muted } = level;
            listener.player.set_volume(f32::from(volume) / 100.0);
            listener.player.set_muted(is_muted);
        }
        outcome
    }

    /// Its id in the list.
    pub fn id(&self) -> &str {
        &self.handoff.own.speaker
    }

    /// The last received list of the account's speakers.
    pub fn list(&self) -> &wire::SpeakerList {
        &self.handoff.list
    }

    /// Whether it sounds, or is about to.
    pub fn sounds(&self) -> bool {
        self.handoff.window.is_open()
    }

    /// Whether it has the sound at an instant near now.
    pub fn sounds_at(&self, time: SharedTime) -> bool {
        self.handoff.window.contains(time)
    }

    /// Whether it is getting ready to take the sound, or waits for the confirmation.
    pub fn is_taking(&self) -> bool {
        self.handoff.is_taking() || self.asked_room().is_some()
    }

    /// Gives the sound of this room to a speaker, which may be this one. With `also`, the others
    /// keep playing.
    pub fn send(&mut self, id: &str, also: bool) {
        self.send_with(id, wire::SendSoundRequest { also, ..Default::default() });
    }

    /// As [`Self::send`], but it interrupts somebody else who is using that speaker.
    pub fn take_over(&mut self, id: &str, also: bool) {
        self.send_with(id, wire::SendSoundRequest { also, take_over: true, ..Default::default() });
    }

    fn send_with(&mut self, id: &str, options: wire::SendSoundRequest) {
        self.has_input = true;
        if id == self.id() {
            self.handoff.take_when_ready = Some(options.also);
        } else {
            let speaker = id.to_owned();
            let room = self.handoff.own.room.clone();
            let request = request_id();
            let send = wire::SendSoundRequest { speaker, room, request, ..options };
            self.waiting.push_back(Request::Send(send));
        }
    }

    /// Silences a speaker.
    pub fn stop(&mut self, id: &str) {
        self.has_input = true;
        let stop =
            wire::AdjustSpeakerRequest { speaker: id.into(), stop: true, ..Default::default() };
        self.waiting.push_back(Request::Adjust(stop));
    }

    /// The other speakers that sound in this room.
    pub fn others(&self) -> impl Iterator<Item = &wire::Speaker> {
        self.handoff.others()
    }

    /// The room whose sound it was asked to take.
    pub fn asked_room(&self) -> Option<RoomCode> {
        RoomCode::parse(&self.handoff.listed()?.asked_room).ok()
    }

    /// The volume of a speaker, including changes from here that are not confirmed yet.
    pub fn level(&self, id: &str) -> Level {
        self.handoff.level(id)
    }

    pub fn set_level(&mut self, id: String, level: Level) {
        self.has_input = true;
        self.handoff.levels.insert(id, level);
    }

    /// Removes the speaker from the list. It retries for as long as it is awaited.
    pub async fn detach(self) {
        let Self { handoff, nodes, watch, call, .. } = self;
        drop((watch, call));
        let request = &wire::DetachSpeakerRequest { speaker: handoff.own.speaker };
        // If this is refused, the leader removes the speaker within seconds.
        let _ =
            nodes.call(|node| async move { node.speakers().detach(request.clone()).await }).await;
    }

    /// Offers this speaker when it is first listed, and when its owner starts the music.
    fn volunteer(&mut self, user: &str, snapshot: &ListenerSnapshot) {
        let is_playing = snapshot.room.as_ref().is_none_or(|room| room.is_sounding());
        let was_playing = std::mem::replace(&mut self.was_playing, is_playing);
        let began = is_playing && !was_playing;
        if self.handoff.listed().is_none() {
            return;
        }

        let is_first = !std::mem::replace(&mut self.was_listed, true);
        if is_first && self.start == Start::IfAlone && self.others().next().is_none() {
            self.handoff.take_when_ready = Some(false);
        }

        let last = snapshot.room.as_ref().and_then(|room| room.last_action());
        // Another speaker's hand-off may have started the music, and the room's event can overtake
        // the list.
        let is_resuming = self.start == Start::Remote && self.started.elapsed() < RESUME_WITHIN;
        if began
            && self.start != Start::Silent
            && !is_resuming
            && !self.sounds()
            && last.is_some_and(|last| last.by.name() == user)
        {
            self.waiting.push_back(Request::Volunteer);
        }
    }

    /// Keeps one watch of the list and at most one other call running.
    fn start_calls(&mut self, snapshot: &ListenerSnapshot) {
        if self.watch.is_empty() && self.handoff.listed().is_some() {
            let speaker = self.id().to_owned();
            let revision = self.list().revision;
            let watch = self.nodes.clone().call(move |node| {
                let request = wire::WatchSpeakersRequest { speaker: speaker.clone(), revision };
                async move { node.speakers().watch(request).await }
            });
            self.watch.spawn(async move { Answer { request: None, result: watch.await } });
        }

        let ready = ready(snapshot);
        if ready.is_some_and(|ready| self.handoff.backdate_if_outdated(ready)) {
            self.call = JoinSet::new();
        }

        if self.call.is_empty()
            && let Some(mut request) = self.handoff.next(ready).or_else(|| self.waiting.pop_front())
        {
            if let Request::Adjust(adjust) = &mut request {
                adjust.request = request_id();
            }
            let sent = request.clone();
            let call = self.nodes.clone().call(move |node| send(node, sent.clone()));
            self.call.spawn(async move { Answer { request: Some(request), result: call.await } });
        }
    }
}

/// The player's timing, if it is ready to take the sound.
fn ready(snapshot: &ListenerSnapshot) -> Option<Ready> {
    let status = &snapshot.status;
    let has_song = match status.state {
        PlayerState::Joining | PlayerState::Starved => false,
        _ => status.entry.is_none() || snapshot.song_here,
    };

    let standing = snapshot.clock.as_ref()?.standing;
    let delay_ns = standing.rtt_ns + status.response.reach_ns?;
    let delay_ms = u32::try_from(delay_ns / 1_000_000).unwrap_or(0);
    if !has_song || status.trouble.is_some() {
        return None;
    }
    Some(Ready {
        now: snapshot.now?,
        delay_ms,
        unheard_ns: snapshot.raw_ns - standing.heard_raw_ns,
    })
}

async fn send(
    node: NodeClient,
    request: Request,
) -> Result<tonic::Response<wire::SpeakerList>, tonic::Status> {
    let mut speakers = node.speakers();
    match request {
        Request::Attach(request) => speakers.attach(request).await,
        Request::Take(request) => speakers.take(request).await,
        Request::Adjust(request) => speakers.adjust(request).await,
        Request::Send(request) => speakers.send(request).await,
        Request::Volunteer => speakers.list(wire::ListSpeakersRequest {}).await,
    }
}

pub fn request_id() -> String {
    format!("{:032x}", rand::random::<u128>())
}
