//! A program at a real terminal, and what a person would see there.
//!
//! A shell with job control runs it, so Ctrl-Z works once: the shell says `suspended`, and Enter
//! brings the program back.

use std::fs;
use std::io::{Read, Write};
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anyhow::{Context, ensure};
use tempfile::TempDir;
use vt100::{Callbacks, Parser, Screen};

use super::join_process::{in_shell, quoted};
use super::wait_until;

/// What a program writes around each frame (synchronized output, mode 2026).
const FRAME_BEGINS: &[u8] = b"\x1b[?2026h";
const FRAME_ENDS: &[u8] = b"\x1b[?2026l";

/// A terminal with one program. Dropping it hangs up.
pub struct Terminal {
    shell: Child,
    keyboard: ChildStdin,
    shown: Arc<Mutex<Shown>>,
    /// The shell writes the terminal's device and the program's process id into it.
    dir: TempDir,
}

/// The emulated screen, and the number of frames that were drawn on it.
struct Shown {
    parser: Parser<Title>,
    frames: u64,
}

#[derive(Default)]
struct Title(String);

impl Callbacks for Title {
    fn set_window_title(&mut self, _: &mut Screen, title: &[u8]) {
        self.0 = String::from_utf8_lossy(title).into_owned();
    }
}

impl Terminal {
    /// Runs a command in a window of this size. When it has ended, the shell says `ended with` and
    /// its exit code.
    pub fn open(command: &Command, columns: u16, rows: u16) -> anyhow::Result<Self> {
        let dir = tempfile::tempdir().context("can't make a temporary folder")?;
        let [device, pid] = ["device", "pid"].map(|name| quoted(dir.path().join(name).as_os_str()));

        // A job that Ctrl-Z has stopped gives the code 148, which is 128 + SIGTSTP.
        let mut shell = in_shell(command, |line| {
            format!(
                "stty cols {columns} rows {rows}; tty >{device}; set -m
                (echo $BASHPID >{pid}; exec {line}); code=$?
                if [ $code = 148 ]; then echo suspended; read; fg; code=$?; fi
                echo ended with $code; read"
            )
        });
        let mut shell = shell.stdout(Stdio::piped()).spawn().context("can't start `script`")?;
        let (keyboard, output) = shell.stdin.take().zip(shell.stdout.take()).context("no pipes")?;

        let parser =
            Parser::new_with_callbacks(rows.try_into()?, columns.try_into()?, 0, Title::default());
        let shown = Arc::new(Mutex::new(Shown { parser, frames: 0 }));
        let filled = shown.clone();
        std::thread::spawn(move || show(output, &filled));
        Ok(Self { shell, keyboard, shown, dir })
    }

    /// Types keys.
    pub fn press(&mut self, keys: &str) -> anyhow::Result<()> {
        Ok(self.keyboard.write_all(keys.as_bytes())?)
    }

    /// Changes the size of the window, and fills it with `leftover`, because terminals differ in
    /// what they do with the old cells.
    pub fn resize(&self, columns: u16, rows: u16, leftover: char) -> anyhow::Result<()> {
        let mut shown = lock(&self.shown);
        shown.parser.screen_mut().set_size(rows.try_into()?, columns.try_into()?);
        let cells = leftover.to_string().repeat(usize::from(columns) * usize::from(rows));
        shown.parser.process(format!("\x1b[H{cells}").as_bytes());
        drop(shown);

        let size = ["cols".into(), columns.to_string(), "rows".into(), rows.to_string()];
        let device = self.read_shell_file("device")?;
        let resized = Command::new("stty").args(["-F", &device]).args(size).status()?;
        ensure!(resized.success(), "stty can't resize the terminal");
        Ok(())
    }

    /// The current content of the screen.
    pub fn screen(&self) -> Screen {
        lock(&self.shown).parser.screen().clone()
    }

    /// The title of its window.
    pub fn title(&self) -> String {
        lock(&self.shown).parser.callbacks().0.clone()
    }

    /// How many frames the program has drawn.
    pub fn frames(&self) -> u64 {
        lock(&self.shown).frames
    }

    /// The program's process id.
    pub fn pid(&self) -> anyhow::Result<u32> {
        Ok(self.read_shell_file("pid")?.parse()?)
    }

    /// Waits until the screen contains a text, and returns the whole screen at that moment.
    pub fn shows(&self, wanted: &str) -> anyhow::Result<String> {
        self.wait_for(wanted, |text| text.contains(wanted))
    }

    /// Like [`Self::shows`], for any condition on the screen's text.
    pub fn wait_for(&self, what: &str, wanted: impl Fn(&str) -> bool) -> anyhow::Result<String> {
        let text = || {
            let shown = lock(&self.shown);
            shown.parser.screen().rows(0, u16::MAX).collect::<Vec<_>>().join("\n")
        };
        let found = wait_until(what, || Ok(Some(text()).filter(|text| wanted(text))));
        found.with_context(|| format!("the terminal shows:\n{}", text()))
    }

    /// Waits until the shell has written a whole line to a file, and returns that line.
    fn read_shell_file(&self, name: &str) -> anyhow::Result<String> {
        wait_until(&format!("the terminal's {name}"), || {
            // The file may not exist yet.
            let text = fs::read_to_string(self.dir.path().join(name)).unwrap_or_default();
            Ok(text.strip_suffix('\n').map(str::to_owned))
        })
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.shell.kill();
        // This only reaps it; the exit status does not matter.
        let _ = self.shell.wait();
    }
}

/// Feeds the program's output to the emulated screen. A frame is held back until it is complete.
fn show(mut output: impl Read, shown: &Mutex<Shown>) {
    let mut held = Vec::new();
    let mut bytes = [0; 1 << 16];
    while let Ok(count @ 1..) = output.read(&mut bytes) {
        held.extend(&bytes[..count]);
        let last = |mark: &[u8]| held.windows(mark.len()).rposition(|window| window == mark);
        let open_frame = last(FRAME_BEGINS).filter(|begun| Some(*begun) > last(FRAME_ENDS));
        let whole: Vec<u8> = held.drain(..open_frame.unwrap_or(held.len())).collect();

        let mut shown = lock(shown);
        let frame_ends = whole.windows(FRAME_ENDS.len()).filter(|window| *window == FRAME_ENDS);
        shown.frames += frame_ends.count() as u64;

        shown.parser.process(&whole);
    }
}

fn lock(shown: &Mutex<Shown>) -> MutexGuard<'_, Shown> {
    shown.lock().unwrap_or_else(PoisonError::into_inner)
}
