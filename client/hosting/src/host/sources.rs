//! The folders and the server on the command line. Once the node has accepted them, they replace
//! those of the last run, or extend them with `--add`.

use std::collections::BTreeSet;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use jam_commands::common::hosted::folders::MusicFolder;
use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_world::system;

use super::args::HostArgs;
use super::folder::{Folder, SUBSONIC_PASSWORD, State};
use super::subsonic::{self, ServerLogin};

/// The maximum length of a generated name. With a number appended, it stays within the node's limit
/// of 64.
const NAME_BYTES_MAX: usize = 56;
/// As many links as Linux follows in one path.
const LINKS_MAX: u32 = 40;

/// The sources of music for one run. The default value keeps those of the last run.
#[derive(Default)]
pub(super) struct Sources {
    music: Vec<MusicFolder>,
    server: Option<ServerLogin>,
    /// Nothing of the last run is kept.
    replaces: bool,
}

impl Sources {
    /// Validates the folders, and asks for the server's login.
    pub fn ask(args: &HostArgs, earlier: &State) -> Result<Self, Failure> {
        let used = used_folders(earlier);
        let music = args.folders.iter().map(|word| {
            let folder = parse_folder(word)?;
            Ok(MusicFolder { path: validate_or_await(&folder.path, &used)?, ..folder })
        });
        let music = music.collect::<Result<Vec<_>, Failure>>()?;

        let server = subsonic::ask(args)?;
        let replaces = !args.add && (!music.is_empty() || server.is_some());
        Ok(Self { music, server, replaces })
    }

    /// No source at all, whatever the last run had.
    pub fn none() -> Self {
        Self { replaces: true, ..Self::default() }
    }

    /// The folders of another `jam host --add`, from its [`Self::folders`].
    pub fn adding(folders: &[OsString]) -> Self {
        Self {
            music: folders.iter().map(|word| MusicFolder::split(word)).collect(),
            ..Self::default()
        }
    }

    /// The folders on the command line, as `[NAME=]DIR` with absolute paths.
    pub fn folders(&self) -> Vec<OsString> {
        self.music.iter().cloned().map(word).collect()
    }

    /// The values of `jamd --music` that a node with the `running` ones lacks. Fails if one of
    /// those would be renamed or replaced.
    pub fn additions(&self, running: &[OsString]) -> Result<Vec<OsString>, Failure> {
        let mut wanted = self.named(running);
        if let Some(replaced) = running.iter().find(|word| !wanted.contains(word)) {
            let path = text::path(&MusicFolder::split(replaced).path);
            return Err(Failure::Usage(format!(
                "this would rename or replace the music folder {path}; quit `jam host` first, and then run this command"
            )));
        }

        wanted.retain(|word| !running.contains(word));
        Ok(wanted)
    }

    /// The flags of jamd for these sources.
    pub fn flags(&self, folder: &Folder) -> Result<Vec<OsString>, Failure> {
        let state = folder.state();
        let music = self.named(&state.music);
        let server = match &self.server {
            None if self.replaces => None,
            None => state.subsonic.zip(Some(SUBSONIC_PASSWORD)),
            Some(ServerLogin { server, password }) => {
                folder.write(subsonic::PENDING_PASSWORD, password)?;
                Some((server.clone(), subsonic::PENDING_PASSWORD))
            }
        };

        let mut flags: Vec<_> = music.iter().map(|word| pair("--music", word)).collect();
        if let Some((server, password_file)) = server {
            flags.push(pair("--subsonic", server.url));
            flags.extend(server.user.map(|user| pair("--subsonic-user", user)));
            flags.push(pair("--subsonic-password-file", folder.path.join(password_file)));
        }
        Ok(flags)
    }

    pub fn save(&self, folder: &Folder) -> Result<(), Failure> {
        if self.replaces || self.server.is_some() {
            subsonic::save(folder, self.server.clone())?;
        }
        folder.update(|state| {
            let mut used = used_folders(state);
            used.extend(self.music.iter().map(|music| music.path.clone()));
            state.used_folders = used.into_iter().map(PathBuf::into_os_string).collect();
            state.music = self.named(&state.music);
        })?;
        subsonic::discard_pending(folder)
    }

