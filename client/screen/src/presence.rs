//! Tracks who else listens to the room. A node pushes a count and a page of names. Playback
//! does not depend on this.

use std::sync::Arc;
use std::time::Duration;

use jam_listener::net::connection::NodeClient;
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::print::speakers::one_each;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1 as wire;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// The pause before each attempt, so that the first answer includes this listener's own report.
const PAUSE: Duration = Duration::from_millis(1500);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// A node sends a message about every 5 s.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(12);

/// The room's listeners.
#[derive(Clone, Default)]
pub(crate) struct Here {
    pub listeners: Vec<wire::Listener>,
    /// How many people listen without being in `listeners`.
    pub unlisted: usize,
    /// The names of the members that are wall screens. `listeners` leaves them out.
    pub walls: Vec<String>,
}

impl From<wire::Here> for Here {
    fn from(wire::Here { devices, people, mut listeners, walls }: wire::Here) -> Self {
        let are_all_listed = devices as usize <= listeners.len();
        listeners.retain(|listener| !walls.contains(&listener.user));

        let unlisted = if are_all_listed {
            0
        } else {
            (people as usize).saturating_sub(one_each(&listeners).len())
        };
        Self { listeners, unlisted, walls }
    }
}

/// Keeps the list up to date until `tasks` is dropped. While no node is reachable, the last list
/// stays.
pub(crate) fn watch(
    nodes: Arc<NodeDirectory>,
    room: RoomCode,
    tasks: &mut JoinSet<()>,
) -> watch::Receiver<Here> {
    let (here, receiver) = watch::channel(Here::default());
    tasks.spawn(async move {
        loop {
            sleep(PAUSE).await;
            let moved = nodes.home_changed();
            if let Some(node) = nodes.dial_next().await {
                tokio::select! {
                    () = follow(&node, &room, &here) => {}
                    () = moved => {}
                }
            }
        }
    });
    receiver
}

/// Follows one stream to its end. It ignores failures, because the caller tries again.
async fn follow(node: &NodeClient, room: &RoomCode, here: &watch::Sender<Here>) {
    let request = wire::StatusRequest { room: room.as_str().to_owned() };
    let mut listeners = node.listeners();
    let Ok(Ok(stream)) = timeout(ANSWER_TIMEOUT, listeners.watch(request)).await else { return };

    let mut stream = stream.into_inner();
    while let Ok(Ok(Some(message))) = timeout(SILENCE_TIMEOUT, stream.message()).await {
        here.send_replace(message.into());
    }
}
