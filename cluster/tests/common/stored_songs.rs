//! Numbered songs that each fill a small cache, for the tests of the song store.

use std::path::{Path, PathBuf};

use futures_util::stream;
use jam_proto::ids::TrackId;
use jam_proto::wire::v1::FetchRequest;
use jam_proto::wire::v1::songs_client::SongsClient;

use crate::calls::upload_chunks;
use crate::cluster::Cluster;

pub const CACHE_BYTES: f64 = 1e6;

/// Just under the size of the cache.
pub fn song(number: u32) -> Vec<u8> {
    wav(920_000 + 4 * number)
}

pub fn id(number: u32) -> TrackId {
    TrackId(*blake3::hash(&song(number)).as_bytes())
}

pub fn song_file(root: &Path, number: u32) -> PathBuf {
    let name = id(number).to_string();
    root.join("songs").join(&name[..2]).join(&name)
}

pub async fn fetch(cluster: &Cluster, node: usize, number: u32) -> Result<(), tonic::Status> {
    let request = FetchRequest { id: id(number).to_wire(), offset: 0, length: 0 };
    let mut chunks = SongsClient::new(cluster.channel(node)).fetch(request).await?.into_inner();
    let mut bytes = Vec::new();
    while let Some(chunk) = chunks.message().await? {
        bytes.extend_from_slice(&chunk.data);
    }
    assert!(bytes == song(number), "node {node} served wrong bytes");
    Ok(())
}

/// The message with which a node refuses a new song.
pub async fn refused_upload(cluster: &Cluster, node: usize) -> String {
    let chunks = stream::iter(upload_chunks(wav(4000)));
    let uploaded = SongsClient::new(cluster.channel(node)).upload(chunks).await;
    uploaded.expect_err("a refusal").message().to_owned()
}

/// A WAV file with so many bytes of 16-bit stereo samples at 48 kHz.
pub fn wav(bytes: u32) -> Vec<u8> {
    let format = [16, 0x0002_0001, 48_000, 192_000, 0x0010_0004].map(u32::to_le_bytes).concat();
    let samples: Vec<u8> = (0..bytes).map(|at| (at % 251) as u8).collect();
    [
        &b"RIFF"[..],
        &(36 + bytes).to_le_bytes(),
        b"WAVEfmt ",
        &format,
        b"data",
        &bytes.to_le_bytes(),
        &samples,
    ]
    .concat()
}
