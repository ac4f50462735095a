//! This process as one of a person's devices: its entry in their list of speakers, its volume, and
//! the plays that it reports.

use std::future::pending;
use std::time::Duration;

use futures_util::future::{OptionFuture, join};
use jam_audio::{Channel, PlayerStatus};
use jam_listener::listener::Listener;
use jam_listener::listener::output_claim::OutputClaim;
use jam_listener::listener::plays::PlayReporter;
use jam_listener::listener::positions::PositionReporter;
use jam_listener::listener::speaker::{Level, Speaker, Start};
use jam_listener::print::output::error_json;
use jam_listener::print::{speakers, text};
use jam_proto::ids::RoomCode;
use serde_json::json;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::memory::{DeviceMemory, Remembered};
use crate::volume::Volume;

/// How long stopping waits to report the last plays and to leave the list of speakers.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// Identifies a player among an account's speakers. It stays the same from room to room.
pub struct Identity {
    pub id: u64,
    /// If this is empty, the name of the login is used.
    pub name: String,
    pub start: Start,
    /// Whether this is the player of `jam host`.
    pub is_host: bool,
    /// Whether it starts even if its output is not there yet.
    pub waits_for_output: bool,
    /// Whether this is a house speaker, which can be shared and outlives its rooms.
    pub is_house: bool,
    /// Whether it claims its output, so that it never plays there together with another room.
    pub claims_output: bool,
}

/// Why a speaker leaves its room and stays listed.
#[derive(Clone)]
pub(crate) enum Move {
    /// It was asked to play another room.
    To(RoomCode),
    /// A house speaker asks the cluster where it belongs now.
    Ask,
}

/// Which of the account's speakers play the room.
#[derive(PartialEq)]
struct SoundLocation {
    /// Whether this device plays it.
    is_here: bool,
    /// The names of the other speakers that play it.
    others: Vec<String>,
}

