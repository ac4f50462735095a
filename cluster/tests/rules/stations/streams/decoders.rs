//! Makes simulated time wait for the stations' decoders, which are real threads. On a busy machine,
//! time would outrun them, and the node would take a working station for a silent one.

use std::path::Path;
use std::time::Duration;
use std::{fs, thread};

use tokio::time::sleep;

/// How far simulated time may run ahead of a decoder.
const STEP: Duration = Duration::from_millis(100);
const RECHECK_PAUSE: Duration = Duration::from_micros(200);
const DECODER_NAME: &str = "jam-station";

/// Blocks the test's runtime after each step, until every decoder waits for bytes or for room.
pub async fn keep_pace() {
    loop {
        sleep(STEP).await;
        while is_any_decoder_busy() {
            thread::sleep(RECHECK_PAUSE);
        }
    }
}

fn is_any_decoder_busy() -> bool {
    let own = Thread::read(Path::new("/proc/thread-self")).expect("the test's thread");
    let folders = fs::read_dir("/proc/self/task").expect("the threads of this process");
    let threads = folders.flatten().filter_map(|folder| Thread::read(&folder.path()));

    // A thread has the name of its parent until it has begun to run.
    threads
        .filter(|thread| thread.id != own.id)
        .filter(|thread| thread.name == DECODER_NAME || thread.name == own.name)
        .any(|thread| thread.is_busy)
}

struct Thread {
    id: String,
    name: String,
    /// Whether it runs, or waits for a processor or the disk.
    is_busy: bool,
}

impl Thread {
    /// The format is that of proc_pid_stat(5). `None` if the thread has ended.
    fn read(folder: &Path) -> Option<Self> {
        let stat = fs::read_to_string(folder.join("stat")).ok()?;
        let (id, rest) = stat.split_once(" (")?;
        let (name, state) = rest.rsplit_once(") ")?;
        let is_busy = state.starts_with(['R', 'D']);
        Some(Self { id: id.to_owned(), name: name.to_owned(), is_busy })
    }
}
