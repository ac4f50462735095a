//! `jam like` and `jam unlike`

use clap::Args;
use jam_listener::error::Failure;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::Row;
use jam_screen::commands::JobKind;

use super::names::phrases;
use super::service::{Like, Service};
use crate::common::run::{Context, Run};

/// Like a song, or save an album
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam like\n  jam like blue monday\n  jam like --type album homogenic"
)]
pub struct LikeArgs {
    /// Ids, or words [default: the current song]
    #[arg(value_name = "ID")]
    pub(crate) ids: Vec<String>,
    /// What the words name
    #[arg(long = "type", value_name = "TYPE", value_parser = ["song", "album", "artist"], default_value = "song")]
    pub(crate) kind: String,
}

/// Take a like back
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam unlike\n  jam unlike \"Blue Monday\"\n\nGive an id or the whole title."
)]
pub struct UnlikeArgs {
    #[command(flatten)]
    like: LikeArgs,
}

impl Run for LikeArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let (mut service, request_id) =
            Service::open_once(options, &format!("Like({self:?})")).await?;
        let outcome = service.like(&self, Like::Set).await;
        request_id.close(outcome)
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::MayAdd)
    }
}

impl Run for UnlikeArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let (mut service, request_id) =
            Service::open_once(options, &format!("Unlike({:?})", self.like)).await?;
        let outcome = service.like(&self.like, Like::Undo).await;
        request_id.close(outcome)
    }

    fn changes_something(&self) -> bool {
        true
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::MayAdd)
    }
}

impl Service<'_> {
    async fn like(&mut self, args: &LikeArgs, like: Like) -> Result<(), Failure> {
        let mut found = Vec::new();
        if args.ids.is_empty() {
            found.push(self.current(&args.kind).await?);
        }
        for phrase in phrases(&args.ids) {
            let row = if like == Like::Undo {
                self.find_liked(&phrase, &[&args.kind]).await?
            } else {
                self.catalog.resolve(&phrase, &args.kind).await?
            };
            found.push(row);
        }

        self.set_likes_and_print(&found, like).await
    }

    /// The current song, its album or its artist.
    pub(super) async fn current(&mut self, kind: &str) -> Result<Row, Failure> {
        let song = self.current_song().await?;
        let id = match kind {
            "album" => song.album_id,
            "artist" => song.artists.into_iter().next().unwrap_or_default().id,
            _ => return Ok(song),
        };

        if id.is_empty() {
            return Err(Failure::refused(
                ErrorCode::ItemUnknown,
                format!("the current song has no {kind} in the library; name one"),
            ));
        }
        self.catalog.resolve(&id, kind).await
    }
}
