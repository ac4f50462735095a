//! Prints a list as JSON or as a table.

use jam_listener::print::output::Output;
use jam_listener::print::text;
use serde_json::Value;

/// Prints a line of JSON for each item, or one table of all. Empty `headings` leave out the table's
/// first line.
pub(crate) fn show_rows<T>(
    output: Output,
    headings: &[&str],
    items: &[T],
    object: impl Fn(&T) -> Value,
    row: impl Fn(&T) -> Vec<String>,
) {
    if output.is_json() {
        for item in items {
            output.show(|| object(item), String::new);
        }
        return;
    }
    if items.is_empty() {
        return;
    }

    let mut rows: Vec<Vec<String>> = Vec::new();
    if !headings.is_empty() {
        rows.push(headings.iter().map(|heading| (*heading).to_owned()).collect());
    }
    for item in items {
        rows.push(row(item).iter().map(|cell| text::clean(cell)).collect());
    }
    output.line(text::table(&rows));
}
