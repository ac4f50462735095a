//! Reads the header of a changed file, and makes its catalog entries: one, or one for each track of its cue sheet.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jam_files::{convert, cue, lists, names};
use jam_media::{Header, MoreDetails, Refusal};
use jam_proto::level::FeatureLevel;
use jam_proto::library::DETAILS_BYTES_MAX;
use jam_proto::limits::SONG_BYTES_MAX;
use jam_proto::wire::log::v1::{ItemDetails, ItemFile};
use jam_world::Cursor;
use prost::Message;

use super::Sources;
use super::folder::{Folder, Unindexed};
use super::root::{Root, unreadable};
use super::walk::{Changed, Siblings, name};
use crate::library::details::{self, LIMITS, paths};

const LEVEL_INTERVAL: Duration = Duration::from_millis(200);

impl Sources {
    /// From feature level 12 on, more of each header is stored. After a rolling upgrade, that level comes later than the first scan.
    pub async fn rescan_after_upgrade(self: Arc<Self>) {
        let (level, mut was_older) = (|| self.changes.group.read(|state| state.level()), false);
        while !self.folders.is_empty() && level() < FeatureLevel::HOUSEHOLD {
            was_older |= level() == FeatureLevel::LIBRARY;
            tokio::time::sleep(LEVEL_INTERVAL).await;
        }
        if was_older {
            self.folders.iter().for_each(Folder::request_scan);
        }
        // A node stops when one of its tasks ends.
        std::future::pending().await
    }
}

/// `source` is the source's name. Blocks.
pub(super) fn read(
    root: &Root,
    source: &str,
    file: &Changed,
) -> Result<Vec<ItemDetails>, Unindexed> {
    let settled = |reason| Unindexed { stamp: Some(file.stamp), reason };
    if names::is_cue_sheet(name(&file.path)) {
        let sheet = read_sheet(root, &file.path);
        return Err(settled(sheet.err().map(|error| error.to_string())));
    }
    if file.bytes > SONG_BYTES_MAX {
        return Err(settled(Some(format!("a song may have {} GiB", SONG_BYTES_MAX >> 30))));
    }
    let entries = entries(root, source, file).map_err(|refusal| {
        // ffmpeg may be installed by the next scan.
        let may_pass = matches!(refusal, Refusal::Unreadable(_))
            || convert::Convertible::of(&refusal).is_some();
        Unindexed {
            stamp: (!may_pass).then_some(file.stamp),
            reason: Some(convert::explain(&refusal)),
        }
    })?;
    if entries.iter().any(|entry| entry.encoded_len() > DETAILS_BYTES_MAX) {
        return Err(settled(Some("its path and tags are too long; shorten them".to_owned())));
    }
    Ok(entries)
}

/// Blocks.
pub(super) fn header(root: &Root, path: &Path) -> Result<Header, Refusal> {
    header_and_more(root, path).map(|(header, _)| header)
}

fn header_and_more(root: &Root, path: &Path) -> Result<(Header, MoreDetails), Refusal> {
    let read =
        root.guarded(path, || Ok(jam_media::read_header_and_more(root.media(path)?, LIMITS)));
    read.map_err(unreadable)?.or_else(|refusal| {
        root.with_ffmpeg(path, refusal, |ffmpeg, path, format| {
            ffmpeg.header_and_more(path, format, LIMITS)
        })
    })
}

fn entries(root: &Root, source: &str, file: &Changed) -> Result<Vec<ItemDetails>, Refusal> {
    let (whole, more) = header_and_more(root, &file.path)?;
    let bytes = |path: &Path| path.as_os_str().as_encoded_bytes().to_vec();
    let entry = |header: Header, cue_start, cue_end| {
        let fingerprint = header.fingerprint;
        let tags = details::of_tags(header, more.clone());
        let is_disc = || file.path.parent().is_some_and(|it| paths::is_within_album(&tags, it));
        let above = || file.siblings.cover_above.as_deref().filter(|_| is_disc());
        let cover = if tags.has_cover { None } else { file.cover.as_deref().or_else(above) };
        let tagged = ItemDetails {
            has_cover: tags.has_cover || cover.is_some(),
            file: Some(ItemFile {
                path: bytes(&file.path),
                bytes: file.bytes,
                stamp: file.stamp,
                fingerprint,
                cover_path: cover.map(bytes).unwrap_or_default(),
                remote_id: String::new(),
                cue_start,
                cue_end,
            }),
            ..tags
        };
        details::in_source(tagged, source)
    };
    let images = file.siblings.images.get_or_init(|| images(root, &file.siblings));
    match images.get(name(&file.path)) {
        Some(tracks) => {
            tracks.iter().map(|it| Ok(entry(it.header(&whole)?, it.start, it.end))).collect()
        }
        None => {
            let (song, open) = (entry(whole, 0, 0), || root.media(&file.path).ok());
            let read = root.guarded(&file.path, || Ok(details::spoken::with_chapters(song, open)));
            Ok(vec![read.map_err(unreadable)?])
        }
    }
}

/// A sheet that fails here is reported when the scan reaches the sheet itself.
fn images(root: &Root, siblings: &Siblings) -> BTreeMap<OsString, Vec<cue::Track>> {
    let mut images = BTreeMap::new();
    for path in &siblings.sheets {
        let files = read_sheet(root, path).map(|sheet| sheet.files).unwrap_or_default();
        for file in files.into_iter().filter(cue::File::is_image) {
            if let Some(image) = file.find(name(path), &siblings.names).cloned() {
                images.entry(image).or_insert(file.tracks);
            }
        }
    }
    images
}

fn read_sheet(root: &Root, path: &Path) -> io::Result<cue::Sheet> {
    let text = root.guarded(path, || lists::read_text(Cursor::new(root.open(path)?.0)))?;
    cue::parse(&text).map_err(|error| io::Error::other(error.to_string()))
}
