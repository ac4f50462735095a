//! The spelling of paths, and the user's folders.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use crate::system::path_in;

/// The variables that may hold the user's name.
pub const USER_VARIABLES: &[&str] = &["USER", "LOGNAME"];
/// The variable that holds the home folder.
pub const HOME_VARIABLE: &str = "HOME";

/// Reverses [`OsStr::as_encoded_bytes`]. Where names are Unicode, the result ends before the first
/// byte that is not UTF-8.
pub fn os_str(bytes: &[u8]) -> &OsStr {
    OsStr::from_bytes(bytes)
}

/// As [`fs::canonicalize`], spelled as people and other programs expect it.
pub fn real_path(path: &Path) -> io::Result<PathBuf> {
    fs::canonicalize(path)
}

/// The local path that the path of a `file:` URL means.
pub fn from_url_path(path: &str) -> &str {
    path
}

/// The executable file of a program, if the folder has it.
pub fn program_in(folder: &Path, name: &str) -> Option<PathBuf> {
    const ANY_EXECUTE_BIT: u32 = 0o111;

    let path = folder.join(name);
    let file = path.metadata().ok()?;
    let is_executable = file.is_file() && file.permissions().mode() & ANY_EXECUTE_BIT != 0;
    is_executable.then_some(path)
}

pub(crate) fn default_jam_folder(below_home: &str) -> Option<PathBuf> {
    Some(path_in(HOME_VARIABLE)?.join(below_home).join("jam"))
}

/// The user's music folder. It may not exist.
pub fn music_folder() -> Option<PathBuf> {
    let home = path_in(HOME_VARIABLE)?;
    let config = path_in("XDG_CONFIG_HOME").unwrap_or_else(|| home.join(".config"));
    // Without this file, the default folder applies.
    let user_dirs = fs::read_to_string(config.join("user-dirs.dirs")).unwrap_or_default();
    music_folder_in(&user_dirs, &home)
}

/// `user_dirs` has the format of user-dirs.dirs(5), where the home folder itself means "none".
fn music_folder_in(user_dirs: &str, home: &Path) -> Option<PathBuf> {
    let mut lines = user_dirs.lines().rev();
    let value =
        lines.find_map(|line| line.trim().strip_prefix("XDG_MUSIC_DIR=\"")?.strip_suffix('"'));
    let value = value.unwrap_or("$HOME/Music").replace('\\', "");
    let folder = home.join(Path::new(&value).strip_prefix("$HOME").unwrap_or(Path::new(&value)));
    (folder != home).then_some(folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_desktop_names_the_music_folder() {
        for (user_dirs, folder) in [
            ("", Some("/home/ann/Music")),
            ("# XDG_MUSIC_DIR=\"/old\"", Some("/home/ann/Music")),
            ("XDG_MUSIC_DIR=\"$HOME/Música\"\n", Some("/home/ann/Música")),
            ("XDG_MUSIC_DIR=\"/mnt/Ke\\$ha\"", Some("/mnt/Ke$ha")),
            ("XDG_MUSIC_DIR=\"$HOME/\"", None),
        ] {
            let found = music_folder_in(user_dirs, Path::new("/home/ann"));
            assert_eq!(found, folder.map(PathBuf::from), "{user_dirs}");
        }
    }
}
