//! The data folder of `jam host`: its own state, the host's login, and the node's folder.

use std::cell::RefCell;
use std::ffi::OsString;
use std::fs::{self, DirBuilder, File, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_world::{World, replace_secret};
use serde::{Deserialize, Serialize};

use crate::cli::{HostArgs, Options, home_folder};
use crate::error::Failure;

/// Also marks the folder as created by `jam host`.
const STATE: &str = "host.json";
pub(super) const SUBSONIC_PASSWORD: &str = "subsonic-password";
/// What an unused folder may hold: it may be a mount point, or the first write may have been interrupted.
const LEFTOVERS: [&str; 2] = ["lost+found", "host.tmp"];

/// What one run leaves for the next. Random values are saved before they are used.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct State {
    pub music: Vec<OsString>,
    pub subsonic: Option<Server>,
    /// The mDNS name, without `.local`.
    pub name: String,
    /// The node joined another machine's cluster.
    pub is_joined: bool,
    /// The id of the host's account.
    #[serde(with = "hex")]
    pub person: Vec<u8>,
    pub room: String,
    /// The room is set up. From then on its settings are the owner's.
    pub is_room_ready: bool,
    /// The secret of the guests' link.
    #[serde(with = "hex")]
    pub invite: [u8; 16],
    /// Sources that were set to copy everything. An operator may have turned that off since.
    pub copied_sources: Vec<String>,
}

/// A Subsonic server, without its password.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Server {
    pub url: String,
    pub user: Option<String>,
}

impl State {
    /// Draws the code and the link of a new room.
    pub fn reset_room(&mut self) {
        self.room = RoomCode::from_random(rand::random()).to_string();
        (self.invite, self.is_room_ready) = (rand::random(), false);
    }
}

/// An open data folder, locked against a second `jam host`.
pub(super) struct Folder {
    pub path: PathBuf,
    state: RefCell<State>,
    _lock: File,
}

/// A machine can have a party of its own and also join a friend's, so these have different defaults.
pub(super) fn path(options: &Options, args: &HostArgs) -> Result<PathBuf, Failure> {
    let name = if args.join.is_some() { "joined" } else { "host" };
    let path = match (&args.data, &options.state_dir) {
        (Some(data), _) => data.clone(),
        (None, Some(state_dir)) => state_dir.join(name),
        (None, None) => home_folder("XDG_DATA_HOME", ".local/share", "--data")?.join(name),
    };
    std::path::absolute(&path).map_err(|error| unusable(&path, error))
}

impl Folder {
    pub fn open(path: &Path) -> Result<Self, Failure> {
        let failed = |error| unusable(path, error);
        DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(failed)?;
        let lock = File::open(path).map_err(failed)?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::Error(error) => failed(error),
            TryLockError::WouldBlock => Failure::refused(
                ErrorCode::Local,
                format!(
                    "`jam host` is already running with the data folder {}; `jam invite` prints a link, and a second party needs \
                     its own --data and --listen",
                    path.display()
                ),
            ),
        })?;
        let state = match fs::read(path.join(STATE)) {
            Ok(bytes) => serde_json::from_slice(&bytes).map_err(|error| {
                let file = path.join(STATE);
                let what =
                    format!("{} is damaged; restore it, or use another --data", file.display());
                Failure::local(what, error.into())
            })?,
            Err(error) if error.kind() == ErrorKind::NotFound => first_state(path)?,
            Err(error) => return Err(failed(error)),
        };
        let folder = Self { path: path.to_owned(), state: RefCell::new(state), _lock: lock };
        folder.update(|_| ())?;
        Ok(folder)
    }

    pub fn state(&self) -> State {
        self.state.borrow().clone()
    }

    /// Changes the state durably.
    pub fn update(&self, change: impl FnOnce(&mut State)) -> Result<(), Failure> {
        change(&mut self.state.borrow_mut());
        let text = serde_json::to_string(&self.state());
        self.write(STATE, &text.map_err(|error| unusable(&self.path, error.into()))?)
    }

    /// Replaces a file with one line that only this user can read.
    pub fn write(&self, name: &str, line: &str) -> Result<(), Failure> {
        let (disk, text) = (World::real().disk, format!("{line}\n"));
        replace_secret(disk.as_ref(), &self.path.join(name), text.as_bytes())
            .map_err(|error| unusable(&self.path, error))
    }

    pub fn login(&self) -> PathBuf {
        self.path.join("login.json")
    }

    /// The `--data` of the node.
    pub fn node(&self) -> PathBuf {
        self.path.join("node")
    }
}

fn first_state(path: &Path) -> Result<State, Failure> {
    let mut entries = fs::read_dir(path).map_err(|error| unusable(path, error))?.flatten();
    if entries.any(|entry| LEFTOVERS.iter().all(|name| entry.file_name() != *name)) {
        let why = format!(
            "{} holds files that `jam host` did not create; give --data a new or empty folder",
            path.display()
        );
        return Err(Failure::refused(ErrorCode::Local, why));
    }
    let mut state =
        State { name: format!("jam-{:04x}", rand::random::<u16>()), ..State::default() };
    state.reset_room();
    Ok(state)
}

pub(super) fn unusable(path: &Path, error: io::Error) -> Failure {
    Failure::local(format!("can't use the data folder {}", path.display()), error)
}
