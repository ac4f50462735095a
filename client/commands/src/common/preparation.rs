//! Shows the progress of the nodes while they prepare a song of the library that a command waits
//! for.

use std::io::{self, IsTerminal};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use jam_listener::options::Options;
use jam_listener::print::output::{Capture, Output};
use jam_listener::print::text;
use jam_proto::wire::v1::Preparation;
use tokio::time::Instant;

const TEMPLATE: &str = "{prefix} {spinner} {msg} ({elapsed})";
/// Columns for the title, so that the bar fits into 80.
const TITLE_COLUMNS: usize = 40;
/// Where no bar can be drawn, a line is printed this often.
const LINE_INTERVAL: Duration = Duration::from_secs(3);

/// Shows progress as a bar in a terminal, and as lines elsewhere. The bar is cleared when this is
/// dropped.
pub(crate) struct PreparationBar {
    output: Output,
    is_wanted: bool,
    bar: Option<ProgressBar>,
    lines: PreparationLines,
}

/// Limits progress reports to one line every few seconds.
pub struct PreparationLines {
    due_at: Instant,
}

impl PreparationBar {
    pub fn new(options: &Options) -> Self {
        let is_wanted = !options.json && !options.quiet;
        Self { output: options.output(), is_wanted, bar: None, lines: PreparationLines::default() }
    }

    pub fn show(&mut self, preparation: &Preparation) {
        let activity = if preparation.has_begun { "playing, and copying" } else { "preparing" };
        let is_drawn =
            Capture::current().is_some() || (self.is_wanted && io::stderr().is_terminal());
        if is_drawn {
            let bar = self.bar.get_or_insert_with(new_bar);
            bar.set_prefix(text::fit(&title(preparation), TITLE_COLUMNS));
            bar.set_message(format!("{activity} {}%", preparation.percent));
        } else if let Some(line) = self.lines.next(preparation) {
            self.output.remark(&format!("{activity} {line}"));
        }
    }
}

impl Drop for PreparationBar {
    fn drop(&mut self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

impl Default for PreparationLines {
    fn default() -> Self {
        Self { due_at: Instant::now() + LINE_INTERVAL }
    }
}

impl PreparationLines {
    /// Returns a line such as `Night Mix: 40%`, or `None` if none is due.
    pub fn next(&mut self, preparation: &Preparation) -> Option<String> {
        if Instant::now() < self.due_at {
            return None;
        }
        *self = Self::default();
        Some(format!("{}: {}%", title(preparation), preparation.percent))
    }
}

/// Creates a bar on standard error. If the output is captured, the capture draws it instead.
fn new_bar() -> ProgressBar {
    let style = ProgressStyle::with_template(TEMPLATE).expect("the template is a constant");
    let bar = ProgressBar::hidden().with_style(style);
    match Capture::current() {
        Some(capture) => capture.show_bar(bar.clone()),
        None => bar.set_draw_target(ProgressDrawTarget::stderr()),
    }
    bar
}

fn title(preparation: &Preparation) -> String {
    text::clean(if preparation.title.is_empty() { "the song" } else { &preparation.title })
}
