//! Prints the entries of a room, for `jam queue` and `jam history`.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::fields::EntryField;
use jam_listener::print::output::Output;
use jam_listener::print::playing::{name, queue_waits_for};
use jam_listener::print::template::Template;
use jam_listener::print::{colour, text};
use jam_proto::event::Entry;
use jam_proto::wire::v1::OrderPage;
use serde_json::Value;

use crate::common::look::{LookArgs, report_age, with_age};
use crate::common::order::show::{OrderPrinter, one_round};
use crate::common::remarks::Remarks;
use crate::common::view::View;

pub(super) const EMPTY: &str = "the queue is empty; `jam add` puts songs into it";

/// A room whose entries are being listed, and the options for printing them.
pub(super) struct Listing<'a> {
    pub target: Target,
    pub view: View,
    pub order: Option<OrderPage>,
    is_stale: bool,
    format: Option<&'a Template<EntryField>>,
    output: Output,
}

impl<'a> Listing<'a> {
    pub async fn open(
        options: &Options,
        look: &LookArgs,
        format: Option<&'a Template<EntryField>>,
        output: Output,
    ) -> Result<Self, Failure> {
        let mut target = Target::find(options, look.room.word()).await?;
        let view = View::for_query(&mut target, look).await?;
        report_age(output, look.stale, view.reply.stale_ms);
        Ok(Self { target, view, order: None, is_stale: look.stale, format, output })
    }

    /// Tells the user if the queue is waiting for live sound to end.
    pub fn remark_on_live_sound(&self) {
        let sound = self.view.playing().sound;
        if let Some((awaited, name)) = queue_waits_for(&sound).zip(name(&sound)) {
            self.output.remark(&format!("the queue goes on after {awaited}, {name}"));
        }
    }

    pub fn show_queue(&self) {
        let view = &self.view;
        let order = self.order.as_ref();
        let entries = view.room.queue_at(view.settled());

        self.show(&entries, EMPTY, || match OrderPrinter::with_sections(view, order) {
            Some(printer) => printer.entries(&one_round(view, order)),
            None => {
                let sounding = view.room.at(view.settled());
                let remarks = Remarks::of(view, order);
                let current = sounding.entry.map(|entry| entry.id);
                let origin = |entry: &Entry| remarks.origin(remarks.row(entry.id), &entry.added_by);
                let remark = |entry| remarks.text(entry);
                text::entry_table(&entries, current, sounding.playing, origin, remark)
            }
        });
    }

    /// Prints a line for each entry with `--format` or `--json`. Otherwise it prints the table, or
    /// the remark `if_empty`.
    pub fn show(&self, entries: &[Entry], if_empty: &str, table: impl FnOnce() -> String) {
        let output = self.output;
        let stale_ms = self.view.reply.stale_ms;

        if let Some(format) = self.format {
            for entry in entries {
                output.line(format.fill(|field| field.of(entry)));
            }
        } else if output.is_json() {
            let remarks = Remarks::of(&self.view, self.order.as_ref());
            for entry in entries {
                output.show(|| with_age(remarks.json(entry), self.is_stale, stale_ms), String::new);
            }
        } else {
            self.show_table(&table(), if_empty);
        }
    }

    pub fn show_table(&self, table: &str, if_empty: &str) {
        if table.is_empty() {
            self.output.remark(if_empty);
        } else {
            self.output.show(|| Value::Null, || colour::lines(table));
        }
    }
}
