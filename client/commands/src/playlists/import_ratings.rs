//! `jam import`: brings a person's stars, ratings and play counts from another player.
//!
//! Everything is read and matched before anything is sent, so a source that fails leaves the
//! previous import as it is.

mod sources;

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use jam_import::lists::found_ids;
use jam_import::names;
use jam_import::ratings::{self, Export, Marked, Subject};
use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::playlists::{IMPORT_BATCH_MAX, RATINGS_MAX};
use jam_proto::wire::v1::ratings_client::RatingsClient;
use jam_proto::wire::v1::{ImportRatingsRequest, ImportedRecord, ListRatingsRequest};
use serde_json::json;

use super::service::Service;
use crate::common::once;
use crate::common::run::{Context, Run};

/// How long to wait before repeating a batch that the rate limit has refused.
const THROTTLED_PAUSE: Duration = Duration::from_secs(1);
/// This many rows fit into one reply, even with the largest tags.
const PAGE_RATINGS: u32 = 200;

/// Bring your stars, ratings and play counts from Subsonic or iTunes
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam import https://ann@music.example.net\n  jam import Library.xml --dry-run\n\nEach import replaces the last one. `jam playlist import` reads playlists."
)]
pub struct MoveInArgs {
    /// A Subsonic server's URL, or a library that iTunes or Apple Music exported as XML
    #[arg(value_name = "URL|FILE", required_unless_present = "undo")]
    pub(crate) source: Option<PathBuf>,
    /// Your name at that server [default: the one in the URL]
    #[arg(long, value_name = "NAME")]
    pub(crate) subsonic_user: Option<String>,
    /// A file with your password there [default: ask, or read standard input]
    #[arg(long, value_name = "FILE", alias = "password-file")]
    pub(crate) subsonic_password_file: Option<PathBuf>,
    /// Report what would be imported, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Remove what you have imported
    #[arg(long, conflicts_with_all = ["source", "dry_run"])]
    pub(crate) undo: bool,
}

impl Run for MoveInArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        // The key includes the name of this struct, so that name must stay as released.
        let (mut service, request_id) =
            Service::open_once(options, &format!("Import({self:?})")).await?;
        let outcome = Box::pin(service.import_ratings(&self)).await;
        request_id.close(outcome)
    }

    fn changes_something(&self) -> bool {
        !self.dry_run
    }
}

