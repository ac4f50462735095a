//! A temporary folder that is deleted even if a signal ends `jam`.

use std::io;
use std::path::Path;
use std::process::Child;

use tempfile::TempDir;

pub(super) struct Scratch {
    folder: TempDir,
    /// A shell that deletes the folder at the end of its standard input, which also comes if `jam`
    /// is killed. A signal handler would change how the rest of the process reacts to Ctrl-C.
    cleaner: Option<Child>,
}

impl Scratch {
    pub fn new() -> io::Result<Self> {
        let folder = tempfile::tempdir()?;
        // Without a shell, the folder is still deleted when this is dropped.
        let cleaner = start_cleaner(folder.path()).ok();
        Ok(Self { folder, cleaner })
    }

    pub fn path(&self) -> &Path {
        self.folder.path()
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        if let Some(cleaner) = &mut self.cleaner {
            // This closes the shell's standard input first. Its status does not matter.
            let _ = cleaner.wait();
        }
    }
}

#[cfg(unix)]
fn start_cleaner(folder: &Path) -> io::Result<Child> {
    use std::os::unix::process::CommandExt;
    use std::process::{Command, Stdio};

    // yt-dlp is killed at the same moment, and may create a file during the first attempt.
    const SCRIPT: &str =
        r#"trap '' HUP INT TERM; read line; rm -rf -- "$1" || { sleep 1; rm -rf -- "$1"; }"#;

    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", SCRIPT, "sh"]).arg(folder).process_group(0);
    shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    shell.spawn()
}

#[cfg(not(unix))]
fn start_cleaner(_: &Path) -> io::Result<Child> {
    Err(io::ErrorKind::Unsupported.into())
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn the_folder_is_deleted_without_a_destructor() {
        let mut scratch = Scratch::new().expect("a folder");
        std::fs::write(scratch.path().join("song.part"), "ID3").expect("a file");

        // Waiting closes the pipe, as the death of this process would.
        scratch.cleaner.as_mut().expect("a shell").wait().expect("it ends");
        assert!(!scratch.path().exists());
    }
}
