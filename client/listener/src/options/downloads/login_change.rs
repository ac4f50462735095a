//! What becomes of downloads when their login ends, and when another one begins.
//!
//! Only a logout of this very device and the deletion of the account remove them. Any other end
//! locks them, with their unreported plays and positions, until the same person logs in.

use std::fs;
use std::path::{Path, PathBuf};

use jam_proto::error_code::ErrorCode;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::wire::v1::offline_client::OfflineClient;
use jam_proto::wire::v1::{LoginEndReply, LoginEndRequest};
use jam_world::system;

use super::CHECK_IN_TIMEOUT;
use crate::error::Failure;
use crate::error::call_error::Reason;
use crate::net::connection::ask_unauthenticated;
use crate::net::login::Saved;
use crate::offline::ledger::Ledger;
use crate::offline::sharing::share;
use crate::offline::store::Store;
use crate::options::Options;

/// The folder among the downloads for those that no login has.
const SET_ASIDE: &str = "locked";

impl Options {
    /// Locks or removes the login's downloads, if a failure says that the login has ended.
    pub(in crate::options) async fn notice_logout(&self, failure: &Failure) {
        if failure.code() == ErrorCode::LoggedOut
            && let Err(failure) = Box::pin(self.lock_or_remove_downloads(failure.reason())).await
        {
            self.output().remark(&format!("! {failure}"));
        }
    }

    async fn lock_or_remove_downloads(&self, reason: Option<Reason>) -> Result<(), Failure> {
        let folder = self.downloads_of_login().filter(|folder| Store::exists(folder));
        let (Some(login), Some(folder)) = (&self.login, folder) else { return Ok(()) };

        match self.ask_why_ended(&login.saved()).await {
            Ok(end) if end.device_logged_out || end.account_deleted => {
                return self.remove_downloads();
            }
            Ok(_) => {}
            // The next contact asks again.
            Err(failure) => tracing::debug!(%failure, "could not learn why the login has ended"),
        }

        // The login may still be valid. Another house's Jam can have the same address.
        if reason == Some(Reason::OtherCluster) {
            return Ok(());
        }
        let store = Store::open(&folder)?;
        if !Ledger::read(&store)?.is_logged_out {
            Ledger::log_out(&store)?;
            self.output().remark(
                "your downloads are locked until you log in again; `jam logout` would remove them",
            );
        }
        Ok(())
    }

    async fn ask_why_ended(&self, saved: &Saved) -> Result<LoginEndReply, Failure> {
        let request = LoginEndRequest {
            person: hex::encode(&saved.person),
            device: hex::encode(RefreshToken(saved.refresh).device().0),
        };
        let dialer = self.dialer()?;
        ask_unauthenticated(&dialer, self.servers_and_members()?, CHECK_IN_TIMEOUT, async |node| {
            OfflineClient::new(node.unsigned()).login_end(request.clone()).await
        })
        .await
    }

    /// Removes the login's downloads, if it has any.
    pub fn remove_downloads(&self) -> Result<(), Failure> {
        if let Some(folder) = self.downloads_of_login().filter(|folder| folder.exists()) {
            Store::remove(&folder)?;
            self.output().remark("removed this login's downloads from this device");
        }
        Ok(())
    }

    /// Gives a new login its person's downloads. `previous` is the login that it replaces, whose
    /// downloads are set aside if they are somebody else's. A failure removes nothing, and is only
    /// remarked on, because the new login is valid anyway.
    pub fn pass_downloads(&self, previous: Option<Owner>, new: &Owner) {
        if let Some(previous) = previous.filter(|previous| previous.device != new.device)
            && let Err(failure) = self.hand_over(&previous, new)
        {
            self.output().remark(&format!("! {failure}"));
        }
        if let Err(failure) = self.find_downloads_for(new) {
            self.output().remark(&format!("! {failure}"));
        }
    }

    fn hand_over(&self, previous: &Owner, new: &Owner) -> Result<(), Failure> {
        let old = self.downloads_of_device(&previous.device)?;
        if !Store::exists(&old) {
            return Ok(());
        }
        if previous.person == new.person {
            return move_and_unlock(&old, &self.downloads_of_device(&new.device)?);
        }

        let store = Store::open(&old)?;
        let all = old.with_file_name(SET_ASIDE);
        let name = format!("{}.{}", hex::encode(&previous.person), hex::encode(&previous.device));
        system::create_private_folder(&all)
            .and_then(|()| fs::rename(&old, all.join(name)))
            .map_err(|error| store.failure(error))?;

        self.output().remark(&format!(
            "the previous login's downloads are locked in {} until their owner logs in again",
            all.display()
        ));
        Ok(())
    }

    /// Gives a login without downloads those that were set aside for its person. Otherwise it
    /// shares those of their login at another address. The cluster may have left that address, but
    /// the new one may as well be a trial of a restore, so they also stay where they are.
    fn find_downloads_for(&self, new: &Owner) -> Result<(), Failure> {
        let own = self.downloads_of_device(&new.device)?;
        let logins = self.logins_of(&new.person);
        // The author of a guest's link chose the server, which can name any person.
        let is_guest = logins.iter().any(|saved| saved.reach.as_guest);
        if is_guest || Store::exists(&own) {
            return Ok(());
        }
        if let Some(folder) = set_aside_for(&new.person, &own.with_file_name(SET_ASIDE)) {
            return move_and_unlock(&folder, &own);
        }

        for other in &logins {
            let folder = self.downloads_of_device(&Owner::of(other).device)?;
            if Store::exists(&folder) {
                self.share_downloads(other, &folder, &own);
                break;
            }
        }
        Ok(())
    }

    fn share_downloads(&self, other: &Saved, from: &Path, to: &Path) {
        let scheme = if other.reach.tls { "https://" } else { "" };
        let server = other.reach.servers.first().map_or("", String::as_str);
        self.output().remark(&match share(from, to) {
            Ok(()) => format!(
                "your downloads from {server} are here too; if the cluster has left that address, run `jam logout --servers {scheme}{server}`"
            ),
            Err(failure) => format!("! your downloads stay with the login at {server}: {failure}"),
        });
    }
}

/// The login that downloads belong to, by its ids.
pub struct Owner {
    pub person: Vec<u8>,
    pub device: Vec<u8>,
}

impl Owner {
    pub fn of(saved: &Saved) -> Self {
        let device = RefreshToken(saved.refresh).device().to_wire();
        Self { person: saved.person.clone(), device }
    }
}

/// A folder of a person's downloads among `all` that were set aside.
fn set_aside_for(person: &[u8], all: &Path) -> Option<PathBuf> {
    let person = hex::encode(person);
    // Usually nothing was ever set aside, and so the folder is missing.
    let mut folders = fs::read_dir(all).ok()?.flatten().map(|entry| entry.path());
    folders.find(|folder| folder.file_stem() == Some(person.as_ref()) && Store::exists(folder))
}

fn move_and_unlock(from: &Path, to: &Path) -> Result<(), Failure> {
    fs::rename(from, to).map_err(|error| {
        Failure::local(format!("can't give this login the downloads in {}", from.display()), error)
    })?;
    Ledger::log_in(&Store::open(to)?)
}
