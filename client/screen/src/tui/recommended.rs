//! Recommendations in the Library view: the user's mixes, and what is similar to a row.

use jam_listener::net::connection::NodeClient;
use jam_listener::print::text;
use jam_proto::wire::v1::radio_client::RadioClient;
use jam_proto::wire::v1::{Mix, MixesRequest, Row, SimilarRequest};
use tonic::Status;

use super::collection::Line;

/// The type of the row that stands for a mix.
pub(super) const MIX: &str = "mix";

/// A list of recommendations. Each fits on one page.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Recommended {
    Mixes,
    /// The songs of the mix with this id.
    Mix(String),
    /// The songs and artists that are similar to the item with this id.
    Similar(String),
}

impl Recommended {
    /// Fetches the lines of this list: similar songs and artists, the songs of one mix, or all
    /// mixes.
    pub async fn lines(
        self,
        node: NodeClient,
        room: String,
        user: String,
    ) -> Result<Vec<Line>, Status> {
        let mut radio = node.service(RadioClient::new);
        if let Self::Similar(id) = self {
            let request = SimilarRequest { id, room, limit: 0, user };
            let found = radio.similar(request).await?.into_inner();
            let songs = found.songs.into_iter().map(|similar| {
                Line::Noted(similar.song.unwrap_or_default(), text::clean(&similar.reason))
            });
            return Ok(songs.chain(found.artists.into_iter().map(Line::Row)).collect());
        }

        let list = radio.mixes(MixesRequest { user, ..Default::default() }).await?.into_inner();
        let mixes = list.mixes.into_iter();
        Ok(match self {
            Self::Mix(id) => {
                mixes.filter(|mix| mix.id == id).flat_map(|mix| mix.songs).map(Line::Row).collect()
            }
            _ => mixes.map(row).map(Line::Row).collect(),
        })
    }
}

fn row(mix: Mix) -> Row {
    Row {
        r#type: MIX.to_owned(),
        id: mix.id,
        title: mix.title,
        songs: mix.songs.len() as u32,
        length_ms: mix.songs.iter().map(|song| song.length_ms).sum(),
        ..Row::default()
    }
}
