//! Podcasts and audiobooks in the Library view, and the chapters for the Now view.

use jam_listener::net::connection::NodeClient;
use jam_listener::print::episodes;
use jam_proto::ids::TrackId;
use jam_proto::library::Selection;
use jam_proto::wire::v1::podcasts_client::PodcastsClient;
use jam_proto::wire::v1::{Chapter, Episode, ListEpisodesRequest, PodcastShow, Row};
use tonic::Status;

/// The type of a show's row.
pub(super) const SHOW: &str = "podcast";

/// How many rows a list has, and those of one page, each with a remark. Without an id it lists the
/// shows.
pub(super) async fn page(
    node: NodeClient,
    mut asked: ListEpisodesRequest,
) -> Result<(u32, Vec<(Row, String)>), Status> {
    let (is_shows, offset, limit) =
        (asked.id.is_empty(), asked.offset as usize, asked.limit as usize);
    if is_shows {
        (asked.offset, asked.limit) = (0, 1);
    }
    let list = node.service(PodcastsClient::new).list(asked).await?.into_inner();
    Ok(match is_shows {
        true => (
            list.shows.len() as u32,
            list.shows.into_iter().skip(offset).take(limit).map(show_row).collect(),
        ),
        false => (list.total, list.episodes.into_iter().map(episode_row).collect()),
    })
}

/// `None` for music, and from a node that has no podcasts.
pub(super) async fn chapters(
    node: &NodeClient,
    track: TrackId,
    user: &str,
) -> Option<Vec<Chapter>> {
    let (id, user) = (Selection::Track(track).to_string(), user.to_owned());
    let asked = ListEpisodesRequest { id, user, offset: 0, limit: 1 };
    let list = node.service(PodcastsClient::new).list(asked).await.ok()?;
    Some(list.into_inner().episodes.pop()?.chapters)
}

fn show_row(show: PodcastShow) -> (Row, String) {
    let remark = episodes::contents(&show);
    let PodcastShow { id, title, author: artist, .. } = show;
    (Row { r#type: SHOW.to_owned(), id, title, artist, ..Row::default() }, remark)
}

fn episode_row(episode: Episode) -> (Row, String) {
    let remark = format!("{:10} {}", episodes::progress(&episode), episodes::date(&episode));
    (Row { artist: String::new(), ..episode.song.unwrap_or_default() }, remark)
}
