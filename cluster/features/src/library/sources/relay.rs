//! Reads an item's sound at any node without replicating it.
//!
//! The node that has the bytes, in a copy or in a source, answers reads of one chunk each
//! (`serve`), and does any encoding (`encoder`). A client that stops reading therefore holds no
//! thread and causes no work.

mod encoder;
mod opened;
mod serve;

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream};
use jam_engine::error::api_error::ApiError;
use jam_proto::library::Item;
use jam_proto::limits::CHUNK_BYTES_MAX;
use jam_proto::shard::Shard;
use jam_proto::wire::peer::v1::{SoundChunk, SoundRequest};

pub(super) use self::serve::OpenSounds;
use super::Sources;
use super::copy::{Location, locate};
use super::peers::{REPLY_MARGIN, answer};

/// One form of an item's sound, at the node that has it.
pub struct Sound {
    sources: Arc<Sources>,
    node: u64,
    request: SoundRequest,
    /// Its size, media type and tag, without data.
    pub info: SoundChunk,
}

impl Sources {
    /// An item's original sound, from the first node that can read it. The caller has checked who
    /// may hear it.
    pub async fn open_sound(
        self: &Arc<Self>,
        state: &Shard,
        item: &Item,
    ) -> Result<Sound, ApiError> {
        let own_node = self.changes.group.node_id();
        let mut attempts = Vec::new();
        if let Some(track) = state.copy_of(item) {
            let request = SoundRequest { track: track.to_wire().into(), ..SoundRequest::default() };
            let mut members = self.changes.group.status().members;
            members.retain(|member| !member.is_edge() || member.node_id == own_node);
            // This node comes first, and then the voters.
            members.sort_by_key(|member| (member.node_id != own_node, !member.voter));
            attempts.extend(members.iter().map(|member| (member.node_id, request.clone())));
        }

        let mut failure = ApiError::Unavailable("no node can read this song; try again".to_owned());
        match locate(state, item.id) {
            Ok(Location { node, .. }) => {
                let at = if is_retagged(state, item) { 0 } else { attempts.len() };
                attempts.insert(at, (node, SoundRequest { item: item.id.0, ..Default::default() }));
            }
            Err(error) => failure = error,
        }

        for (node, request) in attempts {
            match self.read_sound_at(node, request.clone()).await {
                Ok(info) => return Ok(Sound { sources: self.clone(), node, request, info }),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }

    async fn read_sound_at(
        self: &Arc<Self>,
        node: u64,
        request: SoundRequest,
    ) -> Result<SoundChunk, ApiError> {
        if node == self.changes.group.node_id() {
            return self.read_sound_here(request).await;
        }
        let (mut client, request) = self.call(node, request)?;
        answer(node, serve::WAIT + REPLY_MARGIN, client.read_sound(request)).await
    }
}

/// Whether the item's file has another size than its copy. The catalog states the file's.
fn is_retagged(state: &Shard, item: &Item) -> bool {
    let song = item.details();
    let track = item.track.and_then(|track| state.track(&track));
    track.zip(song.file.as_ref()).is_some_and(|(track, file)| {
        (file.cue_start, file.cue_end) == (0, 0)
            && track.codec == song.codec
            && track.bytes != file.bytes
    })
}

impl Sound {
    /// The same song as Opus in Ogg.
    pub async fn as_opus(&self, kbps: u32, start_secs: u32) -> Result<Self, ApiError> {
        self.encoded(SoundRequest { kbps, start_secs, ..self.request.clone() }).await
    }

    /// The same song as MP3, if its node has ffmpeg.
    pub async fn as_mp3(&self, mp3_kbps: u32, start_secs: u32) -> Result<Self, ApiError> {
        self.encoded(SoundRequest { mp3_kbps, start_secs, ..self.request.clone() }).await
    }

    /// The same song from a later start, without any loss.
    pub async fn as_wav(&self, start_secs: u32) -> Result<Self, ApiError> {
        self.encoded(SoundRequest { lossless: true, start_secs, ..self.request.clone() }).await
    }

    async fn encoded(&self, request: SoundRequest) -> Result<Self, ApiError> {
        let info = self.sources.read_sound_at(self.node, request.clone()).await?;
        Ok(Self { sources: self.sources.clone(), node: self.node, request, info })
    }

    /// Reads each chunk when it is taken. The stream ends with an error if the song's file changes.
    pub fn read(self, range: Range<u64>) -> BoxStream<'static, Result<Bytes, ApiError>> {
        stream::try_unfold((self, range), |(sound, range)| async move {
            if range.is_empty() {
                return Ok(None);
            }

            let length = (range.end - range.start).min(CHUNK_BYTES_MAX as u64) as u32;
            let request = SoundRequest { offset: range.start, length, ..sound.request.clone() };
            let chunk = sound.sources.read_sound_at(sound.node, request).await?;
            if chunk.tag != sound.info.tag || chunk.data.is_empty() {
                return Err(serve::changing());
            }

            let rest = range.start + chunk.data.len() as u64..range.end;
            Ok(Some((chunk.data, (sound, rest))))
        })
        .boxed()
    }
}
