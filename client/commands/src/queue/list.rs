//! `jam queue`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::fields::EntryField;
use jam_listener::print::output::Output;
use jam_listener::print::template::Template;
use jam_screen::commands::JobKind;

use super::listing::{EMPTY, Listing};
use crate::common::look::{LookArgs, with_age};
use crate::common::order::read;
use crate::common::order::show::{self, OrderPrinter};
use crate::common::room_hint::RoomHint;
use crate::common::room_library;
use crate::common::run::{Context, Run};

/// List the queue, the current song first
#[derive(Args, Debug)]
#[command(
    visible_alias = "ls",
    after_help = "Examples:\n  jam queue\n  jam queue --all\n  jam queue --stale\n  jam queue --format '{entry} {artist}: {title}'"
)]
pub struct QueueArgs {
    #[command(flatten)]
    pub look: LookArgs,
    /// An output template for each song, such as '{artist}: {title}'; an unknown field lists the
    /// valid ones
    #[arg(long, value_name = "LINE", value_parser = Template::<EntryField>::parse)]
    pub format: Option<Template<EntryField>>,
    /// List everything that will play, with waiting times
    #[arg(long)]
    pub all: bool,
}

impl Run for QueueArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        if self.all {
            return Box::pin(all(options, &self, output)).await;
        }
        queue(options, &self, output).await
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }

    fn room_hint(&self) -> Option<RoomHint> {
        RoomHint::of("queue", &self.look.room)
    }
}

/// Prints the room's queue, and the lists that feed it.
async fn queue(options: &Options, args: &QueueArgs, output: Output) -> Result<(), Failure> {
    let mut listing = Listing::open(options, &args.look, args.format.as_ref(), output).await?;
    if args.format.is_none() {
        listing.order = read::queued(options, &mut listing.target, &listing.view).await;
    }
    listing.remark_on_live_sound();
    listing.show_queue();

    // Without an order, only the cursors show which lists feed the queue.
    let is_table = !output.is_json() && args.format.is_none();
    if is_table && (listing.order.is_none() || options.verbose) {
        // The queue is worth showing without them.
        let cursors = room_library::read(&mut listing.target).await.unwrap_or_default().cursors;
        for cursor in &cursors {
            output.line(room_library::cursor_text(cursor));
        }
    }
    Ok(())
}

/// `jam queue --all`
async fn all(options: &Options, args: &QueueArgs, output: Output) -> Result<(), Failure> {
    let mut listing = Listing::open(options, &args.look, args.format.as_ref(), output).await?;
    listing.remark_on_live_sound();
    let order = read::until(options, &mut listing.target, |_| false).await?;

    let printer = OrderPrinter::new(&listing.view, &order);
    let rows = order.current.iter().chain(&order.rows);
    if let Some(format) = &args.format {
        for row in rows {
            output.line(format.fill(|field| show::field(row, field)));
        }
    } else if output.is_json() {
        for (index, row) in rows.enumerate() {
            let is_current = index == 0 && order.current.is_some();
            let object = printer.json(row, is_current);
            output.show(
                || with_age(object, args.look.stale, listing.view.reply.stale_ms),
                String::new,
            );
        }
    } else {
        listing.show_table(&printer.all(), EMPTY);
    }
    Ok(())
}
