//! The lists of the Library view that a node serves, and how their pages are fetched.

use std::sync::Arc;
use std::time::Duration;

use jam_listener::error::call_error::CallError;
use jam_listener::net::connection::NodeClient;
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::print::rows;
use jam_proto::library::{Group, GroupKind};
use jam_proto::wire::v1::catalog_client::CatalogClient;
use jam_proto::wire::v1::stations_client::StationsClient;
use jam_proto::wire::v1::{ListRequest, ListStationsRequest, Row, SearchRequest};
use tokio::sync::Mutex;
use tokio::time::timeout;
use tonic::Status;

use super::collection::{Collection, Line, Query};
use super::recommended::{MIX, Recommended};

/// More than a screen shows.
pub(super) const PAGE_ROWS: usize = 100;
const PAGE_TIMEOUT: Duration = Duration::from_secs(10);
/// The open connection, and then other nodes.
const ATTEMPTS: usize = 3;

/// A list of rows.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Shelf {
    Search(String),
    Own(Collection),
    Recommended(Recommended),
    /// As in [`Line::Guests`].
    Guests(String),
    /// As in [`ListRequest`].
    List {
        kind: &'static str,
        within: String,
        order: &'static str,
    },
}

impl Shelf {
    /// What the view begins with.
    pub fn menu() -> Vec<(&'static str, Self)> {
        let all = |kind, order| Self::List { kind, within: String::new(), order };
        let mut menu = vec![
            ("Artists", all("artist", "name")),
            ("Albums", all("album", "name")),
            ("Songs", all("song", "name")),
            ("Genres", all("genre", "name")),
            ("Recently added", all("album", "added")),
        ];
        menu.extend(Collection::menu().map(|(name, own)| (name, Self::Own(own))));
        menu
    }

    /// What a row opens. `None`: it is a song.
    pub fn inside(row: &Row) -> Option<Self> {
        let (kind, order) = match row.r#type.as_str() {
            MIX => return Some(Self::Recommended(Recommended::Mix(row.id.clone()))),
            "artist" if row.albums > 0 => ("album", "year"),
            "genre" if row.albums > 0 => ("album", "name"),
            "artist" | "genre" | "album" => ("song", ""),
            _ => return Collection::inside(row).map(Self::Own),
        };
        Some(Self::List { kind, within: row.id.clone(), order })
    }

    /// A row above the node's. Some songs of an artist or a genre may be on no album.
    pub fn first_row(&self) -> Option<(&'static str, Self)> {
        if let Self::Own(own) = self {
            return own.first_row().map(|(name, own)| (name, Self::Own(own)));
        }
        let Self::List { kind: "album", within, .. } = self else { return None };
        let songs = Self::List { kind: "song", within: within.clone(), order: "" };
        (!within.is_empty()).then_some(("All songs", songs))
    }
}

/// One page of a shelf.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct PageRequest {
    pub shelf: Shelf,
    pub offset: usize,
    /// Rises when lists change, so that a page from before is not taken.
    pub round: u64,
}

/// How many lines a shelf has, and those of one page.
pub(super) type ShelfPage = (u32, Vec<Line>);

/// Fetches pages over one connection, so that a key costs one round trip.
pub(super) struct ShelfReader {
    nodes: Arc<NodeDirectory>,
    pub user: String,
    open: Mutex<Option<NodeClient>>,
}

impl ShelfReader {
    pub fn new(nodes: Arc<NodeDirectory>, user: String) -> Self {
        Self { nodes, user, open: Mutex::default() }
    }

    /// The error is a sentence for the user.
    pub async fn page(&self, room: &str, request: &PageRequest) -> Result<ShelfPage, String> {
        let (mut open, mut why) = (self.open.lock().await, "no node answers".to_owned());
        for _ in 0..ATTEMPTS {
            if open.is_none() {
                *open = self.nodes.dial_next().await;
            }
            let Some(node) = open.clone() else { break };
            match timeout(PAGE_TIMEOUT, self.ask(node, room.to_owned(), request)).await {
                Ok(Ok(listing)) => return Ok(listing),
                Ok(Err(status)) => why = CallError::of(&status).message,
                Err(_) => {}
            }
            *open = None;
        }
        Err(why)
    }

