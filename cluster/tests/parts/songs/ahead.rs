//! Songs that the other nodes copy while one judges them.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_proto::ids::TrackId;
use jam_world::{Apart, Pacer, Turn, Work, World};
use tokio::sync::watch;
use tokio::task::yield_now;

use super::trio::{Node, Nodes, id_of, song};

/// Checks a song's hash at once, and judges it when it is told to.
#[derive(Debug)]
struct Patient {
    work: Arc<dyn Work>,
    heavy: AtomicU32,
    may_judge: watch::Receiver<bool>,
}

impl Work for Patient {
    fn blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        self.work.blocking(work)
    }
    fn heavy(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        let (inner, mut may_judge) = (self.work.clone(), self.may_judge.clone());
        let is_hash = self.heavy.fetch_add(1, Ordering::Relaxed) == 0;
        async move {
            if !is_hash {
                may_judge.wait_for(|may| *may).await.expect("the test goes on");
            }
            inner.heavy(work).await;
        }
        .boxed()
    }
    fn may_wait(&self) -> bool {
        // Then nothing is judged before all of it is here.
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

/// Bytes that a node has copied ahead; none: it has no such file.
fn ahead(node: &Node, id: TrackId) -> Option<u64> {
    let file = node.data.path().join("uploads").join(format!("{id}.pull"));
    std::fs::metadata(file).ok().map(|meta| meta.len())
}

#[tokio::test]
async fn the_others_copy_a_song_while_it_is_judged() {
    for (bytes, is_taken) in [(song(3), true), (vec![7; 1 << 20], false)] {
        let mut nodes = Nodes::three().await;
        let (judge, may_judge) = watch::channel(false);
        let work = Patient { work: World::real().work, heavy: AtomicU32::new(0), may_judge };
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
            judge.send_replace(true);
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
