//! What a room is going to play, and what it has played.

use jam_proto::event::Entry;
use jam_proto::wire::v1::OrderPage;
use serde_json::Value;

use crate::commands::View;
use crate::common::look::{tell_age, with_age};
use crate::common::order::read;
use crate::common::order::show::{self, Shown};
use crate::common::remarks::Remarks;
use crate::common::room_library;
use crate::error::Failure;
use crate::options::target::Target;
use crate::options::{HistoryArgs, LookArgs, Options, QueueArgs};
use crate::print::fields::EntryField;
use crate::print::output::Output;
use crate::print::template::Template;
use crate::print::{colour, text};

const EMPTY: &str = "the queue is empty; `jam add` puts songs into it";

/// `jam queue`
pub(crate) async fn queue(
    options: &Options,
    args: &QueueArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut listing = Listing::open(options, &args.look, args.format.as_ref(), output).await?;
    if args.format.is_none() {
        listing.order = read::queued(options, &mut listing.target, &listing.view).await;
    }
    listing.tell_live();
    listing.show_queue();
    if !output.is_json() && args.format.is_none() && (listing.order.is_none() || options.verbose) {
        let cursors = room_library::read(&mut listing.target).await.unwrap_or_default().cursors;
        cursors.iter().for_each(|cursor| output.line(room_library::cursor_text(cursor)));
    }
    Ok(())
}

/// `jam queue --all`
pub(crate) async fn all(
    options: &Options,
    args: &QueueArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut listing = Listing::open(options, &args.look, args.format.as_ref(), output).await?;
    listing.tell_live();
    let Some(order) = read::until(options, &mut listing.target, |_| false).await? else {
        listing.show_queue();
        room_library::warn_of_unqueued(&mut listing.target, output).await;
        return Ok(());
    };
    let (shown, rows) =
        (Shown::new(&listing.view, &order), order.current.iter().chain(&order.rows));
    if let Some(format) = &args.format {
        rows.for_each(|row| output.line(format.fill(|field| show::field(row, field))));
    } else if output.is_json() {
        for (at, row) in rows.enumerate() {
            let object = shown.json(row, at == 0 && order.current.is_some());
            output.show(
                || with_age(object, args.look.stale, listing.view.reply.stale_ms),
                String::new,
            );
        }
    } else {
        listing.show_table(&shown.all(), EMPTY);
    }
    Ok(())
}

/// `jam history`
pub(crate) async fn history(
    options: &Options,
    args: &HistoryArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut listing = Listing::open(options, &args.look, args.format.as_ref(), output).await?;
    if args.format.is_none() {
        // Without its origins, the history is still worth showing.
        let order = read::with_played(options, &mut listing.target).await.unwrap_or_default();
        listing.order = order.map(|it| OrderPage { played: it.played, ..OrderPage::default() });
    }

    let mut played = listing.view.room.history_at(listing.view.settled());
    played.retain(|entry| !entry.added_by.is_announcement());
    played.drain(..played.len().saturating_sub(args.limit.unwrap_or(usize::MAX)));
    listing.show(&played, "nothing was played yet", || {
        let remarks = Remarks::of(&listing.view, listing.order.as_ref());
        text::history(&played, |entry| remarks.played_origin(entry))
    });
    Ok(())
}

/// Entries of a room that somebody asked for, and how they want them.
struct Listing<'a> {
    target: Target,
    view: View,
    order: Option<OrderPage>,
    is_stale: bool,
    format: Option<&'a Template<EntryField>>,
    output: Output,
}

impl<'a> Listing<'a> {
    async fn open(
        options: &Options,
        look: &LookArgs,
        format: Option<&'a Template<EntryField>>,
        output: Output,
    ) -> Result<Self, Failure> {
        let mut target = Target::find(options, look.room.word()).await?;
        let view = View::asked_at(&mut target, look, output).await?;
        tell_age(output, look.stale, view.reply.stale_ms);
        Ok(Self { target, view, order: None, is_stale: look.stale, format, output })
    }

    fn tell_live(&self) {
        if let Some(live) = self.view.room.current_live() {
            let name = text::clean(&live.name);
            self.output.remark(&format!("the queue goes on after the live sound, {name}"));
        }
    }

    fn show_queue(&self) {
        let (view, order) = (&self.view, self.order.as_ref());
        let entries = view.room.queue_at(view.settled());
        self.show(&entries, EMPTY, || match Shown::with_sections(view, order) {
            Some(shown) => shown.entries(&entries),
            None => {
                let (sounding, remarks) = (view.room.at(view.settled()), Remarks::of(view, order));
                let current = sounding.entry.map(|entry| entry.id);
                text::queue(&entries, current, sounding.playing, |entry| remarks.text(entry))
            }
        });
    }

    /// Each entry by itself for programs and by a format, else all in a table, or a remark that there is none.
    fn show(&self, entries: &[Entry], none: &str, table: impl FnOnce() -> String) {
        let (output, stale_ms) = (self.output, self.view.reply.stale_ms);
        if let Some(format) = self.format {
            entries.iter().for_each(|entry| output.line(format.fill(|field| field.of(entry))));
        } else if output.is_json() {
            let remarks = Remarks::of(&self.view, self.order.as_ref());
            for entry in entries {
                output.show(|| with_age(remarks.json(entry), self.is_stale, stale_ms), String::new);
            }
        } else {
            self.show_table(&table(), none);
        }
    }

    fn show_table(&self, table: &str, none: &str) {
        if table.is_empty() {
            self.output.remark(none);
        } else {
            self.output.show(|| Value::Null, || colour::lines(table, false));
        }
    }
}
