//! Songs are validated while they are uploaded.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::{StreamExt, stream};
use jam_proto::wire::v1::{UploadChunk, UploadStart};
use jam_world::{Apart, Pacer, Turn, Work, World};
use tokio::sync::watch;

use super::trio::{Nodes, id_of, song};

/// Counts how often heavy work was started.
#[derive(Debug)]
struct Watched {
    work: Arc<dyn Work>,
    begun: watch::Sender<u32>,
}

impl Work for Watched {
    fn blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.work.blocking(work)
    }
    fn heavy(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.begun.send_modify(|begun| *begun += 1);
        self.work.heavy(work)
    }
    fn worker(&self, name: &str, task: BoxFuture<'static, ()>) -> std::io::Result<()> {
        self.work.worker(name, task)
    }
    fn paced(&self, name: &str, turn: Turn) -> std::io::Result<Box<dyn Pacer>> {
        self.work.paced(name, turn)
    }
    fn apart(&self, name: &str) -> std::io::Result<Apart> {
        self.work.apart(name)
    }
}

#[tokio::test]
async fn validation_starts_before_the_upload_is_complete() {
    let mut nodes = Nodes::three().await;
    let (begun, mut seen) = watch::channel(0);
    let work = Arc::new(Watched { work: World::real().work, begun });
    let one = nodes.start_in(1, World { work, ..World::real() }).await;
    let _others = [nodes.start(2).await, nodes.start(3).await];

    let bytes = song(8);
    let start = UploadStart {
        id: id_of(&bytes).to_wire(),
        bytes: bytes.len() as u64,
        offset: 0,
        file_name: "A Song.wav".to_owned(),
    };
    let mut messages = vec![UploadChunk { start: Some(start), data: Bytes::new() }];
    for chunk in bytes.chunks(64 << 10) {
        messages.push(UploadChunk { start: None, data: Bytes::copy_from_slice(chunk) });
    }
    let last = messages.pop().expect("the last bytes");
    let last = stream::once(async move {
        seen.wait_for(|begun| *begun > 0).await.expect("the node lives");
        last
    });
    let sent = one.client.clone().upload(stream::iter(messages).chain(last)).await;
    let track = sent.expect("it is taken").into_inner().track.expect("a track");
    assert_eq!((track.title.as_str(), track.codec.as_str()), ("A Song", "pcm"));
    assert_eq!((track.frames, track.sample_rate, track.channels), (4 * 44_100, 44_100, 2));
    assert!(track.loudness.is_some(), "all of it was heard");
}