pub(crate) struct Device {
    /// `None` without an account.
    pub speaker: Option<Speaker>,
    pub moves_to: watch::Sender<Option<Move>>,
    /// `None` without an output.
    plays: Option<PlayReporter>,
    positions: Option<PositionReporter>,
    /// Used only without a speaker, which has its own volume.
    volume: Volume,
    memory: DeviceMemory,
    /// Whether the saved state was applied at the start. If not, the list of speakers is the only
    /// source of this device's state.
    is_restored: bool,
    /// The location that the user was last notified of.
    announced: SoundLocation,
    /// When the last known takeover happened, or 0 if there was none. It is `None` before the first
    /// list arrives, whose takeover is not reported.
    takeover_ms: Option<i64>,
    /// Whether another room had the output at the last step.
    was_displaced: bool,
    /// The notices that have not been printed yet.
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
        let is_here = speaker.as_ref().is_none_or(Speaker::sounds);
        Self {
            announced: SoundLocation { is_here, others: Vec::new() },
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

    /// Mutes the device if it was muted in its last run. If it `stays_silent`, the user gets a
    /// notice, because nobody has asked for silence in this run.
    pub fn restore(&mut self, listener: &Listener, stays_silent: bool) {
        self.is_restored = true;
        if stays_silent {
            // The next step then finds that the location has changed, and reports it.
            self.announced.is_here = true;
        }

        if self.memory.get().is_muted {
            self.volume.is_muted = true;
            self.volume.apply_to(listener.player());
            if let Some(speaker) = &mut self.speaker {
                let level = Level { volume: self.volume.percent, is_muted: true };
                speaker.set_level(speaker.id().to_owned(), level);
            }
        }
    }

    /// This device's own saved volume, even while its keys control another speaker.
    pub fn own_volume(&self) -> u8 {
        self.memory.get().volume
    }

    pub fn channel(&self) -> Channel {
        self.memory.get().channel
    }

    /// Reminds the user of a channel other than stereo, which may have been chosen long ago.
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

    /// Notifies the user when another room takes or releases this device's output.
    fn follow_claim(&mut self, listener: &Listener) {
        let is_displaced = listener.claim.as_ref().is_some_and(OutputClaim::is_displaced);
        let was_displaced = std::mem::replace(&mut self.was_displaced, is_displaced);
        match (was_displaced, is_displaced) {
            (false, true) => {
                self.notify("output_taken", "silent here while another room has this output");
            }
            (true, false) => self.notify("output_free", "no other room has this output any more"),
            _ => {}
        }
    }

    /// Saves the volume and the channel. It saves nothing while a speaker is between rooms, so that
    /// a loan does not change the owner's settings.
    fn remember(&self) {
        if let Some(speaker) = &self.speaker {
            let is_arriving = !self.is_restored && speaker.list().revision == 0;
            if is_arriving || speaker.left_at_ms().is_some() {
                return;
            }
        }

        let Level { volume, is_muted } = match &self.speaker {
            Some(speaker) => speaker.level(speaker.id()),
            None => Level { volume: self.volume.percent, is_muted: self.volume.is_muted },
        };
        let is_silent =
            self.speaker.as_ref().is_some_and(|speaker| !speaker.sounds() && !speaker.is_taking());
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

    /// Reports plays and positions, steps the speaker, and collects notices about both.
    fn follow(&mut self, listener: &Listener) {
        let snapshot = listener.look();
        if let Some(plays) = &mut self.plays {
            plays.step(listener, &snapshot);
        }
        if let Some(positions) = &mut self.positions {
            positions.step(listener, &snapshot);
        }
        if let Some(notice) = self.plays.as_mut().and_then(PlayReporter::take_notice) {
            let event = json!({"event": "notice", "message": notice});
            self.lines.push(if self.is_json { event.to_string() } else { text::clean(&notice) });
        }

        let Some(speaker) = &mut self.speaker else {
            let handoffs = 0;
            return listener.update_claim(&snapshot, handoffs);
        };
        if let Err(failure) = speaker.step(listener, &snapshot) {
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
            let latest_ms = takeover.map_or(0, |takeover| takeover.at_ms);
            let known_ms = self.takeover_ms.replace(latest_ms);
            if let Some(new) = takeover
                && known_ms.is_some_and(|known_ms| known_ms != latest_ms)
            {
                let event = json!({"event": "takeover", "speaker": new.speaker, "by": new.by});
                self.lines.push(if self.is_json {
                    event.to_string()
                } else {
                    speakers::takeover(new)
                });
            }
        }

        if let Some((asked, room)) = speaker.asked_room().zip(snapshot.room)
            && asked != *room.code()
        {
            self.moves_to.send_replace(Some(Move::To(asked)));
        }

        let others = speaker.others().map(|other| other.name.clone()).collect();
        let location = SoundLocation { is_here: speaker.sounds(), others };
        let is_known = location.is_here || speaker.list().revision > 0;
        if is_known && location != self.announced && !speaker.is_taking() {
            let event =
                json!({"event": "speakers", "sounds": location.is_here, "others": location.others});
            self.announced = location;
            self.lines.push(if self.is_json {
                event.to_string()
            } else {
                self.describe_location()
            });
        }
    }

    /// Adds a refusal to the pending notices.
    pub fn refuse(&mut self, why: &str) {
        self.lines.push(format!("! {why}"));
    }

    /// Returns the notices that were collected since the last call.
    pub fn take_lines(&mut self) -> Vec<String> {
        std::mem::take(&mut self.lines)
    }

    /// Describes which devices play the room.
    pub fn describe_location(&self) -> String {
        let others = text::clean(&self.announced.others.join(", "));
        match (self.announced.is_here, others.is_empty()) {
            (true, true) => "the sound is on this device".to_owned(),
            (true, false) => format!("the sound is on this device and on {others}"),
            (false, true) => "none of your devices has the sound".to_owned(),
            (false, false) => format!("the sound is on {others}"),
        }
    }

    /// The volume of the speaker that the volume keys control.
    pub fn volume(&self) -> Volume {
        let Some(speaker) = &self.speaker else { return self.volume };
        let Level { volume: percent, is_muted } = speaker.level(controlled_id(speaker));
        Volume { percent, is_muted }
    }

    pub fn set_volume(&mut self, volume: Volume, listener: &Listener) {
        self.volume = volume;
        match &mut self.speaker {
            Some(speaker) => {
                let level = Level { volume: volume.percent, is_muted: volume.is_muted };
                speaker.set_level(controlled_id(speaker).into(), level)
            }
            None => volume.apply_to(listener.player()),
        }
    }

    /// Moves the sound to this device.
    pub fn take_sound(&mut self) {
        if let Some(speaker) = &mut self.speaker {
            let own = speaker.id().to_owned();
            let others_keep_playing = false;
            speaker.send(&own, others_keep_playing);
        }
    }

    /// Stops the listener, reports the last plays, and leaves the list of speakers unless this
    /// speaker moves to another room.
    pub async fn stop(self, listener: Listener) -> PlayerStatus {
        self.remember();

        let plays = OptionFuture::from(self.plays.map(|plays| plays.finish(&listener)));
        let positions =
            OptionFuture::from(self.positions.map(|positions| positions.finish(&listener)));
        let is_moving = self.moves_to.borrow().is_some();
        let detach = match self.speaker {
            Some(speaker) if !is_moving => Some(speaker.detach()),
            staying_listed => {
                drop(staying_listed);
                None
            }
        };
        let reports = join(join(plays, positions), OptionFuture::from(detach));
        let shutdown = timeout(SHUTDOWN_TIMEOUT, join(reports, self.memory.close()));

        let (confirmed, status) = join(shutdown, listener.stop()).await;
        if confirmed.is_err() {
            tracing::warn!("no node has confirmed the end of this listening");
        }
        status
    }
}

/// The id of the speaker that the volume keys control. A silent device is a remote control for the
/// one that plays.
fn controlled_id(speaker: &Speaker) -> &str {
    match speaker.others().next() {
        Some(other) if !speaker.sounds() => other.id.as_str(),
        _ => speaker.id(),
    }
}
