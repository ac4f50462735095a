//! Reads a named FIFO, one writer after the other.
//!
//! A writer's start script may delete the FIFO and make a new one. So nothing here blocks for long,
//! and an idle FIFO is opened again by its path.

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;
use std::thread::sleep;
use std::time::Duration;

use jam_sender::{Feed, Format, SourceError};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{Mode, OFlags};

use super::mute::{self, MuteReason};

/// How long a FIFO is idle before its path is looked up again.
const IDLE_TIME: Timespec = Timespec { tv_sec: 0, tv_nsec: 250_000_000 };
const RETRY_PAUSE: Duration = Duration::from_millis(50);
/// A deleted FIFO has ten seconds to come back.
const RETRIES_MAX: usize = 200;

/// Copies the sound of each writer into `feed`. Returns only if that fails.
pub(super) fn copy(
    path: &Path,
    format: Option<Format>,
    mut feed: Feed,
    reason: &MuteReason,
) -> Result<(), SourceError> {
    let mut fifo = Fifo::open(path)?;
    loop {
        let mut writer = BufReader::new(&mut fifo);
        if !writer.fill_buf()?.is_empty() {
            // Only the writer that was wrong is muted.
            reason.send_replace(String::new());
            mute::copy(writer, format, &mut feed, reason)?;
        }

        // The old handle stays open meanwhile, so a writer never finds the FIFO without a reader.
        fifo = Fifo::open(path)?;
    }
}

/// Its bytes end when it has no writer, or when it is idle and its path leads to another file.
struct Fifo<'a> {
    path: &'a Path,
    file: File,
    has_read: bool,
}

impl<'a> Fifo<'a> {
    fn open(path: &'a Path) -> io::Result<Self> {
        let flags = OFlags::RDONLY | OFlags::NONBLOCK | OFlags::CLOEXEC;
        for _ in 0..RETRIES_MAX {
            let file = match rustix::fs::open(path, flags, Mode::empty()) {
                Ok(descriptor) => File::from(descriptor),
                Err(rustix::io::Errno::NOENT) => {
                    sleep(RETRY_PAUSE);
                    continue;
                }
                Err(error) => return Err(error.into()),
            };

            if !file.metadata()?.file_type().is_fifo() {
                let why = "another kind of file has replaced the FIFO; delete it, and use `mkfifo`";
                return Err(io::Error::other(why));
            }
            return Ok(Self { path, file, has_read: false });
        }
        Err(io::Error::new(ErrorKind::NotFound, "the FIFO was deleted; make it with `mkfifo`"))
    }

    fn is_replaced(&self) -> io::Result<bool> {
        let opened = self.file.metadata()?;
        let named = self.path.metadata();
        Ok(named.is_ok_and(|named| named.dev() != opened.dev() || named.ino() != opened.ino()))
    }
}

impl Read for Fifo<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        loop {
            let mut watched = [PollFd::new(&self.file, PollFlags::IN)];
            let is_ready = match poll(&mut watched, Some(&IDLE_TIME)) {
                Err(rustix::io::Errno::INTR) => continue,
                count => count? > 0,
            };

            match self.file.read(bytes) {
                // A system may report a FIFO that never had a writer as ready, again and again.
                Ok(0) if is_ready && !self.has_read => {
                    sleep(RETRY_PAUSE);
                    return Ok(0);
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    if self.is_replaced()? {
                        return Ok(0);
                    }
                }
                outcome => {
                    self.has_read = true;
                    return outcome;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::process::Command;

    use super::*;

    fn make_fifo(path: &Path) {
        assert!(Command::new("mkfifo").arg(path).status().expect("it runs").success());
    }

    #[test]
    fn a_fifo_that_is_made_anew_is_read_although_the_old_one_has_a_writer() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("fifo");
        make_fifo(&path);
        let mut old = Fifo::open(&path).expect("it needs no writer");
        let _idle_writer = File::options().write(true).open(&path).expect("it has a reader");

        std::fs::remove_file(&path).expect("it exists");
        make_fifo(&path);
        assert_eq!(old.read(&mut [0; 4]).expect("an end"), 0);

        let mut new = Fifo::open(&path).expect("the new one");
        let mut writer = File::options().write(true).open(&path).expect("it has a reader");
        writer.write_all(b"abc").expect("it has room");
        assert_eq!(new.read(&mut [0; 4]).expect("the bytes"), 3);
    }

    #[test]
    fn a_fifo_without_a_writer_ends_and_a_plain_file_in_its_place_is_refused() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("fifo");
        make_fifo(&path);
        let mut fifo = Fifo::open(&path).expect("it needs no writer");

        std::fs::remove_file(&path).expect("it exists");
        std::fs::write(&path, b"abc").expect("a file");
        assert_eq!(fifo.read(&mut [0; 4]).expect("an end"), 0);
        assert!(Fifo::open(&path).is_err_and(|error| error.to_string().contains("mkfifo")));
    }
}
