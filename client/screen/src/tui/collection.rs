//! The user's own lists in the Library view: playlists, likes, recent plays, statistics and
//! stations.

use std::sync::Arc;
use std::time::Duration;

use jam_listener::net::connection::NodeClient;
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::print::{rows, text};
use jam_proto::playlists::LIKES;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_proto::wire::v1::plays_client::PlaysClient;
use jam_proto::wire::v1::stations_client::StationsClient;
use jam_proto::wire::v1::{self as wire, Row};
use tokio::time::{sleep, timeout};
use tonic::{Code, Status};

use super::podcasts;

const DAY_SECS: i64 = 86_400;
/// Songs, artists and genres together fit on one page.
const TOP_ROWS: u32 = 10;
const WATCH_WAIT: Duration = Duration::from_secs(5);
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// One of these lists.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Collection {
    /// As in [`wire::ListPlaylistsRequest`].
    Playlists {
        public: bool,
        owner: String,
    },
    Playlist(String),
    /// What is saved or followed, of one type.
    Likes(&'static str),
    Recent {
        in_room: bool,
    },
    /// Of so many days; 0: of all time.
    Top(i64),
    Stations,
    /// The `id` of a [`wire::ListEpisodesRequest`].
    Podcasts(String),
    Menu(Vec<(&'static str, Self)>),
}

/// A line of a page.
pub(super) enum Line {
    Row(Row),
    /// With its entry number.
    Entry(u32, Row),
    /// With a remark in place of its album.
    Noted(Row, String),
    Link(&'static str, Collection),
    /// Leads to the albums that the artist with this id appears on, or without one to the artists
    /// who have no album.
    Guests(String),
}

/// What a page is asked with.
pub(super) struct Query {
    pub user: String,
    pub room: String,
    pub offset: u32,
    pub limit: u32,
    pub now_unix: i64,
}

impl Collection {
    pub fn menu() -> [(&'static str, Self); 7] {
        let saved = [("Albums", "album"), ("Artists", "artist"), ("People", "person")];
        let periods =
            [("Last 7 days", 7), ("Last 30 days", 30), ("Last 365 days", 365), ("All time", 0)];
        [
            ("Playlists", Self::Playlists { public: false, owner: String::new() }),
            ("Liked songs", Self::Playlist(LIKES.to_owned())),
            (
                "Saved and followed",
                Self::Menu(saved.map(|(name, kind)| (name, Self::Likes(kind))).into()),
            ),
            ("Recently played", Self::Recent { in_room: false }),
            ("Statistics", Self::Menu(periods.map(|(name, days)| (name, Self::Top(days))).into())),
            ("Stations", Self::Stations),
            ("Podcasts and books", Self::Podcasts(String::new())),
        ]
    }

    pub fn inside(row: &Row) -> Option<Self> {
        match row.r#type.as_str() {
            "playlist" => Some(Self::Playlist(row.id.clone())),
            podcasts::SHOW => Some(Self::Podcasts(row.id.clone())),
            "person" => Some(Self::Playlists { public: true, owner: row.id.clone() }),
            _ => None,
        }
    }

    pub fn first_row(&self) -> Option<(&'static str, Self)> {
        match self {
            Self::Playlists { public: false, .. } => {
                Some(("With public ones", Self::Playlists { public: true, owner: String::new() }))
            }
            Self::Podcasts(id) if id.is_empty() => {
                Some(("Continue listening", Self::Podcasts("started".to_owned())))
            }
            Self::Recent { in_room: false } => {
                Some(("In this room", Self::Recent { in_room: true }))
            }
            _ => None,
        }
    }

    /// The `playlist` of the long poll that tells its changes, if there is one.
    pub fn watched(&self) -> Option<&str> {
        match self {
            Self::Playlist(id) => Some(id.as_str()),
            Self::Playlists { .. } | Self::Likes(_) => Some(""),
            Self::Recent { .. }
            | Self::Top(_)
            | Self::Stations
            | Self::Podcasts(_)
            | Self::Menu(_) => None,
        }
    }

    /// How many lines it has, and those of one page.
    pub async fn page(self, node: NodeClient, query: Query) -> Result<(u32, Vec<Line>), Status> {
        let Query { user, room, offset, limit, now_unix } = query;
        let (mut lists, mut plays) =
            (node.service(PlaylistsClient::new), node.service(PlaysClient::new));
        Ok(match self {
            Self::Playlists { public, owner } => {
                let page = lists
                    .list(wire::ListPlaylistsRequest { public, owner, offset, limit, user })
                    .await?
                    .into_inner();
                (
                    page.total,
                    page.playlists
                        .into_iter()
                        .map(|it| Line::Row(it.row.unwrap_or_default()))
                        .collect(),
                )
            }
            Self::Playlist(playlist) => {
                let page = lists
                    .show(wire::ShowPlaylistRequest { playlist, offset, limit, user })
                    .await?
                    .into_inner();
                (
                    page.total,
                    page.entries
                        .into_iter()
                        .map(|it| Line::Entry(it.entry, it.song.unwrap_or_default()))
                        .collect(),
                )
            }
            Self::Likes(kind) => {
                let page = lists
                    .likes(wire::LikesRequest { r#type: kind.to_owned(), offset, limit, user })
                    .await?
                    .into_inner();
                (page.total, page.rows.into_iter().map(Line::Row).collect())
            }
            Self::Recent { in_room } => {
                let room = if in_room { room } else { String::new() };
                let page = plays
                    .recent(wire::RecentPlaysRequest { room, offset, limit, user })
                    .await?
                    .into_inner();
                let line = |it: wire::PlayedSong| {
                    Line::Noted(
                        it.song.unwrap_or_default(),
                        ago(now_unix.saturating_sub(it.played_unix)),
                    )
                };
                (page.total, page.plays.into_iter().map(line).collect())
            }
            Self::Top(days) => {
                let from_unix = if days == 0 { 0 } else { now_unix - days * DAY_SECS };
                let stats = plays
                    .stats(wire::PlayStatsRequest { from_unix, to_unix: 0, limit: TOP_ROWS, user })
                    .await?
                    .into_inner();
                let lines: Vec<Line> = [stats.songs, stats.artists, stats.genres]
                    .into_iter()
                    .flatten()
                    .map(top_line)
                    .collect();
                (lines.len() as u32, lines)
            }
            Self::Stations => {
                let asked = wire::ListStationsRequest { words: String::new(), user };
                let mut saved = node.service(StationsClient::new);
                let all = saved.list(asked).await?.into_inner().stations;
                let total = all.len() as u32;
                let page = all.into_iter().skip(offset as usize).take(limit as usize);
                (total, page.map(rows::of_station).map(Line::Row).collect())
            }
            Self::Podcasts(id) => {
                let (total, rows) =
                    podcasts::page(node, wire::ListEpisodesRequest { id, offset, limit, user })
                        .await?;
                (total, rows.into_iter().map(|(row, remark)| Line::Noted(row, remark)).collect())
            }
            Self::Menu(links) => (
                links.len() as u32,
                links.into_iter().map(|(name, to)| Line::Link(name, to)).collect(),
            ),
        })
    }
}

/// Calls `changed` whenever the user's lists or this playlist may have changed, and once when the
/// playlist is gone.
pub(super) async fn watch(
    nodes: Arc<NodeDirectory>,
    user: String,
    playlist: String,
    changed: impl Fn(),
) {
    let mut asked = wire::WatchPlaylistsRequest {
        revision: 0,
        playlist,
        wait_ms: WATCH_WAIT.as_millis() as u32,
        user,
    };
    loop {
        if let Some(node) = nodes.dial_next().await {
            let mut lists = node.service(PlaylistsClient::new);
            while let Ok(answer) = timeout(2 * WATCH_WAIT, lists.watch(asked.clone())).await {
                match answer.map(|reply| reply.into_inner().revision) {
                    Ok(revision) if revision <= asked.revision => continue,
                    Ok(revision) => asked.revision = revision,
                    Err(status) if status.code() == Code::NotFound => return changed(),
                    Err(_) => break,
                }
                changed();
            }
        }
        sleep(RETRY_AFTER).await;
    }
}

fn top_line(top: wire::TopRow) -> Line {
    let row = top.row.unwrap_or_default();
    let remark =
        format!("{}, {}", text::clean(&row.r#type), text::count(top.plays as usize, "play"));
    Line::Noted(Row { length_ms: top.seconds.saturating_mul(1000), ..row }, remark)
}

fn ago(secs: i64) -> String {
    let unit =
        [(DAY_SECS, "day"), (3600, "hour"), (60, "minute")].into_iter().find(|unit| secs >= unit.0);
    unit.map_or_else(
        || "just now".to_owned(),
        |(length, name)| text::count((secs / length) as usize, name) + " ago",
    )
}
