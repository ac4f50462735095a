//! Lets a large song begin before it is copied, so that the wait does not grow with its length.
//!
//! The node that reads the song's source previews its file, and commits a provisional track. It
//! cuts that track's segments from the file while rooms play it (`cuts`). The leader has the song
//! copied meanwhile, and then replaces the track (`settle`).

mod cuts;
mod settle;

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use jam_engine::error::api_error::ApiError;
use jam_media::estimate::{Preview, preview};
use jam_proto::convert::cut_tag;
use jam_proto::ids::TrackId;
use jam_proto::library::{ItemId, ItemState};
use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::ItemDetails;
use jam_proto::wire::peer::v1::provisional_request::Part;
use jam_proto::wire::peer::v1::{ProvisionalRequest, SourceItem};
use jam_proto::wire::v1::{Loudness, Provisional, Track};
use jam_world::Cursor;
use prost::Message;
use tokio::time::{sleep, timeout};

pub(super) use self::cuts::Cuts;
pub use self::settle::SettleProvisional;
use super::Sources;
use super::copy::locate;
use super::peers::answer;
use super::prepare::open_current;
use super::root::{Lane, not_responding};
use crate::library::details::LIMITS;

/// A smaller file is copied in about the time that a preview takes, and gets its exact loudness.
const FILE_BYTES_MIN: u64 = 2 << 20;
/// Enough for a disk to spin up. After this, the song waits for its copy.
const MAKE_TIMEOUT: Duration = Duration::from_secs(15);
/// Listeners give up after five seconds. The cut goes on, and their next request gets its result.
const READ_TIMEOUT: Duration = Duration::from_secs(4);
/// Listeners get the time to fetch this much sound over a busy Wi-Fi, before a copy fills the link.
const HEAD_START_SOUND_MS: u64 = 20_000;
const BUSY_LINK_BYTES_PER_SEC: u64 = 1_250_000;
const HEAD_START_MAX: Duration = Duration::from_secs(8);
/// Somebody who skips through songs spends less than this on each, even over a busy link.
const SKIPPED_WITHIN: Flicks = Flicks::from_secs(5);
/// The song after a shorter one has no time to lose.
const UNHURRIED_LENGTH_MIN: Flicks = Flicks::from_secs(30);

impl Sources {
    /// Tries to give an item without a copy a provisional track. Returns whether it has got one
    /// now. If not, the song begins when it is copied.
    pub async fn make_provisional(&self, item: ItemId) -> bool {
        let state = self.changes.group.read(Shard::clone);
        let Ok(location) = locate(&state, item) else { return false };
        if !may_get_provisional(&state, item, &location.song) {
            return false;
        }

        let node = location.node;
        let made = async {
            if node == self.changes.group.node_id() {
                self.make_provisional_here(item).await?;
            } else {
                let (mut client, request) =
                    self.call(node, SourceItem { item: item.0, size: 0 })?;
                answer(node, MAKE_TIMEOUT, client.make_provisional(request)).await?;
            }
            self.changes.current().await
        };

        let made = timeout(MAKE_TIMEOUT, made).await.unwrap_or_else(|_| Err(not_responding()));
        if let Err(error) = &made {
            tracing::debug!(song = %item, %error, "a song can't begin before it is copied");
        }
        made.is_ok()
    }

    pub(super) async fn make_provisional_here(&self, item: ItemId) -> Result<TrackId, ApiError> {
        let state = self.changes.group.read(Shard::clone);
        let (folder, song) = self.locate_here(&state, item)?;
        if folder.server.is_some() {
            return Err(no_preview());
        }
        let indexed = song.file.clone().ok_or_else(no_preview)?;

        let previewed = folder.root.clone().run(Lane::Serve, move |root| {
            let file = open_current(root, &indexed).ok()?;
            let bytes = file.len().ok()?;
            preview(|| jam_media::source(Cursor::new(file.clone()), bytes), LIMITS)
        });
        let previewed = previewed.await?.ok_or_else(no_preview)?;

        let provisional =
            Provisional { item: item.0, file_version: song.file_version(), ..Default::default() };
        let name = [b"jam provisional track\n".to_vec(), provisional.encode_to_vec()].concat();
        let track = Track { provisional: Some(provisional), ..track_of(song, previewed) };
        let committed = self.blobs.commit_provisional(name, track).await;
        let track = committed.map_err(|error| ApiError::Unavailable(error.to_string()))?;

        tracing::info!(song = %item, provisional = %track, "a song begins from its file");
        Ok(track)
    }

