//! `jam songs`, `albums`, `artists` and `genres`, which differ only in what they list.

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::rows;
use jam_proto::library::{Group, GroupKind};
use jam_proto::wire::v1::{Arrangement, ListRequest, Listing};
use jam_screen::commands::JobKind;

use crate::common::catalog::{Catalog, PAGE_ROWS};
use crate::common::decade::Decade;
use crate::common::run::{Context, Run};

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Only those with these words in their name, artist or album, or those of a decade such as 80s
    pub words: Vec<String>,
    /// Only those of this album: its id, or words
    #[arg(long, value_name = "ID", conflicts_with_all = ["artist", "genre"])]
    pub album: Option<String>,
    /// Only those of this artist: an id, or words
    #[arg(long, value_name = "ID", conflicts_with = "genre")]
    pub artist: Option<String>,
    /// Album artists or an artist's own albums (main), the others (guest), or both [default for
    /// artists: main, with --json all]
    #[arg(long, value_parser = ["main", "guest", "all"])]
    pub role: Option<String>,
    /// Only those of this genre: its id, or words
    #[arg(long, value_name = "ID")]
    pub genre: Option<String>,
    /// The order; `added` is newest first [default: name, but album order for the songs of an
    /// album, an artist or a genre]
    #[arg(long, value_parser = ["name", "added", "year", "random"])]
    pub order: Option<String>,
    /// List at most this number [default: all]
    #[arg(long, value_name = "N")]
    pub limit: Option<u32>,
    /// Skip this number
    #[arg(long, value_name = "N", default_value = "0")]
    pub offset: u32,
}

/// List the songs of the library
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam songs blue hour\n  jam songs --album homogenic\n  jam songs --order added --limit 20"
)]
pub struct SongsArgs {
    #[command(flatten)]
    list: ListArgs,
}

impl Run for SongsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        list(&context.logged_in(), "song", self.list, context.output()).await
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// List the albums of the library
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam albums\n  jam albums 90s\n  jam albums --artist bjork --order year"
)]
pub struct AlbumsArgs {
    #[command(flatten)]
    list: ListArgs,
}

impl Run for AlbumsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        list(&context.logged_in(), "album", self.list, context.output()).await
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// List the album artists of the library
#[derive(Args, Debug)]
#[command(
    after_help = "Examples:\n  jam artists\n  jam artists --genre jazz\n  jam artists --role all"
)]
pub struct ArtistsArgs {
    #[command(flatten)]
    list: ListArgs,
}

impl Run for ArtistsArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        list(&context.logged_in(), "artist", self.list, context.output()).await
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// List the genres of the library
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam genres")]
pub struct GenresArgs {
    #[command(flatten)]
    list: ListArgs,
}

impl Run for GenresArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        list(&context.logged_in(), "genre", self.list, context.output()).await
    }

    fn changes_something(&self) -> bool {
        false
    }

    fn on_screen(&self) -> Option<JobKind> {
        Some(JobKind::Other)
    }
}

/// The filter for the words of a listing, or `None` without words. Words that name only a decade
/// select its years.
fn filter_of(words: &[String]) -> Option<Arrangement> {
    let words = words.join(" ");
    match Decade::named_in(&words).filter(|decade| decade.rest.is_empty()) {
        Some(decade) => Some(decade.filter()),
        None if words.trim().is_empty() => None,
        None => Some(Arrangement { words, ..Arrangement::default() }),
    }
}

/// Lists the items of one kind: songs, albums, artists or genres.
pub(super) async fn list(
    options: &Options,
    kind: &str,
    args: ListArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut catalog = Catalog::open(options).await?;
    let order = args.order.unwrap_or_default();
    let seed = rand::random();
    let mut request = ListRequest { r#type: kind.to_owned(), order, seed, ..Default::default() };
    for (group_kind, text) in
        [("album", args.album), ("artist", args.artist), ("genre", args.genre)]
    {
        if let Some(text) = text {
            request.within = catalog.resolve(&text, group_kind).await?.id;
        }
    }

    let filter = filter_of(&args.words);
    let empty_message = match filter {
        Some(_) => format!("no {kind}s match; `jam search` also forgives typos"),
        None => format!("no {kind}s; `jamd --music DIR` and `jam library add` fill the library"),
    };

    // Each role is one section of the output, and the empty role stands for all.
    let chooses_roles = args.role.is_none() && !output.is_json();
    let is_paged = args.offset > 0 || args.limit.is_some();
    let roles = match (kind, Group::parse(&request.within).map(|group| group.kind)) {
        ("artist", None | Some(GroupKind::Genre)) if chooses_roles => vec!["main"],
        ("album", Some(GroupKind::Artist)) if chooses_roles && !is_paged => {
            album_roles(&mut catalog, &request, filter.as_ref()).await?
        }
        _ => vec![args.role.as_deref().filter(|role| *role != "all").unwrap_or_default()],
    };

    for role in roles {
        if chooses_roles && role == "guest" {
            output.line("Appears on:".to_owned());
        }
        request.role = role.to_owned();
        let empty_message = match role {
            "" => empty_message.clone(),
            "main" if chooses_roles => format!("{empty_message}, and `--role all` includes guests"),
            _ => format!("no {kind}s in this role; `--role all` lists all"),
        };

        let page = async |offset, limit| {
            let request = ListRequest { offset, limit, ..request.clone() };
            catalog.list_filtered(request, filter.as_ref()).await
        };
        show_pages(args.offset, args.limit.unwrap_or(u32::MAX), page, &empty_message, output)
            .await?;
    }
    Ok(())
}

/// The sections in which to list an artist's albums: their own, those that they appear on, or one
/// for all.
async fn album_roles(
    catalog: &mut Catalog,
    request: &ListRequest,
    filter: Option<&Arrangement>,
) -> Result<Vec<&'static str>, Failure> {
    let first_in = |role: &str| ListRequest { role: role.to_owned(), limit: 1, ..request.clone() };
    let main = catalog.list_filtered(first_in("main"), filter).await?.rows;
    let guest = catalog.list_filtered(first_in("guest"), filter).await?.rows;

    if guest.is_empty() {
        Ok(vec![""])
    } else if main.is_empty() {
        Ok(vec!["guest"])
    } else {
        Ok(vec!["main", "guest"])
    }
}

/// Prints up to `limit` rows from `offset` on, each page as it arrives. `page(offset, limit)`
/// fetches one page.
pub(crate) async fn show_pages(
    mut offset: u32,
    limit: u32,
    mut page: impl AsyncFnMut(u32, u32) -> Result<Listing, Failure>,
    empty_message: &str,
    output: Output,
) -> Result<(), Failure> {
    let end = offset.saturating_add(limit);
    while offset < end {
        let page_rows = PAGE_ROWS.min(end - offset);
        let Listing { rows, total } = page(offset, page_rows).await?;
        let past_end = format!("the list ends after {total}; use a lower --offset");
        rows::show(output, &rows, if total == 0 { empty_message } else { &past_end });

        offset += page_rows;
        if offset >= total {
            break;
        } else if offset == end {
            output.remark(&format!("{} more; --offset {end} shows the next", total - end));
        }
    }
    Ok(())
}
