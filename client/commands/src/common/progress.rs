//! The progress bars of `jam add`, for the upload of each song, for its check by the nodes, and for
//! the whole command.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};
use jam_listener::print::output::Capture;
use jam_listener::print::text;
use jam_listener::songs::order::Plan;
use jam_listener::songs::upload::Stage;

/// The templates of a song's three stages. Each fits into 80 columns.
const READING: &str = "{prefix} {spinner} reading";
const SENDING: &str = "{prefix} [{bar:16}] {decimal_bytes}/{decimal_total_bytes}, {eta} left";
const STORING: &str = "{prefix} {spinner} sent; the nodes check and store it{msg} ({elapsed})";
/// The width of a song's number and name.
const NAME_COLUMNS: usize = 28;
const TICK: Duration = Duration::from_millis(200);
/// The value of `SongBar::sent` before the upload has begun.
const NOT_STARTED: u64 = u64::MAX;

/// The bars of one command.
pub(crate) struct Progress {
    bars: MultiProgress,
    /// The bar for all songs together, if there are several.
    whole: Option<ProgressBar>,
    songs: usize,
}

impl Progress {
    /// Creates the bars for a plan, on standard error if that is a terminal. If the output is
    /// captured, the capture draws them instead.
    pub fn new(plan: &Plan, is_shown: bool) -> Self {
        let is_shown = is_shown && Capture::current().is_none();
        let target =
            if is_shown { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        // A file that can't be read is reported later, when it is added.
        let sizes = (0..plan.files.len()).map(|index| plan.bytes(index));
        Self::with_target(target, plan.files.len(), sizes.sum())
    }

    fn with_target(target: ProgressDrawTarget, songs: usize, bytes: u64) -> Self {
        let bars = MultiProgress::with_draw_target(target);
        let whole = (songs > 1).then(|| {
            let bar = bars.add(ProgressBar::new(bytes).with_style(style(SENDING)));
            bar.with_prefix(text::pad(&format!("all {songs} songs"), NAME_COLUMNS))
        });
        Self { bars, whole, songs }
    }

    /// A bar for the file at `index` of a plan.
    pub fn file(&self, plan: &Plan, index: usize) -> SongBar {
        let name = plan.files[index].file_name().unwrap_or_default().to_string_lossy();
        self.song(index, &name, plan.bytes(index))
    }

    /// A bar for the song at `index` among the command's songs, counted from 0.
    pub fn song(&self, index: usize, name: &str, bytes: u64) -> SongBar {
        let number = match self.whole {
            Some(_) => format!("{}/{} ", index + 1, self.songs),
            None => String::new(),
        };
        let name = text::pad(&text::clean(name), NAME_COLUMNS.saturating_sub(number.len()));

        let bar = ProgressBar::new(bytes).with_style(style(READING));
        // The overall bar stays below the song's bar.
        let bar = self.bars.insert(0, bar).with_prefix(format!("{number}{name}"));
        bar.enable_steady_tick(TICK);
        if let Some(capture) = Capture::current() {
            capture.show_bar(bar.clone());
        }

        let whole = self.whole.clone();
        let before = whole.as_ref().map_or(0, ProgressBar::position);
        SongBar { bar, whole, before, bytes, sent: Arc::new(AtomicU64::new(NOT_STARTED)) }
    }

    /// Hides the bars while `print` runs.
    pub fn suspend<T>(&self, print: impl FnOnce() -> T) -> T {
        self.bars.suspend(print)
    }
}

/// The progress of one song.
#[derive(Clone)]
pub(crate) struct SongBar {
    bar: ProgressBar,
    whole: Option<ProgressBar>,
    /// The position of the overall bar when this song began.
    before: u64,
    bytes: u64,
    /// The number of bytes that was reported last, or [`NOT_STARTED`].
    sent: Arc<AtomicU64>,
}

impl SongBar {
    /// Sets the size of the upload, which a conversion or a cut changes.
    pub fn resize(&mut self, bytes: u64) {
        if let Some(whole) = &self.whole {
            whole.set_length(whole.length().unwrap_or(0).saturating_sub(self.bytes) + bytes);
        }
        self.bar.set_length(bytes);
        self.bytes = bytes;
    }

    pub fn show(&self, stage: Stage) {
        match stage {
            Stage::Sent(at) => self.sent(at),
            Stage::Checked(percent) => self.bar.set_message(format!(" {percent}%")),
        }
    }

    /// Reports that `at` bytes of the song have reached the cluster or are on their way.
    pub fn sent(&self, at: u64) {
        let last = self.sent.swap(at, Ordering::Relaxed);
        let is_new_attempt = last == NOT_STARTED || at < last;
        self.bar.set_position(at);
        if let Some(whole) = &self.whole {
            whole.set_position(self.before + at);
        }

        if is_new_attempt {
            // The bytes of an earlier attempt say nothing about the speed of this one.
            self.begin_stage(SENDING);
            if let Some(whole) = &self.whole {
                whole.reset_eta();
            }
        }
        if at >= self.bytes {
            self.begin_stage(STORING);
        }
    }

