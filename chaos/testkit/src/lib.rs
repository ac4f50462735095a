//! The process harness: `jamd` processes on loopback, with their ports, folders and logs.
//!
//! The node's tests talk to these processes by gRPC, and `jam-chaos` through `jam`. This crate
//! depends on neither.

pub mod collection;
mod nodes;

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Write};
use std::net::{TcpListener, TcpStream};
use std::process::Command;
use std::time::Duration;

pub use nodes::Nodes;

/// Ports of 127.0.0.1 that Linux will not assign to another socket for a minute, unless that binds
/// them explicitly.
///
/// A port that is merely closed may be the next one that another test gets. So each is left in
/// TCP's state TIME-WAIT. A node asks by number for its default peer port, 100 to 149 above its
/// own, so no two of these ports are that far apart.
pub fn free_ports(count: usize) -> io::Result<Vec<u16>> {
    let reserve = |_| loop {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let address = listener.local_addr()?;
        if address.port() % 256 < 100 {
            let _dialled = TcpStream::connect(address)?;
            // The end that closes first is the one that waits.
            drop(listener.accept()?);
            return Ok(address.port());
        }
    };
    (0..count).map(reserve).collect()
}

/// How long to pause before the next check of a condition, after `waited` in all, if the last check
/// took `checked`.
///
/// Many checks start a process. Repeated at once, they would take the CPU from what they wait for.
/// So a long wait spends about a tenth of its time on checks, and is extended by a quarter at most.
pub fn poll_pause(waited: Duration, checked: Duration) -> Duration {
    (checked * 10).min(waited / 4).clamp(Duration::from_millis(10), Duration::from_millis(500))
}

/// One of Jam's programs, without the `JAM_` variables of this process, which it would read as
/// flags. Only `JAM_LOG` is kept.
pub fn program(path: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(path);
    for (name, _) in std::env::vars_os() {
        if name.as_encoded_bytes().starts_with(b"JAM_") && name != "JAM_LOG" {
            command.env_remove(name);
        }
    }
    command
}

/// Reports that this machine cannot run a test. `scripts/test` collects these reports in the file
/// that `NOT_RUN_LOG` names.
///
/// # Panics
///
/// If `CI` is set, where no test may pass by being skipped.
pub fn not_run(test: &str, needs: &str) {
    if let Some(path) = std::env::var_os("NOT_RUN_LOG") {
        // The harness names each thread after its test.
        let line = format!("{}: needs {needs}\n", std::thread::current().name().unwrap_or(test));
        let log = File::options().create(true).append(true).open(path);
        log.and_then(|mut log| log.write_all(line.as_bytes())).expect("NOT_RUN_LOG is writable");
    }

    let is_ci = std::env::var_os("CI").is_some_and(|value| !value.is_empty());
    assert!(!is_ci, "CI must run every test, but \"{test}\" needs {needs}");
    // The test harness would capture `eprintln!`.
    writeln!(io::stderr(), "not run here: \"{test}\" needs {needs}").expect("stderr is open");
}

/// Whether this user may mount in a user namespace, which some distributions forbid. If not, it
/// calls [`not_run`].
pub fn has_user_namespaces() -> bool {
    let tried =
        Command::new("unshare").args(["--map-root-user", "--net", "--mount", "true"]).output();
    let works = tried.is_ok_and(|output| output.status.success());
    if !works {
        not_run("private mounts and networks", "user namespaces");
    }
    works
}
