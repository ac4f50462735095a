//! Changes that carry a request id instead of a session number.
//!
//! Retries send the same id. If the outcome stays unknown, the id is saved, and the next run of the
//! same command sends it again.

use std::fmt::Debug;
use std::fs;
use std::path::PathBuf;

use jam_listener::error::Failure;
use jam_listener::net::connection::{ClusterConnection, NodeClient};
use jam_listener::options::Options;
use tonic::{Response, Status};

/// Sends a change that is applied at most once. `content` distinguishes it from other changes, and
/// `call` gets the request id.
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

/// The request id of one command.
pub(crate) struct RequestId {
    pub text: String,
    /// Where the id is saved, or `None` if there is no state folder.
    file: Option<PathBuf>,
}

impl RequestId {
    /// Returns the id of an earlier run whose outcome is unknown, or else a new one.
    pub fn open(
        options: &Options,
        cluster: &ClusterConnection,
        content: &dyn Debug,
    ) -> Result<Self, Failure> {
        let command = format!("{:?} {:?} {content:?}", cluster.id(), options.user()?);
        let name = blake3::hash(command.as_bytes()).to_hex();
        let file = options.state_dir().ok().map(|folder| folder.join("requests").join(&name[..32]));

        // Usually there is no file, since most runs have a known outcome.
        let saved = file.as_ref().and_then(|file| fs::read(file).ok()?.try_into().ok());
        let id: [u8; 16] = saved.unwrap_or_else(rand::random);
        Ok(Self { text: hex::encode(id), file })
    }

    /// Saves the id if the outcome is unknown, and deletes it after a success. After a refusal a
    /// saved id stays, since the earlier run may still have been applied.
    pub fn close<T>(self, outcome: Result<T, Failure>) -> Result<T, Failure> {
        if outcome.is_ok()
            && let Some(file) = &self.file
        {
            // Usually there is no file to remove.
            let _ = fs::remove_file(file);
        }

        // Without the saved id, running the command again could apply it twice.
        if let Err(Failure::Unknown { what, .. }) = &outcome
            && !self.save()
        {
            return Err(Failure::Forgotten { what: what.clone() });
        }
        outcome
    }

    /// Returns whether the id was written.
    fn save(&self) -> bool {
        let Some(file) = &self.file else { return false };
        file.parent().is_some_and(|folder| fs::create_dir_all(folder).is_ok())
            && hex::decode(&self.text).is_ok_and(|id| fs::write(file, id).is_ok())
    }
}
