//! Keeps what a command would print, for a screen that runs the command and shows the result
//! itself.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use anstream::adapter::strip_str;
use indicatif::ProgressBar;

tokio::task_local! {
    static CURRENT: Arc<Capture>;
}

/// What one command has printed so far.
#[derive(Default)]
pub struct Capture(Mutex<Printed>);

#[derive(Default)]
struct Printed {
    lines: Vec<String>,
    bar: Option<ProgressBar>,
    is_partly_unchanged: bool,
}

impl Capture {
    /// Runs a command, and takes its results, its remarks and its progress.
    pub async fn of<T>(self: Arc<Self>, command: impl Future<Output = T>) -> T {
        CURRENT.scope(self, command).await
    }

    /// The capture of the calling command, if it has one.
    pub fn current() -> Option<Arc<Self>> {
        CURRENT.try_with(Arc::clone).ok()
    }

    /// Adds lines, without their colours.
    pub(super) fn print(&self, text: &str) {
        let plain = strip_str(text).to_string();
        self.lock().lines.extend(plain.lines().map(str::to_owned));
    }

    /// Sets the bar that shows the command's progress from now on.
    pub fn show_bar(&self, bar: ProgressBar) {
        self.lock().bar = Some(bar);
    }

    /// The bar that was shown last.
    pub fn bar(&self) -> Option<ProgressBar> {
        self.lock().bar.clone()
    }

    /// Records that a part of the command's edit was done already. An undo would reverse that too.
    pub fn note_unchanged(&self) {
        self.lock().is_partly_unchanged = true;
    }

    pub fn is_partly_unchanged(&self) -> bool {
        self.lock().is_partly_unchanged
    }

    /// Takes the lines out.
    pub fn take_lines(&self) -> Vec<String> {
        std::mem::take(&mut self.lock().lines)
    }

    fn lock(&self) -> MutexGuard<'_, Printed> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
