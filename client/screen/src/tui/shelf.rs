//! The lists of the Library view that a node serves, and how their pages are fetched.

use std::sync::Arc;
use std::time::Duration;

use jam_listener::error::call_error::CallError;
use jam_listener::error::is_refusal;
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

use super::collection::{Collection, Line, MenuItem, Query, ShelfPage};
use super::recommended::{MIX, Recommended};

/// The size of a page, which is more than a screen shows.
pub(super) const PAGE_ROWS: usize = 100;
const PAGE_TIMEOUT: Duration = Duration::from_secs(10);
/// The first attempt uses the open connection, and the others dial further nodes.
const ATTEMPTS: usize = 3;

/// A list in the Library view whose rows come from a node, such as an artist's albums or the
/// results of a search.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Shelf {
    Search(String),
    Own(Collection),
    Recommended(Recommended),
    /// The list that a [`Line::Guests`] opens.
    Guests(String),
    /// The fields are those of [`ListRequest`].
    List {
        kind: &'static str,
        within: String,
        order: &'static str,
    },
}

impl Shelf {
    /// The top menu of the Library view.
    pub fn menu() -> Vec<MenuItem<Self>> {
        let all = |kind, order| Self::List { kind, within: String::new(), order };
        let mut menu = vec![
            MenuItem::new("Artists", all("artist", "name")),
            MenuItem::new("Albums", all("album", "name")),
            MenuItem::new("Songs", all("song", "name")),
            MenuItem::new("Genres", all("genre", "name")),
            MenuItem::new("Recently added", all("album", "added")),
        ];
        menu.extend(Collection::menu().map(|link| link.map(Self::Own)));
        menu
    }

    /// The shelf that a row opens, or `None` for a song.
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

    /// A link that is shown above the rows that the node sends. The albums of an artist or a genre
    /// get a link to all songs, because some songs may be on no album.
    pub fn first_row(&self) -> Option<MenuItem<Self>> {
        match self {
            Self::Own(own) => own.first_row().map(|link| link.map(Self::Own)),
            Self::List { kind: "album", within, .. } if !within.is_empty() => {
                let songs = Self::List { kind: "song", within: within.clone(), order: "" };
                Some(MenuItem::new("All songs", songs))
            }
            _ => None,
        }
    }
}

/// One page of a shelf.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct PageRequest {
    pub shelf: Shelf,
    pub offset: usize,
    /// Rises when lists change, so that a page that was requested before the change is ignored.
    pub round: u64,
}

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
        let mut open = self.open.lock().await;
        let mut why = "no node answers".to_owned();

        for _ in 0..ATTEMPTS {
            if open.is_none() {
                *open = self.nodes.dial_next().await;
            }
            let Some(node) = open.clone() else { break };

            match timeout(PAGE_TIMEOUT, self.fetch_once(node, room.to_owned(), request)).await {
                Ok(Ok(listing)) => return Ok(listing),
                Ok(Err(status)) => why = CallError::of(&status).message,
                // A timeout has no message of its own, so the previous one stays.
                Err(_) => {}
            }
            *open = None;
        }
        Err(why)
    }

    /// Asks one node for a page of a shelf, without retrying.
    async fn fetch_once(
        &self,
        node: NodeClient,
        room: String,
        request: &PageRequest,
    ) -> Result<ShelfPage, Status> {
        let offset = request.offset as u32;
        let limit = PAGE_ROWS as u32;
        let user = self.user.clone();

        match request.shelf.clone() {
            Shelf::Own(own) => {
                let now_unix = self.nodes.dialer().world().clock.unix_secs();
                own.page(node, Query { user, room, offset, limit, now_unix }).await
            }
            Shelf::Recommended(list) => list.lines(node, room, user).await.map(ShelfPage::whole),
            Shelf::Search(words) => {
                let also = ["genre", "podcast"].map(str::to_owned).into();
                let r#type = String::new();
                let close = Some(true);
                let request =
                    SearchRequest { words, r#type, room, offset, limit, user, also, close };
                search_page(&node, request).await
            }

            Shelf::Guests(within) => {
                let (kind, order) =
                    if within.is_empty() { ("artist", "name") } else { ("album", "year") };
                let request = ListRequest {
                    r#type: kind.to_owned(),
                    within,
                    order: order.to_owned(),
                    role: "guest".to_owned(),
                    room,
                    offset,
                    limit,
                    seed: 0,
                };
                catalog_page(&node, request).await
            }

            Shelf::List { kind, within, order } => {
                let is_of_artist =
                    Group::parse(&within).is_some_and(|group| group.kind == GroupKind::Artist);
                let page = ListRequest { room, offset, limit, ..Default::default() };
                let request = ListRequest {
                    r#type: kind.to_owned(),
                    within,
                    order: order.to_owned(),
                    ..page
                };
                if kind == "artist" || (kind == "album" && is_of_artist) {
                    main_page(&node, request).await
                } else {
                    catalog_page(&node, request).await
                }
            }
        }
    }
}

async fn catalog_page(node: &NodeClient, request: ListRequest) -> Result<ShelfPage, Status> {
    let mut catalog = node.service(CatalogClient::new);
    let listing = catalog.list(request).await?.into_inner();
    Ok(ShelfPage::new(listing.total, listing.rows.into_iter().map(Line::Row)))
}

/// A page of the user's stations that match, followed by the library's matches.
async fn search_page(node: &NodeClient, request: SearchRequest) -> Result<ShelfPage, Status> {
    let mut catalog = node.service(CatalogClient::new);
    let mut saved = node.service(StationsClient::new);
    let asked = ListStationsRequest { words: request.words.clone(), user: request.user.clone() };
    let (stations, mut found) = tokio::join!(saved.list(asked), catalog.search(request.clone()));
    let stations = match stations {
        Ok(list) => list.into_inner().stations,
        // Guests have no stations.
        Err(status) if is_refusal(&CallError::of(&status).into()) => Vec::new(),
        // Without their number, this page would not line up with the others.
        Err(status) => return Err(status),
    };

    // The stations come first, so they shift the library's matches on later pages.
    let count = stations.len() as u32;
    let offset = request.offset;
    if offset > 0 && count > 0 {
        found =
            catalog.search(SearchRequest { offset: offset.saturating_sub(count), ..request }).await;
    }
    let found = found?.into_inner();

    let all = stations.into_iter().skip(offset as usize).map(rows::of_station).chain(found.rows);
    Ok(ShelfPage::new(count + found.total, all.take(PAGE_ROWS).map(Line::Row)))
}

/// A page of album artists, or of an artist's own albums. If there are guest artists or guest
/// appearances, a last line opens them.
async fn main_page(node: &NodeClient, request: ListRequest) -> Result<ShelfPage, Status> {
    let mut catalog = node.service(CatalogClient::new);
    let main = ListRequest { role: "main".to_owned(), ..request.clone() };
    let all = ListRequest { limit: 1, ..request.clone() };
    let main = catalog.list(main).await?.into_inner();
    let all = catalog.list(all).await?.into_inner();

    let mut page = ShelfPage::new(main.total, main.rows.into_iter().map(Line::Row));
    if all.total > page.total {
        page.total += 1;
        if page.lines.len() < PAGE_ROWS {
            page.lines.push(Line::Guests(request.within));
        }
    }
    Ok(page)
}
