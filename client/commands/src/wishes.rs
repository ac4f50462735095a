//! `jam wishes`. Only wishes that were printed are removed, so none is lost unread.

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::output::unwritten;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::party_client::PartyClient;
use jam_screen::commands::JobKind;
use serde_json::json;

use crate::common::once;
use crate::common::run::{Context, Run};

/// List or clear the songs that your guests have wished for
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  jam wishes\n  jam wishes --remove 3\n  jam wishes --clear")]
pub struct WishesArgs {
    /// Remove the wishes with these numbers
    #[arg(long, value_name = "NUMBER", num_args = 1..)]
    pub(crate) remove: Vec<u64>,
    /// List all wishes, and remove them
    #[arg(long, conflicts_with = "remove")]
    pub(crate) clear: bool,
}

impl Run for WishesArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let Self { remove, clear } = self;
        let mut cluster = options.find().await?;
        let user = options.user()?;
        let asking = cluster.ask("the wish list", async |node, _| {
            node.service(PartyClient::new).wishes(wire::WishesRequest { user: user.clone() }).await
        });
        let mut wishes = asking.await?.wishes;

        if let Some(id) = remove.iter().find(|id| wishes.iter().all(|wish| wish.id != **id)) {
            let message = format!("there is no wish {id}; `jam wishes` lists them");
            return Err(Failure::refused(ErrorCode::ItemUnknown, message));
        }
        wishes.retain(|wish| remove.is_empty() || remove.contains(&wish.id));

        for wish in &wishes {
            let by = if wish.by.is_empty() { "someone".to_owned() } else { wish.by.join(", ") };
            let line =
                || format!("{:>3}  {} ({})", wish.id, text::clean(&wish.text), text::clean(&by));
            output.show(|| json!(wish), line);
        }

        // Wishes are removed only if they could be printed.
        let is_printed = unwritten().is_none();
        if wishes.is_empty() {
            output.remark("your wish list is empty; guests add to it when a search finds nothing");
        } else if (clear || !remove.is_empty()) && is_printed {
            let ids = wishes.iter().map(|wish| wish.id).collect();
            let request = wire::RemoveWishesRequest { ids, user, ..Default::default() };
            let removing = once::send(options, &mut cluster, "the wish list", async |node| {
                node.service(PartyClient::new).remove_wishes(request.clone()).await
            });
            removing.await?;
            output.remark("removed from the wish list");
        }
        Ok(())
    }

    fn changes_something(&self) -> bool {
        self.clear || !self.remove.is_empty()
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}
