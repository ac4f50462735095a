//! Fetches the data for the views from the nodes and the disk, in the background.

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

use super::collection::{self, ShelfPage};
use super::details::{self, Details};
use super::health::Node;
use super::library::Item;
use super::lyrics;
use super::shelf::{PageRequest, Shelf, ShelfReader};

/// The Library view lists the songs of at most this many other rooms. Each room is fetched as a
/// whole.
const ROOMS_MAX: usize = 50;
const ROOM_TIMEOUT: Duration = Duration::from_secs(10);
/// For each status, a node asks all others. It is therefore polled only while the Health view is
/// open.
const NODES_EVERY: Duration = Duration::from_secs(2);
const NODE_TIMEOUT: Duration = Duration::from_secs(2);
/// `/livez` answers with three bytes.
const LIVE_BYTES_MAX: usize = 64;

/// The result of a fetch.
pub(super) enum Fetched {
    Details(Box<Details>),
    Lyrics(TrackId, wire::SongLyrics),
    Songs(Vec<Item>),
    Folder(PathBuf, std::io::Result<Vec<Item>>),
    Page(PageRequest, Result<ShelfPage, String>),
    PlaylistNames(Vec<String>),
    /// The user's playlists or likes may have changed.
    Changed,
    Nodes(Vec<Node>),
}

/// The running fetches. A new one cancels the previous one of its kind.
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
    page: Option<PageFetch>,
    changes: Option<PlaylistWatch>,
    watching: JoinSet<()>,
    playlist_names: JoinSet<()>,
}

/// The page that is being fetched. Dropping this cancels the fetch.
struct PageFetch {
    request: PageRequest,
    _task: JoinSet<()>,
}

/// The long poll for the open playlist. Dropping this ends the poll.
struct PlaylistWatch {
    playlist: String,
    _task: JoinSet<()>,
}

impl Fetches {
    pub fn new(nodes: Arc<NodeDirectory>, covers: Option<PathBuf>, user: String) -> Self {
        let shelves = Arc::new(ShelfReader::new(nodes.clone(), user));
        let (sender, fetched) = unbounded_channel();
        Self {
            nodes,
            covers,
            sender,
            fetched,
            track: None,
            shelves,
            page: None,
            changes: None,
            details: JoinSet::new(),
            songs: JoinSet::new(),
            folder: JoinSet::new(),
            watching: JoinSet::new(),
            playlist_names: JoinSet::new(),
        }
    }

    /// Waits for the next result. Cancel safe.
    pub async fn next(&mut self) -> Option<Fetched> {
        self.fetched.recv().await
    }

    /// Fetches the details and the lyrics of a song, unless it is the same as last time.
    pub fn details(&mut self, id: TrackId) {
        if self.track == Some(id) {
            return;
        }
        self.track = Some(id);

        let nodes = self.nodes.clone();
        let covers = self.covers.clone();
        let user = self.shelves.user.clone();
        let report_details = self.reporter();
        let report_lyrics = self.reporter();
        let found = move |details| report_details(Fetched::Details(Box::new(details)));

        self.details = spawn_scoped(async move {
            let report = move |lyrics| report_lyrics(Fetched::Lyrics(id, lyrics));
            let fetch_lyrics = lyrics::fetch(&nodes, id, report);
            tokio::join!(details::fetch(&nodes, id, &user, covers, found), fetch_lyrics);
        });
    }

    /// Fetches the songs of this room and of the rooms that `jam rooms` lists. If `is_first`, this
    /// room's songs are also reported at once, so that the view is not empty meanwhile.
    pub fn songs(&mut self, room: Arc<Room>, is_first: bool) {
        let nodes = self.nodes.clone();
        let report = self.reporter();
        self.songs = spawn_scoped(async move {
            let mut rooms = vec![Room::clone(&room)];
            if is_first {
                report(Fetched::Songs(songs_of(&rooms)));
            }

            if let Some(others) = other_rooms(&nodes, &room).await {
                rooms.extend(others);
            }
            report(Fetched::Songs(songs_of(&rooms)));
        });
    }

    /// Fetches the page that is wanted, unless that is under way, and cancels any other.
    pub fn page(&mut self, room: &Room, wanted: Option<PageRequest>) {
        if self.page.as_ref().map(|fetch| &fetch.request) == wanted.as_ref() {
            return;
        }
        let Some(request) = wanted else {
            self.page = None;
            return;
        };

        let shelves = self.shelves.clone();
        let room = room.code().to_string();
        let report = self.reporter();
        let own_request = request.clone();
        let task = spawn_scoped(async move {
            let page = shelves.page(&room, &own_request).await;
            report(Fetched::Page(own_request, page));
        });
        self.page = Some(PageFetch { request, _task: task });
    }

