//! Asks the nodes and the disk for what the views show. The screen waits for none of it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jam_link::Address;
use jam_listener::net::connection::NodeClient;
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_proto::ids::TrackId;
use jam_proto::room::Room;
use jam_proto::wire::v1 as wire;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::collection;
use super::details::{self, Details};
use super::health::Node;
use super::library::Item;
use super::lyrics;
use super::shelf::{PageRequest, Shelf, ShelfPage, ShelfReader};

/// The library has the songs of so many other rooms. Each is asked for as a whole.
const ROOMS_MAX: usize = 50;
const ROOM_TIMEOUT: Duration = Duration::from_secs(10);
/// A node asks all others for each status, so it is asked only while somebody looks.
const NODES_EVERY: Duration = Duration::from_secs(2);
const NODE_TIMEOUT: Duration = Duration::from_secs(2);
/// `/livez` answers with three bytes.
const LIVE_BYTES_MAX: usize = 64;

/// What has come.
pub(super) enum Fetched {
    Details(Box<Details>),
    Lyrics(TrackId, wire::SongLyrics),
    Songs(Vec<Item>),
    Folder(PathBuf, std::io::Result<Vec<Item>>),
    Page(PageRequest, Result<ShelfPage, String>),
    /// The user's playlists or likes may have changed.
    Changed,
    Nodes(Vec<Node>),
}

/// The requests that run. A new one calls off the one of its kind before it.
pub(super) struct Fetches {
    nodes: Arc<NodeDirectory>,
    /// Where covers are written for the desktop.
    covers: Option<PathBuf>,
    sender: UnboundedSender<Fetched>,
    fetched: UnboundedReceiver<Fetched>,
    /// The song whose details were asked for last.
    track: Option<TrackId>,
    details: JoinSet<()>,
    songs: JoinSet<()>,
    folder: JoinSet<()>,
    shelves: Arc<ShelfReader>,
    /// The page that is being fetched.
    page: Option<(PageRequest, JoinSet<()>)>,
    /// The long poll for the open playlist.
    changes: Option<(String, JoinSet<()>)>,
    watching: JoinSet<()>,
}

impl Fetches {
    pub fn new(nodes: Arc<NodeDirectory>, covers: Option<PathBuf>, user: String) -> Self {
        let shelves = Arc::new(ShelfReader::new(nodes.clone(), user));
        let (sender, fetched) = unbounded_channel();
        let (details, songs, folder, watching) = Default::default();
        Self {
            nodes,
            covers,
            sender,
            fetched,
            track: None,
            shelves,
            page: None,
            changes: None,
            details,
            songs,
            folder,
            watching,
        }
    }

    /// Waits for an answer. May be called off at any time.
    pub async fn next(&mut self) -> Option<Fetched> {
        self.fetched.recv().await
    }

    /// Asks for the details of a song, unless it is the same as last time.
    pub fn details(&mut self, id: TrackId) {
        if self.track.replace(id) != Some(id) {
            let (nodes, covers, tell) = (self.nodes.clone(), self.covers.clone(), self.teller());
            let user = self.shelves.user.clone();
            let found = move |details| tell(Fetched::Details(Box::new(details)));
            let tell = self.teller();
            self.details = alone(async move {
                let lyrics = async { tell(Fetched::Lyrics(id, lyrics::fetch(&nodes, id).await)) };
                tokio::join!(details::fetch(&nodes, id, &user, covers, found), lyrics);
            });
        }
    }

    /// Tells the songs of this room at once, and then together with those of the rooms that
    /// `jam rooms` lists.
    pub fn songs(&mut self, room: Arc<Room>, is_first: bool) {
        let (nodes, tell) = (self.nodes.clone(), self.teller());
        self.songs = alone(async move {
            let mut rooms = vec![Room::clone(&room)];
            if is_first {
                tell(Fetched::Songs(songs_of(&rooms)));
            }
            rooms.extend(other_rooms(&nodes, &room).await.unwrap_or_default());
            tell(Fetched::Songs(songs_of(&rooms)));
        });
    }

    /// Fetches the page that is wanted, unless that is under way, and cancels any other.
    pub fn page(&mut self, room: &Room, wanted: Option<PageRequest>) {
        if self.page.as_ref().map(|(request, _)| request) == wanted.as_ref() {
            return;
        }
        let (shelves, room, tell) = (self.shelves.clone(), room.code().to_string(), self.teller());
        self.page = wanted.map(|request| {
            let asked = request.clone();
            let fetch = async move {
                let page = shelves.page(&room, &request).await;
                tell(Fetched::Page(request, page));
            };
            (asked, alone(fetch))
        });
    }

