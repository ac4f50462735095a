//! What the owner of a room can set. Each setting has a stable name, and values in words.

use super::Role;
use crate::fade;
use crate::limits::COUNTED_ENTRIES_MAX;

/// Who may enter a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Its members, and anybody who follows an invite.
    Private,
    /// Also anybody who knows its code.
    Open,
    /// Like `Open`, and `jam rooms` shows the code.
    Listed,
}

/// A setting that is on or off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Switch {
    /// Guests add songs.
    GuestsAdd,
    /// Guests add songs right after the current one.
    GuestsAddNext,
    /// Guests skip the songs of others.
    GuestsSkip,
    /// Guests pause and play.
    GuestsPause,
    /// Guests move within the current song.
    GuestsSeek,
    /// Guests move songs within the queue.
    GuestsMove,
    /// Guests remove the waiting songs of others.
    GuestsRemove,
    /// Listeners vote to skip.
    ListenersVote,
    /// People take turns in the queue.
    FairTurns,
    /// The room does not expire.
    Personal,
}

/// All settings of a room. By default, anybody who knows the code has full control of the music.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// Who may enter.
    pub access: Access,
    /// The role of somebody who enters by the code, and is not a member.
    pub visitors: Role,
    /// The lowest role that may invite.
    pub invite: Role,
    /// How many songs a guest may have waiting, or `None` for any number.
    pub waiting: Option<u16>,
    switches: [bool; Switch::ALL.len()],
    crossfade: Option<u8>,
    admits: bool,
    guests_upload: bool,
}

/// One setting with a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// [`Settings::access`]
    Access(Access),
    /// [`Settings::visitors`]
    Visitors(Role),
    /// [`Settings::invite`]
    Invite(Role),
    /// [`Settings::waiting`]
    Waiting(Option<u16>),
    /// [`Settings::is_on`]
    Switch(Switch, bool),
    /// [`Settings::crossfade`]
    Crossfade(Option<u8>),
    /// [`Settings::admits`]
    Admit(bool),
    /// [`Settings::guests_upload`]
    GuestsUpload(bool),
}

/// The reason why a name and a value are not a valid setting.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidSetting {
    /// No setting has this name.
    #[error("there is no such setting; `jam room` lists them")]
    Name,
    /// This setting has no such value.
    #[error("the setting {} takes {}", .0.name(), .0.values())]
    Value(Setting),
}

impl Default for Settings {
    fn default() -> Self {
        let switches =
            Switch::ALL.map(|switch| matches!(switch, Switch::GuestsAdd | Switch::ListenersVote));
        Self {
            access: Access::Open,
            visitors: Role::Dj,
            invite: Role::Dj,
            waiting: None,
            switches,
            crossfade: None,
            admits: true,
            guests_upload: true,
        }
    }
}

impl Settings {
    /// Whether a switch is on.
    pub fn is_on(&self, switch: Switch) -> bool {
        self.switches[switch as usize]
    }

    /// For how many seconds songs fade into each other, or `None` if they do not.
    pub fn crossfade(&self) -> Option<u8> {
        self.crossfade
    }

    /// Whether links and invitations let new people in.
    pub fn admits(&self) -> bool {
        self.admits
    }

    /// Whether guests may queue files that they have uploaded.
    pub fn guests_upload(&self) -> bool {
        self.guests_upload
    }

    /// These settings, with one of them changed.
    pub fn with(mut self, setting: Setting) -> Self {
        match setting {
            Setting::Access(access) => self.access = access,
            Setting::Visitors(role) => self.visitors = role,
            Setting::Invite(role) => self.invite = role,
            Setting::Waiting(limit) => self.waiting = limit,
            Setting::Switch(switch, is_on) => self.switches[switch as usize] = is_on,
            Setting::Crossfade(secs) => self.crossfade = secs,
            Setting::Admit(is_on) => self.admits = is_on,
            Setting::GuestsUpload(is_on) => self.guests_upload = is_on,
        }
        self
    }

    /// Each setting with its value.
    pub fn each(self) -> impl Iterator<Item = Setting> {
        let Self { access, visitors, invite, waiting, .. } = self;
        [
            Setting::Access(access),
            Setting::Visitors(visitors),
            Setting::Invite(invite),
            Setting::Waiting(waiting),
        ]
        .into_iter()
        .chain(Switch::ALL.map(|switch| Setting::Switch(switch, self.is_on(switch))))
        .chain([Setting::Crossfade(self.crossfade)])
        .chain([Setting::Admit(self.admits), Setting::GuestsUpload(self.guests_upload)])
    }

    /// Whether an edit of the queue has to count each person's songs.
    pub fn counts_songs(&self) -> bool {
        self.waiting.is_some() || self.is_on(Switch::FairTurns)
    }
}

