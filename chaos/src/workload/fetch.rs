//! Fetches songs from nodes, and verifies their hashes.

use std::collections::BTreeSet;
use std::time::Duration;

use jam_link::Options;
use jam_proto::wire::v1::FetchRequest;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_world::World;
use tokio::time::timeout;
use tonic::transport::Channel;

use crate::harness::reach;
use crate::history::{Answer, Hex, History, Request, What};

/// The time allowed for fetching one song.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The ids of the songs whose uploads were acknowledged.
pub fn kept(history: &History) -> BTreeSet<Vec<u8>> {
    let mut uploads = std::collections::BTreeMap::new();
    let mut kept = BTreeSet::new();
    for record in &history.records {
        match &record.what {
            What::Invoked { op, request: Request::Upload { track }, .. } => {
                uploads.insert(*op, track.0.clone());
            }
            What::Answered { op, answer: Answer::Stored } => kept.extend(uploads.remove(op)),
            _ => {}
        }
    }
    kept
}

/// Fetches each of `tracks` from a node, and returns a [`What::Fetched`] for each.
pub async fn fetch_all(
    world: &World,
    node: u64,
    address: &str,
    tracks: &BTreeSet<Vec<u8>>,
) -> Vec<What> {
    let channel = reach::node(world, address, Options::default());
    let mut results = Vec::new();

    for track in tracks {
        let fetched = timeout(TIMEOUT, fetch(channel.clone(), track)).await;
        let wrong = match fetched {
            Err(_) => Some(format!("not within {} s", TIMEOUT.as_secs())),
            Ok(Err(status)) => Some(status.message().to_owned()),
            Ok(Ok(hash)) if hash.as_bytes().as_slice() != track.as_slice() => {
                Some("its bytes are others".to_owned())
            }
            Ok(Ok(_)) => None,
        };
        results.push(What::Fetched { node, track: Hex(track.clone()), wrong });
    }
    results
}

/// Downloads a song, and returns the hash of its bytes.
async fn fetch(channel: Channel, track: &[u8]) -> Result<blake3::Hash, tonic::Status> {
    let request = FetchRequest { id: track.to_vec(), offset: 0, length: 0 };
    let mut stream = SongsClient::new(channel).fetch(request).await?.into_inner();

    let mut hasher = blake3::Hasher::new();
    while let Some(chunk) = stream.message().await? {
        hasher.update(&chunk.data);
    }
    Ok(hasher.finalize())
}
