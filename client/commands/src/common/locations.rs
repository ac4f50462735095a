//! Where a player that can't log in finds a song: at its plain URL if that works, else in its file
//! on this machine, else at a URL with a ticket.

use std::collections::BTreeMap;
use std::path::Path;

use jam_listener::error::{Failure, malformed};
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_listener::songs::order::Plan;
use jam_listener::songs::playlist::AUDIO;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::library::{ItemId, Selection};
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::{LocateRequest, SongLocation};
use tokio::time::timeout;

use super::hosted;
use super::hosted::folders::MusicFolders;

/// Where nodes serve a song of the library, which needs no copy.
pub(crate) const SOUND: &str = "/web/sound/";
/// The limit of `Library.Locate`.
const SONGS_PER_REQUEST: usize = 100;

/// How a node names a song.
#[derive(Clone, Copy)]
pub(crate) enum Song {
    /// With its song in the library, if the user sees one.
    Track(TrackId, Option<ItemId>),
    Item(ItemId),
}

impl Song {
    /// Without credentials.
    pub fn url(self, base: &str) -> String {
        match self {
            Self::Track(track, _) => format!("{base}{AUDIO}{track}"),
            Self::Item(item) => format!("{base}{SOUND}{item}"),
        }
    }

    /// By its item if it has one, which outlasts the copy.
    fn lasting(self) -> Self {
        match self {
            Self::Track(_, Some(item)) => Self::Item(item),
            other => other,
        }
    }

    fn id(self) -> String {
        match self {
            Self::Track(track, _) => Selection::Track(track).to_string(),
            Self::Item(item) => item.to_string(),
        }
    }
}

/// One location for each song. Tells the user of those that expire or will not play.
pub(crate) async fn find(
    options: &Options,
    cluster: &mut ClusterConnection,
    base: &str,
    songs: &[Song],
    output: Output,
) -> Result<Vec<String>, Failure> {
    let probed = timeout(options.deadline, cluster.door().needs_credentials()).await;
    // Paths and tickets work either way, so they are used if the node does not answer.
    let is_open = probed.ok().flatten() == Some(false);
    if is_open && cluster.dialer().login().is_none() {
        return Ok(songs.iter().map(|song| song.url(base)).collect());
    }
    let ids: Vec<String> = songs.iter().map(|song| song.lasting().id()).collect();
    let told = locate(options, cluster, &ids).await?;
    let mut files = local_files(options, cluster, &ids, &told).await?;
    let mut locations = Vec::new();
    let mut with_ticket = 0;
    let mut unplayable = 0;
    for (index, (song, told)) in songs.iter().zip(told).enumerate() {
        let location = if is_open && (told.is_public || matches!(song, Song::Track(..))) {
            song.url(base)
        } else if let Some(path) = files.remove(&index) {
            path
        } else if told.ticket.is_empty() {
            unplayable += usize::from(!is_open);
            song.url(base)
        } else {
            with_ticket += 1;
            format!("{}?ticket={}", song.lasting().url(base), text::clean(&told.ticket))
        };
        locations.push(location);
    }
    if with_ticket > 0 {
        let songs = text::count(with_ticket, "song");
        output.remark(&format!(
            "the addresses of {songs} work for 8 hours, for anybody who has this list; export it again after that"
        ));
    }
    if unplayable > 0 {
        let songs = text::count(unplayable, "song");
        output.warn(&format!(
            "other players need credentials for {songs}; export after `jam login`, or give them the header `Authorization: Bearer TOKEN`"
        ));
    }
    Ok(locations)
}

/// A node of an earlier release tells nothing.
async fn locate(
    options: &Options,
    cluster: &mut ClusterConnection,
    ids: &[String],
) -> Result<Vec<SongLocation>, Failure> {
    let mut all = Vec::new();
    for ids in ids.chunks(SONGS_PER_REQUEST) {
        let asked = LocateRequest { ids: ids.to_vec() };
        cluster.extend(options.deadline);
        let asking = cluster.ask("the addresses of the songs", async |node, _| {
            node.service(LibraryClient::new).locate(asked.clone()).await
        });
        let songs = match asking.await {
            Err(failure) if failure.code() == ErrorCode::Unimplemented => {
                vec![SongLocation::default(); ids.len()]
            }
            reply => reply?.songs,
        };
        if songs.len() != ids.len() {
            return Err(malformed("the wrong number of songs"));
        }
        all.extend(songs);
    }
    Ok(all)
}

/// The paths of the songs that are whole files on this machine, by index. Another machine's folder
/// may have the same names.
async fn local_files(
    options: &Options,
    cluster: &mut ClusterConnection,
    ids: &[String],
    told: &[SongLocation],
) -> Result<BTreeMap<usize, String>, Failure> {
    let folders = MusicFolders::find(options);
    let mut plan = Plan::default();
    let mut indexes = Vec::new();
    for (index, song) in told.iter().enumerate() {
        plan.files.extend(folders.files_at(Path::new(&song.path)));
        indexes.resize(plan.files.len(), index);
    }
    let found = hosted::identify(options, cluster, &plan).await?;
    let mut paths = BTreeMap::new();
    for ((index, file), songs) in indexes.into_iter().zip(&plan.files).zip(found) {
        let is_song = matches!(&songs[..], [only] if only.id == ids[index]);
        // A line of M3U can't hold every name.
        let path = file.to_str().filter(|path| is_song && !path.contains(char::is_control));
        paths.extend(path.map(|path| (index, path.to_owned())));
    }
    Ok(paths)
}

/// The library's song at an exported address. On another cluster, the same id is another song.
pub(crate) fn item_at(address: &Path, target: &Target) -> Option<ItemId> {
    let (_, address) = address.to_str()?.split('?').next()?.split_once("://")?;
    let (node, id) = address.split_once(SOUND)?;
    ItemId::parse(id).filter(|_| target.cluster.addresses().iter().any(|it| it.to_string() == node))
}
