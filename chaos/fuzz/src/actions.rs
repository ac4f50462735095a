//! Log operations over few users, rooms and songs, so that enough are valid to reach deep states.

mod home;
mod library;

use arbitrary::Arbitrary;
use jam_proto::command::{Command, RoomCommand};
use jam_proto::crossfade;
use jam_proto::event::Repeat;
use jam_proto::ids::{EntryId, RoomCode, SessionId, TrackId};
use jam_proto::level::{self, FeatureLevel};
use jam_proto::rules::{MemberChange, Role, Setting, Switch};
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{
    Caller, ClockEpoch, ForgetTrack, LibraryChange, LogEntry, OpenSession, PauseUnheard,
    RaiseLevel, RegisterTrack, ReplaceNode,
};
use jam_proto::wire::v1::Track;

use self::home::HomeAction;
use self::library::LibraryAction;

const SONGS: u8 = 5;

/// One entry of the log, or time that passes.
#[derive(Arbitrary, Clone, Debug)]
pub enum Action {
    /// Lets this many milliseconds pass.
    Wait(u32),
    /// Sets the leader's time to any value, in flicks.
    Jump(i64),
    /// Opens a session.
    Open { user: u8 },
    /// A command: its session's next, the same one again, or one with an old number.
    Command { user: u8, number: Number, room: u8, choice: CommandKind },
    /// Registers a song with a length in frames.
    Register { song: u8, frames: u32, rate: u32 },
    /// Forgets a song.
    Forget { song: u8 },
    /// A new leader starts a clock epoch.
    Epoch { bump: bool, floor: Option<i64>, bound_ns: i64, drift_ppb: i64 },
    /// Pauses a room because nobody listens.
    Pause { room: u8, back: u8 },
    /// Gives a node id to a replacement node.
    Replace { node_id: u64, holder: u64 },
    /// The feature level rises to the highest.
    Raise,
    /// A change of the library, by a user or by a node.
    Library { user: Option<u8>, action: LibraryAction },
    /// A change of a room's live sound or of its schedule, by a user or by a node.
    Home { user: Option<u8>, room: u8, action: HomeAction },
}

/// Which number a command has.
#[derive(Arbitrary, Clone, Copy, Debug)]
pub enum Number {
    Next,
    Same,
    Any(u64),
}

/// A command. Entries are counted from 0.
#[derive(Arbitrary, Clone, Debug)]
pub enum CommandKind {
    Create(String),
    Enqueue { song: u8, next: bool },
    Remove(u8),
    Move { entry: u8, before: Option<u8> },
    Clear,
    Play(Option<u8>),
    Pause(Option<u8>),
    Seek { entry: u8, millis: u32 },
    Skip(u8),
    Back(Option<u8>),
    Rename(String),
    Jump(u8),
    Shuffle(u64),
    Repeat(u8),
    Vote { entry: u8, present: u32 },
    Note { entry: u8, text: String },
    Switch(u8, bool),
    Member { user: u8, change: u8 },
    Close,
    Crossfade(u8),
    Admit(bool),
    GuestsUpload(bool),
}

/// Turns actions into log entries.
#[derive(Default)]
pub struct Log {
    now: i64,
    epoch: u64,
    term: u64,
    numbers: [u64; 4],
}

impl Log {
    /// The leader's time, in flicks.
    pub fn now(&self) -> i64 {
        self.now
    }

