//! Which downloads belong to a command's user, and what contact with their cluster does to them.

mod login_change;

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use jam_proto::node_id;
use tokio::time::timeout;

use super::Options;
use crate::error::Failure;
use crate::net::connection::ClusterConnection;
use crate::offline::ledger::{Contact, Ledger};
use crate::offline::store::Store;

pub use login_change::Owner;

const FOLDER: &str = "downloads";
/// The longest time that a check-in may delay a command. The rest waits for the next contact.
const CHECK_IN_TIMEOUT: Duration = Duration::from_secs(3);

impl Options {
    /// The folder for downloads from a cluster.
    pub fn downloads_from(&self, cluster: &ClusterConnection) -> Result<PathBuf, Failure> {
        if let Some(folder) = self.downloads_of_login() {
            return Ok(folder);
        }
        let hash = blake3::hash(&[cluster.id(), self.user()?.as_bytes()].concat());
        Ok(self.state_dir()?.join(FOLDER).join(hex::encode(&hash.as_bytes()[..16])))
    }

    /// Finds the downloads without asking a node. Without a login, they are those that match the
    /// flags and were renewed last.
    pub fn downloads(&self) -> Result<Option<Store>, Failure> {
        if let Some(folder) = self.downloads_of_login() {
            return Store::exists(&folder).then(|| Store::open(&folder)).transpose();
        }

        // Without servers, the downloads of every cluster match.
        let given: Vec<String> =
            self.servers().unwrap_or_default().iter().map(ToString::to_string).collect();
        let mut matching = Vec::new();
        let entries = fs::read_dir(self.state_dir()?.join(FOLDER)).into_iter().flatten().flatten();
        for folder in entries.map(|entry| entry.path()).filter(|folder| Store::exists(folder)) {
            let store = Store::open(&folder)?;
            let ledger = Ledger::read(&store)?;
            if self.user.as_ref().is_none_or(|user| *user == ledger.user)
                && (given.is_empty() || given.iter().any(|server| ledger.servers.contains(server)))
            {
                matching.push((ledger.renewed_unix, store));
            }
        }
        let newest = matching.into_iter().max_by_key(|(renewed_unix, _)| *renewed_unix);
        Ok(newest.map(|(_, store)| store))
    }

    pub fn contact(&self, cluster: &ClusterConnection) -> Result<Contact, Failure> {
        let servers = cluster.addresses().iter().map(ToString::to_string).collect();
        let has_login = self.login.is_some();
        Ok(Contact {
            node: cluster.client(),
            cluster: hex::encode(cluster.id()),
            user: self.user()?,
            servers,
            has_login,
        })
    }

    /// Renews the lease and reports plays, if there are downloads from this cluster. It never fails
    /// the command.
    pub(super) async fn check_in(&self, cluster: &ClusterConnection) {
        let Ok(folder) = self.downloads_from(cluster) else { return };
        if node_id::from_wire(cluster.status().leader).is_none() || !Store::exists(&folder) {
            return;
        }
        let (Ok(store), Ok(contact)) = (Store::open(&folder), self.contact(cluster)) else {
            return;
        };

        // After a timeout, the next command that reaches the cluster tries again.
        if let Ok(Err(failure)) = timeout(CHECK_IN_TIMEOUT, contact.check_in(&store)).await {
            tracing::warn!(%failure, "could not renew the lease or report offline plays");
            self.notice_logout(&failure).await;
        }
    }

    fn downloads_of_login(&self) -> Option<PathBuf> {
        self.downloads_of_device(&Owner::of(&self.login.as_ref()?.saved()).device).ok()
    }

    fn downloads_of_device(&self, device: &[u8]) -> Result<PathBuf, Failure> {
        Ok(self.state_dir()?.join(FOLDER).join(hex::encode(device)))
    }
}
