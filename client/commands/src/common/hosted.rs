//! The files of this machine that are songs of the library.
//!
//! A node recognizes a file by its name, size and times. So it learns no whole path from here, and
//! tells none.

pub mod folders;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use jam_listener::error::{Failure, malformed};
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::songs::order::Plan;
use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{
    IdentifiedSong, IdentifyFilesRequest, LibraryStatusRequest, LocalFile, ScanRequest,
};
use jam_world::{World, system};
use tokio::time::{Instant, sleep};

use self::folders::MusicFolders;

/// With the longest names, so many fit into one request.
const FILES_PER_REQUEST: usize = 100;
/// A scan may wait 5 s for a new file to be complete. After this, the file is uploaded, and merges
/// with its song later.
const SCAN_PATIENCE: Duration = Duration::from_secs(10);
const SCAN_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The songs of the library among the files of a plan, by their indexes.
pub(crate) type Hosted = BTreeMap<usize, IdentifiedSong>;

/// Finds the songs of the library in a plan, in which a disc image is replaced by its tracks. With
/// `may_scan`, new and changed files of this machine's music folders are scanned first.
pub(crate) async fn resolve(
    options: &Options,
    cluster: &mut ClusterConnection,
    plan: &mut Plan,
    may_scan: bool,
) -> Result<Hosted, Failure> {
    let mut found = identify(options, cluster, plan).await?;
    if may_scan && is_supported(cluster) {
        let folders = MusicFolders::find(options);
        let unknown = plan.files.iter().zip(&found).filter(|(_, songs)| songs.is_empty());
        let sources: BTreeSet<String> =
            unknown.filter_map(|(path, _)| folders.source_of(path)).collect();
        for source in &sources {
            match scan(options, cluster, source).await {
                // Only operators may ask for a scan.
                Err(failure) if failure.code().kind() == ErrorKind::Refused => {}
                scanned => scanned?,
            }
        }
        if !sources.is_empty() {
            found = identify(options, cluster, plan).await?;
        }
    }
    Ok(expand(plan, found))
}

/// The songs of each file of a plan: none, one, or the tracks of a disc image.
pub(crate) async fn identify(
    options: &Options,
    cluster: &mut ClusterConnection,
    plan: &Plan,
) -> Result<Vec<Vec<IdentifiedSong>>, Failure> {
    let mut found = vec![Vec::new(); plan.files.len()];
    if !is_supported(cluster) {
        return Ok(found);
    }
    let world = World::real();
    let local: Vec<(usize, LocalFile)> = (0..plan.files.len())
        .filter_map(|index| Some((index, describe(&world, plan, index)?)))
        .collect();
    for batch in local.chunks(FILES_PER_REQUEST) {
        let asked = IdentifyFilesRequest { files: batch.iter().map(|it| it.1.clone()).collect() };
        cluster.extend(options.deadline);
        let asking = cluster.ask("whether the library has the files", async |node, _| {
            node.service(PlaylistsClient::new).identify_files(asked.clone()).await
        });
        let files = match asking.await {
            Err(failure) if failure.code() == ErrorCode::Unimplemented => break,
            reply => reply?.files,
        };
        if files.len() != batch.len() {
            return Err(malformed("the wrong number of files"));
        }
        for ((index, _), file) in batch.iter().zip(files) {
            found[*index] = file.songs;
        }
    }
    Ok(found)
}

/// Below this level, some nodes may not know the calls.
fn is_supported(cluster: &ClusterConnection) -> bool {
    cluster.status().level >= FeatureLevel::CONTROLS.0
}

/// `None`: it is no file that can be read, which is reported when its turn comes.
fn describe(world: &World, plan: &Plan, index: usize) -> Option<LocalFile> {
    let path = system::real_path(&plan.files[index]).ok()?;
    let folder = path.parent()?;
    let name = path.file_name()?;
    let (_, stat) = world.disk.open_within(folder, Path::new(name)).ok()?;
    let track = plan.tracks.get(&index);
    Some(LocalFile {
        folder: folder.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        name: name.to_string_lossy().into_owned(),
        bytes: stat.len,
        modified_ns: stat.modified_ns,
        changed_ns: stat.changed_ns,
        cue_start: track.map_or(0, |track| track.start),
        cue_end: track.map_or(0, |track| track.end),
    })
}

async fn scan(
    options: &Options,
    cluster: &mut ClusterConnection,
    source: &str,
) -> Result<(), Failure> {
    let asked = ScanRequest { source: source.to_owned() };
    let give_up = Instant::now() + SCAN_PATIENCE;
    cluster.extend(options.deadline);
    let starting = cluster.ask("the scan", async |node, _| {
        node.service(SourcesClient::new).scan(asked.clone()).await
    });
    let mut status = starting.await?;
    while status.sources.iter().any(|it| it.name == source && it.scanning)
        && Instant::now() < give_up
    {
        sleep(SCAN_POLL_INTERVAL).await;
        cluster.extend(options.deadline);
        let asking = cluster.ask("the scan", async |node, _| {
            node.service(SourcesClient::new).status(LibraryStatusRequest {}).await
        });
        status = asking.await?;
    }
    Ok(())
}

/// Gives each song that was found an index of its own.
fn expand(plan: &mut Plan, found: Vec<Vec<IdentifiedSong>>) -> Hosted {
    let files = std::mem::take(&mut plan.files);
    let mut titles = std::mem::take(&mut plan.titles);
    let mut tracks = std::mem::take(&mut plan.tracks);
    let mut hosted = Hosted::new();
    for (old, (path, mut songs)) in files.into_iter().zip(found).enumerate() {
        let title = titles.remove(&old);
        // An exported playlist names an image once for each of its tracks.
        if let Some(named) = title.as_deref().and_then(|listed| named_in(&songs, listed)) {
            songs = vec![named.clone()];
        }
        let first = plan.files.len();
        if songs.len() <= 1 {
            plan.titles.extend(title.map(|title| (first, title)));
            plan.tracks.extend(tracks.remove(&old).map(|track| (first, track)));
        }
        plan.files.extend(std::iter::repeat_n(path, songs.len().max(1)));
        hosted.extend((first..).zip(songs));
    }
    hosted
}

fn named_in<'a>(songs: &'a [IdentifiedSong], listed: &str) -> Option<&'a IdentifiedSong> {
    songs.iter().filter(|it| listed.ends_with(&it.title)).max_by_key(|it| it.title.len())
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    #[test]
    fn an_image_becomes_its_tracks_or_the_one_that_a_list_names() {
        let song = |title: &str| IdentifiedSong { title: title.into(), ..Default::default() };
        let image = vec![song("Dawn"), song("After Dawn")];
        let mut plan = Plan {
            files: ["cd.flac", "own.mp3", "cd.flac"].map(PathBuf::from).to_vec(),
            titles: BTreeMap::from([(1, "Own".into()), (2, "Owls - After Dawn".into())]),
            ..Plan::default()
        };
        let hosted = expand(&mut plan, vec![image.clone(), Vec::new(), image]);
        assert_eq!(plan.files, ["cd.flac", "cd.flac", "own.mp3", "cd.flac"].map(PathBuf::from));
        assert_eq!(plan.titles[&2], "Own");
        let titles: Vec<_> = hosted.iter().map(|(at, it)| (*at, it.title.as_str())).collect();
        assert_eq!(titles, [(0, "Dawn"), (1, "After Dawn"), (3, "After Dawn")]);
    }
}
