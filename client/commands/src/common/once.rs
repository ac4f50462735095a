//! Changes that carry a request id instead of a session number.
//!
//! Retries send the same id. If the outcome stays unknown, the id is saved, and the next run of the
//! same command sends it again.

use std::fmt::Debug;
use std::fs;
use std::path::{Path, PathBuf};

use jam_listener::error::Failure;
use jam_listener::net::connection::{ClusterConnection, NodeClient};
use jam_listener::options::Options;
use tonic::{Response, Status};

/// Has a change applied at most once. `content` tells it from other changes; `call` gets the
/// request id.
pub(crate) async fn change<T>(
    options: &Options,
    cluster: &mut ClusterConnection,
    what: &str,
    content: &impl Debug,
    call: impl AsyncFn(NodeClient, String) -> Result<Response<T>, Status>,
) -> Result<T, Failure> {
    let id = RequestId::open(options, cluster, &(what, content))?;
    let outcome =
        send(options, cluster, what, async |node| call(node, id.text.clone()).await).await;
    id.close(outcome)
}

/// Retries a change that can be repeated safely, until its own deadline.
pub(crate) async fn send<T>(
    options: &Options,
    cluster: &mut ClusterConnection,
    what: &str,
    call: impl AsyncFn(NodeClient) -> Result<Response<T>, Status>,
) -> Result<T, Failure> {
    cluster.allow_slow_answers();
    cluster.extend(options.deadline);
    cluster.edit(what, &mut false, async |node, _| call(node).await).await
}

/// The id of one command.
pub(crate) struct RequestId {
    pub text: String,
    /// `None`: there is no state folder.
    file: Option<PathBuf>,
}

impl RequestId {
    /// That of an earlier run whose outcome is unknown, or a new one.
    pub fn open(
        options: &Options,
        cluster: &ClusterConnection,
        content: &dyn Debug,
    ) -> Result<Self, Failure> {
        let command = format!("{:?} {:?} {content:?}", cluster.id(), options.user()?);
        let name = blake3::hash(command.as_bytes()).to_hex();
        let file = options.state_dir().ok().map(|folder| folder.join("requests").join(&name[..32]));
        let saved = file.as_ref().and_then(|file| fs::read(file).ok()?.try_into().ok());
        let id: [u8; 16] = saved.unwrap_or_else(rand::random);
        Ok(Self { text: hex::encode(id), file })
    }

    /// Saves or forgets the id. After a refusal a saved one stays, since the earlier run may still
    /// have been applied.
    pub fn close<T>(self, outcome: Result<T, Failure>) -> Result<T, Failure> {
        match (&outcome, &self.file) {
            // Usually there is none.
            (Ok(_), Some(file)) => drop(fs::remove_file(file)),
            (Err(Failure::Unknown { what, .. }), file)
                if file.as_ref().is_none_or(|it| !self.save(it)) =>
            {
                return Err(Failure::Forgotten { what: what.clone() });
            }
            _ => {}
        }
        outcome
    }

    fn save(&self, file: &Path) -> bool {
        file.parent().is_some_and(|folder| fs::create_dir_all(folder).is_ok())
            && hex::decode(&self.text).is_ok_and(|id| fs::write(file, id).is_ok())
    }
}
