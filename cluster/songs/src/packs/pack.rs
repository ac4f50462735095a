//! A pack: one file with all the segments of a song at one quality, and the manifest that describes
//! them.
//!
//! The file holds, in this order: the segments, the manifest, the manifest's BLAKE3 hash (32
//! bytes), its length (4 bytes, little endian), and `JAMPACK1`. The manifest follows the segments
//! because it is known last. So a pack is written in one pass, and a truncated file is not a valid
//! pack.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use jam_media::{Manifest, SEGMENT_BYTES_MAX};
use jam_world::File;

const MAGIC: &[u8; 8] = b"JAMPACK1";
const LENGTH_BYTES: usize = size_of::<u32>();
const TAIL_BYTES: usize = blake3::OUT_LEN + LENGTH_BYTES + MAGIC.len();

/// An open pack.
#[derive(Debug)]
pub struct Pack {
    manifest: Manifest,
    /// The encoded manifest.
    wire: Bytes,
    hash: [u8; 32],
    /// Where each segment begins.
    offsets: Vec<u64>,
    /// `None` if the segments are cut from the original when they are needed.
    file: Option<Arc<dyn File>>,
    /// Whether the segments come from the node that reads the song's file.
    is_provisional: bool,
}

impl Pack {
    /// Creates a pack that has a manifest but no file.
    pub(crate) fn loose(manifest: Manifest) -> Self {
        let wire = manifest.encode();
        Self::new(manifest, wire, None)
    }

    /// Creates the pack of a provisional track, as far as that has been cut.
    pub(crate) fn provisional(manifest: Manifest) -> Self {
        Self { is_provisional: true, ..Self::loose(manifest) }
    }

    pub(crate) fn is_provisional(&self) -> bool {
        self.is_provisional
    }

    fn new(manifest: Manifest, wire: Vec<u8>, file: Option<Arc<dyn File>>) -> Self {
        let mut offsets = Vec::with_capacity(manifest.segments().len());
        let mut end = 0;
        for segment in manifest.segments() {
            offsets.push(end);
            end += u64::from(segment.bytes);
        }

        let hash = blake3::hash(&wire).into();
        Self { manifest, wire: wire.into(), hash, offsets, file, is_provisional: false }
    }

    /// Opens a pack file. Returns `None` if it is incomplete, corrupt or outdated. Blocks.
    pub(crate) fn open(file: Arc<dyn File>) -> io::Result<Option<Self>> {
        let length = file.len()?;
        let Some(tail_at) = length.checked_sub(TAIL_BYTES as u64) else { return Ok(None) };
        let mut tail = [0; TAIL_BYTES];
        file.read_exact_at(&mut tail, tail_at)?;

        let (hash, rest) = tail.split_at(blake3::OUT_LEN);
        let (size, magic) = rest.split_at(LENGTH_BYTES);
        let size = u32::from_le_bytes(size.try_into().expect("it was split at 4"));
        let Some(wire_at) = tail_at.checked_sub(u64::from(size)) else { return Ok(None) };
        if magic != MAGIC || size as usize > SEGMENT_BYTES_MAX {
            return Ok(None);
        }

        let mut wire = vec![0; size as usize];
        file.read_exact_at(&mut wire, wire_at)?;
        if blake3::hash(&wire).as_bytes() != hash {
            return Ok(None);
        }
        let Ok(manifest) = Manifest::decode(&wire) else { return Ok(None) };

        let pack = Self::new(manifest, wire, Some(file));
        let is_valid = pack.bytes() == wire_at && pack.manifest.is_current();
        Ok(is_valid.then_some(pack))
    }

    /// Whether the pack has no file, so that its segments are cut on demand.
    pub(crate) fn is_uncached(&self) -> bool {
        self.file.is_none()
    }

    /// The description of the segments.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// The encoded manifest, as it is sent to clients.
    pub fn wire(&self) -> Bytes {
        self.wire.clone()
    }

    /// The manifest's BLAKE3 hash.
    pub fn hash(&self) -> &[u8; 32] {
        &self.hash
    }

    /// The total size of the segments in bytes.
    pub fn bytes(&self) -> u64 {
        self.manifest.segments().iter().map(|segment| u64::from(segment.bytes)).sum()
    }

    /// Reads a segment. Returns `None` if it is missing or does not match its hash. Blocks.
    pub(crate) fn read(&self, index: usize) -> io::Result<Option<Bytes>> {
        let (Some(file), Some(segment), Some(offset)) =
            (&self.file, self.manifest.segments().get(index), self.offsets.get(index))
        else {
            return Ok(None);
        };

        let mut bytes = vec![0; segment.bytes as usize];
        match file.read_exact_at(&mut bytes, *offset) {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
            read => read?,
        }

        let is_intact = blake3::hash(&bytes) == segment.hash;
        Ok(is_intact.then(|| bytes.into()))
    }
}

/// Encodes the part of a pack that follows the segments.
pub(crate) fn tail(manifest: &Manifest) -> Vec<u8> {
    let mut tail = manifest.encode();
    let hash = blake3::hash(&tail);
    let size = tail.len() as u32;

    tail.extend_from_slice(hash.as_bytes());
    tail.extend_from_slice(&size.to_le_bytes());
    tail.extend_from_slice(MAGIC);
    tail
}
