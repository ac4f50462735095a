//! `jam history`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::fields::EntryField;
use jam_listener::print::template::Template;
use jam_listener::print::text;
use jam_proto::playing::listed;
use jam_proto::wire::v1::OrderPage;
use jam_screen::commands::JobKind;

use super::listing::Listing;
use crate::common::look::LookArgs;
use crate::common::order::read;
use crate::common::remarks::Remarks;
use crate::common::run::{Context, Run};

/// List the songs that were played, oldest first
#[derive(Args, Debug, Clone)]
#[command(
    after_help = "Examples:\n  jam history --limit 10\n  jam history --format '{artist}: {title}'"
)]
pub struct HistoryArgs {
    /// Which room, and whom to ask
    #[command(flatten)]
    pub look: LookArgs,
    /// List only this many of the most recent songs
    #[arg(long, value_name = "SONGS")]
    pub limit: Option<usize>,
    /// An output template for each song, such as '{artist}: {title}'; an unknown field lists the
    /// valid ones
    #[arg(long, value_name = "LINE", value_parser = Template::<EntryField>::parse)]
    pub format: Option<Template<EntryField>>,
}

impl Run for HistoryArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut listing = Listing::open(options, &self.look, self.format.as_ref(), output).await?;
        // Without the order's details, the history is still worth showing.
        let order = read::with_played(options, &mut listing.target).await.ok();
        listing.order =
            order.map(|order| OrderPage { played: order.played, ..OrderPage::default() });

        let details = listing.order.iter().flat_map(|order| &order.played);
        let continued = Vec::from_iter(details.filter(|it| it.is_continued).map(|it| it.entry));
        let songs = listed(listing.view.room.history_at(listing.view.settled()));
        let mut played = Vec::from_iter(songs.filter(|entry| !continued.contains(&entry.id.0)));
        let too_old = played.len().saturating_sub(self.limit.unwrap_or(usize::MAX));
        played.drain(..too_old);

        listing.show(&played, "nothing was played yet", || {
            let remarks = Remarks::of(&listing.view, listing.order.as_ref());
            text::history(&played, |entry| remarks.played_origin(entry))
        });
        Ok(())
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}
