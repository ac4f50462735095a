//! Damages the saved clock of a node that is down.

use std::fs;
use std::path::Path;

use anyhow::Context;

use crate::harness::clock_file::{Harm, is_clock_file};
use crate::history::seed::Stream;

/// Damages all copies of the saved clock in a node's data folder.
pub fn harm_clock(data: &Path, harm: Harm, draws: &mut Stream) -> anyhow::Result<()> {
    let listed = fs::read_dir(data).with_context(|| format!("can't list {}", data.display()))?;
    let mut files = Vec::new();
    for entry in listed {
        files.push(entry?.path());
    }
    files.retain(|file| is_clock_file(file));
    files.sort();

    for file in files {
        let failure = || format!("can't damage {}", file.display());
        if harm == Harm::Lost {
            fs::remove_file(&file).with_context(failure)?;
        } else {
            let bytes = fs::read(&file).with_context(failure)?;
            fs::write(&file, harm.done_to(&bytes, draws)).with_context(failure)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_clock_files_are_harmed() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let names = ["clock.json", "clock.synced.json", "identity.json"];
        let contents = || names.map(|name| fs::read(folder.path().join(name)).unwrap_or_default());
        for name in names {
            fs::write(folder.path().join(name), b"abc")?;
        }

        let mut draws = Stream::new(1, "clock file");
        harm_clock(folder.path(), Harm::Flipped, &mut draws)?;
        assert_eq!(contents().map(|bytes| bytes == b"abc"), [false, false, true]);
        harm_clock(folder.path(), Harm::Lost, &mut draws)?;
        assert_eq!(contents().map(|bytes| bytes.len()), [0, 0, 3]);
        Ok(())
    }
}
