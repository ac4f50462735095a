//! The speaker picker: the user's running players, and the keys that control the selected one.

use jam_listener::listener::speaker::{Level, Speaker};
use jam_listener::print::{speakers, text};
use jam_proto::wire::v1 as wire;

use super::action::Action;
use super::cursor::Cursor;
use crate::device::Device;
use crate::volume::Volume;

/// The speakers as the screen shows them. There are none without an account.
#[derive(Default)]
pub(super) struct Speakers {
    pub rows: Vec<wire::Speaker>,
    pub house: Vec<wire::HouseSpeaker>,
    /// The id of this device.
    pub own: String,
    pub cursor: Cursor,
    /// Describes which devices play the room, while this one does not.
    pub elsewhere: Option<String>,
    pending: Vec<PendingAction>,
    /// The speaker that the user was warned is in use. Choosing it again takes it over.
    warned: Option<String>,
}

/// A key press on a speaker that has not been passed to the device yet.
struct PendingAction {
    action: Action,
    speaker_id: String,
}

impl Speakers {
    /// Takes a key while the picker is open. Returns whether it stays open.
    pub fn press(&mut self, action: Action) -> bool {
        match action {
            Action::Go(motion) => self.cursor.go(motion, self.rows.len()),
            Action::Choose
            | Action::Add
            | Action::Remove
            | Action::Louder
            | Action::Softer
            | Action::Mute => {
                if let Some(row) = self.rows.get(self.cursor.at()) {
                    self.pending.push(PendingAction { action, speaker_id: row.id.clone() });
                }
            }
            _ => return false,
        }
        action != Action::Choose
    }

    /// Selects this device, so that the key that opens the picker and Enter bring the sound here.
    pub fn select_own(&mut self) {
        self.select(self.own.clone());
    }

    /// Passes the pending key presses to the device, and takes its list of speakers. The cursor
    /// stays on its speaker.
    pub fn exchange(&mut self, device: &mut Device) {
        let location = device.describe_location();
        for PendingAction { action, speaker_id } in std::mem::take(&mut self.pending) {
            self.pass_on(device, action, speaker_id);
        }

        let Some(speaker) = &device.speaker else { return };
        let selected = self.rows.get(self.cursor.at()).map(|row| row.id.clone());
        self.rows = speakers::rows(speaker.list());
        self.house.clone_from(&speaker.list().house);
        self.own = speaker.id().to_owned();
        for row in &mut self.rows {
            let Level { volume: percent, is_muted } = speaker.level(&row.id);
            row.volume = percent.into();
            row.muted = is_muted;
        }

        self.elsewhere = (!speaker.sounds() && !speaker.is_taking()).then_some(location);
        self.select(selected.unwrap_or_default());
    }

    /// Applies an action to a speaker. If somebody else is using it, the first attempt to play
    /// there only warns.
    fn pass_on(&mut self, device: &mut Device, action: Action, id: String) {
        let take_over = self.warned.take().as_ref() == Some(&id);
        let starts_playing = matches!(action, Action::Choose | Action::Add);
        let busy = self.house.iter().find(|speaker| speaker.id == id && speaker.is_busy);

        if starts_playing
            && !take_over
            && let Some(busy) = busy
        {
            let why =
                format!("{} is using {}; choose it again to take it over", busy.user, busy.name);
            device.refuse(&text::clean(&why));
            self.warned = Some(id);
        } else if let Some(speaker) = &mut device.speaker {
            apply_action(speaker, action, id, take_over);
        }
    }

    fn select(&mut self, id: String) {
        let found = self.rows.iter().position(|row| row.id == id);
        self.cursor.go_to(found.unwrap_or(0), self.rows.len());
    }
}

fn apply_action(speaker: &mut Speaker, action: Action, id: String, take_over: bool) {
    let Level { volume: percent, is_muted } = speaker.level(&id);
    let mut volume = Volume { percent, is_muted };
    match action {
        Action::Louder => volume.raise(),
        Action::Softer => volume.lower(),
        Action::Mute => volume.toggle_mute(),
        Action::Remove => return speaker.stop(&id),
        _ if take_over => return speaker.take_over(&id, action == Action::Add),
        _ => return speaker.send(&id, action == Action::Add),
    }
    speaker.set_level(id, Level { volume: volume.percent, is_muted: volume.is_muted });
}
