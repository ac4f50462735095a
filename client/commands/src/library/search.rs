//! `jam search`: the library, and the user's stations and episodes.

use clap::Args;
use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::print::rows;
use jam_proto::wire::v1::{Listing, Row};
use jam_screen::commands::JobKind;

use super::browse::show_pages;
use crate::common::catalog::Catalog;
use crate::common::optional::or_warn;
use crate::common::run::{Context, Run};
use crate::common::stations;
use crate::podcasts::Episodes;

/// Search the library, best match first
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam search blue monday\n  jam search bjork --type album --limit 5\n\nWords may come in any order, lack accents and have typos. The last one may be incomplete."
)]
pub struct SearchArgs {
    /// Words of a title, an artist, an album or a composer, a genre, or a decade such as 80s
    #[arg(required = true)]
    pub(crate) words: Vec<String>,
    /// Find only this type [default: all, but no genres, podcasts, episodes and stations with
    /// --json]
    #[arg(long = "type", value_name = "TYPE", value_parser = ["song", "album", "artist", "genre", "playlist", "podcast", "episode", "station", "all"])]
    pub(crate) kind: Option<String>,
    /// List at most this number of matches
    #[arg(long, value_name = "N", default_value = "20")]
    pub(crate) limit: u32,
    /// Skip this number of matches
    #[arg(long, value_name = "N", default_value = "0")]
    pub(crate) offset: u32,
}

impl Run for SearchArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();
        let output = context.output();

        let mut catalog = Catalog::open(options).await?;
        let words = self.words.join(" ");
        let kind = self.kind.as_deref().unwrap_or_default();

        // Scripts get genres, podcasts, stations and episodes only if they ask for them.
        let finds_every_kind = kind == "all" || (kind.is_empty() && !output.is_json());
        let library_kind = if finds_every_kind { "" } else { kind };
        let extra_kinds: &[&str] = if finds_every_kind { &["genre", "podcast"] } else { &[] };

        // The user's own stations and episodes are not in the library's search.
        let mut own = Vec::new();
        if kind == "station" || finds_every_kind {
            let found =
                match stations::matching(options, &mut catalog.cluster, &words).boxed_local().await
                {
                    Err(failure) if kind == "station" => return Err(failure),
                    found => or_warn(found, "your stations", output),
                };
            own.extend(found.into_iter().flatten().map(rows::of_station));
        }
        if kind == "episode" || finds_every_kind {
            let episodes = match Episodes::load(options, output).boxed_local().await {
                Err(failure) if kind == "episode" => return Err(failure),
                episodes => or_warn(episodes, "your episodes", output),
            };
            own.extend(episodes.iter().flat_map(|all| all.matching(&words)));
        }

        let mut search_library = async |offset: u32, limit: u32| match kind {
            "episode" | "station" => Ok(Listing::default()),
            _ => catalog.search_widely(&words, library_kind, extra_kinds, offset, limit).await,
        };

        // Stations and episodes follow the library's rows, unless they match better: one has the
        // exact name, or the library has no full match.
        let own_come_first = if own.is_empty() {
            false
        } else if own.iter().any(|row| row.title.to_lowercase() == words.to_lowercase()) {
            true
        } else {
            let best = search_library(0, 1).await?.rows;
            best.iter().all(|row| row.close)
        };
        let (before, after) = own.split_at(if own_come_first { own.len() } else { 0 });

        let page = async |offset: u32, limit: u32| {
            let found = search_library(offset.saturating_sub(before.len() as u32), limit).await;
            found.map(|found| merge(before, found, after, offset, limit))
        };
        show_pages(self.offset, self.limit, page, "no matches; try other words", output).await
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// Builds one page of a list that has rows before and after those of the library. `found` holds the
/// library's rows from the start of the page, or from the first one if the page starts within
/// `before`.
fn merge(before: &[Row], found: Listing, after: &[Row], offset: u32, limit: u32) -> Listing {
    let start_of_after = before.len() + found.total as usize;
    let before = before.iter().skip(offset as usize).cloned();
    let rest = after.iter().skip((offset as usize).saturating_sub(start_of_after)).cloned();
    Listing {
        rows: before.chain(found.rows).chain(rest).take(limit as usize).collect(),
        total: (start_of_after + after.len()) as u32,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_with_episodes_have_each_row_once() {
        let row = |id: u32| Row { id: id.to_string(), ..Row::default() };
        let all: Vec<Row> = (0..7).map(row).collect();
        for (start, end) in [(0_usize, 7_usize), (3, 7), (0, 4), (7, 7), (0, 0)] {
            for limit in 1..9 {
                let page = |offset: usize| {
                    let library = all[start..end].iter().skip(offset.saturating_sub(start));
                    let rows = library.take(limit).cloned().collect();
                    let found = Listing { rows, total: (end - start) as u32 };
                    let page =
                        merge(&all[..start], found, &all[end..], offset as u32, limit as u32);
                    assert_eq!(page.total, 7);
                    page.rows
                };
                assert_eq!(Vec::from_iter((0..9).step_by(limit).flat_map(page)), all);
            }
        }
    }
}
