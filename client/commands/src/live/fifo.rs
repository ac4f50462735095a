//! Reads a named FIFO, one writer after the other.
//!
//! A writer's start script may delete the FIFO and make a new one. So nothing here blocks for long,
//! and an idle FIFO is opened again by its path.
//!
//! A writer may stop within a frame, which would shift all samples of the next one. The FIFO then
//! still holds the last bytes of the first, so a thread waits for the hang-up and counts them.

use std::fs::File;
use std::io::{self, BufRead, BufReader, ErrorKind, Read};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, sleep};
use std::time::Duration;

use jam_sender::{Feed, Format, SourceError};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{Mode, OFlags};
use rustix::io::ioctl_fionread;

use super::mute::{self, MuteReason};

/// How long a FIFO is idle before its path is looked up again.
const IDLE_TIME: Timespec = Timespec { tv_sec: 0, tv_nsec: 250_000_000 };
const NO_WAIT: Timespec = Timespec { tv_sec: 0, tv_nsec: 0 };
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

/// Its bytes end with those of its writer, or when it is idle and its path leads to another file.
struct Fifo<'a> {
    path: &'a Path,
    pipe: Arc<Pipe>,
    has_read: bool,
}

/// What the reader shares with the thread that waits for the hang-up.
struct Pipe {
    file: File,
    /// The unread bytes of the writer, once it has hung up. It is locked during each read.
    bytes_left: Mutex<Option<usize>>,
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
            let pipe = Arc::new(Pipe { file, bytes_left: Mutex::new(None) });
            return Ok(Self { path, pipe, has_read: false });
        }
        Err(io::Error::new(ErrorKind::NotFound, "the FIFO was deleted; make it with `mkfifo`"))
    }

    fn is_replaced(&self) -> io::Result<bool> {
        let opened = self.pipe.file.metadata()?;
        let named = self.path.metadata();
        Ok(named.is_ok_and(|named| named.dev() != opened.dev() || named.ino() != opened.ino()))
    }
}

impl Read for Fifo<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        loop {
            if *self.pipe.bytes_left() == Some(0) {
                return Ok(0);
            }

            let mut watched = [PollFd::new(&self.pipe.file, PollFlags::IN)];
            let is_ready = match poll(&mut watched, Some(&IDLE_TIME)) {
                Err(rustix::io::Errno::INTR) => continue,
                count => count? > 0,
            };

            match self.pipe.read(bytes) {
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
                Ok(count) if count > 0 && !self.has_read => {
                    self.has_read = true;
                    let pipe = self.pipe.clone();
                    let builder = thread::Builder::new().name("jam-fifo".to_owned());
                    builder.spawn(move || find_boundary(&pipe))?;
                    return Ok(count);
                }
                outcome => return outcome,
            }
        }
    }
}

impl Pipe {
    fn bytes_left(&self) -> MutexGuard<'_, Option<usize>> {
        self.bytes_left.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads without waiting, and never past the end of a writer that has hung up.
    fn read(&self, bytes: &mut [u8]) -> io::Result<usize> {
        let mut bytes_left = self.bytes_left();
        let wanted = bytes_left.map_or(bytes.len(), |left| left.min(bytes.len()));
        let count = (&self.file).read(&mut bytes[..wanted])?;
        *bytes_left = bytes_left.map(|left| left - count);
        Ok(count)
    }

    /// Waits at most this long for the FIFO to have no writer.
    fn has_hung_up(&self, time: &Timespec) -> io::Result<bool> {
        let mut watched = [PollFd::new(&self.file, PollFlags::empty())];
        match poll(&mut watched, Some(time)) {
            Ok(0) | Err(rustix::io::Errno::INTR) => Ok(false),
            Ok(_) if watched[0].revents().contains(PollFlags::HUP) => Ok(true),
            Ok(_) => Err(ErrorKind::Unsupported.into()),
            Err(error) => Err(error.into()),
        }
    }
}

/// Counts the bytes that the writer leaves behind. It returns early if the reader is gone. After an
/// error, the reader sees the writer's end only if the FIFO runs empty.
fn find_boundary(pipe: &Arc<Pipe>) -> io::Result<()> {
    while Arc::strong_count(pipe) > 1 {
        if !pipe.has_hung_up(&IDLE_TIME)? {
            continue;
        }

        // If the next writer has already begun, the count includes its bytes, and is useless.
        let mut bytes_left = pipe.bytes_left();
        let count = ioctl_fionread(&pipe.file)?;
        if pipe.has_hung_up(&NO_WAIT)? && ioctl_fionread(&pipe.file)? == count {
            *bytes_left = usize::try_from(count).ok();
            break;
        }
    }
    Ok(())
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

    #[test]
    #[cfg(target_os = "linux")]
    fn a_writer_ends_at_its_last_byte_although_the_next_one_has_begun() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("fifo");
        make_fifo(&path);
        let mut fifo = Fifo::open(&path).expect("it needs no writer");

        std::fs::write(&path, b"abcde").expect("it has a reader");
        assert_eq!(fifo.read(&mut [0; 2]).expect("the first bytes"), 2);
        while fifo.pipe.bytes_left().is_none() {
            thread::yield_now();
        }
        std::fs::write(&path, b"next").expect("it has a reader");

        assert_eq!(io::read_to_string(&mut fifo).expect("the rest"), "cde");
        let next = Fifo::open(&path).expect("the same FIFO");
        assert_eq!(io::read_to_string(next).expect("the next writer"), "next");
    }
}
