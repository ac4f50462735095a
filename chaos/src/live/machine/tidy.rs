//! Cleans up after runs, whichever way they ended.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use rustix::process::geteuid;

use super::journal::{JournalLine, Leftover};
use super::process::Process;
use super::undo::{kill_marked, undo};

/// Kills the processes that carry a run's mark, and undoes the remaining changes in its journal,
/// newest first. The journal is removed once everything is undone. The run must have ended.
///
/// Returns one message for each step that was taken or failed.
pub fn tidy(journal: &Path) -> Vec<String> {
    let text = match fs::read_to_string(journal) {
        Ok(text) => text,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Vec::new(),
        Err(error) => return vec![format!("can't read {}: {error}", journal.display())],
    };

    let mark = journal.file_stem().unwrap_or_default().to_string_lossy();
    let mut results = kill_marked(&mark);
    for leftover in pending_changes(&text).values().rev() {
        results.push(undo(leftover, &mark));
    }

    let has_failed = results.iter().any(Result::is_err);
    let mut messages = Vec::new();
    for result in results {
        match result {
            Ok(Some(message)) => messages.push(message),
            Ok(None) => {}
            Err(error) => messages.push(format!("not undone: {error:#}")),
        }
    }

    if has_failed {
        messages.push(format!("{} stays, to try again", journal.display()));
    } else if let Err(error) = fs::remove_file(journal) {
        messages.push(format!("can't remove {}: {error}", journal.display()));
    }
    messages
}

/// Applies [`tidy`] to each of this user's journals in `folder` whose process is gone.
pub fn tidy_orphans(folder: &Path) -> Vec<String> {
    // The folder does not exist before the first run.
    let mut journals: Vec<_> = fs::read_dir(folder)
        .into_iter()
        .flatten()
        .filter_map(|entry| entry.ok().map(|entry| entry.path()))
        .filter(|path| path.extension().is_some_and(|extension| extension == "jsonl"))
        .filter(|path| is_orphan(path))
        .collect();
    journals.sort();

    let mut messages = Vec::new();
    for journal in &journals {
        messages.extend(tidy(journal));
    }
    messages
}

/// The changes that were recorded and not undone, by number. A truncated line is skipped: the run
/// ended while writing it, so its change was never begun.
fn pending_changes(text: &str) -> BTreeMap<u64, Leftover> {
    let mut pending = BTreeMap::new();
    for line in text.lines().filter_map(|line| serde_json::from_str(line).ok()) {
        match line {
            JournalLine::Left(number, leftover) => {
                pending.insert(number, leftover);
            }
            JournalLine::Undone(number) => {
                pending.remove(&number);
            }
        }
    }
    pending
}

/// Whether it is a journal of this user, and the process that it is named after is gone.
fn is_orphan(journal: &Path) -> bool {
    let name = journal.file_stem().and_then(|name| name.to_str()).unwrap_or_default();
    let mut parts = name.split('-').map(str::parse::<u64>);
    let (Some(Ok(pid)), Some(Ok(started_ticks))) = (parts.next(), parts.next()) else {
        return false;
    };

    // Another user's journal can't be trusted, because it could name any file or process.
    if !fs::metadata(journal).is_ok_and(|meta| meta.uid() == geteuid().as_raw()) {
        return false;
    }

    let process = u32::try_from(pid).ok().and_then(|pid| Process::of(pid).ok());
    !process.is_some_and(|process| process.started_ticks == started_ticks && process.is_there())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::super::journal::{Journal, MARK};
    use super::super::process::Victim;
    use super::*;

    #[test]
    fn changes_are_undone_once_and_in_reverse_order() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let journal = Journal::begin(&folder.path().join("active"))?;
        let nested = folder.path().join("nested");
        let file = folder.path().join("nested/file");
        let _nested = journal.note(Leftover::Folder(nested.clone()))?;
        fs::create_dir(&nested)?;
        let _file = journal.note(Leftover::File(file.clone()))?;
        fs::write(&file, "")?;
        let _never_done = journal.note(Leftover::File(folder.path().join("absent")))?;

        let messages = tidy(journal.path());
        let removed = |path: &Path| format!("removed {}", path.display());
        assert_eq!(messages, [removed(&file), removed(&nested)]);
        assert!(!journal.path().exists());
        assert_eq!(tidy(journal.path()), Vec::<String>::new());
        Ok(())
    }

    #[test]
    fn a_change_that_was_undone_is_not_undone_again() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let journal = Journal::begin(folder.path())?;
        let file = folder.path().join("file");
        let note = journal.note(Leftover::File(file.clone()))?;
        journal.undo(&note)?;
        fs::write(&file, "of somebody else by now")?;
        assert_eq!(tidy(journal.path()), Vec::<String>::new());
        assert!(file.exists());
        Ok(())
    }

    #[test]
    fn a_truncated_line_is_ignored() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let path = folder.path().join("1-2-0.jsonl");
        let whole =
            serde_json::to_string(&JournalLine::Left(1, Leftover::File(folder.path().join("a"))))?;
        fs::write(&path, format!("{whole}\n{}", &whole[..whole.len() / 2]))?;
        assert_eq!(pending_changes(&fs::read_to_string(&path)?).len(), 1);
        Ok(())
    }

    #[test]
    fn a_change_that_cannot_be_undone_stays_in_the_journal() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let journal = Journal::begin(&folder.path().join("active"))?;
        let full = folder.path().join("full");
        fs::create_dir(&full)?;
        fs::write(full.join("file"), "")?;
        let _full = journal.note(Leftover::Folder(full.clone()))?;

        let messages = tidy(journal.path());
        assert!(messages[0].starts_with("not undone: can't remove"), "{messages:?}");
        fs::remove_file(full.join("file"))?;
        assert_eq!(tidy(journal.path()), [format!("removed {}", full.display())]);
        Ok(())
    }

    #[test]
    fn processes_of_a_run_are_found_by_their_mark() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let journal = Journal::begin(folder.path())?;
        let sleep = |mark: &str| -> anyhow::Result<Victim> {
            Ok(Victim(Command::new("sleep").arg("600").env(MARK, mark).spawn()?))
        };
        let ours = sleep(journal.mark())?;
        let mut other = sleep("of another run")?;

        // The mark is visible only once the child has executed the new program.

        let program = format!("/proc/{}/comm", ours.0.id());
        crate::harness::cluster::wait_until("sleep to run", || {
            Ok((fs::read_to_string(&program)?.trim() == "sleep").then_some(()))
        })?;
        assert_eq!(tidy(journal.path()), [format!("killed process {}", ours.0.id())]);
        assert!(other.0.try_wait()?.is_none());
        Ok(())
    }

    #[test]
    fn journals_of_active_runs_are_left_alone() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let journal = Journal::begin(folder.path())?;
        let own = Process::own()?;
        // The same id, but another process.
        let orphan = folder.path().join(format!("{}-{}-0.jsonl", own.pid, own.started_ticks - 1));
        fs::copy(journal.path(), &orphan)?;
        tidy_orphans(folder.path());
        assert!(journal.path().exists() && !orphan.exists());
        Ok(())
    }
}