    /// The log entry of an action, or `None` if only time passed. `revision` gives the revision of
    /// a room by its number.
    pub fn entry(
        &mut self,
        action: &Action,
        revision: impl Fn(&RoomCode) -> u64,
    ) -> Option<LogEntry> {
        let op = match *action {
            Action::Wait(millis) => {
                self.now = self.now.saturating_add(Flicks::from_millis(millis.into()).0);
                return None;
            }
            Action::Jump(to) => {
                self.now = to;
                return None;
            }
            Action::Open { user } => {
                let (session, user) = (session(user).to_wire(), format!("user {}", user % 4));
                Op::OpenSession(OpenSession { session, user, ..Default::default() })
            }
            Action::Command { user, number, room, ref choice } => {
                let last = &mut self.numbers[usize::from(user % 4)];
                let number = match number {
                    Number::Next => {
                        *last = last.saturating_add(1);
                        *last
                    }
                    Number::Same => *last,
                    Number::Any(number) => number,
                };
                let (session, room, command) = (session(user), self::room(room), command(choice));
                Op::Command(RoomCommand { session, number, room, command }.to_wire())
            }
            Action::Register { song, frames, rate } => {
                let track = Track {
                    id: self::song(song).to_wire(),
                    frames: frames.into(),
                    sample_rate: rate,
                    title: format!("song {song}"),
                    ..Track::default()
                };
                Op::RegisterTrack(RegisterTrack { track: Some(track), ..Default::default() })
            }
            Action::Forget { song } => Op::ForgetTrack(ForgetTrack {
                track: self::song(song).to_wire(),
                unused_before: self.now,
            }),
            Action::Epoch { bump, floor, bound_ns, drift_ppb } => {
                self.epoch = self.epoch.saturating_add(bump.into());
                self.term += 1;
                Op::ClockEpoch(ClockEpoch {
                    epoch: self.epoch,
                    term: self.term,
                    node: 1,
                    floor: floor.unwrap_or(self.now),
                    error_bound_ns: bound_ns,
                    drift_bound_ppb: drift_ppb,
                    since: self.now,
                    stopped_at: None,
                })
            }
            Action::Pause { room, back } => {
                let room = self::room(room);
                let revision = revision(&room).wrapping_sub(u64::from(back % 2));
                Op::PauseUnheard(PauseUnheard { room: room.as_str().to_owned(), revision })
            }
            Action::Replace { node_id, holder } => {
                Op::ReplaceNode(ReplaceNode { node: node_id, holder })
            }
            Action::Raise => Op::RaiseLevel(RaiseLevel { level: FeatureLevel::CURRENT.0 }),
            Action::Library { user, ref action } => {
                let kind = Some(action.kind());
                Op::Library(Box::new(LibraryChange { caller: user.map(caller), kind }))
            }
            Action::Home { user, room, action } => {
                let kind = Some(action.kind(&self::room(room), self.now));
                Op::Library(Box::new(LibraryChange { caller: user.map(caller), kind }))
            }
        };
        let lead = Flicks::from_millis(400).0;
        Some(LogEntry {
            proposed_stamp: self.now,
            proposed_effective: self.now.saturating_add(lead),
            level: level::needed(&op).0,
            op: Some(op),
        })
    }
}

fn caller(user: u8) -> Caller {
    Caller { user: format!("user {}", user % 4), ..Default::default() }
}

fn session(user: u8) -> SessionId {
    SessionId([user % 4; 16])
}

fn room(room: u8) -> RoomCode {
    RoomCode::from_random(u64::from(room % 3))
}

fn song(song: u8) -> TrackId {
    TrackId([song % SONGS; 32])
}

fn entry(entry: u8) -> EntryId {
    EntryId(u64::from(entry) + 1)
}

/// Turns the fuzzer's choice into a room command.
fn command(choice: &CommandKind) -> Command {
    match *choice {
        CommandKind::Create(ref name) => Command::Create { name: name.clone() },
        CommandKind::Enqueue { song, next } => {
            Command::Enqueue { track: self::song(song), next, title: String::new() }
        }
        CommandKind::Remove(removed) => Command::Remove { entry: entry(removed) },
        CommandKind::Move { entry: moved, before } => {
            Command::Move { entry: entry(moved), before: before.map(entry) }
        }
        CommandKind::Clear => Command::Clear,
        CommandKind::Play(current) => Command::Play { entry: current.map(entry) },
        CommandKind::Pause(current) => Command::Pause { entry: current.map(entry) },
        CommandKind::Seek { entry: current, millis } => {
            let position = Flicks::from_millis(millis.into());
            Command::Seek { entry: entry(current), position }
        }
        CommandKind::Skip(current) => Command::Skip { entry: entry(current) },
        CommandKind::Back(current) => Command::Back { entry: current.map(entry) },
        CommandKind::Rename(ref name) => Command::Rename { name: name.clone() },
        CommandKind::Jump(to) => Command::Jump { entry: entry(to) },
        CommandKind::Shuffle(seed) => Command::Shuffle { seed },
        CommandKind::Repeat(choice) => {
            let repeat = [Repeat::Off, Repeat::All, Repeat::One][usize::from(choice % 3)];
            Command::Repeat { repeat }
        }
        CommandKind::Vote { entry: current, present } => {
            Command::Vote { entry: entry(current), present }
        }
        CommandKind::Note { entry: noted, ref text } => {
            Command::Note { entry: entry(noted), text: text.clone() }
        }
        CommandKind::Switch(which, is_on) => {
            let switch = Switch::ALL[usize::from(which) % Switch::ALL.len()];
            Command::Configure(Setting::Switch(switch, is_on))
        }
        CommandKind::Member { user, change } => {
            let others = [MemberChange::Kick, MemberChange::Ban, MemberChange::Unban];
            let changes = [&Role::ALL.map(MemberChange::Role)[..], &others].concat();
            let person = format!("user {}", user % 4).as_str().into();
            Command::Member { person, change: changes[usize::from(change) % changes.len()] }
        }
        CommandKind::Close => Command::Close,
        CommandKind::Crossfade(choice) => {
            let secs = choice % (crossfade::SECS_MAX + 1);
            Command::Configure(Setting::Crossfade((secs > 0).then_some(secs)))
        }
        CommandKind::Admit(is_on) => Command::Configure(Setting::Admit(is_on)),
        CommandKind::GuestsUpload(is_on) => Command::Configure(Setting::GuestsUpload(is_on)),
    }
}
