//! `jam rate`

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::print::{rows, text};
use jam_proto::wire::v1::ratings_client::RatingsClient;
use jam_proto::wire::v1::{ListRatingsRequest, RateRequest, RatedRow, Row};
use jam_screen::commands::JobKind;
use serde_json::Value;

use super::args::Page;
use super::names::phrases;
use super::service::{PAGE_BYTES_MAX, Service, pages};
use crate::common::catalog::is_id;
use crate::common::once;
use crate::common::run::{Context, Run};
use crate::common::table::show_rows;

/// The rating of something that is not rated.
const UNRATED: u32 = 0;
const STARS_MAX: u32 = 5;

/// Give a song, an album or an artist one to five stars, or list your ratings
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam rate 5\n  jam rate 4 blue monday\n  jam rate 3 --type album homogenic\n  jam rate 0      removes the rating\n  jam rate        lists your ratings"
)]
pub struct RateArgs {
    /// From 1 to 5, or 0 for no rating
    #[arg(value_name = "STARS", value_parser = parse_stars)]
    stars: Option<u32>,
    /// Ids, or words [default: the current song]
    #[arg(value_name = "ID")]
    ids: Vec<String>,
    /// What the words name
    #[arg(long = "type", value_name = "TYPE", value_parser = ["song", "album", "artist"], default_value = "song")]
    kind: String,
}

impl Run for RateArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let Some(stars) = self.stars else {
            return Service::open(options, options.output()).await?.list_ratings().await;
        };

        let key = format!("Rate({stars}, {:?}, {})", self.ids, self.kind);
        let (mut service, request_id) = Service::open_once(options, &key).await?;
        let outcome = service.rate(&self, stars).await;
        request_id.close(outcome)
    }

    fn changes_something(&self) -> bool {
        self.stars.is_some()
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

impl Service<'_> {
    async fn rate(&mut self, args: &RateArgs, rating: u32) -> Result<(), Failure> {
        let mut found = Vec::new();
        if args.ids.is_empty() {
            found.push(self.current(&args.kind).await?);
        }
        for phrase in phrases(&args.ids) {
            // The catalog omits a song that was hidden or deleted, but it can still lose its
            // rating.
            if rating == UNRATED && is_id(&phrase) {
                let mut rated = self.ratings(vec![phrase.clone()]).await?;
                if let Some(row) = rated.pop().and_then(|rated| rated.row) {
                    found.push(row);
                    continue;
                }
            }
            found.push(self.catalog.resolve(&phrase, &args.kind).await?);
        }

        for row in found {
            let request = RateRequest {
                id: row.id.clone(),
                rating,
                request: self.next_request_id(),
                user: self.user.clone(),
            };
            let sending =
                once::send(self.options, &mut self.catalog.cluster, "the rating", async |node| {
                    node.service(RatingsClient::new).rate(request.clone()).await
                });
            sending.await?;

            let line = || format!("{}: {}", rows::name(&row), stars_text(rating));
            self.output.show(|| rated_json(&row, rating), line);
        }
        Ok(())
    }

    /// The user's ratings of these ids, or all of them if there are no ids.
    async fn ratings(&mut self, ids: Vec<String>) -> Result<Vec<RatedRow>, Failure> {
        let listing = pages(Page::default(), async |offset, limit| {
            let request =
                ListRatingsRequest { ids: ids.clone(), offset, limit, user: self.user.clone() };
            self.catalog.cluster.extend(self.options.deadline);
            let asked = self.catalog.cluster.ask("your ratings", async |node, _| {
                let client = node.service(RatingsClient::new);
                client.max_decoding_message_size(PAGE_BYTES_MAX).list(request.clone()).await
            });
            Ok(asked.await?.rows)
        });
        listing.await
    }

    async fn list_ratings(&mut self) -> Result<(), Failure> {
        let mut rated = self.ratings(Vec::new()).await?;

        // The listing also has what was imported with only a play count.
        rated.retain(|rated| rated.rating != UNRATED);
        if rated.is_empty() {
            self.output.remark("you have rated nothing; `jam rate 5` rates the current song");
        }

        let row_of = |rated: &RatedRow| rated.row.clone().unwrap_or_default();
        let cells = |rated: &RatedRow| {
            let row = row_of(rated);
            vec![row.id.clone(), stars_text(rated.rating), rows::name(&row)]
        };
        show_rows(
            self.output,
            &[],
            &rated,
            |rated| rated_json(&row_of(rated), rated.rating),
            cells,
        );
        Ok(())
    }
}

fn parse_stars(word: &str) -> Result<u32, String> {
    match word.parse::<u32>() {
        Ok(stars) if stars <= STARS_MAX => Ok(stars),
        _ => Err(format!(
            "give a whole number from 0 to {STARS_MAX} first, as in `jam rate 4 blue monday`"
        )),
    }
}

fn stars_text(rating: u32) -> String {
    if rating == UNRATED { "no rating".to_owned() } else { text::count(rating as usize, "star") }
}

fn rated_json(row: &Row, rating: u32) -> Value {
    let mut object = rows::json(row);
    object["rating"] = rating.into();
    object
}
