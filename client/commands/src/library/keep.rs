//! `jam library add` and `share`: uploads that stay in the library.
//!
//! Uploading and keeping are both idempotent, so an interrupted command is resumed by running it
//! again.

use std::path::{Path, PathBuf};
use std::time::Duration;

use jam_files::layout::Implied;
use jam_files::names;
use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::{rows, text};
use jam_listener::songs::order::Plan;
use jam_listener::songs::playlist;
use jam_listener::songs::prepare::Preparer;
use jam_listener::songs::upload::upload;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::{KeepRequest, Row};
use jam_world::system;

use crate::common::catalog::Catalog;
use crate::common::file_failures::{ends_all, tell_failed, tell_skipped};
use crate::common::progress::{Progress, SongBar};

/// Between attempts while a rate limit outlasts the deadline.
const THROTTLED_PAUSE: Duration = Duration::from_secs(1);
const LEVEL_PAUSE: Duration = Duration::from_millis(250);
const LEVEL_ATTEMPTS: usize = 8;

pub(super) async fn add(
    options: &Options,
    paths: &[PathBuf],
    output: Output,
) -> Result<(), Failure> {
    let mut cluster = connect(options).await?;
    cluster.allow_slow_answers();
    let plan = Plan::of(paths)?;
    tell_skipped(options, &plan, output);
    let progress = Progress::new(&plan, !output.is_json());
    let (mut preparer, mut failed, total) = (Preparer::default(), 0, plan.files.len());
    for (index, path) in plan.files.iter().enumerate() {
        let mut bar = progress.file(&plan, index);
        let kept = match send(options, &mut cluster, &mut preparer, (&plan, index), &mut bar).await
        {
            Ok((id, sent)) => keep(
                options,
                &mut cluster,
                id.to_string(),
                (folder_of(path), naming_path(path, paths)),
            )
            .await
            .map(|row| (row, sent)),
            Err(failure) => Err(failure),
        };
        bar.end();
        match kept {
            Ok((row, sent)) => progress.around(|| show(&row, sent, output)),
            Err(failure) if total == 1 => return Err(failure),
            Err(failure) if failure.exit_code() == 3 || ends_all(&failure.code()) => {
                progress.around(|| {
                    output.remark(
                        "run the same command again to add the rest; nothing is added twice",
                    )
                });
                return Err(failure);
            }
            Err(failure) => {
                progress.around(|| tell_failed(path, &failure, output));
                failed += 1;
            }
        }
    }
    if failed == 0 { Ok(()) } else { Err(Failure::Some { failed, total }) }
}

pub(super) async fn share(
    options: &Options,
    names: &[String],
    output: Output,
) -> Result<(), Failure> {
    let mut catalog = Catalog::open(options).await?;
    let mut tracks = Vec::new();
    for name in names {
        let track = match blake3::Hash::from_hex(name.trim_start_matches("track-")) {
            Ok(hash) => hash.to_string(),
            Err(_) => {
                let row = catalog.resolve_exactly(name, "song").await?;
                if row.track.is_empty() || !row.source.is_empty() {
                    let name = rows::name(&row);
                    return Err(Failure::Usage(format!(
                        "'{name}' is not an upload; name a song that you added from a file"
                    )));
                }
                row.track
            }
        };
        tracks.push(track);
    }
    for track in tracks {
        let row = keep(options, &mut catalog.cluster, track, Default::default()).await?;
        output.show(|| rows::json(&row), || format!("{}  {}", row.id, rows::name(&row)));
    }
    Ok(())
}

/// A cluster that was just founded has not raised its feature level yet, and no cover would be sent
/// to it.
async fn connect(options: &Options) -> Result<ClusterConnection, Failure> {
    for _ in 0..LEVEL_ATTEMPTS {
        let cluster = options.find().await?;
        if cluster.status().level > FeatureLevel::FIRST.0 {
            return Ok(cluster);
        }
        tokio::time::sleep(LEVEL_PAUSE).await;
    }
    options.find().await
}

/// The track of a planned file, and the bytes that had to be sent.
async fn send(
    options: &Options,
    cluster: &mut ClusterConnection,
    preparer: &mut Preparer,
    (plan, index): (&Plan, usize),
    bar: &mut SongBar,
) -> Result<(TrackId, u64), Failure> {
    if let Some(id) = playlist::track_at(&plan.files[index]) {
        return Ok((id, 0));
    }
    let mut song = preparer.prepare(plan, index).await?;
    song.as_own = true;
    bar.resize(song.file.size());
    let uploaded = loop {
        let bar = bar.clone();
        match upload(cluster, &song, options.deadline, move |stage| bar.show(stage)).await {
            Err(failure) if failure.code() == ErrorCode::TooFast => {
                tokio::time::sleep(THROTTLED_PAUSE).await
            }
            uploaded => break uploaded?,
        }
    };
    if let Some(lyrics) = &song.lyrics
        && let Err(warning) = lyrics.attach(cluster, song.id, options.deadline).await
    {
        options.output().remark(&warning);
    }
    Ok((song.id, uploaded.bytes_sent))
}

async fn keep(
    options: &Options,
    cluster: &mut ClusterConnection,
    track: String,
    (folder, path): (String, String),
) -> Result<Row, Failure> {
    let request = KeepRequest { track, folder, path, user: options.user()? };
    let mut maybe_applied = false;
    loop {
        cluster.extend(options.deadline);
        let keeping =
            cluster.edit("adding the song to the library", &mut maybe_applied, async |node, _| {
                node.service(LibraryClient::new).keep(request.clone()).await
            });
        match keeping.await {
            Err(failure) if failure.code() == ErrorCode::TooFast => {
                tokio::time::sleep(THROTTLED_PAUSE).await
            }
            kept => return kept,
        }
    }
}

/// The same however the path was typed, since it decides which songs form an album.
fn folder_of(song: &Path) -> String {
    let folder = song.parent().and_then(|folder| system::real_path(&folder.join(".")).ok());
    text::path(&folder.unwrap_or_default())
}

/// The end of a song's path that may name its artist and album. The folders of a single file count
/// only if it has a track number.
fn naming_path(song: &Path, named: &[PathBuf]) -> String {
    let folder =
        song.parent().and_then(|it| system::real_path(&it.join(".")).ok()).unwrap_or_default();
    let roots = [std::env::home_dir(), Some(std::env::temp_dir())];
    let below = roots.iter().flatten().find_map(|root| folder.strip_prefix(root).ok());
    let name = song.file_name().unwrap_or_default();
    // Otherwise the root and a folder such as `mnt` are left out.
    let path = below.map_or_else(|| folder.iter().skip(2).collect(), Path::to_owned).join(name);
    let is_single = named.iter().any(|it| it == song) && Implied::by(&path).number == 0;
    names::display(if is_single { name } else { path.as_os_str() })
        .replace(std::path::MAIN_SEPARATOR, "/")
}

fn show(row: &Row, bytes_sent: u64, output: Output) {
    let mut json = rows::json(row);
    json["bytes_sent"] = bytes_sent.into();
    let note = match bytes_sent {
        0 => "the cluster had it already".to_owned(),
        sent => format!("{} sent", text::bytes(sent)),
    };
    output.show(|| json, || format!("{}  {}  ({note})", row.id, rows::name(row)));
}