impl Setting {
    /// Parses a setting from its name and its value.
    pub fn parse(name: &str, value: &str) -> Result<Self, InvalidSetting> {
        let default = Settings::default()
            .each()
            .find(|setting| setting.name() == name)
            .ok_or(InvalidSetting::Name)?;

        // A value is valid if one of the setting's possible values is written that way.
        let find_among = |candidates: &[Self]| {
            candidates.iter().copied().find(|setting| setting.value() == value)
        };
        let parsed = match default {
            Self::Access(_) => {
                find_among(&[Access::Private, Access::Open, Access::Listed].map(Self::Access))
            }
            Self::Visitors(_) => find_among(&Role::INVITED.map(Self::Visitors)),
            Self::Invite(_) => find_among(&Role::ALL.map(Self::Invite)),
            Self::Waiting(_) => {
                // Anything but a valid limit becomes `None`, which matches only the word `any`.
                let is_limit =
                    |limit: &u16| (1..=COUNTED_ENTRIES_MAX).contains(&usize::from(*limit));
                find_among(&[Self::Waiting(value.parse().ok().filter(is_limit))])
            }
            Self::Switch(switch, _) => {
                find_among(&[true, false].map(|is_on| Self::Switch(switch, is_on)))
            }
            Self::Admit(_) => find_among(&[true, false].map(Self::Admit)),
            Self::GuestsUpload(_) => find_among(&[true, false].map(Self::GuestsUpload)),
            Self::Crossfade(_) if value == "0" => Some(Self::Crossfade(None)),
            Self::Crossfade(_) => {
                let is_length = |secs: &u8| (1..=fade::SECS_MAX).contains(secs);
                find_among(&[Self::Crossfade(value.parse().ok().filter(is_length))])
            }
        };
        parsed.ok_or(InvalidSetting::Value(default))
    }

    /// Its stable name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Access(_) => "access",
            Self::Visitors(_) => "visitors",
            Self::Invite(_) => "invite",
            Self::Waiting(_) => "waiting",
            Self::Switch(switch, _) => switch.name(),
            Self::Crossfade(_) => "crossfade",
            Self::Admit(_) => "admit",
            Self::GuestsUpload(_) => "guests-upload",
        }
    }

    /// Its value, as a word.
    pub fn value(self) -> String {
        let word = match self {
            Self::Access(Access::Private) => "private",
            Self::Access(Access::Open) => "open",
            Self::Access(Access::Listed) => "listed",
            Self::Visitors(role) | Self::Invite(role) => role.as_str(),
            Self::Waiting(Some(limit)) => return limit.to_string(),
            Self::Waiting(None) => "any",
            Self::Switch(_, true) | Self::Admit(true) | Self::GuestsUpload(true) => "on",
            Self::Switch(_, false) | Self::Admit(false) | Self::GuestsUpload(false) => "off",
            Self::Crossfade(None) => "off",
            Self::Crossfade(Some(secs)) => return secs.to_string(),
        };
        word.to_owned()
    }

    /// Describes the values that this setting accepts, for an error message.
    fn values(self) -> String {
        match self {
            Self::Access(_) => "private, open or listed".to_owned(),
            Self::Visitors(_) => "listener, guest or dj".to_owned(),
            Self::Invite(_) => "listener, guest, dj or owner".to_owned(),
            Self::Waiting(_) => format!("a number from 1 to {COUNTED_ENTRIES_MAX}, or any"),
            Self::Switch(..) | Self::Admit(_) | Self::GuestsUpload(_) => "on or off".to_owned(),
            Self::Crossfade(_) => {
                format!("a number of seconds from 1 to {}, or off", fade::SECS_MAX)
            }
        }
    }
}

impl Switch {
    /// All switches, in the order of their declaration.
    pub const ALL: [Self; 10] = [
        Self::GuestsAdd,
        Self::GuestsAddNext,
        Self::GuestsSkip,
        Self::GuestsPause,
        Self::GuestsSeek,
        Self::GuestsMove,
        Self::GuestsRemove,
        Self::ListenersVote,
        Self::FairTurns,
        Self::Personal,
    ];

    /// Its stable name.
    pub fn name(self) -> &'static str {
        match self {
            Self::GuestsAdd => "guests-add",
            Self::GuestsAddNext => "guests-add-next",
            Self::GuestsSkip => "guests-skip",
            Self::GuestsPause => "guests-pause",
            Self::GuestsSeek => "guests-seek",
            Self::GuestsMove => "guests-move",
            Self::GuestsRemove => "guests-remove",
            Self::ListenersVote => "listeners-vote",
            Self::FairTurns => "fair-turns",
            Self::Personal => "personal",
        }
    }
}
