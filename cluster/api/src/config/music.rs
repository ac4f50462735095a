//! The flags of the music folders that a node indexes.

use std::ffi::{OsStr, OsString};
use std::time::Duration;

use clap::Args;
use clap::builder::{OsStringValueParser, TypedValueParser};
use jam_features::library::sources::MusicFolder;
use jam_files::names;
use jam_proto::ids::check_text;
use jam_proto::library::{ITEMS_MAX, SOURCES_MAX};
use jam_world::system;
use tokio::sync::watch;

use super::subsonic::{Server, SubsonicFlags};
use super::values::time_span;

/// The maximum length of a source's name. It leaves space for `@` and a number.
const NAME_BYTES_MAX: usize = 64;
/// The default of `--scan-every`.
const SCAN_EVERY: Duration = Duration::from_secs(3600);
const HEADING: &str = "Library options";

#[derive(Clone, Debug, Args)]
pub(super) struct MusicFlags {
    /// A folder of music to index for the library; it is only read. NAME defaults to the folder's
    /// name. Repeatable
    #[arg(long, value_name = "[NAME=]DIR", help_heading = HEADING)]
    #[arg(value_parser = OsStringValueParser::new().try_map(parse))]
    music: Vec<MusicFolder>,
    #[command(flatten)]
    servers: SubsonicFlags,
    /// How often sources are scanned for changes that the system did not report, as on a network
    /// share
    #[arg(long, value_name = "1d|1h|30m", default_value = "1h", value_parser = time_span, help_heading = HEADING)]
    scan_every: Duration,
    /// Scans add no more songs once the library has this many; each takes memory on every node
    #[arg(long, value_name = "N", default_value_t = ITEMS_MAX as u32, help_heading = HEADING)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=ITEMS_MAX as i64))]
    index_max: u32,
}

/// The folders that the process which started a node adds while it runs. No service gets this,
/// so nothing that arrives over the network can make a node read a new path.
#[derive(Clone, Debug)]
pub struct AddedMusic {
    pub folders: watch::Sender<Vec<MusicFolder>>,
    scan_every: Duration,
    items_max: usize,
}

impl Default for AddedMusic {
    fn default() -> Self {
        Self {
            folders: watch::Sender::new(Vec::new()),
            scan_every: SCAN_EVERY,
            items_max: ITEMS_MAX,
        }
    }
}

impl AddedMusic {
    /// Adds all of these values of `--music`, or none. It accepts only what the next start would
    /// accept together with the sources that were `given` to this one.
    pub fn add(&self, given: &[MusicFolder], values: Vec<OsString>) -> Result<(), String> {
        let mut added = self.folders.borrow().clone();
        for value in values {
            let folder = MusicFolder {
                scan_every: self.scan_every,
                items_max: self.items_max,
                ..parse(value)?
            };
            let is_repeat =
                added.iter().any(|old| old.name == folder.name && old.path == folder.path);
            if !is_repeat {
                added.push(folder);
            }
        }

        let (servers, folders): (Vec<_>, Vec<_>) =
            given.iter().chain(&added).cloned().partition(|source| source.server.is_some());
        check_folders(&folders)?;
        let is_taken = |name: &str| servers.iter().any(|server| server.name == name);
        if let Some(folder) = added.iter().find(|folder| is_taken(&folder.name)) {
            return Err(format!(
                "two sources are named '{}'; write NAME=DIR with another name",
                folder.name
            ));
        }

        self.folders.send_replace(added);
        Ok(())
    }
}

impl MusicFlags {
    /// An empty list, whose folders will be scanned as these flags say.
    pub fn for_added(&self) -> AddedMusic {
        AddedMusic {
            scan_every: self.scan_every,
            items_max: self.index_max as usize,
            ..AddedMusic::default()
        }
    }

