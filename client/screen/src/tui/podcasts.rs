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

pub(super) struct PodcastPage {
    /// The number of rows in the whole list.
    pub total: u32,
    pub rows: Vec<NotedRow>,
}

pub(super) struct NotedRow {
    pub row: Row,
    /// The text that is shown in place of the album.
    pub remark: String,
}

/// Fetches a page of episodes, or of shows if the request has no id.
pub(super) async fn page(
    node: NodeClient,
    request: ListEpisodesRequest,
) -> Result<PodcastPage, Status> {
    let mut podcasts = node.service(PodcastsClient::new);
    if !request.id.is_empty() {
        let list = podcasts.list(request).await?.into_inner();
        let rows = list.episodes.into_iter().map(episode_row).collect();
        return Ok(PodcastPage { total: list.total, rows });
    }

    // The node sends all shows with the first page of episodes, so they are paged here.
    let offset = request.offset as usize;
    let limit = request.limit as usize;
    let all_shows = ListEpisodesRequest { offset: 0, limit: 1, ..request };
    let shows = podcasts.list(all_shows).await?.into_inner().shows;

    let total = shows.len() as u32;
    let rows = shows.into_iter().skip(offset).take(limit).map(show_row).collect();
    Ok(PodcastPage { total, rows })
}

/// Fetches an episode's chapters. Returns `None` for music, and if the call fails.
pub(super) async fn chapters(
    node: &NodeClient,
    track: TrackId,
    user: &str,
) -> Option<Vec<Chapter>> {
    let id = Selection::Track(track).to_string();
    let request = ListEpisodesRequest { id, user: user.to_owned(), offset: 0, limit: 1 };
    let list = node.service(PodcastsClient::new).list(request).await.ok()?;
    Some(list.into_inner().episodes.pop()?.chapters)
}

fn show_row(show: PodcastShow) -> NotedRow {
    let remark = episodes::contents(&show);
    let PodcastShow { id, title, author: artist, .. } = show;
    NotedRow { row: Row { r#type: SHOW.to_owned(), id, title, artist, ..Row::default() }, remark }
}

fn episode_row(episode: Episode) -> NotedRow {
    let remark = format!("{:10} {}", episodes::progress(&episode), episodes::date(&episode));
    NotedRow { row: Row { artist: String::new(), ..episode.song.unwrap_or_default() }, remark }
}
