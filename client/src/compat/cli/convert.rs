//! Converts the released commands into those that `jam` runs. Later flags get their defaults.

use jam_commands::people::{
    accounts, ban, devices, invites, kick, login, logout, me, passwd, role, unban, whoami,
};
use jam_commands::playback::{back, pause, play, repeat, seek, skip, toggle, vote};
use jam_commands::queue::{self, add, clear, export, move_row, note, remove, shuffle};
use jam_commands::rooms::{close, create, rename, settings, use_room};
use jam_commands::shell::{completions, man};
use jam_commands::speakers::{join, outputs};
use jam_hosting::cluster::args::{self as cluster, ClusterArgs};
use jam_hosting::cluster::backup::args as backup;
use jam_listener::options::player_args::PlayerArgs;

use super::args::{AddArgs, JoinArgs, MoveArgs, PlayArgs, QueueArgs, RepeatArgs};
use super::cluster::{BackupArgs, BackupVerb, ClusterVerb};
use super::people::{DevicesVerb, InvitesVerb, PeopleVerb, PersonVerb};
use super::rules::RuleVerb;
use super::verb::Verb;
use crate::commands::JamCommand;

impl Verb {
    /// Whether the command makes a lasting change when it succeeds. Such a command must not be run
    /// again just to see its result.
    pub fn changes_something(&self) -> bool {
        self.to_command().args().changes_something()
    }

    pub(super) fn to_command(&self) -> JamCommand {
        use JamCommand as To;
        match self {
            Self::Create { name } => To::Create(create::CreateArgs { name: name.clone() }),
            Self::Use(room) => To::Use(use_room::UseArgs { room: room.clone() }),
            Self::Rename { room, name } => {
                To::Rename(rename::RenameArgs { room: room.clone(), name: name.clone() })
            }
            Self::Rooms(args) => To::Rooms(args.clone()),
            Self::Status(args) => To::Status(args.clone()),

            Self::Add(args) => To::Add(args.clone().into_current()),
            Self::Play(args) => To::Play(args.clone().into_current()),
            Self::Pause(room) => To::Pause(pause::PauseArgs { room: room.clone() }),
            Self::Toggle(room) => To::Toggle(toggle::ToggleArgs { room: room.clone() }),
            Self::Seek { room, position } => {
                To::Seek(seek::SeekArgs { room: room.clone(), position: *position })
            }
            Self::Skip { room, entry } => {
                To::Skip(skip::SkipArgs { room: room.clone(), entry: *entry })
            }
            Self::Back(room) => To::Back(back::BackArgs { room: room.clone() }),
            Self::Queue(args) => To::Queue(args.clone().into_current()),
            Self::Remove { words } => {
                To::Remove(remove::RemoveArgs { words: words.clone(), group: false })
            }
            Self::Move(args) => To::Move(args.clone().into_current()),
            Self::Clear(room) => To::Clear(clear::ClearArgs { room: room.clone(), undo: false }),
            Self::Shuffle(room) => {
                To::Shuffle(shuffle::ShuffleArgs { room: room.clone(), off: false, mode: None })
            }
            Self::Repeat(args) => To::Repeat(args.clone().into_current()),

            Self::History(args) => To::History(args.clone()),
            Self::Export(room) => To::Export(export::ExportArgs { room: room.clone() }),
            Self::Wait(args) => To::Wait(args.clone()),
            Self::Join(args) => To::Join(args.clone().into_current()),
            Self::Outputs { host } => To::Outputs(outputs::OutputsArgs { host: host.clone() }),
            Self::Calibrate(args) => To::Calibrate(args.clone()),

            Self::Rule(verb) => verb.to_command(),
            Self::Person(verb) => verb.to_command(),
            Self::Cluster(verb) => To::Cluster(ClusterArgs { verb: verb.clone().into_current() }),
            Self::Completions { shell } => {
                To::Completions(completions::CompletionsArgs { shell: *shell })
            }
            Self::Man { command } => To::Man(man::ManArgs { command: command.clone() }),
        }
    }
}

impl AddArgs {
    fn into_current(self) -> add::AddArgs {
        let Self { words, next, dry_run } = self;
        add::AddArgs { words, next, dry_run, yt_dlp: false, flags: Default::default() }
    }
}

impl PlayArgs {
    fn into_current(self) -> play::PlayArgs {
        play::PlayArgs { sources: Default::default(), words: self.words, flags: Default::default() }
    }
}

impl QueueArgs {
    fn into_current(self) -> queue::list::QueueArgs {
        queue::list::QueueArgs { look: self.look, format: self.format, all: false }
    }
}

impl MoveArgs {
    fn into_current(self) -> move_row::MoveArgs {
        move_row::MoveArgs {
            sources: Default::default(),
            room: self.room,
            entry: self.entry.to_string(),
            before: self.before.map(|entry| entry.to_string()),
            after: self.after.map(|entry| entry.to_string()),
            to_end: self.to_end,
            next: false,
        }
    }
}

impl RepeatArgs {
    fn into_current(self) -> repeat::RepeatArgs {
        repeat::RepeatArgs { room: self.room, what: Some(self.what) }
    }
}