    /// Reports changes of the user's lists and of this playlist. `None` stops the reports.
    pub fn watch_collection(&mut self, playlist: Option<&str>) {
        if self.changes.as_ref().map(|watch| watch.playlist.as_str()) == playlist {
            return;
        }
        let Some(playlist) = playlist else {
            self.changes = None;
            return;
        };

        let nodes = self.nodes.clone();
        let user = self.shelves.user.clone();
        let report = self.reporter();
        let changed = move || report(Fetched::Changed);
        let task = spawn_scoped(collection::watch(nodes, user, playlist.to_owned(), changed));
        self.changes = Some(PlaylistWatch { playlist: playlist.to_owned(), _task: task });
    }

    /// Fetches the names of the user's playlists, once each time that they become wanted.
    pub fn playlist_names(&mut self, is_wanted: bool) {
        if !is_wanted {
            self.playlist_names = JoinSet::new();
        } else if self.playlist_names.is_empty() {
            let nodes = self.nodes.clone();
            let user = self.shelves.user.clone();
            let report = self.reporter();
            self.playlist_names = spawn_scoped(async move {
                // After a failure, the prompt completes the names that it had before.
                if let Some(names) = collection::playlist_names(&nodes, user).await {
                    report(Fetched::PlaylistNames(names));
                }
            });
        }
    }

    /// Lists a folder of this machine.
    pub fn folder(&mut self, folder: PathBuf) {
        let report = self.reporter();
        self.folder = spawn_scoped(async move {
            let path = folder.clone();
            if let Ok(items) = tokio::task::spawn_blocking(move || Item::all_in(&path)).await {
                report(Fetched::Folder(folder, items));
            }
        });
    }

    /// Starts or stops polling the status of the nodes.
    pub fn watch_nodes(&mut self, is_wanted: bool) {
        if !is_wanted {
            self.watching = JoinSet::new();
        } else if self.watching.is_empty() {
            self.watching = spawn_scoped(watch_nodes(self.nodes.clone(), self.reporter()));
        }
    }

    /// A function with which a task passes its results to [`Self::next`].
    fn reporter(&self) -> impl Fn(Fetched) + Send + Sync + use<> {
        let sender = self.sender.clone();
        // It fails only when the screen has closed.
        move |fetched| drop(sender.send(fetched))
    }
}

/// Spawns a task that is cancelled when the returned set is dropped.
fn spawn_scoped(task: impl Future<Output = ()> + Send + 'static) -> JoinSet<()> {
    let mut set = JoinSet::new();
    set.spawn(task);
    set
}

/// Fetches the user's other rooms. They only add to the list of songs, so a room that cannot be
/// read is left out.
async fn other_rooms(nodes: &NodeDirectory, own: &Room) -> Option<Vec<Room>> {
    let node = nodes.dial_next().await?;
    let listed = timeout(ROOM_TIMEOUT, node.rooms().stale_rooms(wire::ListRoomsRequest {})).await;
    let codes = listed.ok()?.ok()?.into_inner().rooms.into_iter().map(|room| room.code);
    let codes: Vec<String> =
        codes.filter(|code| code != own.code().as_str()).take(ROOMS_MAX).collect();

    let mut rooms = Vec::new();
    for room in codes {
        let request = wire::StatusRequest { room };
        let reply = timeout(ROOM_TIMEOUT, node.rooms().stale_status(request)).await;
        if let Ok(Ok(reply)) = reply
            && let Some(snapshot) = reply.into_inner().room
            && let Ok(room) = Room::from_wire(&snapshot)
        {
            rooms.push(room);
        }
    }
    Some(rooms)
}

/// The menu, followed by the songs that the rooms have queued or played, each once, sorted by name.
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

/// Reports the cluster's nodes with their round-trip times, until it is cancelled.
async fn watch_nodes(nodes: Arc<NodeDirectory>, report: impl Fn(Fetched)) {
    let mut members = Vec::new();
    let mut clients = BTreeMap::<String, NodeClient>::new();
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
            // A timeout is shown as "no answer", like any other failure of the probe.
            let (client, round_trip) = probed.ok().flatten().unzip();
            clients.extend(client.map(|client| (member.address.clone(), client)));
            rows.push(Node { status: member.clone(), round_trip });
        }
        report(Fetched::Nodes(rows));
        sleep(NODES_EVERY).await;
    }
}

/// Times the smallest request that a node answers, without the time to connect. Returns the
/// connection too, for the next probe.
async fn probe(
    nodes: &NodeDirectory,
    address: &str,
    open: Option<NodeClient>,
) -> Option<(NodeClient, Duration)> {
    let client = match open {
        Some(client) => client,
        None => {
            let address = Address::parse(address).ok()?;
            nodes.dialer().dial(&address).await.ok()?
        }
    };

    let began = Instant::now();
    client.page("/livez", LIVE_BYTES_MAX).await?;
    Some((client, began.elapsed()))
}
