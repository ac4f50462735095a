//! Without `--listen`, a party is never opened wider than its owner last chose.
//!
//! The choice is in the data folder's state. A restore may have another folder or another machine,
//! so there is a copy in the user's state folder, and each backup names its node's address.

use std::fs::{self, File};
use std::io::{BufReader, ErrorKind};
use std::net::SocketAddr;
use std::path::PathBuf;

use jam_backup::SEED;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_world::system;

use super::args::HostArgs;
use super::banner;
use super::folder::{self, Folder, unusable};
use super::listen::{DEFAULT, Listen, Reach, narrowest};

/// In the state folder. It has a file for each host's account, which identifies the party.
const COPIES: &str = "listen";

/// Settles the address of this start, once the data folder has its party. The choice is saved
/// before the node starts, so that it also holds after a start that fails.
pub(super) async fn settle(
    options: &Options,
    folder: &Folder,
    args: &mut HostArgs,
) -> Result<(), Failure> {
    if !args.has_listen {
        if !args.recover && folder.node().join(SEED).exists() {
            args.set_listen(for_restore(options, folder, args.chosen_listen)?);
        }

        if let Some(kept) = args.chosen_listen.filter(|kept| kept.reach() < Reach::Ipv4) {
            let text = format!(
                "This party listens only on {kept}, as it did before. `--listen {DEFAULT}` opens it to all networks."
            );
            banner::notice(options, "listen_kept", &text).await;
        }
    }

    folder.update(|state| state.listen = args.chosen_listen)?;
    // Nobody has chosen this address, so it lasts only if the node joins, with its last run.
    if args.chosen_listen.is_none() {
        args.set_listen(args.join.as_deref().and_then(for_join));
    }
    save_copy(options, folder)
}

/// Keeps the choice outside the data folder, once the host has an account.
pub(super) fn save_copy(options: &Options, folder: &Folder) -> Result<(), Failure> {
    let state = folder.state();
    let Some(choice) = state.listen else { return Ok(()) };
    if state.person.is_empty() || read_copy(options, &state.person)? == Some(choice) {
        return Ok(());
    }

    let copies = copies(options)?;
    system::create_private_folder(&copies)
        .map_err(|error| Failure::local("can't write to the state folder", error))?;
    folder::write(&copies, &hex::encode(state.person), &choice.to_string())
}

/// A copy that is damaged or can't be read may have held any choice, so it counts as the narrowest.
fn read_copy(options: &Options, person: &[u8]) -> Result<Option<Listen>, Failure> {
    if person.is_empty() {
        return Ok(None);
    }
    let choice = match fs::read_to_string(copies(options)?.join(hex::encode(person))) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        read => read.ok().and_then(|text| text.trim().parse().ok()),
    };
    Ok(Some(choice.unwrap_or(Listen::Default.on_loopback())))
}

fn copies(options: &Options) -> Result<PathBuf, Failure> {
    Ok(options.state_dir()?.join(COPIES))
}

/// What this machine knows is newer than the backup. Loopback stands in for an address that this
/// machine does not have.
fn for_restore(
    options: &Options,
    folder: &Folder,
    own: Option<Listen>,
) -> Result<Option<Listen>, Failure> {
    let seed = folder.node().join(SEED);
    let file = File::open(&seed).map_err(|error| unusable(&folder.path, error))?;
    let head = jam_backup::read_head(BufReader::new(file), &seed)?;
    let in_backup = head.listen.parse().ok().map(Listen::Exactly);

    let known = narrowest([own, read_copy(options, &folder.state().person)?]);
    let choice = known.or(in_backup);
    Ok(choice.map(|choice| if choice.is_available() { choice } else { choice.on_loopback() }))
}

/// A party whose token has a loopback address is kept to this machine, and a second node must not
/// open it.
fn for_join(token: &str) -> Option<Listen> {
    let inviter = token.split('_').find_map(|field| field.parse::<SocketAddr>().ok())?;
    inviter.ip().is_loopback().then(|| Listen::Default.on_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_token_from_loopback_keeps_a_new_machine_there() {
        assert_eq!(for_join("jam1_127.0.0.1:7800_00ff"), "127.0.0.1:7700".parse().ok());
        assert_eq!(for_join("jam1_192.0.2.1:7800_00ff"), None);
        assert_eq!(for_join("jam2_my_laptop.local:7800_00ff"), None);
    }
}
