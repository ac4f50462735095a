//! This process as one of a person's devices: its place among their speakers, its volume keys, and
//! its plays.

use std::future::pending;
use std::time::Duration;

use futures_util::future::{OptionFuture, join};
use jam_audio::{Channel, PlayerStatus};
use jam_listener::listener::Listener;
use jam_listener::listener::output_claim::OutputClaim;
use jam_listener::listener::plays::PlayReporter;
use jam_listener::listener::positions::PositionReporter;
use jam_listener::listener::speaker::{Speaker, Start};
use jam_listener::print::output::error_json;
use jam_listener::print::{speakers, text};
use jam_proto::ids::RoomCode;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::memory::{DeviceMemory, Remembered};
use crate::volume::Volume;

/// How long the end waits for the last plays, and for leaving the list of speakers.
const FAREWELL_TIMEOUT: Duration = Duration::from_secs(2);

/// Who a player is among an account's speakers. It stays the same from room to room.
pub struct Identity {
    pub id: u64,
    /// Empty: the name of the login.
    pub name: String,
    pub start: Start,
    /// It is the player of `jam host`.
    pub is_host: bool,
    /// Whether it starts even if its output is not there yet.
    pub waits_for_output: bool,
    /// It can be shared, and outlives its rooms.
    pub is_house: bool,
    /// It never sounds on one output with another room.
    pub claims_output: bool,
}

/// Why a speaker leaves its room and stays listed.
#[derive(Clone)]
pub(crate) enum Move {
    /// It was sent the sound of another room.
    To(RoomCode),
    /// A house speaker asks the cluster where it belongs now.
    Ask,
}

pub(crate) struct Device {
    /// `None` without an account.
    pub speaker: Option<Speaker>,
    pub moves_to: watch::Sender<Option<Move>>,
    /// `None` without an output.
    plays: Option<PlayReporter>,
    positions: Option<PositionReporter>,
    /// Counts only without a speaker.
    volume: Volume,
    memory: DeviceMemory,
    /// It began as it was remembered. Otherwise only the list knows its state.
    is_restored: bool,
    /// What was last said: whether it sounds, and which others do.
    told: (bool, Vec<String>),
    /// When the last known takeover happened, or 0. `None` before the first list, whose takeover is
    /// no news.
    takeover_ms: Option<i64>,
    /// Whether another room had the output at the last step.
    was_displaced: bool,
    lines: Vec<String>,
    is_json: bool,
}

impl Identity {
    pub fn new(name: Option<String>, start: Start) -> Self {
        Self {
            id: rand::random(),
            name: name.unwrap_or_default(),
            start,
            is_host: false,
            waits_for_output: true,
            is_house: false,
            claims_output: false,
        }
    }

    pub fn of_host(id: u64, waits_for_output: bool) -> Self {
        Self {
            id,
            is_host: true,
            waits_for_output,
            is_house: true,
            claims_output: true,
            ..Self::new(None, Start::Sounding)
        }
    }
}

impl Device {
    pub fn new(
        speaker: Option<Speaker>,
        has_output: bool,
        memory: DeviceMemory,
        is_json: bool,
    ) -> Self {
        Self {
            told: (speaker.as_ref().is_none_or(Speaker::sounds), Vec::new()),
            speaker,
            moves_to: watch::Sender::default(),
            plays: has_output.then(PlayReporter::default),
            positions: has_output.then(PositionReporter::default),
            volume: Volume::new(memory.get().volume),
            memory,
            is_restored: false,
            takeover_ms: None,
            was_displaced: false,
            lines: Vec::new(),
            is_json,
        }
    }

    /// Mutes a device that was muted. One that `stays_silent` says so, since nobody has asked for
    /// that in this run.
    pub fn restore(&mut self, listener: &Listener, stays_silent: bool) {
        self.is_restored = true;
        self.told.0 |= stays_silent;
        if self.memory.get().is_muted {
            self.volume.is_muted = true;
            self.volume.apply_to(listener.player());
            if let Some(speaker) = &mut self.speaker {
                speaker.set_level(speaker.id().to_owned(), (self.volume.percent, true));
            }
        }
    }

    /// This device's own volume, as it is remembered.
    pub fn own_volume(&self) -> u8 {
        self.memory.get().volume
    }

    pub fn channel(&self) -> Channel {
        self.memory.get().channel
    }

    /// The channel may be that of a run long ago.
    pub fn mention_channel(&mut self) {
        let what = match self.channel() {
            Channel::Stereo => return,
            Channel::Left => "the left channel",
            Channel::Right => "the right channel",
            Channel::Mono => "in mono",
        };
        self.notify("channel", &format!("this device plays {what}; `--channel stereo` ends that"));
    }

    fn notify(&mut self, kind: &str, message: &str) {
        let event = json!({"event": "notice", "kind": kind, "message": message});
        self.lines.push(if self.is_json { event.to_string() } else { message.to_owned() });
    }

    fn follow_claim(&mut self, listener: &Listener) {
        let is_displaced = listener.claim.as_ref().is_some_and(OutputClaim::is_displaced);
        match (std::mem::replace(&mut self.was_displaced, is_displaced), is_displaced) {
            (false, true) => {
                self.notify("output_taken", "silent here while another room has this output");
            }
            (true, false) => self.notify("output_free", "no other room has this output any more"),
            _ => {}
        }
    }

