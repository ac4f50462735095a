//! The external programs that inject faults.

use std::io;
use std::process::{Command, Stdio};

use anyhow::{Context, bail};

/// Something that a fault needs and the machine lacks. The message says how to get it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Needs {
    /// A program or a library.
    #[error("{what} is not installed; install it: apt-get install {package}")]
    Package {
        /// The name of the program or library.
        what: &'static str,
        /// The Debian package that contains it.
        package: &'static str,
    },
    /// The right to mount.
    #[error("only root may mount file systems; run this as root")]
    Root,
    /// The right to attach to a process.
    #[error(
        "this user may not trace processes; run this as root, or: sysctl kernel.yama.ptrace_scope=0"
    )]
    Ptrace,
    /// A cgroup controller that can limit the writes to a device.
    #[error("no cgroup I/O controller is enabled for this process; delay system calls instead")]
    Blkio,
}

impl Needs {
    /// The remedy in a few words, or `None` if there is none.
    pub fn remedy(&self) -> Option<String> {
        match self {
            Self::Package { package, .. } => Some(format!("apt-get install {package}")),
            Self::Root => Some("as root".to_owned()),
            Self::Ptrace => Some("as root, or: sysctl kernel.yama.ptrace_scope=0".to_owned()),
            Self::Blkio => None,
        }
    }
}

/// A program, and the Debian package that contains it.
#[derive(Clone, Copy, Debug)]
pub struct Tool {
    name: &'static str,
    package: &'static str,
}

/// Makes file systems.
pub const MKFS: Tool = Tool { name: "mkfs.ext4", package: "e2fsprogs" };
/// Attaches files to loop devices.
pub const LOSETUP: Tool = Tool { name: "losetup", package: "mount" };
/// Mounts.
pub const MOUNT: Tool = Tool { name: "mount", package: "mount" };
/// Unmounts.
pub const UMOUNT: Tool = Tool { name: "umount", package: "mount" };
/// Changes what system calls do.
pub const STRACE: Tool = Tool { name: "strace", package: "strace" };

impl Tool {
    /// A command that runs it in the C locale, so that its messages can be matched.
    pub fn command(self) -> Command {
        let mut command = Command::new(self.name);
        command.env("LC_ALL", "C").stdin(Stdio::null());
        command
    }

    /// Explains why it could not be started.
    pub fn unstarted(self, error: io::Error) -> anyhow::Error {
        // A missing program gives `PermissionDenied` if this user may not search a folder in PATH.
        if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::PermissionDenied) {
            return Needs::Package { what: self.name, package: self.package }.into();
        }
        anyhow::Error::new(error).context(format!("can't start {}", self.name))
    }

    /// Runs a command to completion, and returns its trimmed output. A non-zero exit code is an
    /// error that quotes its standard error.
    pub fn run(self, command: &mut Command) -> anyhow::Result<String> {
        let output = command.output().map_err(|error| self.unstarted(error))?;
        if !output.status.success() {
            let stderr = String::from_utf8_lossy(&output.stderr);
            bail!("{command:?} exited with {}: {}", output.status, stderr.trim());
        }

        let text = String::from_utf8(output.stdout).context("it printed no UTF-8")?;
        Ok(text.trim().to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_error_of_a_failed_program_quotes_its_message() {
        let error = MOUNT.run(MOUNT.command().args(["--no-such-flag"])).expect_err("no such flag");
        assert!(error.to_string().contains("no-such-flag"), "{error}");
    }

    #[test]
    fn a_program_that_is_missing_names_its_package() {
        let absent = Tool { name: "jam-absent", package: "absent" };
        let error = absent.run(&mut absent.command()).expect_err("it is not there");
        assert!(error.to_string().contains("apt-get install absent"), "{error}");
        assert!(error.downcast_ref::<Needs>().is_some());
    }
}
