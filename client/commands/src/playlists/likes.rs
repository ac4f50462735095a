//! `jam likes`, and how the commands for likes and follows find and mark things.

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::output::UNCHANGED;
use jam_listener::print::rows;
use jam_proto::playlists::User;
use jam_proto::wire::v1::Row;
use jam_screen::commands::JobKind;

use super::args::{Page, Which};
use super::names::{is_named, only};
use super::service::{Service, row_of};
use crate::common::catalog::is_id;
use crate::common::run::{Context, Run};

const NONE: &str = "none yet; `jam like` and `jam follow` add some";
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
        let key = format!("Likes {{ kind: {kind:?}, page: {page:?} }}");
        let (mut service, id) = Service::open_once(options, &key).await?;
        id.close(match kind {
            None if !context.output().is_json() => service.print_all_likes(page).await,
            kind => service.print_likes(&[kind.as_deref().unwrap_or("song")], page).await,
        })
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
        undo: bool,
    ) -> Result<(), Failure> {
        let row = row_of(&self.find(which).await?);
        self.mark(&[row], undo).await
    }

    pub(super) async fn print_likes(&mut self, kinds: &[&str], page: Page) -> Result<(), Failure> {
        rows::show(self.output, &self.likes(kinds, page).await?, NONE);
        Ok(())
    }

    /// Those of every type, newest first.
    pub(super) async fn print_all_likes(&mut self, page: Page) -> Result<(), Failure> {
        let end = page.limit.map(|limit| limit.saturating_add(page.offset));
        let mut all = self.likes(&LIKED_TYPES, Page { limit: end, offset: 0 }).await?;
        all.sort_by_key(|row| std::cmp::Reverse(row.added_unix));
        all.truncate(end.map_or(usize::MAX, |end| end as usize));
        rows::show(self.output, all.get(page.offset as usize..).unwrap_or_default(), NONE);
        Ok(())
    }

    /// An id also works for what the caller can no longer see.
    pub(super) async fn among_own(&mut self, text: &str, kinds: &[&str]) -> Result<Row, Failure> {
        if is_id(text) || User::parse(text).is_some() {
            let known = if is_id(text) { self.catalog.resolve(text, "").await.ok() } else { None };
            let kind =
                if is_id(text) { text.split('-').next().unwrap_or_default() } else { "person" };
            let (r#type, id, title) = (kind.to_owned(), text.to_owned(), text.to_owned());
            return Ok(known.unwrap_or(Row { r#type, id, title, ..Row::default() }));
        }
        let mut own = self.likes(kinds, Page::default()).await?;
        own.retain(|row| is_named(row, text));
        only(own, text, |row| format!("{} ({})", row.id, rows::name(row)))
    }

    pub(super) async fn mark(&mut self, found: &[Row], undo: bool) -> Result<(), Failure> {
        let ids: Vec<String> = found.iter().map(|row| row.id.clone()).collect();
        let changed = self.set_likes(&ids, undo).await? as usize;
        let already = if changed == 0 { UNCHANGED } else { "" };
        for row in found {
            let verb = match (matches!(row.r#type.as_str(), "song" | "album"), undo) {
                (true, false) => "liked",
                (true, true) => "unliked",
                (false, false) => "following",
                (false, true) => "no longer following",
            };
            let mut object = rows::json(row);
            object["liked"] = (!undo).into();
            self.output.show(|| object, || format!("{already}{verb} {}", rows::name(row)));
        }
        if (1..found.len()).contains(&changed) {
            let verb = if undo { "unliked" } else { "liked" };
            self.output.remark(&format!("{UNCHANGED}{verb}: {} of these", found.len() - changed));
        }
        Ok(())
    }
}
