//! `jam similar`

use clap::{Args, value_parser};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::rows;
use jam_proto::error_code::ErrorCode;
use jam_proto::library::Selection;
use jam_proto::playing::Ability;
use jam_proto::wire::v1::radio_client::RadioClient;
use jam_proto::wire::v1::{Row, SimilarReply, SimilarRequest};
use jam_screen::commands::JobKind;

use super::seed;
use crate::common::catalog::Catalog;
use crate::common::run::{Context, Run};
use crate::common::view::View;

/// A list of both songs and artists has one artist for this many rows.
const ROWS_PER_ARTIST: usize = 5;

/// List songs and artists like a song, artist, album or playlist
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam similar\n  jam similar blue monday\n  jam similar new order --type artist"
)]
pub struct SimilarArgs {
    /// An id, or words to search for [default: the current song]
    #[arg(value_name = "ID")]
    pub(crate) words: Vec<String>,
    /// List only songs, or only artists
    #[arg(long = "type", value_name = "TYPE", value_parser = ["song", "artist"])]
    pub(crate) kind: Option<String>,
    /// The most rows to list
    #[arg(long, value_name = "N", default_value_t = 25, value_parser = value_parser!(u32).range(1..))]
    pub(crate) limit: u32,
}

impl Run for SimilarArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut catalog = Catalog::open(options).await?;
        let words = if self.words.is_empty() {
            vec![current_song_id(options).await?]
        } else {
            self.words.clone()
        };
        let id = seed(&mut catalog, &words, output).await?;

        let request =
            SimilarRequest { id, room: String::new(), limit: self.limit, user: options.user()? };
        let asking = catalog.cluster.ask("similar songs", async |node, _| {
            node.service(RadioClient::new).similar(request.clone()).await
        });
        let SimilarReply { mut songs, mut artists } = asking.await?;

        let limit = self.limit as usize;
        match self.kind.as_deref() {
            Some("song") => artists.clear(),
            Some(_) => songs.clear(),
            None => {
                // Artists get their share of the rows, and any that the songs leave unused.
                let rows_for_artists =
                    (limit / ROWS_PER_ARTIST).max(limit.saturating_sub(songs.len()));
                artists.truncate(rows_for_artists);
            }
        }
        songs.truncate(limit.saturating_sub(artists.len()));

        let songs =
            songs.into_iter().map(|similar| (similar.song.unwrap_or_default(), similar.reason));
        let all = songs.chain(artists.into_iter().map(|row| (row, "A similar artist".to_owned())));
        if output.is_json() {
            for (row, reason) in all {
                let mut object = rows::json(&row);
                object["reason"] = reason.into();
                output.show(|| object, String::new);
            }
        } else {
            // The reason takes the column of the album.
            let listed: Vec<Row> = all.map(|(row, reason)| Row { album: reason, ..row }).collect();
            rows::show(
                output,
                &listed,
                "nothing is similar yet; genre tags, plays and playlists help",
            );
        }
        Ok(())
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

async fn current_song_id(options: &Options) -> Result<String, Failure> {
    let mut target = Target::find(options, None).await?;
    let view = View::of(&mut target).await?;
    let entry = view.song_for(Ability::Like)?.entry;
    let message = "nothing is playing; name a song, as in `jam similar blue monday`";
    let entry = entry.ok_or_else(|| Failure::refused(ErrorCode::EntryUnknown, message))?;
    Ok(Selection::Track(entry.track).to_string())
}
