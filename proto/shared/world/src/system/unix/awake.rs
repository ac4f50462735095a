//! Keeps the machine from idle sleep, with whichever tools it has. Closing the lid still suspends
//! it.

use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};

/// Each holds its lock while `cat` runs, and `cat` ends with this process. GNOME has its own idle
/// timer besides logind's.
const INHIBITORS: [(&str, &[&str]); 3] = [
    ("systemd-inhibit", &["--what=idle", "--who=Jam", "--why=Hosting a party"]),
    ("gnome-session-inhibit", &["--inhibit", "suspend", "--reason", "Hosting a party"]),
    ("caffeinate", &["-i"]),
];

/// The machine stays awake until this is dropped.
#[derive(Debug)]
pub struct Awake(Vec<Child>);

impl Awake {
    /// Does nothing if the system refuses.
    pub fn keep() -> Self {
        let start = |(program, args): (&str, &[&str])| {
            let mut command = Command::new(program);
            command.args(args).arg("cat").process_group(0);
            command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()
        };
        Self(INHIBITORS.into_iter().filter_map(start).collect())
    }
}

impl Drop for Awake {
    fn drop(&mut self) {
        for child in &mut self.0 {
            // This fails if the child has exited already, for lack of a session.
            let _ = child.kill();
            // Waiting closes the pipe, which ends `cat`. The exit status does not matter.
            let _ = child.wait();
        }
    }
}
