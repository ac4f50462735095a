//! Prints a list for programs or for people.

use jam_listener::print::output::Output;
use jam_listener::print::text;
use serde_json::Value;

/// A line of JSON for each, or one table.
pub(crate) fn show_rows<T>(
    output: Output,
    headings: &[&str],
    all: &[T],
    object: impl Fn(&T) -> Value,
    row: impl Fn(&T) -> Vec<String>,
) {
    if output.is_json() {
        all.iter().for_each(|one| output.show(|| object(one), String::new));
    } else if !all.is_empty() {
        let headings =
            (!headings.is_empty()).then(|| headings.iter().map(|it| it.to_string()).collect());
        let rows = all.iter().map(|one| row(one).iter().map(|cell| text::clean(cell)).collect());
        output.line(text::table(&headings.into_iter().chain(rows).collect::<Vec<_>>()));
    }
}
