//! `jam search`, `songs`, `albums`, `artists` and `genres`.

use jam_proto::wire::v1::{ListRequest, Listing};

use crate::cli::{ListArgs, Options, SearchArgs};
use crate::commands::catalog::{Catalog, PAGE_ROWS};
use crate::error::Failure;
use crate::print::output::Output;
use crate::print::rows;

pub(super) async fn search(
    options: &Options,
    args: &SearchArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut catalog = Catalog::open(options).await?;
    let (words, kind) = (args.words.join(" "), args.kind.as_deref().unwrap_or_default());
    let page = async |offset, limit| catalog.search(&words, kind, offset, limit).await;
    show_pages(args.offset, args.limit, page, "no matches; try fewer words", output).await
}

pub(super) async fn list(
    options: &Options,
    kind: &str,
    args: ListArgs,
    output: Output,
) -> Result<(), Failure> {
    let mut catalog = Catalog::open(options).await?;
    let (order, seed) = (args.order.unwrap_or_default(), rand::random());
    let mut request = ListRequest { r#type: kind.to_owned(), order, seed, ..Default::default() };
    for (kind, text) in [("album", args.album), ("artist", args.artist), ("genre", args.genre)] {
        if let Some(text) = text {
            request.within = catalog.resolve(&text, kind).await?.id;
        }
    }
    let none = format!("no {kind}s; `jamd --music DIR` and `jam library add` fill the library");
    let page =
        async |offset, limit| catalog.list(ListRequest { offset, limit, ..request.clone() }).await;
    show_pages(args.offset, args.limit.unwrap_or(u32::MAX), page, &none, output).await
}

/// Prints each page as it arrives.
async fn show_pages(
    mut offset: u32,
    limit: u32,
    mut page: impl AsyncFnMut(u32, u32) -> Result<Listing, Failure>,
    none: &str,
    output: Output,
) -> Result<(), Failure> {
    let end = offset.saturating_add(limit);
    while offset < end {
        let asked = PAGE_ROWS.min(end - offset);
        let Listing { rows, total } = page(offset, asked).await?;
        let past_end = format!("the list ends after {total}; use a lower --offset");
        rows::show(output, &rows, if total == 0 { none } else { &past_end });
        offset += asked;
        if offset >= total {
            break;
        } else if offset == end {
            output.remark(&format!("{} more; --offset {end} shows the next", total - end));
        }
    }
    Ok(())
}
