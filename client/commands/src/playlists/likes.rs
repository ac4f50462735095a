//! `jam likes`, and the lookups and changes that the commands for likes and follows share.

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::output::Capture;
use jam_listener::print::rows;
use jam_proto::playlists::User;
use jam_proto::wire::v1::Row;
use jam_screen::commands::JobKind;

use super::args::{Page, Which};
use super::names::{exactly_one, is_named};
use super::service::{Like, Service, row_of};
use crate::common::catalog::is_id;
use crate::common::run::{Context, Run};

const NO_LIKES: &str = "none yet; `jam like` and `jam follow` add some";
const LIKED_TYPES: [&str; 5] = ["song", "album", "artist", "playlist", "person"];

/// List what you like, have saved or follow, newest first
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam likes\n  jam likes --type artist\n  jam playlist play likes"
)]
pub struct LikesArgs {
    /// What to list [default: all types, but only songs with --json]
    #[arg(long = "type", value_name = "TYPE", value_parser = LIKED_TYPES)]
    pub(crate) kind: Option<String>,
    #[command(flatten)]
    pub(crate) page: Page,
}

impl Run for LikesArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let Self { kind, page } = self;
        // The key must stay as released; see `Service::open_once`.
        let key = format!("Likes {{ kind: {kind:?}, page: {page:?} }}");
        let (mut service, request_id) = Service::open_once(options, &key).await?;

        let outcome = match kind {
            None if !context.output().is_json() => service.print_all_likes(page).await,
            kind => service.print_likes(&[kind.as_deref().unwrap_or("song")], page).await,
        };
        request_id.close(outcome)
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::MayAdd)
    }
}

impl Service<'_> {
    pub(super) async fn follow_playlist(
        &mut self,
        which: &Which,
        like: Like,
    ) -> Result<(), Failure> {
        let row = row_of(&self.find(which).await?);
        self.set_likes_and_print(&[row], like).await
    }

    pub(super) async fn print_likes(&mut self, kinds: &[&str], page: Page) -> Result<(), Failure> {
        let likes = self.likes(kinds, page).await?;
        rows::show(self.output, &likes, NO_LIKES);
        Ok(())
    }

    /// Prints the likes of every type, newest first.
    pub(super) async fn print_all_likes(&mut self, page: Page) -> Result<(), Failure> {
        // Each type is read from its start, since the page is cut from the merged list.
        let end = page.limit.map(|limit| limit.saturating_add(page.offset));
        let mut all = self.likes(&LIKED_TYPES, Page { limit: end, offset: 0 }).await?;
        all.sort_by_key(|row| std::cmp::Reverse(row.added_unix));
        all.truncate(end.map_or(usize::MAX, |end| end as usize));

        rows::show(self.output, all.get(page.offset as usize..).unwrap_or_default(), NO_LIKES);
        Ok(())
    }

    /// Finds something that the user likes or follows, by its id or its whole name. An id also
    /// works for an item that the user can no longer see.
    pub(super) async fn find_liked(&mut self, text: &str, kinds: &[&str]) -> Result<Row, Failure> {
        let placeholder = |kind: &str| Row {
            r#type: kind.to_owned(),
            id: text.to_owned(),
            title: text.to_owned(),
            ..Row::default()
        };
        if is_id(text) {
            // The lookup only supplies a name to print, so its failure does not matter.
            let found = self.catalog.resolve(text, "").await;
            let kind = text.split('-').next().unwrap_or_default();
            return Ok(found.unwrap_or_else(|_| placeholder(kind)));
        }
        if User::parse(text).is_some() {
            return Ok(placeholder("person"));
        }

        let mut own = self.likes(kinds, Page::default()).await?;
        own.retain(|row| is_named(row, text));
        exactly_one(own, text, |row| format!("{} ({})", row.id, rows::name(row)))
    }

    /// Likes songs and albums and follows everything else, or takes that back.
    pub(super) async fn set_likes_and_print(
        &mut self,
        found: &[Row],
        like: Like,
    ) -> Result<(), Failure> {
        let ids: Vec<String> = found.iter().map(|row| row.id.clone()).collect();
        let changed = self.set_likes(&ids, like).await? as usize;
        if changed < found.len()
            && let Some(capture) = Capture::current()
        {
            capture.note_unchanged();
        }

        let already = if changed == 0 { "already " } else { "" };
        for row in found {
            let is_like = matches!(row.r#type.as_str(), "song" | "album");
            let verb = match (is_like, like) {
                (true, Like::Set) => "liked",
                (true, Like::Undo) => "unliked",
                (false, Like::Set) => "following",
                (false, Like::Undo) => "no longer following",
            };
            let mut object = rows::json(row);
            object["liked"] = (like == Like::Set).into();
            self.output.show(|| object, || format!("{already}{verb} {}", rows::name(row)));
        }

        if (1..found.len()).contains(&changed) {
            let verb = if like == Like::Undo { "unliked" } else { "liked" };
            self.output.remark(&format!("already {verb}: {} of these", found.len() - changed));
        }
        Ok(())
    }
}
