//! Calls that may be repeated, made at one node after another until one answers.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use jam_proto::error_code::ErrorKind;
use tokio::time::{sleep, timeout};
use tonic::{Response, Status};

use crate::error::call_error::CallError;
use crate::net::connection::NodeClient;
use crate::net::connection::nodes::NodeDirectory;

/// Longer than a node holds a watch, and short enough to find another node before a speaker counts as dead.
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(3_500);
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// A connection to any node, opened when it is needed. Clones share it.
#[derive(Clone)]
pub(super) struct Retrying {
    nodes: Arc<NodeDirectory>,
    connection: Arc<ArcSwapOption<NodeClient>>,
}

impl Retrying {
    pub fn new(nodes: Arc<NodeDirectory>) -> Self {
        Self { nodes, connection: Arc::default() }
    }

    /// Fails only if a node refuses the call for good.
    pub async fn call<T, F>(self, attempt: impl Fn(NodeClient) -> F) -> Result<T, CallError>
    where
        F: Future<Output = Result<Response<T>, Status>>,
    {
        let mut pause = PAUSE_MIN;
        loop {
            let mut wait = Duration::ZERO;
            if let Some(node) = self.connect().await
                && let Ok(answer) = timeout(ATTEMPT_TIMEOUT, attempt(node)).await
            {
                match answer.map_err(|status| CallError::of(&status)) {
                    Ok(response) => return Ok(response.into_inner()),
                    Err(error) if error.kind() == ErrorKind::Refused => return Err(error),
                    Err(error) => wait = error.wait,
                }
            }
            if wait.is_zero() {
                self.connection.store(None);
            }
            sleep(pause.max(wait)).await;
            pause = PAUSE_MAX.min(pause * 2);
        }
    }

    async fn connect(&self) -> Option<NodeClient> {
        if let Some(open) = self.connection.load_full() {
            return Some(NodeClient::clone(&open));
        }
        let node = self.nodes.dial_next().await?;
        self.connection.store(Some(Arc::new(node.clone())));
        Some(node)
    }
}
