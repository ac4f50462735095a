//! The music folder of a real run, which all nodes share.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::scenario::Scenario;
use crate::promises::library::SOURCE_OFFLINE;
use crate::workload::collector::{Mount, MusicFile};

/// The path of the music folder, if the scenario has one.
pub(super) fn path(scenario: &Scenario, dir: &Path) -> Option<PathBuf> {
    scenario.wants.iter().any(|wanted| wanted == SOURCE_OFFLINE).then(|| dir.join("music"))
}

/// A callback with which the workload sets the content of the folder.
pub(super) fn mount(folder: PathBuf) -> Mount {
    Box::new(move |files| set_content(&folder, files).expect("the run's folder is writable"))
}

/// Adds and removes files until the folder holds exactly these.
fn set_content(folder: &Path, files: &[MusicFile]) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if !files.iter().any(|file| path.ends_with(&file.name)) {
            fs::remove_file(path)?;
        }
    }

    // A half-written file would have no title yet, and the checker knows songs by their titles.
    let unfinished = folder.with_extension("part");
    for file in files.iter().filter(|file| !folder.join(&file.name).exists()) {
        fs::write(&unfinished, &file.bytes)?;
        fs::rename(&unfinished, folder.join(&file.name))?;
    }
    Ok(())
}
