//! Damages the files of a listener, or of a node that is down, by flipping a bit or truncating a
//! file.

use std::fmt;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use anyhow::Context;
use serde::{Deserialize, Serialize};

use crate::history::seed::Stream;

/// The kinds of file in a node's data folder or a listener's cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FileKind {
    /// Raft's journal, which holds what was acknowledged but is not in sled yet.
    Journal,
    /// Raft's vote, beside the database.
    Vote,
    /// sled's log: log entries, and the snapshot's chunks.
    Database,
    /// sled's own snapshot of its log, which makes it start faster.
    DatabaseSnapshot,
    /// A whole song.
    Song,
    /// A segment or a manifest in a listener's cache.
    Cached,
}

/// All kinds of file.
pub const KINDS: [FileKind; 6] = [
    FileKind::Journal,
    FileKind::Vote,
    FileKind::Database,
    FileKind::DatabaseSnapshot,
    FileKind::Song,
    FileKind::Cached,
];

/// How a file is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum How {
    /// A bit flips.
    Flip,
    /// The file is truncated.
    CutOff,
}

/// Describes the damage that was done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Damage {
    /// What kind of file it is.
    pub kind: FileKind,
    /// The file's path, relative to the data folder.
    pub file: PathBuf,
    /// The offset of the byte with the flipped bit, or the new length of a truncated file.
    pub offset: u64,
    /// The flipped bit of that byte, counted from 0. `None` if the file was truncated.
    pub bit: Option<u8>,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let file = self.file.display();
        let offset = self.offset;
        match self.bit {
            Some(bit) => write!(f, "{file}: bit {bit} of byte {offset} flipped"),
            None => write!(f, "{file}: cut off at byte {offset}"),
        }
    }
}

/// A file that could be damaged.
struct Candidate {
    file: PathBuf,
    /// Its length without trailing zeros, which is never 0.
    length: u64,
}

/// Durably damages one file of a kind in the data folder of a node that is down. Returns `None` if
/// no such file has any content.
pub fn rot(
    data: &Path,
    kind: FileKind,
    how: How,
    draws: &mut Stream,
) -> anyhow::Result<Option<Damage>> {
    let mut candidates = Vec::new();
    for file in files(data, Path::new("")).context("can't list the files to damage")? {
        if FileKind::of(&file) == Some(kind) {
            let length = used_bytes(&data.join(&file))
                .with_context(|| format!("can't read {}", file.display()))?;
            if length > 0 {
                candidates.push(Candidate { file, length });
            }
        }
    }

    let damage = choose(kind, how, &candidates, draws);
    if let Some(damage) = &damage {
        inflict(data, damage).with_context(|| format!("can't damage {}", damage.file.display()))?;
    }
    Ok(damage)
}

impl FileKind {
    /// Classifies a file by its path relative to the data folder.
    fn of(file: &Path) -> Option<Self> {
        let parts: Vec<&str> = file.iter().filter_map(|part| part.to_str()).collect();
        match parts.as_slice() {
            ["raft", name] if name.starts_with("journal.") => Some(Self::Journal),
            ["raft", "vote"] => Some(Self::Vote),
            ["raft", "sled", "db"] | ["raft", "sled", "blobs", _] => Some(Self::Database),
            ["raft", "sled", name] if name.starts_with("snap.") => Some(Self::DatabaseSnapshot),
            ["songs", _, _] => Some(Self::Song),
            ["songs", name] if !name.ends_with(".part") => Some(Self::Cached),
            _ => None,
        }
    }
}

/// Picks a file, and an offset within its content.
fn choose(
    kind: FileKind,
    how: How,
    candidates: &[Candidate],
    draws: &mut Stream,
) -> Option<Damage> {
    let index = draws.below(candidates.len() as u64) as usize;
    let Candidate { file, length } = candidates.get(index)?;
    let offset = draws.below(*length);
    let bit = (how == How::Flip).then(|| draws.below(8) as u8);
    Some(Damage { kind, file: file.clone(), offset, bit })
}