    /// The folders of the last run that stay, even if their drive is not connected. A folder on the
    /// command line replaces those within it.
    fn kept(&self, last_run: &[OsString]) -> Vec<MusicFolder> {
        let mut kept: Vec<_> = last_run.iter().map(|word| MusicFolder::split(word)).collect();
        kept.retain(|old| {
            !self.replaces && !self.music.iter().any(|new| old.path.starts_with(&new.path))
        });
        kept
    }

    /// All folders in the form that `jamd --music` takes, with distinct names. Folders that stay
    /// keep their names. Names on the command line take precedence over those of the last run.
    fn named(&self, last_run: &[OsString]) -> Vec<OsString> {
        let earlier = |path: &Path| {
            last_run.iter().map(|word| MusicFolder::split(word)).find(|folder| folder.path == path)
        };

        let mut folders = self.music.clone();
        let mut taken: Vec<_> = folders.iter().filter_map(|folder| folder.name.clone()).collect();
        let kept = self.kept(last_run);
        taken.extend(kept.iter().map(MusicFolder::source_name));

        let mut unnamed: Vec<_> =
            folders.iter_mut().filter(|folder| folder.name.is_none()).collect();
        unnamed.sort_by_key(|folder| earlier(&folder.path).is_none());
        for folder in unnamed {
            folder.name = earlier(&folder.path).and_then(|before| before.name);
            if taken.contains(&folder.source_name()) {
                folder.name = free_name(&folder.path, &taken);
            }
            taken.push(folder.source_name());
        }

        kept.into_iter().chain(folders).map(word).collect()
    }
}

/// Parses `[NAME=]DIR` from the command line. A path that exists may contain `=`.
pub(super) fn parse_folder(word: &Path) -> Result<MusicFolder, Failure> {
    let folder = if word.exists() {
        MusicFolder { name: None, path: word.to_owned() }
    } else {
        MusicFolder::split(word.as_os_str())
    };
    let path = jam_cli::expanded(folder.path).map_err(Failure::Usage)?;
    Ok(MusicFolder { name: folder.name, path })
}

fn word(folder: MusicFolder) -> OsString {
    match folder.name {
        Some(name) => pair(name, folder.path),
        None => folder.path.into_os_string(),
    }
}

/// A source name that is not `taken`, such as `usb-Music` for `/media/usb/Music`.
fn free_name(path: &Path, taken: &[OsString]) -> Option<OsString> {
    let names = [path.parent().and_then(Path::file_name), path.file_name()];
    let names: Vec<_> = names.into_iter().flatten().map(OsStr::to_string_lossy).collect();
    let mut name = text::clean(&names.join("-")).replace(['@', '='], "_");
    while name.len() > NAME_BYTES_MAX {
        name.pop();
    }

    let numbered = (2..taken.len() + 2).map(|number| format!("{name}-{number}"));
    let mut candidates = std::iter::once(name.clone()).chain(numbered).map(OsString::from);
    candidates.find(|candidate| !taken.contains(candidate))
}

fn pair(name: impl AsRef<OsStr>, value: impl AsRef<OsStr>) -> OsString {
    [name.as_ref(), value.as_ref()].join(OsStr::new("="))
}

/// The music folders of all runs. A state from an earlier release lists only those of the last run.
fn used_folders(state: &State) -> BTreeSet<PathBuf> {
    let last_run = state.music.iter().map(|word| MusicFolder::split(word).path);
    state.used_folders.iter().map(PathBuf::from).chain(last_run).collect()
}

/// As [`validate`], but accepts an unavailable folder that was `used` before. That is not a typing
/// mistake: its drive is not connected, and the node waits for it.
fn validate_or_await(folder: &Path, used: &BTreeSet<PathBuf>) -> Result<PathBuf, Failure> {
    validate(folder).or_else(|failure| {
        let absolute = std::path::absolute(folder).ok();
        let path = absolute.and_then(|path| resolve_absent(&path, LINKS_MAX));
        path.filter(|path| used.contains(path) && !path.is_file()).ok_or(failure)
    })
}

