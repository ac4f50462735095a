//! Finds out which files of this machine are songs of the library already.
//!
//! A node recognizes a file by its name, size and timestamps, so neither side reveals a whole path.

pub mod folders;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use jam_listener::error::{Failure, malformed};
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::songs::order::Plan;
use jam_proto::error_code::ErrorKind;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{
    IdentifiedSong, IdentifyFilesRequest, LibraryStatusRequest, LocalFile, ScanRequest,
};
use jam_world::{World, system};
use tokio::time::{Instant, sleep};

use self::folders::MusicFolders;

/// This many files fit into one request, even with the longest names.
const FILES_PER_REQUEST: usize = 100;
/// A scan may wait 5 s for a new file to be complete. After this timeout the file is uploaded, and
/// the upload is merged with its song later.
const SCAN_TIMEOUT: Duration = Duration::from_secs(10);
const SCAN_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The songs of the library among the files of a plan, by their indexes.
pub(crate) type Hosted = BTreeMap<usize, IdentifiedSong>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scan {
    /// New and changed files of this machine's music folders are scanned first.
    First,
    Never,
}

/// Finds the songs of the library in a plan, and replaces each disc image in the plan by its
/// tracks.
pub(crate) async fn resolve(
    options: &Options,
    cluster: &mut ClusterConnection,
    plan: &mut Plan,
    scanning: Scan,
) -> Result<Hosted, Failure> {
    let mut found = identify(options, cluster, plan).await?;

    if scanning == Scan::First {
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

/// Returns the library's songs for each file of a plan: none, one, or the tracks of a disc image.
pub(crate) async fn identify(
    options: &Options,
    cluster: &mut ClusterConnection,
    plan: &Plan,
) -> Result<Vec<Vec<IdentifiedSong>>, Failure> {
    let mut found = vec![Vec::new(); plan.files.len()];
    let world = World::real();
    let described: Vec<(usize, LocalFile)> = (0..plan.files.len())
        .filter_map(|index| Some((index, describe(&world, plan, index)?)))
        .collect();

    for batch in described.chunks(FILES_PER_REQUEST) {
        let request =
            IdentifyFilesRequest { files: batch.iter().map(|(_, file)| file.clone()).collect() };

        cluster.extend(options.deadline);
        let asking = cluster.ask("whether the library has the files", async |node, _| {
            node.service(PlaylistsClient::new).identify_files(request.clone()).await
        });
        let files = asking.await?.files;

        if files.len() != batch.len() {
            return Err(malformed("the wrong number of files"));
        }
        for ((index, _), file) in batch.iter().zip(files) {
            found[*index] = file.songs;
        }
    }
    Ok(found)
}

/// Returns `None` if the file can't be read. That is reported later, when the file is added.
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

/// Starts a scan of a source, and waits for its end or for [`SCAN_TIMEOUT`].
async fn scan(
    options: &Options,
    cluster: &mut ClusterConnection,
    source: &str,
) -> Result<(), Failure> {
    let request = ScanRequest { source: source.to_owned() };
    let give_up_at = Instant::now() + SCAN_TIMEOUT;
    cluster.extend(options.deadline);
    let starting = cluster.ask("the scan", async |node, _| {
        node.service(SourcesClient::new).scan(request.clone()).await
    });
    let mut status = starting.await?;

    while status.sources.iter().any(|other| other.name == source && other.scanning)
        && Instant::now() < give_up_at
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

/// Rebuilds the plan so that each song that was found has an index of its own. A disc image is
/// repeated for each of its tracks.
fn expand(plan: &mut Plan, mut found: Vec<Vec<IdentifiedSong>>) -> Hosted {
    spread_tracks(plan, &mut found);
    let files = std::mem::take(&mut plan.files);
    let mut titles = std::mem::take(&mut plan.titles);
    let mut tracks = std::mem::take(&mut plan.tracks);
    let mut hosted = Hosted::new();

    for (old_index, (path, mut songs)) in files.into_iter().zip(found).enumerate() {
        let title = titles.remove(&old_index);
        // An exported playlist names an image once for each of its tracks.
        if let Some(named) = title.as_deref().and_then(|listed| named_in(&songs, listed)) {
            songs = vec![named.clone()];
        }

        let first_index = plan.files.len();
        if songs.len() <= 1 {
            if let Some(title) = title {
                plan.titles.insert(first_index, title);
            }
            if let Some(track) = tracks.remove(&old_index) {
                plan.tracks.insert(first_index, track);
            }
        }
        plan.files.extend(std::iter::repeat_n(path, songs.len().max(1)));
        hosted.extend((first_index..).zip(songs));
    }
    hosted
}

/// Gives each line one track, where a playlist without titles names an image once for each of them.
fn spread_tracks(plan: &Plan, found: &mut [Vec<IdentifiedSong>]) {
    let mut start = 0;
    for run in plan.files.chunk_by(PartialEq::eq) {
        let lines = start..start + run.len();
        let has_titles = plan.titles.range(lines.clone()).next().is_some();
        if !has_titles && found[start].len() == run.len() {
            let tracks = std::mem::take(&mut found[start]);
            for (line, track) in lines.zip(tracks) {
                found[line] = vec![track];
            }
        }
        start += run.len();
    }
}

/// The song whose title ends a playlist's `Artist - Title` text. The longest title wins.
fn named_in<'a>(songs: &'a [IdentifiedSong], listed: &str) -> Option<&'a IdentifiedSong> {
    songs.iter().filter(|song| listed.ends_with(&song.title)).max_by_key(|song| song.title.len())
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