    /// Removes the bar, whether the song has arrived or has failed.
    pub fn end(&self) {
        self.bar.finish_and_clear();
        if let Some(whole) = &self.whole {
            whole.set_position(self.before + self.bytes);
        }
    }

    fn begin_stage(&self, template: &str) {
        self.bar.set_style(style(template));
        self.bar.set_message("");
        self.bar.reset_eta();
        self.bar.reset_elapsed();
    }
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template)
        .expect("the templates are constants, and the tests draw each")
        .progress_chars("━╸ ")
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::{Mutex, PoisonError};

    use indicatif::TermLike;
    use unicode_width::UnicodeWidthStr;

    use super::*;

    /// A terminal of 80 columns that keeps every line that was drawn.
    #[derive(Clone, Debug, Default)]
    struct Terminal(Arc<Mutex<Vec<String>>>);

    impl Terminal {
        fn lines(&self) -> Vec<String> {
            let mut lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            lines.retain(|line| !line.trim().is_empty());
            std::mem::take(&mut *lines)
        }

        fn put(&self, text: &str) -> io::Result<()> {
            let mut lines = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            lines.extend(text.lines().map(str::to_owned));
            Ok(())
        }
    }

    impl TermLike for Terminal {
        fn width(&self) -> u16 {
            80
        }

        fn height(&self) -> u16 {
            24
        }

        fn move_cursor_up(&self, _: usize) -> io::Result<()> {
            Ok(())
        }

        fn move_cursor_down(&self, _: usize) -> io::Result<()> {
            Ok(())
        }

        fn move_cursor_right(&self, _: usize) -> io::Result<()> {
            Ok(())
        }

        fn move_cursor_left(&self, _: usize) -> io::Result<()> {
            Ok(())
        }

        fn write_line(&self, text: &str) -> io::Result<()> {
            self.put(text)
        }

        fn write_str(&self, text: &str) -> io::Result<()> {
            self.put(text)
        }

        fn clear_line(&self) -> io::Result<()> {
            Ok(())
        }

        fn flush(&self) -> io::Result<()> {
            Ok(())
        }
    }

    fn progress(songs: usize, bytes: u64) -> (Progress, Terminal) {
        let terminal = Terminal::default();
        let target = ProgressDrawTarget::term_like_with_hz(Box::new(terminal.clone()), 255);
        (Progress::with_target(target, songs, bytes), terminal)
    }

    /// Draws a song's bar, and returns its line.
    fn drawn(bar: &SongBar, terminal: &Terminal) -> String {
        terminal.lines();
        bar.bar.force_draw();
        terminal.lines().swap_remove(0)
    }

    #[test]
    fn a_bar_counts_the_sent_bytes_and_then_shows_the_check() {
        let (progress, terminal) = progress(1, 20_000_000);
        let bar = progress.song(0, "song.flac", 20_000_000);
        assert!(drawn(&bar, &terminal).ends_with("reading"));

        for (at, want) in [
            (0, "0 B/20.00 MB"),
            (65_536, "65.54 kB/20.00 MB"),
            (10_000_000, "10.00 MB/20.00 MB"),
            (20_000_000, "sent; the nodes check and store it"),
            // The connection broke, and the upload resumes from what the cluster has.
            (15_000_000, "15.00 MB/20.00 MB"),
            (20_000_000, "sent; the nodes check and store it"),
        ] {
            bar.sent(at);
            let line = drawn(&bar, &terminal);
            assert!(line.contains(want) && line.starts_with("song.flac "), "{at}: {line}");
        }

        bar.show(Stage::Checked(40));
        assert!(drawn(&bar, &terminal).contains("store it 40% ("));
    }

    #[test]
    fn several_songs_get_an_overall_bar() {
        let (progress, terminal) = progress(12, 60_000_000);
        let first = progress.song(0, "first.flac", 20_000_000);
        first.sent(5_000_000);
        first.bar.force_draw();
        let lines = terminal.lines();
        assert!(lines.iter().any(|line| line.starts_with("1/12 first.flac")), "{lines:?}");
        assert!(lines.iter().any(|line| line.starts_with("all 12 songs")), "{lines:?}");

        first.end();
        let second = progress.song(1, "second.flac", 10_000_000);
        second.sent(10_000_000);
        let whole = progress.whole.expect("there are several");
        assert_eq!((whole.position(), whole.length()), (30_000_000, Some(60_000_000)));
    }

    #[test]
    fn no_line_is_wider_than_80_columns() {
        let (progress, terminal) = progress(6000, 999_990_000_000);
        let bar = progress.song(5999, &"夜に駆ける".repeat(9), 999_990_000_000);
        for at in [0, 999_980_000_000, 999_990_000_000] {
            bar.sent(at);
            bar.bar.force_draw();
        }

        let lines = terminal.lines();
        assert!(lines.len() > 3);
        for line in lines {
            assert!(line.width() <= 80, "{} columns: {line}", line.width());
        }
    }
}