/// Resolves the links in an absolute path whose last components need not exist. A link may lead to
/// a drive that is not connected.
fn resolve_absent(path: &Path, links_left: u32) -> Option<PathBuf> {
    if let Ok(real) = system::real_path(path) {
        return Some(real);
    }

    // On Windows, the drive itself may be absent.
    let Some(parent) = path.parent() else { return Some(path.to_owned()) };
    let parent = resolve_absent(parent, links_left)?;
    let path = parent.join(path.file_name()?);
    match fs::read_link(&path) {
        Ok(target) => resolve_absent(&parent.join(target), links_left.checked_sub(1)?),
        Err(_) => Some(path),
    }
}

/// Returns the absolute path of a music folder.
pub(super) fn validate(folder: &Path) -> Result<PathBuf, Failure> {
    let name = text::clean(&folder.to_string_lossy());
    let unreadable = |error| Failure::local(format!("can't read the music folder {name}"), error);
    let problem = match fs::read_dir(folder).map(|mut entries| entries.next().is_some()) {
        Ok(true) => return system::real_path(folder).map_err(unreadable),
        Ok(false) => "is empty; put songs into it, mount its drive, or name another folder",
        Err(error) => match error.kind() {
            ErrorKind::NotFound => "does not exist; check the path, or mount its drive",
            // Windows reports a file as an invalid name.
            kind if kind == ErrorKind::NotADirectory || folder.is_file() => {
                "is a file; name the folder that holds your songs"
            }
            _ => return Err(unreadable(error)),
        },
    };
    Err(Failure::refused(ErrorCode::Local, format!("the music folder {name} {problem}")))
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn named(last_run: &[&str], typed: &[&str], replaces: bool) -> Vec<OsString> {
        let music = typed.iter().map(|word| MusicFolder::split(OsStr::new(word))).collect();
        let last_run: Vec<_> = last_run.iter().map(OsString::from).collect();
        Sources { music, server: None, replaces }.named(&last_run)
    }

    #[test]
    fn an_added_folder_leaves_the_others_and_their_names() {
        let last_run = ["/ann/Music", "live=/ann/Tapes"];
        assert_eq!(named(&last_run, &[], false), last_run);
        let added = named(&last_run, &["/usb/Music"], false);
        assert_eq!(added, ["/ann/Music", "live=/ann/Tapes", "usb-Music=/usb/Music"]);
        assert_eq!(named(&last_run, &["/usb/Music"], true), ["/usb/Music"]);
    }

    #[test]
    fn only_a_folder_that_was_used_before_may_be_away() -> std::io::Result<()> {
        let temporary = tempfile::tempdir()?;
        let home = temporary.path().canonicalize()?;
        for empty in ["nas", "new"] {
            fs::create_dir(home.join(empty))?;
        }
        for (link, target) in [("Music", "usb/Music"), ("drive", "usb"), ("loop", "loop")] {
            std::os::unix::fs::symlink(target, home.join(link))?;
        }

        let state = State {
            music: vec![pair("live", home.join("nas"))],
            used_folders: vec![home.join("usb/Music").into()],
            ..State::default()
        };

        let accepted = |typed| validate_or_await(&home.join(typed), &used_folders(&state)).ok();
        assert_eq!(accepted("nas"), Some(home.join("nas")));
        for typed in ["usb/Music", "usb/Music/", "Music", "drive/Music", "new/../usb/Music"] {
            assert_eq!(accepted(typed), Some(home.join("usb/Music")), "{typed}");
        }
        for typed in ["usb/Musik", "usb", "new", "loop"] {
            assert_eq!(accepted(typed), None, "{typed}");
        }
        Ok(())
    }

    #[test]
    fn no_folder_is_added_twice() {
        let last_run = ["/ann/Music", "live=/ann/Tapes"];
        assert_eq!(named(&last_run, &["/ann/Tapes"], false), last_run);
        assert_eq!(named(&last_run, &["old=/ann/Tapes"], false), ["/ann/Music", "old=/ann/Tapes"]);
        assert_eq!(named(&last_run, &["/ann"], false), ["/ann"]);
    }
}
