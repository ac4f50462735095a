//! The login ticket: a file in a data folder that logs one device in without a password.
//!
//! `jam host` writes it for the host's browser. Write access to the folder already gives full
//! control of the node. The ticket is not in the log, so it works at this node only.

use std::io::{self, ErrorKind};
use std::path::Path;

use jam_engine::error::api_error::ApiError;
use jam_proto::ids::{DeviceId, PersonId};
use jam_proto::people::secrets::InviteSecret;
use jam_proto::people::{Denial, Person};
use jam_world::Disk;
use serde::Deserialize;

use super::directory::Directory;
use super::files::read;

const FILE: &str = "login-ticket";

#[derive(Deserialize)]
struct Ticket {
    /// The hash of the secret.
    #[serde(with = "hex")]
    id: [u8; 16],
    #[serde(with = "hex")]
    person: [u8; 16],
    expires_unix: i64,
}

/// Uses the ticket up, and returns its account. A device that it has logged in may repeat its
/// request.
pub async fn redeem(
    directory: &Directory,
    secret: InviteSecret,
    device: DeviceId,
) -> Result<Person, ApiError> {
    let now_unix = directory.now_unix();
    let logged_in = directory.group.read(|shard| Some(shard.people().of_device(device)?.id));

    let taken =
        directory.in_folder(move |disk, data| take(disk, data, secret, now_unix, logged_in));
    let unreadable = |error| ApiError::Unavailable(format!("can't read the login ticket: {error}"));
    let id = taken.await.map_err(unreadable)?;

    let person = directory.group.read(|shard| shard.people().get(id?).cloned());
    Ok(person.ok_or(Denial::InviteVoid)?)
}

/// Marks a valid ticket as used, and returns its person. A used ticket is accepted only for
/// `logged_in`, the person whom the device already belongs to. Blocks.
fn take(
    disk: &dyn Disk,
    data: &Path,
    secret: InviteSecret,
    now_unix: i64,
    logged_in: Option<PersonId>,
) -> io::Result<Option<PersonId>> {
    let unused = data.join(FILE);
    let used = unused.with_extension("used");
    let person_in = |path: &Path| -> io::Result<Option<PersonId>> {
        // A malformed file counts as no ticket.
        let ticket = read(disk, path)?.and_then(|text| serde_json::from_str::<Ticket>(&text).ok());
        let valid =
            ticket.filter(|ticket| ticket.id == secret.id().0 && now_unix < ticket.expires_unix);
        Ok(valid.map(|ticket| PersonId(ticket.person)))
    };

    let Some(person) = person_in(&unused)? else {
        return Ok(person_in(&used)?.filter(|person| Some(*person) == logged_in));
    };

    // Of two requests at once, only one can rename it.
    match disk.rename(&unused, &used) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        renamed => renamed.and_then(|()| disk.sync_folder(data)).map(|()| Some(person)),
    }
}
