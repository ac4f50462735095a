//! The person who recovers or restores a party keeps their rights. The accounts of the other
//! machines are locked, and the host is notified.

use jam_backup::{SEED, State};
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::ids::PersonId;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::BackupHead;

use super::folder::{Folder, unusable};
use super::{banner, swap};

/// Records the host as the founder in the state from which the node is about to start its cluster.
pub(super) async fn appoint(
    typed: &Options,
    folder: &Folder,
    head: BackupHead,
    mut shard: Shard,
    host: Option<PersonId>,
) -> Result<(), Failure> {
    let others = shard.people().machine_accounts().filter(|(person, _)| Some(person.id) != host);
    let mut names: Vec<_> = others.map(|(person, _)| text::clean(&person.name.shown)).collect();
    names.sort();

    // The other accounts are locked later, by `Shard::refounded`.
    let has_changed = shard.set_founders(host.as_slice());
    if has_changed {
        let staged = swap::begin(folder)?;
        jam_backup::seed_writer(&staged)?.finish(State::of(head, shard))?;
        swap::rename(&staged.join(SEED), &folder.node().join(SEED))
            .map_err(|error| unusable(&folder.path, error))?;
        swap::finish(folder)?;
    }

    if !names.is_empty() {
        let text = format!(
            "These accounts were operators because of their machines, and are locked until those join again: {}. \
             For a new machine, use `jam cluster invite --account NAME`. `jam people reset NAME` makes one an ordinary account instead.",
            names.join(", ")
        );
        banner::notice(typed, "locked_accounts", &text).await;
    }
    Ok(())
}
