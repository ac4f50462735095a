//! Where `jam join` prints. A terminal shows the full screen, or lines that scroll by and a live
//! block below them. Anything else gets lines alone.
//!
//! A thread of its own writes, and what it can't keep up with is dropped and counted: a terminal
//! that is stopped (Ctrl-S), a pipe that nobody reads or a full disk must not hold up the music.

mod frames;
mod paint;

use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::time::{Duration, Instant};

use crossterm::terminal;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_listener::surroundings::{Simulated, is_stdin_terminal, is_stdout_terminal};
use jam_world::{LogLines, system};
use ratatui::layout::Rect;
use serde_json::json;

pub(crate) use frames::Frame;
use paint::{Paint, Painter};

/// Lines and drawings that wait to be written.
const WAITING_MAX: usize = 256;
/// Frames that wait to be written. They are large, and each makes those before it useless.
const FRAMES_MAX: usize = 1;
/// How long the end waits for a terminal that does not take more.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// A stop reaches all threads of the process within this time.
const STOP_TIMEOUT: Duration = Duration::from_millis(100);

/// Where the listener looks.
pub struct Screen {
    output: Output,
    /// There is a terminal, and it may have a live block while this process is in its foreground.
    may_be_live: bool,
    /// It shows the full screen instead of a live block.
    is_full: bool,
    place: Place,
}

enum Place {
    /// A terminal with a live block, and how many lines it did not take.
    Live(Terminal<Paint>, Arc<AtomicUsize>),
    /// A terminal with the full screen.
    Full(Terminal<Frame>),
    /// Anything else that takes lines.
    Lines(LogLines),
    /// The output that a test reads.
    Simulated(Arc<Simulated>),
    /// Nothing is written any more.
    Closed,
}

impl Screen {
    /// Live if it can be: on a terminal, with a keyboard, and not in the background, where a
    /// terminal stops whoever changes its mode.
    pub fn open(output: Output, headless: bool) -> Self {
        Self::begin(output, !headless && is_for_terminal(output), false)
    }

    /// The same for the full screen, where [`can_be_full`] allows it.
    pub(crate) fn open_full(output: Output) -> Self {
        Self::begin(output, true, true)
    }

    fn begin(output: Output, may_be_live: bool, is_full: bool) -> Self {
        let mut screen = Self { output, may_be_live, is_full, place: Place::Closed };
        if let Some(simulated) = Simulated::current() {
            screen.place = Place::Simulated(simulated);
        } else if !screen.come_alive() {
            screen.place = Place::Lines(lines(output));
        }
        screen
    }

    /// Whether there is a live block, or the full screen.
    pub fn is_live(&self) -> bool {
        matches!(self.place, Place::Live(..) | Place::Full(_))
    }

    /// Whether there may be one, now or later.
    pub(crate) fn may_be_live(&self) -> bool {
        self.may_be_live
    }

    /// Begins the live block if there is none and the terminal is this process's. True: there is
    /// one.
    pub(crate) fn come_alive(&mut self) -> bool {
        if !self.is_live()
            && self.may_be_live
            && system::is_in_foreground()
            && let Some(place) = self.take_terminal()
        {
            self.place = place;
        }
        self.is_live()
    }

    fn take_terminal(&self) -> Option<Place> {
        if self.is_full {
            return Terminal::open(FRAMES_MAX, frames::paint_all).map(Place::Full);
        }
        let lost = Arc::<AtomicUsize>::default();
        let counted = lost.clone();
        let terminal = Terminal::open(WAITING_MAX, move |queued| paint_all(queued, &counted))?;
        Some(Place::Live(terminal, lost))
    }

    /// Leaves the terminal to the shell, which stops this process and lets it go on later: in the
    /// foreground with a live block again, or in the background with plain lines.
    pub(crate) async fn suspend(&mut self) {
        self.close();
        system::suspend_job();
        tokio::time::sleep(STOP_TIMEOUT).await;
        if !self.come_alive() {
            self.place = Place::Lines(lines(self.output));
        }
    }

    /// Adds a line, above the block if there is one. The full screen has no place for it.
    pub(crate) fn tell(&self, line: String) {
        match &self.place {
            Place::Live(terminal, lost) => {
                let is_taken = terminal.paint(Paint::Line(line));
                lost.fetch_add(usize::from(!is_taken), Ordering::Relaxed);
            }
            Place::Lines(lines) => lines.say(&line),
            Place::Simulated(simulated) => simulated.stdout.write_line(&line),
            Place::Full(_) | Place::Closed => {}
        }
    }

    /// Draws the block.
    pub fn draw(&self, block: Vec<String>) {
        if let Place::Live(terminal, _) = &self.place {
            // The next drawing shows more than one that does not fit.
            terminal.paint(Paint::Block(block));
        }
    }

