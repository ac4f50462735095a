//! `jam import`: brings a person's stars, ratings and play counts from another player.
//!
//! Everything is read and matched before anything is sent, so a source that fails leaves the
//! previous import as it is.

mod sources;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use jam_import::lists::found_ids;
use jam_import::names;
use jam_import::origins::{self, Changes, Dropped, Earlier, Joined};
use jam_import::ratings::{self, Export, Marked, Subject};
use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::playlists::RATINGS_MAX;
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

/// Bring your stars, ratings and play counts from Subsonic, iTunes, Spotify or Jam
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam import https://ann@music.example.net\n  jam import Library.xml --dry-run\n  jam import YourLibrary.json\n\nAnother import removes only what its source has dropped. `jam playlist import` reads playlists."
)]
pub struct MoveInArgs {
    /// A Subsonic server's URL, the XML of iTunes or Apple Music, Spotify's YourLibrary.json, or
    /// the file of `jam me export`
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
        if export.marked.is_empty() {
            let advice = match export.playlists {
                0 => "check the file or the account",
                _ => "`jam playlist import` reads its playlists",
            };
            let message = format!(
                "the source has no stars, ratings or play counts, so nothing was changed; {advice}"
            );
            return Err(Failure::refused(ErrorCode::NoSongs, message));
        }

        let matches = self.match_marks(&export).await?;
        let earlier = self.earlier_imports().await?;
        let Joined { records, is_found, changes } = origins::join(&export, &matches, &earlier);

        let mut found = Vec::new();
        for (marked, is_found) in export.marked.iter().zip(is_found) {
            if is_found {
                found.push(&marked.record);
            } else {
                self.show_missing(marked);
            }
        }
        if found.is_empty() {
            let message = "none of these is in the library, so nothing was changed; add the music first, and import again";
            return Err(Failure::refused(ErrorCode::NoSongs, message));
        } else if records.len() > RATINGS_MAX {
            let message =
                format!("an import may have {RATINGS_MAX} songs, albums and artists; export fewer");
            return Err(Failure::refused(ErrorCode::Invalid, message));
        }

        let gone = if args.dry_run { 0 } else { self.send_records(&records).await? };
        if gone > 0 {
            self.output
                .warn(&format!("{gone} of them left the library during the import; import again"));
        }