    async fn ask(
        &self,
        node: NodeClient,
        room: String,
        request: &PageRequest,
    ) -> Result<ShelfPage, Status> {
        let (offset, limit, user) = (request.offset as u32, PAGE_ROWS as u32, self.user.clone());
        let mut catalog = node.service(CatalogClient::new);
        let listing = match request.shelf.clone() {
            Shelf::Own(own) => {
                let now_unix = self.nodes.dialer().world().clock.unix_secs();
                return own.page(node, Query { user, room, offset, limit, now_unix }).await;
            }
            Shelf::Recommended(list) => {
                let lines = list.lines(node, room, user).await?;
                return Ok((lines.len() as u32, lines));
            }
            Shelf::Search(words) => {
                let also = ["genre", "podcast"].map(str::to_owned).into();
                let (r#type, close) = (String::new(), Some(true));
                let request =
                    SearchRequest { words, r#type, room, offset, limit, user, also, close };
                return search_page(&node, request).await;
            }
            Shelf::Guests(within) => {
                let (kind, order) =
                    if within.is_empty() { ("artist", "name") } else { ("album", "year") };
                let [r#type, order, role] = [kind, order, "guest"].map(str::to_owned);
                let request =
                    ListRequest { r#type, within, order, role, room, offset, limit, seed: 0 };
                catalog.list(request).await?.into_inner()
            }
            Shelf::List { kind, within, order } => {
                let is_of_artist =
                    Group::parse(&within).is_some_and(|it| it.kind == GroupKind::Artist);
                let (r#type, order) = (kind.to_owned(), order.to_owned());
                let page = ListRequest { room, offset, limit, ..Default::default() };
                let request = ListRequest { r#type, within, order, ..page };
                if kind == "artist" || kind == "album" && is_of_artist {
                    return main_page(&node, request).await;
                }
                catalog.list(request).await?.into_inner()
            }
        };
        Ok((listing.total, listing.rows.into_iter().map(Line::Row).collect()))
    }
}

/// A page of the user's stations that match, followed by the library's matches.
async fn search_page(node: &NodeClient, request: SearchRequest) -> Result<ShelfPage, Status> {
    let mut catalog = node.service(CatalogClient::new);
    let mut saved = node.service(StationsClient::new);
    let asked = ListStationsRequest { words: request.words.clone(), user: request.user.clone() };
    let (stations, mut found) = tokio::join!(saved.list(asked), catalog.search(request.clone()));
    // Older nodes have no stations.
    let stations = stations.map(|list| list.into_inner().stations).unwrap_or_default();
    let count = stations.len() as u32;
    let offset = request.offset;
    if offset > 0 && count > 0 {
        found =
            catalog.search(SearchRequest { offset: offset.saturating_sub(count), ..request }).await;
    }
    let found = found?.into_inner();
    let all = stations.into_iter().skip(offset as usize).map(rows::of_station).chain(found.rows);
    Ok((count + found.total, all.take(PAGE_ROWS).map(Line::Row).collect()))
}

/// A page of album artists, or of an artist's own albums. A last line leads to the others, if there
/// are any.
async fn main_page(node: &NodeClient, request: ListRequest) -> Result<ShelfPage, Status> {
    let mut catalog = node.service(CatalogClient::new);
    let main = ListRequest { role: "main".to_owned(), ..request.clone() };
    let all = ListRequest { limit: 1, ..request.clone() };
    let main = catalog.list(main).await?.into_inner();
    let has_guests = catalog.list(all).await?.into_inner().total > main.total;
    let mut lines: Vec<_> = main.rows.into_iter().map(Line::Row).collect();
    if has_guests && lines.len() < PAGE_ROWS {
        lines.push(Line::Guests(request.within));
    }
    Ok((main.total + u32::from(has_guests), lines))
}
