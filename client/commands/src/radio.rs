//! The commands that recommend music.

pub mod mix;
pub mod similar;
pub mod switch;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::{rows, text};
use jam_proto::playlists::LIKES;
use jam_proto::wire::v1::radio_client::RadioClient;
use jam_proto::wire::v1::{MixList, MixesRequest};

use crate::common::catalog::{Catalog, is_id};

/// Resolves words to the id that recommendations are based on. If that takes a search, it tells the
/// user what was found.
async fn seed(catalog: &mut Catalog, words: &[String], output: Output) -> Result<String, Failure> {
    let typed = words.join(" ");
    let is_upload = |id: &str| id.starts_with("track-");
    if words.is_empty() || typed == LIKES || (is_id(&typed) && !is_upload(&typed)) {
        return Ok(typed);
    }

    let mut row = catalog.resolve(&typed, "").await?;
    if is_upload(&row.id) {
        row = catalog.resolve(&row.id, "").await?;
    }
    // Recommendations know only the library, which may have the artist of an upload. If it does
    // not, the upload stays the seed.
    if is_upload(&row.id) && !row.artist.is_empty() {
        row = catalog.resolve_exactly(&row.artist, "artist").await.unwrap_or(row);
    }

    output.remark(&format!("like the {} {}", text::clean(&row.r#type), rows::name(&row)));
    Ok(row.id)
}

async fn mixes(options: &Options, asked: MixesRequest) -> Result<MixList, Failure> {
    let request = MixesRequest { user: options.user()?, ..asked };
    let mut cluster = options.find().await?;
    cluster.allow_slow_answers();
    let asking = cluster.ask("your mixes", async |node, _| {
        node.service(RadioClient::new).mixes(request.clone()).await
    });
    asking.await
}
