//! The segments of provisional tracks, which come from the node that reads the song's file.
//!
//! Their manifest grows while the song plays. A listener learns of that by asking for one of its
//! placeholders: the answer is then that the manifest has changed.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use jam_media::Manifest;
use jam_proto::wire::peer::v1::ProvisionalRequest;
use jam_proto::wire::peer::v1::provisional_request::Part;

use super::{OpenPack, Segments};
use crate::blobs::SongError;
use crate::packs::{Pack, Rendition};

/// Asks the node that reads a song's file. The answer is `None` if that fails.
pub type ReadProvisional =
    Box<dyn Fn(ProvisionalRequest) -> BoxFuture<'static, Option<Bytes>> + Send + Sync>;

impl Segments {
    /// Connects this node to the sources of the library. Only the first call has an effect.
    pub fn read_provisional_with(&self, read: ReadProvisional) {
        self.read_provisional.get_or_init(|| read);
    }

    /// Returns the latest pack of a provisional track. Asking with the latest one as `known` makes
    /// the source cut more, if its rooms need that.
    pub(super) async fn renew_provisional(
        &self,
        rendition: Rendition,
        known: Option<Arc<Pack>>,
    ) -> Result<Arc<Pack>, SongError> {
        let count = known.as_ref().map_or(0, |pack| pack.manifest().real_segments());
        let wire = self.ask_source(rendition, Part::ManifestAfter(count as u32)).await?;
        if wire.is_empty()
            && let Some(known) = known
        {
            return Ok(known);
        }

        let manifest = Manifest::decode(&wire).map_err(|_| not_here(rendition))?;
        let pack = Arc::new(Pack::provisional(manifest));
        let blob = rendition.track.into();
        self.lock_opened().put(rendition, OpenPack { blob, pack: pack.clone() });
        Ok(pack)
    }

    /// As [`Segments::segment`]. `pack` is the one that this node has seen last.
    pub(super) async fn provisional_segment(
        &self,
        rendition: Rendition,
        mut pack: Arc<Pack>,
        index: usize,
        hash: &[u8],
    ) -> Result<Bytes, SongError> {
        let find = |pack: &Pack| {
            pack.manifest().segments().get(index).filter(|info| info.hash == hash).copied()
        };
        if find(&pack).is_none_or(|info| info.is_placeholder()) {
            pack = self.renew_provisional(rendition, Some(pack)).await?;
        }

        let info = find(&pack).ok_or(SongError::ManifestChanged)?;
        if info.is_placeholder() {
            return Err(not_here(rendition));
        }
        if let Some(bytes) = self.cache.find(rendition, index, &info.hash) {
            return Ok(bytes);
        }

        let bytes = self.ask_source(rendition, Part::Segment(index as u32)).await?;
        if blake3::hash(&bytes) != info.hash {
            return Err(not_here(rendition));
        }
        self.cache.keep(rendition, index, info.hash, bytes.clone());
        Ok(bytes)
    }

    async fn ask_source(&self, rendition: Rendition, part: Part) -> Result<Bytes, SongError> {
        let read = self.read_provisional.get().ok_or_else(|| not_here(rendition))?;
        let request =
            ProvisionalRequest { track: rendition.track.to_wire().into(), part: Some(part) };
        read(request).await.ok_or_else(|| not_here(rendition))
    }
}

fn not_here(rendition: Rendition) -> SongError {
    SongError::NotHere(rendition.track.into())
}