impl Service<'_> {
    /// Reads likes, ratings and play counts from the source, matches them to the library, and sends
    /// them unless this is a dry run.
    async fn import_ratings(&mut self, args: &MoveInArgs) -> Result<(), Failure> {
        // Only `--undo` comes without a source.
        let Some(source) = &args.source else { return self.undo_import().await };

        let export = sources::read(source, args, self.output).await?;
        let mut records = self.match_records(&export).await?;
        let listed = export.marked.len();
        if listed == 0 {
            let message = "the source has no stars, ratings or play counts, so nothing was changed; check the file or the account";
            return Err(Failure::refused(ErrorCode::NoSongs, message));
        } else if records.is_empty() {
            let message = "none of these is in the library, so nothing was changed; add the music first, and import again";
            return Err(Failure::refused(ErrorCode::NoSongs, message));
        } else if records.len() > RATINGS_MAX {
            let message =
                format!("an import may have {RATINGS_MAX} songs, albums and artists; export fewer");
            return Err(Failure::refused(ErrorCode::Invalid, message));
        }

        ratings::sort(&mut records);
        let gone = if args.dry_run { 0 } else { self.send_records(&records).await? };
        if gone > 0 {
            self.output
                .warn(&format!("{gone} of them left the library during the import; import again"));
        }

        self.show_summary(&records, listed, args.dry_run);
        if export.playlists > 0 {
            let lists = text::count(export.playlists, "playlist");
            self.output
                .remark(&format!("the file also has {lists}; use `jam playlist import` for that"));
        }
        Ok(())
    }

    async fn undo_import(&mut self) -> Result<(), Failure> {
        let undone = self.has_import().await?;
        // An import without records undoes the previous one.
        self.send_records(&[]).await?;

        let line = if undone { "removed what was imported" } else { "there is no import to undo" };
        self.output.show(|| json!({"type": "import", "undone": undone}), || line.to_owned());
        Ok(())
    }

    /// Whether any of the user's ratings came from an import.
    async fn has_import(&mut self) -> Result<bool, Failure> {
        let user = self.user.clone();
        let mut request = ListRatingsRequest { limit: PAGE_RATINGS, user, ..Default::default() };
        loop {
            self.catalog.cluster.extend(self.options.deadline);
            let page = self
                .catalog
                .cluster
                .ask("the ratings", async |node, _| {
                    node.service(RatingsClient::new).list(request.clone()).await
                })
                .await?;

            let has_any = page.rows.iter().any(|row| row.imported.is_some());
            request.offset += PAGE_RATINGS;
            if has_any || request.offset >= page.total {
                return Ok(has_any);
            }
        }
    }

    /// Returns the records of the items that the library has, and prints the others.
    async fn match_records(&mut self, export: &Export) -> Result<Vec<ImportedRecord>, Failure> {
        // A room's rules, such as that on explicit songs, must not hide anything.
        self.catalog.room.clear();
        let ids = self.find_songs(&export.songs, Path::new("")).await?;

        let mut records = Vec::new();
        for Marked { subject, title, artist, record } in &export.marked {
            let id = match subject {
                Subject::Song(index) => ids[*index].clone(),
                Subject::Album(songs) => {
                    let rows = self.catalog.rows(found_ids(songs, &ids)).await?;
                    names::album_of(title, &rows)
                }
                Subject::Artist => {
                    let words = names::artist_words(title);
                    let found = self.catalog.search(&words, "artist", 0, 0).await?;
                    names::artist_named(title, &found.rows)
                }
            };
            if !id.is_empty() {
                records.push(ImportedRecord { id, ..record.clone() });
                continue;
            }

            let kind = subject.kind();
            let ImportedRecord { starred, rating, plays, .. } = record;
            self.output.show(
                || {
                    json!({"type": "not_found", "kind": kind, "title": title, "artist": artist,
                    "starred": starred, "rating": rating, "plays": plays})
                },
                || format!("not found: {kind:6}  {}", text::song(title, artist)),
            );
        }
        Ok(records)
    }

    /// Replaces the previous import, and returns how many records name nothing that the cluster
    /// knows.
    async fn send_records(&mut self, records: &[ImportedRecord]) -> Result<u32, Failure> {
        // The id of a run must not be 0.
        let run = rand::random::<u32>().max(1);
        let mut chunks = records.chunks(IMPORT_BATCH_MAX);
        // Without records, one empty batch is sent.
        let batches = chunks.len().max(1) as u32;

        let mut unknown = 0;
        for batch in 0..batches {
            let records = chunks.next().unwrap_or_default().to_vec();
            let last = batch + 1 == batches;
            let request =
                ImportRatingsRequest { run, batch, last, records, user: self.user.clone() };
            unknown += self.send_batch(&request).await?;
        }
        Ok(unknown)
    }

    /// Sends one batch, waiting out the rate limit, and returns how many of its records are
    /// unknown.
    async fn send_batch(&mut self, request: &ImportRatingsRequest) -> Result<u32, Failure> {
        loop {
            let sending =
                once::send(self.options, &mut self.catalog.cluster, "the import", async |node| {
                    node.service(RatingsClient::new).import(request.clone()).await
                });
            match sending.await {
                Ok(reply) => return Ok(reply.unknown),
                Err(failure) if failure.code() == ErrorCode::TooFast => {
                    tokio::time::sleep(THROTTLED_PAUSE).await;
                }
                Err(failure) => {
                    if request.batch > 0 {
                        self.output.warn("only a part was imported; a new import replaces it");
                    }
                    return Err(failure);
                }
            }
        }
    }

    fn show_summary(&self, records: &[ImportedRecord], listed: usize, is_dry_run: bool) {
        let found = records.len();
        let stars = records.iter().filter(|record| record.starred).count();
        let ratings = records.iter().filter(|record| record.rating > 0).count();
        let plays =
            records.iter().fold(0_usize, |sum, record| sum.saturating_add(record.plays as usize));

        self.output.show(
            || {
                json!({"type": "import", "found": found, "not_found": listed - found,
                "likes": stars, "ratings": ratings, "plays": plays, "dry_run": is_dry_run})
            },
            || {
                let verb = if is_dry_run { "would import" } else { "imported" };
                let likes = text::count(stars, "like");
                let ratings = text::count(ratings, "rating");
                let plays = text::count(plays, "play");
                format!("found {found} of {listed}; {verb} {likes}, {ratings} and {plays}")
            },
        );
    }
}
