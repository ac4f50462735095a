//! The music folders of the hosts that run on this machine.

use std::ffi::{OsStr, OsString};
use std::fs;
use std::path::{Component, Path, PathBuf};

use jam_listener::options::{Options, hosts};
use jam_world::system;
use serde::Deserialize;

/// In the data folder of a host. Also marks that as created by `jam host`.
pub const STATE: &str = "host.json";

/// Those of all running hosts.
pub(crate) struct MusicFolders(Vec<MusicFolder>);

/// `[NAME=]DIR`, as `jamd --music` takes it.
#[derive(Clone)]
pub struct MusicFolder {
    pub name: Option<OsString>,
    pub path: PathBuf,
}

/// The part of a host's state that other commands read.
#[derive(Deserialize)]
struct Saved {
    music: Vec<OsString>,
}

impl MusicFolders {
    pub fn find(options: &Options) -> Self {
        let logins = options.state_dir().map(|folder| hosts::logins(&folder)).unwrap_or_default();
        // A state that can't be read is for its host to report.
        let files = logins.iter().filter_map(|login| fs::read(login.with_file_name(STATE)).ok());
        let states = files.filter_map(|bytes| serde_json::from_slice::<Saved>(&bytes).ok());
        Self(states.flat_map(|state| state.music).map(|word| MusicFolder::split(&word)).collect())
    }

    /// The name of the source that a file or a folder is in.
    pub fn source_of(&self, path: &Path) -> Option<String> {
        let path = system::real_path(path).ok()?;
        let folder = self.0.iter().find(|folder| path.starts_with(&folder.path))?;
        Some(folder.source_name().to_string_lossy().into_owned())
    }

    /// The files that have this path within their music folder.
    pub fn files_at(&self, path: &Path) -> Vec<PathBuf> {
        let is_relative = path.components().all(|part| matches!(part, Component::Normal(_)));
        let files = self.0.iter().map(|folder| folder.path.join(path));
        files.filter(|file| is_relative && file.is_file()).collect()
    }
}

impl MusicFolder {
    /// A `=` after a `/` is part of the path.
    pub fn split(word: &OsStr) -> Self {
        let bytes = word.as_encoded_bytes();
        let at = bytes
            .iter()
            .position(|&byte| byte == b'=' || std::path::is_separator(byte.into()))
            .filter(|at| bytes[*at] == b'=');
        Self {
            name: at.map(|at| system::os_str(&bytes[..at]).to_owned()),
            path: system::os_str(&bytes[at.map_or(0, |at| at + 1)..]).into(),
        }
    }

    pub fn source_name(&self) -> OsString {
        self.name.as_deref().or(self.path.file_name()).unwrap_or_default().to_owned()
    }
}
