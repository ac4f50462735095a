//! A real listener: a `jam join` in a process of its own.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};

use anyhow::{Context, bail};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

use super::{monotonic_ns, program, wait_until};

/// A running `jam join`.
pub struct JoinProcess {
    /// The name of the listening user.
    pub user: String,
    /// The recording. Its index is stored beside it.
    pub wav: PathBuf,
    /// The trace in which the player reports its own state.
    pub trace: PathBuf,
    child: Child,
}

impl JoinProcess {
    /// Starts `command`. All files of `user` are stored in `dir`.
    pub fn start(mut command: Command, dir: &Path, user: &str) -> anyhow::Result<Self> {
        let child = command
            .stdout(File::create(dir.join(format!("{user}.log")))?)
            .stderr(File::create(dir.join(format!("{user}.err")))?)
            .spawn()
            .with_context(|| format!("can't start {}", command.get_program().display()))?;

        let wav = dir.join(format!("{user}.wav"));
        let trace = Self::trace_path(dir, user);
        Ok(Self { user: user.to_owned(), wav, trace, child })
    }

    /// The path at which the trace of `user` is expected.
    pub fn trace_path(dir: &Path, user: &str) -> PathBuf {
        dir.join(format!("{user}.wav.trace"))
    }

    /// Types keys. It must run at a terminal.
    pub fn press(&mut self, keys: &str) -> anyhow::Result<()> {
        let keyboard = self.child.stdin.as_mut().context("this listener has no keyboard")?;
        Ok(keyboard.write_all(keys.as_bytes())?)
    }

    /// Its process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The last whole line of the trace, if there is one.
    pub fn last_line(&self) -> Option<Value> {
        let text = fs::read_to_string(&self.trace).ok()?;
        let whole = &text[..text.rfind('\n')?];
        serde_json::from_str(whole.lines().last()?).ok()
    }

    /// Waits until the trace's last line satisfies `wanted`, and returns that line. Fails if the
    /// listener exits.
    pub fn wait_for(
        &mut self,
        what: &str,
        wanted: impl Fn(&Value) -> bool,
    ) -> anyhow::Result<Value> {
        wait_until(&format!("{} {what}", self.user), || {
            if let Some(status) = self.child.try_wait()? {
                // The exit is reported even if its standard error can't be read.
                let stderr = fs::read_to_string(self.wav.with_extension("err")).unwrap_or_default();
                bail!("{} stopped listening with {status}: {stderr}", self.user);
            }
            Ok(self.last_line().filter(|line| wanted(line)))
        })
    }

    /// Waits until the listener has played for `secs` from now on.
    pub fn play_on(&mut self, secs: f64) -> anyhow::Result<()> {
        let until = monotonic_ns() + (secs * 1e9) as i64;
        let played =
            |line: &Value| line["state"] == "playing" && line["mono_ns"].as_i64() >= Some(until);
        self.wait_for("playing on", played).map(drop)
    }

    /// Asks it to leave cleanly, and waits until it has exited.
    pub fn leave(mut self) -> anyhow::Result<ExitStatus> {
        match self.child.stdin {
            Some(_) => self.press("q")?,
            // Not SIGINT, because a shell makes its background jobs and their children ignore that.
            None => kill_process(Pid::from_child(&self.child), Signal::TERM)?,
        }
        wait_until(&format!("{} to leave", self.user), || Ok(self.child.try_wait()?))
    }
}

impl Drop for JoinProcess {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.child.kill();
        // This only reaps it; the exit status does not matter.
        let _ = self.child.wait();
    }
}

/// Wraps a command so that it runs at a terminal, which util-linux's `script` provides. The
/// standard input of the result is the keyboard.
pub fn at_terminal(command: &Command) -> Command {
    in_shell(command, |line| format!("stty cols 80 rows 24; exec {line}"))
}

/// Like [`at_terminal`], with a shell script that `around` builds from the quoted command line.
pub(super) fn in_shell(command: &Command, around: impl Fn(&str) -> String) -> Command {
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    let line = around(&words.map(quoted).collect::<Vec<_>>().join(" "));
    let mut terminal = program("script");
    terminal.args(["--quiet", "--return", "--command", &line, "/dev/null"]).stdin(Stdio::piped());

    // Isolate it from the terminal, the desktop and the key bindings of the user who runs the
    // tests.
    terminal
        .env("SHELL", "/bin/bash")
        .env("TERM", "xterm")
        .env_remove("COLORTERM")
        .env_remove("NO_COLOR");
    terminal.env("DBUS_SESSION_BUS_ADDRESS", "disabled:").env("XDG_CONFIG_HOME", "/nonexistent");

    terminal.current_dir(command.get_current_dir().unwrap_or(Path::new(".")));
    terminal.envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
    terminal
}

/// Quotes a word for a shell.
pub(super) fn quoted(word: &OsStr) -> String {
    format!("'{}'", word.to_string_lossy().replace('\'', r"'\''"))
}
