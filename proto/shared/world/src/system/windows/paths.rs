//! The spelling of paths, and the user's folders.

use std::ffi::OsStr;
use std::io;
use std::os::windows::ffi::OsStrExt;
use std::path::{Component, Path, PathBuf, Prefix};

use known_folders::{KnownFolder, get_known_folder_path};

/// The variables that may hold the user's name.
pub const USER_VARIABLES: &[&str] = &["USERNAME"];
/// The variable that holds the home folder.
pub const HOME_VARIABLE: &str = "USERPROFILE";

/// Reverses [`OsStr::as_encoded_bytes`], up to the first byte that is not UTF-8.
pub fn os_str(bytes: &[u8]) -> &OsStr {
    OsStr::new(bytes.utf8_chunks().next().map_or("", |chunk| chunk.valid()))
}

/// As [`std::fs::canonicalize`], without `\\?\` where that is not needed.
pub fn real_path(path: &Path) -> io::Result<PathBuf> {
    dunce::canonicalize(path)
}

/// The local path that the path of a `file:` URL means: `/C:/Music` is `C:/Music`.
pub fn from_url_path(path: &str) -> &str {
    match path.as_bytes() {
        [b'/', drive, b':', ..] if drive.is_ascii_alphabetic() => &path[1..],
        _ => path,
    }
}

/// The executable file of a program, if the folder has it.
pub fn program_in(folder: &Path, name: &str) -> Option<PathBuf> {
    Some(folder.join(name).with_extension("exe")).filter(|path| path.is_file())
}

/// `.local/state` becomes `%LOCALAPPDATA%\jam\state`. Logins and nodes belong to one machine, so
/// nothing roams.
pub(crate) fn default_jam_folder(below_home: &str) -> Option<PathBuf> {
    let name = below_home.rsplit(['/', '.']).next()?;
    Some(get_known_folder_path(KnownFolder::LocalAppData)?.join("jam").join(name))
}

/// The user's music folder.
pub fn music_folder() -> Option<PathBuf> {
    get_known_folder_path(KnownFolder::Music)
}

/// The name of the network file system that holds `path`, or its nearest existing ancestor. A
/// mapped drive resolves to its share.
pub fn network_file_system(path: &Path) -> Option<&'static str> {
    let absolute = std::path::absolute(path).ok()?;
    let found = absolute.ancestors().find_map(|ancestor| ancestor.canonicalize().ok())?;
    let Component::Prefix(prefix) = found.components().next()? else { return None };
    matches!(prefix.kind(), Prefix::VerbatimUNC(..)).then_some("SMB")
}

/// UTF-16 with a final NUL.
pub(super) fn wide(text: impl AsRef<OsStr>) -> io::Result<Vec<u16>> {
    if text.as_ref().as_encoded_bytes().contains(&0) {
        return Err(io::ErrorKind::InvalidFilename.into());
    }
    Ok(text.as_ref().encode_wide().chain([0]).collect())
}

/// The same for a name in an existing folder, with the `\\?\` that lifts the limit of 260
/// characters.
pub(super) fn wide_path(path: &Path) -> io::Result<Vec<u16>> {
    let path = std::path::absolute(path)?;
    let verbatim = || Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?));
    wide(verbatim().unwrap_or(path))
}
