//! The machine and the standard streams of the running command.
//!
//! They are those of the process, unless a test runs the command through `jam_client::in_process`.

use std::io::{self, IsTerminal};
use std::sync::{Arc, Mutex, PoisonError};

use jam_world::World;

tokio::task_local! {
    static SIMULATED: Arc<Simulated>;
}

/// What replaces the process's machine and streams.
pub struct Simulated {
    pub(crate) world: World,
    /// Whether standard output counts as a terminal. Standard input never does.
    has_terminal: bool,
    pub stdout: Buffer,
    pub stderr: Buffer,
}

/// The text that was written to a stream.
#[derive(Default)]
pub struct Buffer(Mutex<String>);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Terminal {
    Attached,
    Absent,
}

impl Simulated {
    pub fn new(world: World, terminal: Terminal) -> Arc<Self> {
        let has_terminal = terminal == Terminal::Attached;
        Arc::new(Self { world, has_terminal, stdout: Buffer::default(), stderr: Buffer::default() })
    }

    /// Runs a command in these surroundings. Tasks that it spawns do not inherit them.
    pub async fn run<T>(self: Arc<Self>, command: impl Future<Output = T>) -> T {
        SIMULATED.scope(self, command).await
    }

    /// The simulated surroundings of the calling command, or `None` if it has the real ones.
    pub fn current() -> Option<Arc<Self>> {
        SIMULATED.try_with(Arc::clone).ok()
    }
}

impl Buffer {
    pub fn write_line(&self, line: &str) {
        let mut text = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        text.push_str(line);
        text.push('\n');
    }

    pub fn text(&self) -> String {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// Whether a test runs the calling command.
pub fn is_simulated() -> bool {
    Simulated::current().is_some()
}

pub fn is_stdin_terminal() -> bool {
    !is_simulated() && io::stdin().is_terminal()
}

pub fn is_stdout_terminal() -> bool {
    match Simulated::current() {
        Some(simulated) => simulated.has_terminal,
        None => io::stdout().is_terminal(),
    }
}

/// The machine of the calling command.
pub(crate) fn world() -> World {
    Simulated::current().map_or_else(World::real, |simulated| simulated.world.clone())
}