    /// Validates the flags, and returns all sources: the folders, and then the servers. It does not
    /// touch the folders, because a hung mount must not hold up the start.
    pub fn check(mut self) -> Result<Vec<MusicFolder>, String> {
        check_folders(&self.music)?;

        for Server { name, account } in self.servers.check()? {
            let has_chosen_name = name.is_some() || !account.is_loopback();
            let name = name.map_or_else(|| default_name(OsStr::new(account.host())), str::to_owned);
            check_name(&name)?;
            if self.music.iter().any(|other| other.name == name) {
                return Err(format!(
                    "two sources are named '{name}'; write --subsonic NAME=URL with another name"
                ));
            }

            self.music.push(MusicFolder {
                name,
                has_chosen_name,
                server: Some(account),
                ..MusicFolder::default()
            });
        }

        for source in &mut self.music {
            source.scan_every = self.scan_every;
            source.items_max = self.index_max as usize;
        }
        Ok(self.music)
    }
}

/// Refuses folders that are too many, overlap, or have the same name.
fn check_folders(folders: &[MusicFolder]) -> Result<(), String> {
    if folders.len() > SOURCES_MAX {
        return Err(format!("a cluster may have {SOURCES_MAX} music folders; use fewer"));
    }

    for (index, one) in folders.iter().enumerate() {
        for other in &folders[..index] {
            let both =
                format!("the music folders {} and {}", other.path.display(), one.path.display());
            if one.path.starts_with(&other.path) || other.path.starts_with(&one.path) {
                return Err(format!("{both} overlap; give only the outer folder"));
            }
            if one.name == other.name {
                return Err(format!(
                    "{both} are both named '{}'; write NAME=DIR with different names",
                    one.name
                ));
            }
        }
    }
    Ok(())
}

/// A music folder with the default values of the flags.
pub(super) fn folder(name: &str, path: std::path::PathBuf) -> MusicFolder {
    MusicFolder {
        name: name.to_owned(),
        has_chosen_name: true,
        path,
        server: None,
        scan_every: SCAN_EVERY,
        items_max: ITEMS_MAX,
    }
}

/// Parses `[NAME=]DIR`. A `=` after a `/` is part of the path.
fn parse(value: OsString) -> Result<MusicFolder, String> {
    let bytes = value.as_encoded_bytes();
    let first_delimiter =
        bytes.iter().position(|&byte| byte == b'=' || std::path::is_separator(byte.into()));
    let (given_name, path) = match first_delimiter {
        Some(at) if bytes[at] == b'=' => (Some(&bytes[..at]), &bytes[at + 1..]),
        _ => (None, bytes),
    };

    let path = std::path::absolute(system::os_str(path));
    let path = path.map_err(|_| "write the path of a folder, or NAME=DIR")?;
    let name = match given_name {
        Some(name) => String::from_utf8_lossy(name).into_owned(),
        None => default_name(path.file_name().unwrap_or_default()),
    };
    check_name(&name)?;

    Ok(MusicFolder { name, has_chosen_name: given_name.is_some(), path, ..MusicFolder::default() })
}

fn check_name(name: &str) -> Result<(), String> {
    check_text("the name of a source", NAME_BYTES_MAX, name).map_err(|error| error.to_string())?;
    if name.contains('@') {
        return Err("the name of a source can't contain '@'".to_owned());
    }
    Ok(())
}

/// Derives a valid source name from the name of a folder or a host.
fn default_name(folder: &OsStr) -> String {
    let mut name = names::display(folder).replace('@', "_");
    while name.len() > NAME_BYTES_MAX {
        name.pop();
    }
    if name.trim().is_empty() { "Music".to_owned() } else { name }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn folders_are_added_all_or_none_and_only_once() {
        let given = [folder("Music", "/ann/Music".into())];
        let added = AddedMusic::default();
        let add = |values: &[&str]| added.add(&given, values.iter().map(OsString::from).collect());

        for refused in ["/ann/Music/Jazz", "/ann", "/usb/Music", "a@b=/usb/Tapes"] {
            assert!(add(&["/nas/Live", refused]).is_err(), "{refused}");
        }
        assert!(added.folders.borrow().is_empty());

        assert_eq!(add(&["/nas/Live"]), Ok(()));
        assert_eq!(add(&["/nas/Live", "stick=/usb/Music"]), Ok(()));
        let names: Vec<_> = added.folders.borrow().iter().map(|it| it.name.clone()).collect();
        assert_eq!(names, ["Live", "stick"]);
    }
}
