//! Who else is here. The node pushes a count and a page of names; an older one is polled. Playback
//! does not depend on it.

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
use tonic::Code;

/// Before each attempt. The first answer should have this listener's own report.
const PAUSE: Duration = Duration::from_millis(1500);
/// Added to that after a poll.
const POLL_PAUSE: Duration = Duration::from_millis(3500);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
/// A node sends a message about every 5 s.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(12);

/// Who listens to the room.
#[derive(Clone, Default)]
pub(crate) struct Here {
    pub listeners: Vec<wire::Listener>,
    /// How many more people there are.
    pub unlisted: usize,
}

impl From<wire::Here> for Here {
    fn from(wire::Here { devices, people, listeners }: wire::Here) -> Self {
        let unlisted = match (devices as usize).saturating_sub(listeners.len()) {
            // An older leader counts only devices.
            more if more == 0 || people == 0 => more,
            _ => (people as usize).saturating_sub(one_each(&listeners).len()),
        };
        Self { listeners, unlisted }
    }
}

/// Follows for as long as `tasks` live. Without a node, the last list stays.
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

/// Follows one stream to its end, or polls once.
async fn follow(node: &NodeClient, room: &RoomCode, here: &watch::Sender<Here>) {
    let request = wire::StatusRequest { room: room.as_str().to_owned() };
    let (mut pushed, mut rooms) = (node.listeners(), node.rooms());
    let Ok(opened) = timeout(ANSWER_TIMEOUT, pushed.watch(request.clone())).await else { return };
    match opened {
        Ok(stream) => {
            let mut stream = stream.into_inner();
            while let Ok(Ok(Some(message))) = timeout(SILENCE_TIMEOUT, stream.message()).await {
                here.send_replace(message.into());
            }
        }
        // An older node takes an unknown call for a write, which it denies to a read-only login.
        Err(status) if matches!(status.code(), Code::Unimplemented | Code::PermissionDenied) => {
            if let Ok(Ok(reply)) = timeout(ANSWER_TIMEOUT, rooms.status(request)).await {
                here.send_replace(Here { listeners: reply.into_inner().listeners, unlisted: 0 });
            }
            sleep(POLL_PAUSE).await;
        }
        Err(_) => {}
    }
}