    /// Holds back the copy of a song that is beginning from its file, if other nodes will fetch it.
    pub(super) async fn yield_to_first_segments(&self, id: ItemId) {
        let song = self.changes.group.read(|state| {
            let item = state.library().item(id)?;
            state.rooms_with_track(state.provisional_of(item)?).next()?;
            Some(item.details())
        });
        let Some(song) = song else { return };
        if self.changes.group.voter_sets().iter().all(|voters| voters.len() == 1) {
            return;
        }

        let file_bytes = song.file.map_or(0, |file| file.bytes);
        let head_bytes = file_bytes * HEAD_START_SOUND_MS / u64::from(song.length_ms.max(1));
        let head_start = Duration::from_millis(1000 * head_bytes / BUSY_LINK_BYTES_PER_SEC);
        sleep(head_start.min(HEAD_START_MAX)).await;
    }

    /// Gets a manifest or a segment of a provisional track from the node that reads its file.
    pub async fn read_provisional(self: Arc<Self>, request: ProvisionalRequest) -> Option<Bytes> {
        let track = TrackId::from_wire(&request.track).ok()?;
        let read = async {
            let state = self.changes.group.read(Shard::clone);
            let node = locate(&state, item_of(&state, track)?)?.node;
            if node == self.changes.group.node_id() {
                return self.read_provisional_here(request).await;
            }

            let (mut client, request) = self.call(node, request)?;
            Ok(answer(node, READ_TIMEOUT, client.read_provisional(request)).await?.data)
        };

        let read = timeout(READ_TIMEOUT, read).await.ok()?;
        read.inspect_err(|error| tracing::debug!(song = %track, %error, "could not read ahead"))
            .ok()
    }

    pub(super) async fn read_provisional_here(
        &self,
        request: ProvisionalRequest,
    ) -> Result<Bytes, ApiError> {
        let track = TrackId::from_wire(&request.track)?;
        match request.part.ok_or_else(no_preview)? {
            Part::ManifestAfter(known) => self.cut_manifest(track, known as usize).await,
            Part::Segment(index) => self.cut_segment(track, index as usize).await,
        }
    }
}

/// Whether a room has only just begun a song from its file. Copies that nobody has asked for wait
/// meanwhile, because those of skipped songs would pile up, and delay each next start.
pub(crate) fn has_just_begun(state: &Shard, room: &Room, now: SharedTime) -> bool {
    let sounding = room.at(now.max(room.last_effective()));
    let Some(entry) = sounding.entry else { return false };

    sounding.playing
        && sounding.position < SKIPPED_WITHIN
        && entry.length() >= UNHURRIED_LENGTH_MIN
        && item_of(state, entry.track).is_ok()
}

/// The track of a cue sheet is no file of its own, and is extracted before it can be played. A
/// book that resumes would be silent while its file is cut up to the position, and lose those
/// words.
fn may_get_provisional(state: &Shard, id: ItemId, song: &ItemDetails) -> bool {
    let Some((item, file)) = state.library().item(id).zip(song.file.as_ref()) else { return false };
    let is_whole_file = (file.cue_start, file.cue_end) == (0, 0);

    state.state_of(item) == ItemState::Indexed
        && is_whole_file
        && file.bytes >= FILE_BYTES_MIN
        && state.provisional_of(item).is_none()
        && !state.may_resume(id)
}

/// The track of a previewed song, as yet without bytes. It gets no renditions.
fn track_of(song: ItemDetails, previewed: Preview) -> Track {
    let Preview { frames, sample_rate, channels, codec, loudness, .. } = previewed;
    Track {
        title: cut_tag(song.title),
        artist: cut_tag(song.artist),
        album: cut_tag(song.album),
        album_artist: cut_tag(song.album_artist),
        explicit: song.explicit,
        frames,
        sample_rate,
        channels,
        codec,
        loudness: Some(Loudness { integrated: loudness.integrated, true_peak: loudness.true_peak }),
        rendered: true,
        ..Track::default()
    }
}

/// The item whose file a provisional track is cut from.
fn item_of(state: &Shard, track: TrackId) -> Result<ItemId, ApiError> {
    let provisional = state.track(&track).and_then(|track| track.provisional);
    provisional.map(|it| state.supplier_of(ItemId(it.item))).ok_or_else(no_preview)
}

/// Only nodes see this error.
fn no_preview() -> ApiError {
    ApiError::Unavailable("the song can't be played from its file".to_owned())
}
