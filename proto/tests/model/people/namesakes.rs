//! Guests who share a name are numbered.

use jam_proto::ids::PersonId;
use jam_proto::level::FeatureLevel;
use jam_proto::limits::USER_NAME_BYTES_MAX;
use jam_proto::people::Actor::Anonymous;
use jam_proto::people::{Denial, Purpose};
use jam_proto::rules::{MemberChange, Role};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::RaiseLevel;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::people_change::Kind;

use crate::people::BOB;
use crate::people::members::member;
use crate::people::steps::{Cluster, admit, by, id, invite, name, room};

fn party_at(level: FeatureLevel) -> Cluster {
    let mut cluster = Cluster::with_rules();
    cluster.apply(Op::RaiseLevel(RaiseLevel { level: level.0 }));
    cluster.invite_many(BOB);
    cluster
}

fn join(cluster: &mut Cluster, person: u8, called: &str) {
    cluster.grant(Anonymous, Kind::Enter(admit(person, person, called, 9)));
}

/// The name under which the room lists a member, which is also the person's own.
fn listed_name(cluster: &Cluster, person: u8) -> String {
    let person = cluster.shard.people().get(PersonId([person; 16])).expect("a person");
    let members = cluster.shard.room(&room()).expect("a room").members();
    assert!(members.iter().any(|(member, _)| **member == person.author));
    person.name.shown.clone()
}

#[test]
fn each_further_guest_of_one_name_gets_the_next_number() {
    let mut cluster = party_at(FeatureLevel::PARTY);

    for (person, called) in [(10, "Tom"), (11, "Tom"), (12, "T0M"), (11, "Tom"), (13, "Tomas")] {
        join(&mut cluster, person, called);
    }

    let names = [10, 11, 12, 13].map(|person| listed_name(&cluster, person));
    assert_eq!(names, ["Tom", "Tom 2", "T0M 3", "Tomas"]);
}

#[test]
fn nobody_is_numbered_below_the_level() {
    let mut cluster = party_at(FeatureLevel::TRASH);

    join(&mut cluster, 10, "Sam");
    join(&mut cluster, 11, "Sam");

    assert_eq!(listed_name(&cluster, 11), "Sam");
    let as_account = cluster.change(Anonymous, Kind::Enter(admit(12, 12, "Bob", 9)));
    assert_eq!(as_account, Err(Denial::NameTaken));
}

#[test]
fn a_guest_with_the_name_of_an_account_is_numbered_whoever_came_first() {
    let mut cluster = party_at(FeatureLevel::PARTY);

    join(&mut cluster, 10, "Bob");
    join(&mut cluster, 11, "Kim");
    join(&mut cluster, 12, "Rob");
    cluster.grant(Anonymous, Kind::Register(admit(13, 13, "Kim", 0)));
    cluster.grant(by(BOB), Kind::Rename(name("Rob")));

    let names = [10, 11, 12, BOB].map(|person| listed_name(&cluster, person));
    assert_eq!(names, ["Bob 2", "Kim 2", "Rob 2", "Rob"]);
}

#[test]
fn a_repeated_rename_to_a_taken_name_keeps_its_number() {
    let mut cluster = party_at(FeatureLevel::PARTY);
    join(&mut cluster, 10, "Sam");
    join(&mut cluster, 11, "Kim");

    for _ in 0..2 {
        cluster.grant(by(11), Kind::Rename(name("Sam")));
        assert_eq!(listed_name(&cluster, 11), "Sam 2");
    }
}

#[test]
fn a_guest_who_returns_is_numbered_if_the_name_was_taken_meanwhile() {
    let mut cluster = party_at(FeatureLevel::PARTY);
    join(&mut cluster, 10, "Sam");
    cluster.does(BOB, member(10, MemberChange::Kick));
    join(&mut cluster, 11, "Sam");

    cluster.grant(by(BOB), invite(20, &Purpose::Room(room(), Role::Guest)));
    cluster.grant(by(10), Kind::Accept(id(20)));

    assert_eq!([10, 11].map(|person| listed_name(&cluster, person)), ["Sam 2", "Sam"]);
}

#[test]
fn the_longest_name_makes_space_for_its_number() {
    let mut cluster = party_at(FeatureLevel::PARTY);
    let longest = "山".repeat(USER_NAME_BYTES_MAX / 3);

    for person in [10, 11, 12] {
        join(&mut cluster, person, &longest);
    }

    assert!(listed_name(&cluster, 12).ends_with("山 3"));
    let restored = Shard::from_wire(&cluster.shard.to_wire()).expect("its own snapshot");
    assert_eq!(restored.people(), cluster.shard.people());
}