    /// Draws the full screen. False: the terminal is still busy with the frames before.
    pub(crate) fn show(&self, frame: Frame) -> bool {
        matches!(&self.place, Place::Full(terminal) if terminal.paint(frame))
    }

    /// Writes what waits, for about a second at most, and leaves the terminal as it was.
    pub(crate) fn close(&mut self) {
        self.place = Place::Closed;
    }
}

fn is_for_terminal(output: Output) -> bool {
    !output.is_json() && is_stdin_terminal() && is_stdout_terminal()
}

/// Whether there is a terminal that tells its size, and whose cursor can go anywhere.
pub(crate) fn can_be_full(output: Output) -> bool {
    is_for_terminal(output) && system::can_move_cursor() && !area().is_empty()
}

/// All cells of the terminal; none if it does not tell.
pub(crate) fn area() -> Rect {
    // crossterm has no `window_size` on Windows, and elsewhere its `size` guesses.
    let size = match cfg!(windows) {
        true => terminal::size(),
        false => terminal::window_size().map(|size| (size.columns, size.rows)),
    };
    size.map_or(Rect::ZERO, |(columns, rows)| Rect::new(0, 0, columns, rows))
}

fn lines(output: Output) -> LogLines {
    let is_json = output.is_json();
    let notice = move |count| match is_json {
        true => json!({"event": "lines_lost", "count": count}).to_string(),
        false => lines_lost(count),
    };
    // Not by the standard library's buffer: it keeps what could not be written, and would write it
    // later.
    match system::unbuffered_stdout() {
        Some(out) => LogLines::new(out, notice),
        None => LogLines::new(io::stdout(), notice),
    }
}

fn lines_lost(count: usize) -> String {
    format!("{} lost here: the output could not be written", text::count(count, "line"))
}

/// A terminal in raw mode, and the thread that paints on it. It is as it was before once this is
/// dropped.
struct Terminal<P> {
    /// None: it ends.
    paints: Option<SyncSender<P>>,
    thread: std::thread::JoinHandle<()>,
}

impl<P: Send + 'static> Terminal<P> {
    fn open(
        waiting_max: usize,
        paint_all: impl FnOnce(&Receiver<P>) -> io::Result<()> + Send + 'static,
    ) -> Option<Self> {
        terminal::enable_raw_mode().ok()?;
        let (paints, queued) = sync_channel(waiting_max);
        let painting = std::thread::Builder::new().name("jam-screen".into()).spawn(move || {
            // An error means that nobody looks any more; the music goes on.
            let _ = paint_all(&queued);
        });
        match painting {
            Ok(thread) => Some(Self { paints: Some(paints), thread }),
            Err(_) => {
                let _ = terminal::disable_raw_mode();
                None
            }
        }
    }

    /// False: too much waits already.
    fn paint(&self, paint: P) -> bool {
        self.paints.as_ref().is_some_and(|paints| paints.try_send(paint).is_ok())
    }
}

impl<P> Drop for Terminal<P> {
    fn drop(&mut self) {
        drop(self.paints.take());
        let began = Instant::now();
        while !self.thread.is_finished() && began.elapsed() < CLOSE_TIMEOUT {
            std::thread::sleep(Duration::from_millis(5));
        }
        let _ = terminal::disable_raw_mode();
    }
}

/// Columns of the terminal.
pub fn width() -> usize {
    terminal::size().map_or(80, |(columns, _)| usize::from(columns))
}

/// Prints lines from outside the listener. A live block is erased, and drawn again below them.
/// Blocks.
pub fn print_above(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    // On Windows, this query fails without a console.
    let lines = match terminal::is_raw_mode_enabled().unwrap_or(false) {
        true => {
            let erase = terminal::Clear(terminal::ClearType::FromCursorDown);
            format!("{erase}{}\r\n", text.replace('\n', "\r\n"))
        }
        false => format!("{text}\n"),
    };
    out.write_all(lines.as_bytes()).and_then(|()| out.flush())
}

fn paint_all(queued: &Receiver<Paint>, lost: &AtomicUsize) -> io::Result<()> {
    let mut out = io::stdout();
    let mut painter = Painter::default();
    while let Ok(paint) = queued.recv() {
        let rows = terminal::size().map_or(usize::MAX, |(_, rows)| usize::from(rows));
        // So that `print_above` never writes into the middle of a drawing.
        let mut out = out.lock();
        painter.paint(&mut out, paint, rows)?;
        let count = lost.swap(0, Ordering::Relaxed);
        if count > 0 {
            painter.paint(&mut out, Paint::Line(lines_lost(count)), rows)?;
        }
    }
    Painter::end(&mut out)?;
    out.flush()
}