        for dropped in &changes.dropped {
            self.show_dropped(dropped, args.dry_run);
        }
        self.show_summary(&found, export.marked.len(), &changes, args.dry_run);
        if export.playlists > 0 {
            let lists = text::count(export.playlists, "playlist");
            self.output
                .remark(&format!("the file also has {lists}; use `jam playlist import` for that"));
        }
        Ok(())
    }

    async fn undo_import(&mut self) -> Result<(), Failure> {
        let undone = !self.earlier_imports().await?.is_empty();
        // An import without records undoes all earlier ones.
        self.send_records(&[]).await?;

        let line = if undone { "removed what was imported" } else { "there is no import to undo" };
        self.output.show(|| json!({"type": "import", "undone": undone}), || line.to_owned());
        Ok(())
    }

    /// All that the user has imported so far.
    async fn earlier_imports(&mut self) -> Result<Vec<Earlier>, Failure> {
        let user = self.user.clone();
        let mut request = ListRatingsRequest { limit: PAGE_RATINGS, user, ..Default::default() };
        // By id, since a rating that is given meanwhile shifts the pages.
        let mut all = BTreeMap::new();
        loop {
            self.catalog.cluster.extend(self.options.deadline);
            let page = self
                .catalog
                .cluster
                .ask("the ratings", async |node, _| {
                    node.service(RatingsClient::new).list(request.clone()).await
                })
                .await?;

            for row in page.rows {
                all.insert(row.imported.as_ref().map(|record| record.id.clone()), row);
            }
            request.offset += PAGE_RATINGS;
            if request.offset >= page.total {
                return Ok(all.into_values().filter_map(Earlier::of).collect());
            }
        }
    }

    /// The id that each marked song, album or artist matches, or an empty one.
    async fn match_marks(&mut self, export: &Export) -> Result<Vec<String>, Failure> {
        // A room's rules, such as that on explicit songs, must not hide anything.
        self.catalog.room.clear();
        let song_ids = self.find_songs(&export.songs, Path::new("")).await?;

        let mut ids = Vec::new();
        for Marked { subject, title, artist, .. } in &export.marked {
            ids.push(match subject {
                Subject::Song(index) => song_ids[*index].clone(),
                Subject::Album(songs) if songs.is_empty() => {
                    let words = names::album_words(title, artist);
                    let found = self.catalog.search(&words, "album", 0, 0).await?;
                    names::album_named(title, artist, &found.rows)
                }
                Subject::Album(songs) => {
                    let rows = self.catalog.rows(found_ids(songs, &song_ids)).await?;
                    names::album_of(title, &rows)
                }
                Subject::Artist => {
                    let words = names::artist_words(title);
                    let found = self.catalog.search(&words, "artist", 0, 0).await?;
                    names::artist_named(title, &found.rows)
                }
            });
        }
        Ok(ids)
    }

    /// Replaces all imported records, and returns how many name nothing that the cluster knows.
    async fn send_records(&mut self, records: &[ImportedRecord]) -> Result<u32, Failure> {
        // The id of a run must not be 0.
        let run = rand::random::<u32>().max(1);
        let batches = ratings::batches(records);

        let mut unknown = 0;
        for (batch, records) in (0_u32..).zip(&batches) {
            let last = batch as usize + 1 == batches.len();
            let records = records.to_vec();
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
                        self.output.warn("only a part was imported; a new import completes it");
                    }
                    return Err(failure);
                }
            }
        }
    }

    fn show_missing(&self, marked: &Marked) {
        let Marked { subject, title, artist, record, .. } = marked;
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

    fn show_dropped(&self, dropped: &Dropped, is_dry_run: bool) {
        let mut object = json!(dropped);
        object["type"] = "dropped".into();

        let Dropped { kind, title, artist, starred, rating, plays } = dropped;
        let lost = [(*starred, "star"), (*rating > 0, "rating"), (*plays > 0, "plays")];
        let lost = lost.into_iter().filter(|(is_lost, _)| *is_lost).map(|(_, what)| what);
        let lost = lost.collect::<Vec<_>>().join(", ");
        let verb = if is_dry_run { "would remove" } else { "removed" };
        self.output.show(
            || object,
            || format!("{verb}: {kind:6}  {}  (imported {lost})", text::song(title, artist)),
        );
    }

    fn show_summary(
        &self,
        records: &[&ImportedRecord],
        listed: usize,
        changes: &Changes,
        is_dry_run: bool,
    ) {
        let found = records.len();
        let stars = records.iter().filter(|record| record.starred).count();
        let ratings = records.iter().filter(|record| record.rating > 0).count();
        let plays =
            records.iter().fold(0_usize, |sum, record| sum.saturating_add(record.plays as usize));
        let Changes { added, updated, .. } = changes;
        let dropped = changes.dropped.len();

        self.output.show(
            || {
                json!({"type": "import", "found": found, "not_found": listed - found,
                "likes": stars, "ratings": ratings, "plays": plays, "dry_run": is_dry_run,
                "added": added, "updated": updated, "dropped": dropped})
            },
            || {
                let verb = if is_dry_run { "would import" } else { "imported" };
                let likes = text::count(stars, "like");
                let ratings = text::count(ratings, "rating");
                let plays = text::count(plays, "play");
                format!(
                    "found {found} of {listed}; {verb} {likes}, {ratings} and {plays}\n{added} new, {updated} changed, {dropped} dropped by the source"
                )
            },
        );
    }
}
