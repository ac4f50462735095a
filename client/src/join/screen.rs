//! What `jam join` prints: on a terminal, lines that scroll by and a live block below them that is drawn again and again;
//! otherwise lines alone.
//!
//! A thread of its own writes, and what it can't keep up with is dropped and counted: a terminal that is stopped (Ctrl-S), a
//! pipe that nobody reads or a full disk must not hold up the music.

mod paint;

use std::io::{self, IsTerminal, Write};
use std::os::fd::AsFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use crossterm::terminal;
use jam_world::LogLines;
use rustix::process::{Signal, kill_current_process_group};
use serde_json::json;

use crate::output::Output;
use crate::text;
use paint::{Paint, Painter};

/// Lines and drawings that wait to be written.
const WAITING_MAX: usize = 256;
/// How long the end waits for a terminal that does not take more.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// A stop reaches all threads of the process within this time.
const STOP_TIMEOUT: Duration = Duration::from_millis(100);

/// Where the listener looks.
pub(crate) struct Screen {
    output: Output,
    /// There is a terminal, and it may have a live block while this process is in its foreground.
    may_be_live: bool,
    place: Place,
}

enum Place {
    /// A terminal with a live block.
    Live(Terminal),
    /// Anything else that takes lines.
    Lines(LogLines),
    /// Nothing is written any more.
    Closed,
}

impl Screen {
    /// Live if it can be: on a terminal, with a keyboard, and not in the background, where a terminal stops whoever changes its mode.
    pub fn open(output: Output, headless: bool) -> Self {
        let terminals = io::stdin().is_terminal() && io::stdout().is_terminal();
        let may_be_live = !headless && !output.is_json() && terminals;
        let mut screen = Self { output, may_be_live, place: Place::Closed };
        if !screen.come_alive() {
            screen.place = Place::Lines(lines(output));
        }
        screen
    }

    /// Whether there is a live block.
    pub fn is_live(&self) -> bool {
        matches!(self.place, Place::Live(_))
    }

    /// Whether there may be one, now or later.
    pub fn may_be_live(&self) -> bool {
        self.may_be_live
    }

    /// Begins the live block if there is none and the terminal is this process's. True: there is one.
    pub fn come_alive(&mut self) -> bool {
        if !self.is_live()
            && self.may_be_live
            && is_in_foreground()
            && let Some(terminal) = Terminal::open()
        {
            self.place = Place::Live(terminal);
        }
        self.is_live()
    }

    /// Leaves the terminal to the shell, which stops this process and lets it go on later: in the foreground with a live block
    /// again, or in the background with plain lines.
    pub async fn suspend(&mut self) {
        self.close();
        // Where no shell could let it go on, the system does not stop it.
        let _ = kill_current_process_group(Signal::TSTP);
        tokio::time::sleep(STOP_TIMEOUT).await;
        if !self.come_alive() {
            self.place = Place::Lines(lines(self.output));
        }
    }

    /// Adds a line, above the block if there is one.
    pub fn tell(&self, line: String) {
        match &self.place {
            Place::Live(terminal) => terminal.tell(line),
            Place::Lines(lines) => lines.say(&line),
            Place::Closed => {}
        }
    }

    /// Draws the block.
    pub fn draw(&self, block: Vec<String>) {
        if let Place::Live(terminal) = &self.place {
            // The next drawing shows more than one that does not fit.
            terminal.paint(Paint::Block(block));
        }
    }

    /// Writes what waits, for about a second at most, and leaves the terminal as it was.
    pub fn close(&mut self) {
        self.place = Place::Closed;
    }
}

fn lines(output: Output) -> LogLines {
    let is_json = output.is_json();
    let notice = move |count| match is_json {
        true => json!({"event": "lines_lost", "count": count}).to_string(),
        false => lines_lost(count),
    };
    // Not by the standard library's buffer: it keeps what could not be written, and would write it later.
    match io::stdout().as_fd().try_clone_to_owned() {
        Ok(out) => LogLines::new(std::fs::File::from(out), notice),
        Err(_) => LogLines::new(io::stdout(), notice),
    }
}

fn lines_lost(count: usize) -> String {
    format!("{} lost here: the output could not be written", text::count(count, "line"))
}

/// A terminal in raw mode, and the thread that paints on it. It is as it was before once this is dropped.
pub(crate) struct Terminal {
    /// None: it ends.
    paints: Option<SyncSender<Paint>>,
    /// Lines that did not fit.
    lost: Arc<AtomicUsize>,
    thread: std::thread::JoinHandle<()>,
}

impl Terminal {
    fn open() -> Option<Self> {
        terminal::enable_raw_mode().ok()?;
        let (paints, queued) = sync_channel(WAITING_MAX);
        let lost = Arc::<AtomicUsize>::default();
        let lines_lost = lost.clone();
        let painting = std::thread::Builder::new().name("jam-screen".into()).spawn(move || {
            // An error means that nobody looks any more; the music goes on.
            let _ = paint_all(&queued, &lines_lost);
        });
        match painting {
            Ok(thread) => Some(Self { paints: Some(paints), lost, thread }),
            Err(_) => {
                let _ = terminal::disable_raw_mode();
                None
            }
        }
    }

    fn tell(&self, line: String) {
        if !self.paint(Paint::Line(line)) {
            self.lost.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// False: too much waits already.
    fn paint(&self, paint: Paint) -> bool {
        self.paints.as_ref().is_some_and(|paints| paints.try_send(paint).is_ok())
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        drop(self.paints.take());
        let began = Instant::now();
        while !self.thread.is_finished() && began.elapsed() < CLOSE_TIMEOUT {
            std::thread::sleep(Duration::from_millis(5));
        }
        let _ = terminal::disable_raw_mode();
    }
}

/// Whether the terminal is this process's, and not that of a shell that runs it in the background.
pub(super) fn is_in_foreground() -> bool {
    let group = rustix::termios::tcgetpgrp(io::stdin());
    group.is_ok_and(|group| group == rustix::process::getpgrp())
}

/// Columns of the terminal.
pub(crate) fn width() -> usize {
    terminal::size().map_or(80, |(columns, _)| usize::from(columns))
}

fn paint_all(queued: &Receiver<Paint>, lost: &AtomicUsize) -> io::Result<()> {
    let mut out = io::stdout();
    let mut painter = Painter::default();
    while let Ok(paint) = queued.recv() {
        let rows = terminal::size().map_or(usize::MAX, |(_, rows)| usize::from(rows));
        painter.paint(&mut out, paint, rows)?;
        let count = lost.swap(0, Ordering::Relaxed);
        if count > 0 {
            painter.paint(&mut out, Paint::Line(lines_lost(count)), rows)?;
        }
    }
    Painter::end(&mut out)?;
    out.flush()
}