impl JoinArgs {
    fn into_current(self) -> join::JoinArgs {
        let player = PlayerArgs {
            headless: self.headless,
            plain: self.plain,
            theme: self.theme,
            notify: self.notify,
            no_media_keys: self.no_media_keys,
            stay: self.stay,
            volume: self.volume,
            quality: self.quality,
            no_normalize: self.no_normalize,
            output: self.output,
            host: self.host,
            trim_ms: self.trim_ms,
            trace: self.trace,
            cache_mb: self.cache_mb,
            choices: Default::default(),
        };
        join::JoinArgs {
            sources: Default::default(),
            room: self.room,
            player,
            channel: Default::default(),
        }
    }
}

impl RuleVerb {
    fn to_command(&self) -> JamCommand {
        use JamCommand as To;
        match self {
            Self::Vote { room, entry } => {
                To::Vote(vote::VoteArgs { room: room.clone(), entry: *entry, undo: false })
            }
            Self::Note { words } => To::Note(note::NoteArgs { words: words.clone() }),
            Self::Room { words } => To::Room(settings::RoomSettingsArgs { words: words.clone() }),
            Self::Role { words } => To::Role(role::RoleArgs { words: words.clone() }),
            Self::Kick(member) => {
                To::Kick(kick::KickArgs { member: member.clone(), requests: Default::default() })
            }
            Self::Ban(member) => {
                To::Ban(ban::BanArgs { member: member.clone(), requests: Default::default() })
            }
            Self::Unban(member) => To::Unban(unban::UnbanArgs { member: member.clone() }),
            Self::Close { room } => To::Close(close::CloseArgs { room: room.clone() }),
        }
    }
}

impl PersonVerb {
    fn to_command(&self) -> JamCommand {
        use JamCommand as To;
        match self {
            Self::Invite(args) => To::Invite(args.clone()),
            Self::Invites { verb } => To::Invites(invites::InvitesArgs {
                verb: verb.as_ref().map(InvitesVerb::to_current),
            }),
            Self::Register(args) => To::Register(args.clone()),

            Self::Login { name, device } => To::Login(login::LoginArgs {
                name: name.clone(),
                device: device.clone(),
                code: false,
            }),
            Self::Logout { everywhere } => {
                To::Logout(logout::LogoutArgs { everywhere: *everywhere })
            }
            Self::Whoami => To::Whoami(whoami::WhoamiArgs),
            Self::Passwd { reset, device } => {
                To::Passwd(passwd::PasswdArgs { reset: reset.clone(), device: device.clone() })
            }

            Self::Devices { verb } => To::Devices(devices::DevicesArgs {
                verb: verb.as_ref().map(DevicesVerb::to_current),
            }),
            Self::Me(verb) => To::Me(me::MeArgs { verb: verb.clone() }),
            Self::People { verb } => {
                To::People(accounts::PeopleArgs { verb: verb.as_ref().map(PeopleVerb::to_current) })
            }
        }
    }
}

impl InvitesVerb {
    fn to_current(&self) -> invites::InvitesVerb {
        let Self::Withdraw { invite } = self;
        invites::InvitesVerb::Withdraw { invite: invite.clone() }
    }
}

impl DevicesVerb {
    fn to_current(&self) -> devices::DevicesVerb {
        let Self::Forget { device } = self;
        devices::DevicesVerb::Forget { device: device.clone() }
    }
}

impl PeopleVerb {
    fn to_current(&self) -> accounts::PeopleVerb {
        use accounts::PeopleVerb as To;
        match *self {
            Self::Invite { operator, lifetime, uses } => To::Invite { operator, lifetime, uses },
            Self::Reset { ref name } => To::Reset { name: name.clone() },
            Self::Forget { ref name, unverified, yes } => {
                To::Forget { name: name.clone(), unverified, yes }
            }
        }
    }
}

impl ClusterVerb {
    fn into_current(self) -> cluster::ClusterVerb {
        use cluster::ClusterVerb as To;
        match self {
            Self::Status => To::Status,
            Self::Members => To::Members,
            Self::Check => To::Check,
            Self::Transfer { to } => To::Transfer { to },
            Self::Drain { node, undo } => To::Drain { node, undo },
            Self::Add { node } => To::Add { node },
            Self::Promote { node } => To::Promote { node },
            Self::Move { node, address } => To::Move { node, address },
            Self::Replace { node } => To::Replace { node },
            Self::FeatureLevel { verb } => To::FeatureLevel { verb },
            Self::Raise { force } => To::Raise { force },
            Self::Songs { lost } => To::Songs { lost },
            Self::Snapshot => To::Snapshot,
            Self::Recover { data, yes } => To::Recover { data, yes },
            Self::Certs(args) => To::Certs(args),
            Self::Remove { node, force } => To::Remove { node: node.to_string(), force },
            Self::Backup(args) => To::Backup(args.into_current()),
            Self::Restore { backup, data } => To::Restore { backup, data, identity: None },
        }
    }
}

impl BackupArgs {
    fn into_current(self) -> backup::BackupArgs {
        let verb = self.verb.map(|BackupVerb::Check { backup }| backup::BackupVerb::Check {
            backup,
            identity: None,
        });
        backup::BackupArgs { to: self.to, songs: self.songs, encrypt_to: None, verb }
    }
}
