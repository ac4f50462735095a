//! The people of a room: the devices that listen, and then the members who are away.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::room::Room;
use jam_proto::rules::Role;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;

/// A person at one device.
pub(super) struct Person<'a> {
    pub name: &'a str,
    pub role: Role,
    /// Whether they have voted to skip the current song.
    pub has_voted: bool,
    /// `None` if they are away.
    pub device: Option<&'a wire::Listener>,
}

/// Lists the people. Listeners report only their names, so two members with the same name both show
/// the higher role.
pub(super) fn of<'a>(
    room: &'a Room,
    here: &'a [wire::Listener],
    at: SharedTime,
) -> Vec<Person<'a>> {
    let members = room.members();
    let roles: BTreeMap<&str, Role> =
        members.iter().rev().map(|(member, role)| (member.name(), *role)).collect();
    let votes = room.at(at).entry.map(|entry| room.votes(entry.id)).unwrap_or_default();
    let person = |name: &'a str, device| Person {
        name,
        role: roles.get(name).copied().unwrap_or(room.settings().visitors),
        has_voted: votes.voters.iter().any(|voter| voter.name() == name),
        device,
    };

    let mut people: Vec<_> = here.iter().map(|device| person(&device.user, Some(device))).collect();
    people.sort_by_key(|person| (std::cmp::Reverse(person.role), person.name));

    let present: BTreeSet<&str> = here.iter().map(|listener| &*listener.user).collect();
    let away =
        members.iter().map(|(member, _)| member.name()).filter(|name| !present.contains(name));
    people.extend(away.map(|name| person(name, None)));
    people
}