fn inflict(data: &Path, damage: &Damage) -> io::Result<()> {
    let file = File::options().read(true).write(true).open(data.join(&damage.file))?;
    match damage.bit {
        Some(bit) => {
            let mut byte = [0];
            file.read_exact_at(&mut byte, damage.offset)?;
            file.write_all_at(&[byte[0] ^ (1 << bit)], damage.offset)?;
        }
        None => file.set_len(damage.offset)?,
    }
    file.sync_all()
}

/// All files under `root/below`, sorted, as paths relative to `root`.
fn files(root: &Path, below: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(root.join(below))? {
        let entry = entry?;
        let path = below.join(entry.file_name());
        match entry.file_type()? {
            kind if kind.is_dir() => found.extend(files(root, &path)?),
            kind if kind.is_file() => found.push(path),
            _ => {}
        }
    }
    found.sort();
    Ok(found)
}

/// The length of a file without its trailing zeros. Journals and sled's log are longer than their
/// content.
fn used_bytes(path: &Path) -> io::Result<u64> {
    let bytes = fs::read(path)?;
    Ok(bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last as u64 + 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A data folder with a file of each kind. The journal is mostly empty.
    fn folder() -> anyhow::Result<tempfile::TempDir> {
        let folder = tempfile::tempdir()?;
        let data = folder.path();
        fs::create_dir_all(data.join("raft/sled/blobs"))?;
        fs::create_dir_all(data.join("songs/ab"))?;

        let mut journal = vec![7; 100];
        journal.resize(4096, 0);
        fs::write(data.join("raft/journal.0"), &journal)?;
        fs::write(data.join("raft/journal.1"), vec![0; 4096])?;

        for name in [
            "raft/vote",
            "raft/sled/db",
            "raft/sled/conf",
            "raft/sled/snap.00",
            "songs/ab/abcd",
            "songs/0123",
            "clock.json",
        ] {
            fs::write(data.join(name), vec![9; 50])?;
        }
        Ok(folder)
    }

    fn contents(data: &Path) -> io::Result<Vec<(PathBuf, Vec<u8>)>> {
        let files = files(data, Path::new(""))?;
        files.into_iter().map(|file| Ok((file.clone(), fs::read(data.join(&file))?))).collect()
    }

    #[test]
    fn exactly_the_reported_damage_is_done() -> anyhow::Result<()> {
        let mut draws = Stream::new(1, "rot");
        for (kind, how) in
            KINDS.into_iter().flat_map(|kind| [(kind, How::Flip), (kind, How::CutOff)])
        {
            let folder = folder()?;
            let before = contents(folder.path())?;
            let damage =
                rot(folder.path(), kind, how, &mut draws)?.context("there is such a file")?;
            assert_eq!(FileKind::of(&damage.file), Some(kind));

            for ((file, old), (_, new)) in before.iter().zip(contents(folder.path())?) {
                let mut expected = old.clone();
                if *file == damage.file {
                    match damage.bit {
                        Some(bit) => expected[damage.offset as usize] ^= 1 << bit,
                        None => expected.truncate(damage.offset as usize),
                    }
                    assert_ne!(*old, new, "{damage}");
                }
                assert_eq!(expected, new, "{damage}");
            }
        }
        Ok(())
    }

    #[test]
    fn a_journal_is_damaged_within_its_content() -> anyhow::Result<()> {
        for seed in 0..20 {
            let folder = folder()?;
            let mut draws = Stream::new(seed, "rot");
            let damage =
                rot(folder.path(), FileKind::Journal, How::Flip, &mut draws)?.context("one")?;
            assert_eq!(damage.file, Path::new("raft/journal.0"));
            assert!(damage.offset < 100, "{damage}");
        }
        Ok(())
    }

    #[test]
    fn the_same_seed_does_the_same_damage() -> anyhow::Result<()> {
        let damage = || -> anyhow::Result<_> {
            let folder = folder()?;
            rot(folder.path(), FileKind::Song, How::Flip, &mut Stream::new(3, "rot"))
        };
        assert_eq!(damage()?, damage()?);
        Ok(())
    }

    #[test]
    fn an_empty_folder_is_not_damaged() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let mut draws = Stream::new(1, "rot");
        assert_eq!(rot(folder.path(), FileKind::Song, How::Flip, &mut draws)?, None);
        Ok(())
    }
}
