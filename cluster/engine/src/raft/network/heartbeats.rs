//! Heartbeats to one node, sent on a long-lived streaming call. Each heartbeat and each response is
//! one message.

use jam_proto::wire::peer::v1::RaftMessage;
use tokio::sync::mpsc;
use tonic::{Status, Streaming};

/// The stream is abandoned when this many heartbeats are queued and the connection does not take
/// them.
pub const QUEUED_HEARTBEATS_MAX: usize = 8;

/// An open stream of heartbeats.
pub struct HeartbeatStream {
    /// The heartbeats to the other node.
    pub requests: mpsc::Sender<RaftMessage>,
    /// Its responses.
    pub answers: Streaming<RaftMessage>,
    /// The number of heartbeats without a response. Only the last one counts, because a response
    /// proves that the leader was heard when that heartbeat was sent, and no later.
    pub unanswered: usize,
}

impl HeartbeatStream {
    /// Sends `request` and returns its response. This may be canceled at any time, and the next
    /// call then skips the response.
    pub async fn send(&mut self, request: RaftMessage) -> Result<RaftMessage, Status> {
        let gone = || Status::unavailable("the stream of heartbeats has ended");
        self.requests.try_send(request).map_err(|_| gone())?;
        self.unanswered += 1;
        loop {
            let answer = self.answers.message().await?.ok_or_else(gone)?;
            self.unanswered -= 1;
            if self.unanswered == 0 {
                return Ok(answer);
            }
        }
    }
}
