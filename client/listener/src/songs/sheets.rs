//! Cue sheets on this machine, and the files that they describe.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use jam_files::{cue, lists};

use super::locate::{locate, names_in};

/// The files of a sheet, each with its path here.
pub(super) fn read(path: &Path) -> io::Result<Vec<(PathBuf, cue::File)>> {
    let sheet = cue::parse(&lists::read_text(File::open(path)?)?).map_err(io::Error::other)?;
    let folder = path.parent().unwrap_or(Path::new(""));
    let name = path.file_name().unwrap_or_default();

    let written: Vec<&str> = sheet.files.iter().map(|file| file.name.as_str()).collect();
    let located = locate(folder, &written);
    let siblings = names_in(folder);
    let files = located.into_iter().zip(sheet.files).map(|(path, file)| {
        let renamed = if path.is_file() { None } else { file.find(name, &siblings) };
        (renamed.map_or(path, |name| folder.join(name)), file)
    });
    Ok(files.collect())
}

/// Whether a sheet splits any of its files into tracks.
pub(super) fn has_image(files: &[(PathBuf, cue::File)]) -> bool {
    files.iter().any(|(_, file)| file.is_image())
}
