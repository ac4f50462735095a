//! Changes of people in any order, by anybody, among few ids: invites, logins, rotations,
//! deletions.
#![no_main]

use jam_proto::people::Kind;
use jam_proto::shard::Shard;
use libfuzzer_sys::fuzz_target;

#[path = "../../../proto/tests/model/people/steps.rs"]
mod steps;

fuzz_target!(|input: Vec<[u8; 4]>| {
    let mut cluster = steps::Cluster::new();
    let mut has_admin_acted = false;
    for step in input {
        has_admin_acted |= cluster.take_any(step);
        let people = cluster.shard.people();
        assert!(has_admin_acted || people.iter().all(|person| person.kind != Kind::Operator));
    }
    assert_eq!(Shard::from_wire(&cluster.shard.to_wire()).as_ref(), Ok(&cluster.shard));
});
