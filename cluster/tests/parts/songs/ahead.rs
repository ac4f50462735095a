//! The other nodes copy a song while one node validates it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_proto::ids::TrackId;
use jam_world::{Apart, Pacer, Turn, Work, World};
use tokio::sync::watch;
use tokio::task::yield_now;

use super::trio::{Node, Nodes, id_of, song};

/// Checks a song's hash at once, and delays its validation until the test allows it.
#[derive(Debug)]
struct GatedWork {
    work: Arc<dyn Work>,
    heavy: AtomicU32,
    may_validate: watch::Receiver<bool>,
}

impl Work for GatedWork {
    fn blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.work.blocking(work)
    }
    fn heavy(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        let (inner, mut may_validate) = (self.work.clone(), self.may_validate.clone());
        let is_hash = self.heavy.fetch_add(1, Ordering::Relaxed) == 0;
        async move {
            if !is_hash {
                may_validate.wait_for(|may| *may).await.expect("the test goes on");
            }
            inner.heavy(work).await;
        }
        .boxed()
    }
    fn may_wait(&self) -> bool {
        // This keeps validation from starting before the whole song has arrived.
        false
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

/// The bytes that a node has copied ahead. `None` if it has no such file.
fn ahead(node: &Node, id: TrackId) -> Option<u64> {
    let file = node.data.path().join("uploads").join(format!("{id}.pull"));
    std::fs::metadata(file).ok().map(|meta| meta.len())
}

#[tokio::test]
async fn the_others_copy_a_song_while_it_is_validated() {
    for (bytes, is_taken) in [(song(3), true), (vec![7; 1 << 20], false)] {
        let mut nodes = Nodes::three().await;
        let (allow_validation, may_validate) = watch::channel(false);
        let work = GatedWork { work: World::real().work, heavy: AtomicU32::new(0), may_validate };
        let one = nodes.start_in(1, World { work: Arc::new(work), ..World::real() }).await;
        let others = [nodes.start(2).await, nodes.start(3).await];

        let id = id_of(&bytes);
        let copied = async {
            for node in &others {
                while ahead(node, id) != Some(bytes.len() as u64) {
                    yield_now().await;
                }
                assert!(
                    !node.blobs.holds_every([&id.into()]),
                    "what is not judged counts for nothing"
                );
            }
            allow_validation.send_replace(true);
        };

        let (sent, ()) = tokio::join!(one.send(&bytes, 0, usize::MAX), copied);
        assert_eq!(sent.is_ok(), is_taken, "{sent:?}");

        for node in &others {
            if is_taken {
                node.until_complete(id).await;
            }
            while ahead(node, id).is_some() {
                yield_now().await;
            }
        }
    }
}
