//! The speaker picker: the user's running players, and what each key asks of the selected one.

use jam_listener::listener::speaker::Speaker;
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
    /// Where the sound is, while it is not here.
    pub elsewhere: Option<String>,
    /// Keys that were pressed on a speaker.
    asked: Vec<(Action, String)>,
    /// The speaker that the user was told is in use. Choosing it again takes it over.
    warned: Option<String>,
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
                self.asked
                    .extend(self.rows.get(self.cursor.at()).map(|row| (action, row.id.clone())));
            }
            _ => return false,
        }
        action != Action::Choose
    }

    /// Selects this device, so that the key that opens the picker and Enter bring the sound here.
    pub fn select_own(&mut self) {
        self.select(self.own.clone());
    }

    /// Passes the keys on, and takes the device's list. The cursor stays on its speaker.
    pub fn exchange(&mut self, device: &mut Device) {
        let whereabouts = device.whereabouts();
        for (action, id) in std::mem::take(&mut self.asked) {
            self.pass_on(device, action, id);
        }
        let Some(speaker) = &device.speaker else { return };
        let selected = self.rows.get(self.cursor.at()).map(|row| row.id.clone());
        self.rows = speakers::rows(speaker.list());
        self.house.clone_from(&speaker.list().house);
        self.own = speaker.id().to_owned();
        for row in &mut self.rows {
            let (percent, is_muted) = speaker.level(&row.id);
            (row.volume, row.muted) = (percent.into(), is_muted);
        }
        self.elsewhere = (!speaker.sounds() && !speaker.is_taking()).then_some(whereabouts);
        self.select(selected.unwrap_or_default());
    }

    fn pass_on(&mut self, device: &mut Device, action: Action, id: String) {
        let take_over = self.warned.take().as_ref() == Some(&id);
        let busy = self.house.iter().find(|it| it.id == id && it.is_busy && !take_over);
        if let Some(busy) = busy.filter(|_| matches!(action, Action::Choose | Action::Add)) {
            let why =
                format!("{} is using {}; choose it again to take it over", busy.user, busy.name);
            device.refuse(&text::clean(&why));
            self.warned = Some(id);
        } else if let Some(speaker) = &mut device.speaker {
            carry_out(speaker, action, id, take_over);
        }
    }

    fn select(&mut self, id: String) {
        let found = self.rows.iter().position(|row| row.id == id);
        self.cursor.go_to(found.unwrap_or(0), self.rows.len());
    }
}

fn carry_out(speaker: &mut Speaker, action: Action, id: String, take_over: bool) {
    let (percent, is_muted) = speaker.level(&id);
    let mut volume = Volume { percent, is_muted };
    match action {
        Action::Louder => volume.raise(),
        Action::Softer => volume.lower(),
        Action::Mute => volume.toggle_mute(),
        Action::Remove => return speaker.stop(&id),
        _ => return speaker.send_or_take_over(&id, action == Action::Add, take_over),
    }
    speaker.set_level(id, (volume.percent, volume.is_muted));
}