    /// Tells when the user's lists or this playlist change. `None` ends that.
    pub fn watch_collection(&mut self, playlist: Option<&str>) {
        if self.changes.as_ref().map(|(id, _)| id.as_str()) != playlist {
            let (nodes, user, tell) =
                (self.nodes.clone(), self.shelves.user.clone(), self.teller());
            let changed = move || tell(Fetched::Changed);
            self.changes = playlist.map(|id| {
                (id.to_owned(), alone(collection::watch(nodes, user, id.to_owned(), changed)))
            });
        }
    }

    pub fn folder(&mut self, folder: PathBuf) {
        let tell = self.teller();
        self.folder = alone(async move {
            let path = folder.clone();
            if let Ok(items) = tokio::task::spawn_blocking(move || Item::all_in(&path)).await {
                tell(Fetched::Folder(folder, items));
            }
        });
    }

    /// Asks for the nodes again and again, or no more.
    pub fn watch_nodes(&mut self, is_wanted: bool) {
        if !is_wanted {
            self.watching = JoinSet::new();
        } else if self.watching.is_empty() {
            self.watching = alone(watch_nodes(self.nodes.clone(), self.teller()));
        }
    }

    fn teller(&self) -> impl Fn(Fetched) + Send + Sync + use<> {
        let sender = self.sender.clone();
        // It fails only when the screen has closed.
        move |fetched| drop(sender.send(fetched))
    }
}

/// A task that ends when the answer is dropped.
fn alone(task: impl Future<Output = ()> + Send + 'static) -> JoinSet<()> {
    let mut set = JoinSet::new();
    set.spawn(task);
    set
}

async fn other_rooms(nodes: &NodeDirectory, own: &Room) -> Option<Vec<Room>> {
    let node = nodes.dial_next().await?;
    let listed = timeout(ROOM_TIMEOUT, node.rooms().stale_rooms(wire::ListRoomsRequest {})).await;
    let codes = listed.ok()?.ok()?.into_inner().rooms.into_iter().map(|room| room.code);
    let codes: Vec<String> =
        codes.filter(|code| code != own.code().as_str()).take(ROOMS_MAX).collect();
    let mut rooms = Vec::new();
    for room in codes {
        let reply =
            timeout(ROOM_TIMEOUT, node.rooms().stale_status(wire::StatusRequest { room })).await;
        let snapshot = reply.ok().and_then(Result::ok).and_then(|reply| reply.into_inner().room);
        rooms.extend(snapshot.and_then(|snapshot| Room::from_wire(&snapshot).ok()));
    }
    Some(rooms)
}

/// The menu, and then what the rooms have queued or played, each song once, by name.
fn songs_of(rooms: &[Room]) -> Vec<Item> {
    let entries = rooms.iter().flat_map(|room| {
        room.queue_at(room.last_effective()).into_iter().chain(room.history().cloned())
    });
    let mut known = BTreeSet::new();
    let songs = entries.filter(|entry| known.insert((entry.track, entry.title.clone())));
    let mut items: Vec<Item> = songs.map(|entry| Item::song(entry.song)).collect();
    items.sort_by_cached_key(|item| item.name.to_lowercase());
    Shelf::menu().into_iter().map(Item::shelf).chain(items).collect()
}

async fn watch_nodes(nodes: Arc<NodeDirectory>, tell: impl Fn(Fetched)) {
    let (mut members, mut clients) = (Vec::new(), BTreeMap::<String, NodeClient>::new());
    loop {
        let asking = async {
            let node = nodes.dial_next().await?;
            node.cluster().status(wire::ClusterStatusRequest {}).await.ok()
        };
        // Without an answer, the nodes that were members last are still worth a try.
        if let Ok(Some(reply)) = timeout(NODE_TIMEOUT, asking).await {
            members = reply.into_inner().nodes;
        }
        let probes = members.iter().map(|member| {
            timeout(NODE_TIMEOUT, probe(&nodes, &member.address, clients.remove(&member.address)))
        });
        let probed = join_all(probes.collect::<Vec<_>>()).await;
        let mut rows = Vec::new();
        for (member, probed) in members.iter().zip(probed) {
            let (client, round_trip) = probed.ok().flatten().unzip();
            clients.extend(client.map(|client| (member.address.clone(), client)));
            rows.push((member.clone(), round_trip));
        }
        tell(Fetched::Nodes(rows));
        sleep(NODES_EVERY).await;
    }
}

/// Times the smallest request that a node answers, on a connection that is open.
async fn probe(
    nodes: &NodeDirectory,
    address: &str,
    open: Option<NodeClient>,
) -> Option<(NodeClient, Duration)> {
    let client = match open {
        Some(client) => client,
        None => nodes.dialer().dial(&Address::parse(address).ok()?).await.ok()?,
    };
    let began = Instant::now();
    client.page("/livez", LIVE_BYTES_MAX).await?;
    Some((client, began.elapsed()))
}
