//! Whose machine a `jam host` runs on. A friend's deletes the party's data after its removal, so
//! any sign of the host decides against that.

use jam_proto::ids::PersonId;
use jam_proto::people::{Kind, Person};
use jam_proto::shard::Shard;
use jam_proto::wire::v1::MachineOwner;
use jam_trust::FOUNDER;

/// `person` is the account of the `jam host` on `node`, and `user` is its user's name there.
pub(super) fn of_machine(shard: &Shard, node: u64, person: PersonId, user: &str) -> MachineOwner {
    let people = shard.people();
    let is_party_host = |id: PersonId| shard.party_host().is_some_and(|host| host.id == id);
    if is_party_host(person) {
        return MachineOwner::Host;
    }

    let joined = || people.machine_accounts().filter(|(_, machine)| *machine != FOUNDER);
    let own = joined().find(|(account, machine)| account.id == person && *machine == node);
    let Some((account, _)) = own else { return MachineOwner::Unknown };

    // A server has no recorded host. It belongs to the operators whose rights need no machine.
    let is_host = |other: &&Person| {
        let has_joined = joined().any(|(account, _)| account.id == other.id);
        is_party_host(other.id) || (other.kind == Kind::Operator && !has_joined)
    };
    let hosts = Vec::from_iter(people.iter().filter(is_host).map(|host| host.name.shown.as_str()));
    by_names(&hosts, &account.name.shown, user)
}

/// A second machine of a host has the host's user name, and an account such as "ann 2".
fn by_names(hosts: &[&str], account: &str, user: &str) -> MachineOwner {
    let unnumbered = match account.rsplit_once(' ') {
        Some((name, number)) if number.parse::<u32>().is_ok() => name,
        _ => account,
    };
    let names = [unnumbered, user].map(str::to_lowercase);

    let has_namesake = hosts.iter().any(|host| names.contains(&host.to_lowercase()));
    if hosts.is_empty() || has_namesake { MachineOwner::Host } else { MachineOwner::Friend }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_is_a_friends_only_if_somebody_of_another_name_hosts() {
        for (hosts, account, user, owner) in [
            (&["Ann"][..], "bob", "bob", MachineOwner::Friend),
            (&["Ann"], "bob 2", "bob", MachineOwner::Friend),
            (&["Ann"], "Ann Lee", "lee", MachineOwner::Friend),
            (&["Ann"], "ann 2", "pi", MachineOwner::Host),
            (&["Ann"], "Kitchen", "ann", MachineOwner::Host),
            (&["Ann", "Ben"], "ben 2", "ben", MachineOwner::Host),
            (&[], "bob", "bob", MachineOwner::Host),
        ] {
            assert_eq!(by_names(hosts, account, user), owner, "{account} of {user} at {hosts:?}");
        }
    }

    #[test]
    fn the_owner_is_unknown_without_an_account_that_came_with_the_machine() {
        let owner = of_machine(&Shard::default(), 2, PersonId([1; 16]), "bob");
        assert_eq!(owner, MachineOwner::Unknown);
    }
}