    /// Saves nothing while a speaker is between rooms, so that a loan leaves no trace.
    fn remember(&self) {
        if let Some(speaker) = &self.speaker {
            let is_arriving = !self.is_restored && speaker.list().revision == 0;
            if is_arriving || speaker.left_at_ms().is_some() {
                return;
            }
        }

        let own = (self.volume.percent, self.volume.is_muted);
        let (volume, is_muted) = self.speaker.as_ref().map_or(own, |it| it.level(it.id()));
        let is_silent = self.speaker.as_ref().is_some_and(|it| !it.sounds() && !it.is_taking());
        self.memory.note(Remembered { volume, is_muted, is_silent, channel: self.channel() });
    }

    /// Returns when [`Self::step`] is due. Cancel safe.
    pub async fn changed(&mut self) {
        match &mut self.speaker {
            Some(speaker) => speaker.changed().await,
            None => pending().await,
        }
    }

    pub fn step(&mut self, listener: &Listener) {
        self.follow(listener);
        self.follow_claim(listener);
        self.remember();
    }

    fn follow(&mut self, listener: &Listener) {
        let look = listener.look();
        self.plays.iter_mut().for_each(|plays| plays.step(listener, &look));
        self.positions.iter_mut().for_each(|positions| positions.step(listener, &look));
        if let Some(notice) = self.plays.as_mut().and_then(PlayReporter::take_notice) {
            let event = json!({"event": "notice", "message": notice});
            self.lines.push(if self.is_json { event.to_string() } else { text::clean(&notice) });
        }
        let Some(speaker) = &mut self.speaker else { return listener.update_claim(&look, 0) };
        if let Err(failure) = speaker.step(listener, &look) {
            let line = if self.is_json {
                error_json(&failure).to_string()
            } else {
                format!("! {failure}")
            };
            self.lines.push(line);
        }
        if speaker.left_at_ms().is_some() {
            self.moves_to.send_replace(Some(Move::Ask));
            return;
        }
        if speaker.list().revision > 0 {
            let takeover = speaker.list().takeover.as_ref();
            let known_ms = self.takeover_ms.replace(takeover.map_or(0, |it| it.at_ms));
            if let Some(new) = takeover.filter(|it| known_ms.is_some_and(|ms| ms != it.at_ms)) {
                let event = json!({"event": "takeover", "speaker": new.speaker, "by": new.by});
                self.lines.push(if self.is_json {
                    event.to_string()
                } else {
                    speakers::takeover(new)
                });
            }
        }
        if let Some((asked, room)) = speaker.asked_room().zip(look.room)
            && asked != *room.code()
        {
            self.moves_to.send_replace(Some(Move::To(asked)));
        }
        let now = (speaker.sounds(), speaker.others().map(|it| it.name.clone()).collect());
        if now != self.told && !speaker.is_taking() {
            self.told = now;
            let event = json!({"event": "speakers", "sounds": self.told.0, "others": self.told.1});
            self.lines.push(if self.is_json { event.to_string() } else { self.whereabouts() });
        }
    }

    /// Adds a refusal to what there is to tell.
    pub fn refuse(&mut self, why: &str) {
        self.lines.push(format!("! {why}"));
    }

    /// What there is to tell since the last call.
    pub fn take_lines(&mut self) -> Vec<String> {
        std::mem::take(&mut self.lines)
    }

    /// Where the sound is, in words.
    pub fn whereabouts(&self) -> String {
        match (self.told.0, text::clean(&self.told.1.join(", "))) {
            (true, others) if others.is_empty() => "the sound is on this device".to_owned(),
            (true, others) => format!("the sound is on this device and on {others}"),
            (false, others) if others.is_empty() => "none of your devices has the sound".to_owned(),
            (false, others) => format!("the sound is on {others}"),
        }
    }

    /// What the volume keys change.
    pub fn volume(&self) -> Volume {
        let Some(speaker) = &self.speaker else { return self.volume };
        let (percent, is_muted) = speaker.level(controlled(speaker));
        Volume { percent, is_muted }
    }

    pub fn set_volume(&mut self, volume: Volume, listener: &Listener) {
        self.volume = volume;
        match &mut self.speaker {
            Some(speaker) => {
                speaker.set_level(controlled(speaker).into(), (volume.percent, volume.is_muted))
            }
            None => volume.apply_to(listener.player()),
        }
    }

    /// Moves the sound to this device.
    pub fn take_sound(&mut self) {
        if let Some(speaker) = &mut self.speaker {
            let own = speaker.id().to_owned();
            speaker.send(&own, false);
        }
    }

    /// Stops the listener, and tells the cluster.
    pub async fn stop(self, listener: Listener) -> PlayerStatus {
        self.remember();
        let plays = OptionFuture::from(self.plays.map(|plays| plays.finish(&listener)));
        let positions = OptionFuture::from(self.positions.map(|it| it.finish(&listener)));
        let leaving = self.speaker.filter(|_| self.moves_to.borrow().is_none());
        let farewell =
            join(join(plays, positions), OptionFuture::from(leaving.map(Speaker::detach)));
        let farewell = join(farewell, self.memory.close());
        let (told, status) = join(timeout(FAREWELL_TIMEOUT, farewell), listener.stop()).await;
        if told.is_err() {
            tracing::warn!("no node has confirmed the end of this listening");
        }
        status
    }
}

/// A silent device is a remote control for the one that sounds.
fn controlled(speaker: &Speaker) -> &str {
    speaker.others().next().filter(|_| !speaker.sounds()).map_or(speaker.id(), |other| &other.id)
}
