//! Which ends of a login the state records.

use jam_proto::ids::{DeviceId, PersonId};
use jam_proto::level::FeatureLevel;
use jam_proto::people::Actor::Anonymous;
use jam_proto::people::{Denial, Role};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::RaiseLevel;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::v1::Done;

use super::steps::{Cluster, admit, by, id};
use super::{BOB, GUEST, OPERATOR};

const PHONE: u8 = 20;

/// Bob is also logged in on a phone.
fn at_level(level: FeatureLevel) -> Cluster {
    let mut cluster = Cluster::with_people(Role::Guest);
    cluster.apply(Op::RaiseLevel(RaiseLevel { level: level.0 }));
    cluster.grant(Anonymous, Kind::LogIn(admit(BOB, PHONE, "Bob", 0)));
    cluster
}

fn was_logged_out(shard: &Shard, device: u8) -> bool {
    shard.was_logged_out(DeviceId([device; 16]))
}

#[test]
fn only_the_owner_logs_a_device_out_by_name_and_a_restore_remembers_it() {
    let mut cluster = at_level(FeatureLevel::PRIVATE);
    cluster.grant(by(OPERATOR), Kind::EndDevice(id(PHONE)));
    assert!(!was_logged_out(&cluster.shard, PHONE));

    cluster.grant(by(BOB), Kind::EndDevice(id(PHONE)));
    let restored = cluster.shard.refounded().expect("a state");
    assert!(was_logged_out(&restored, PHONE));
    assert!(!was_logged_out(&restored, BOB));
}

#[test]
fn a_logout_everywhere_counts_only_for_the_device_that_asked() {
    let mut cluster = at_level(FeatureLevel::PRIVATE);
    cluster.grant(by(BOB), Kind::EndAllDevices(Done {}));
    assert!(was_logged_out(&cluster.shard, BOB));
    assert!(!was_logged_out(&cluster.shard, PHONE));
}

#[test]
fn a_deletion_counts_for_an_account_once_it_has_succeeded() {
    let mut cluster = at_level(FeatureLevel::PRIVATE);
    assert_eq!(cluster.change(by(BOB), Kind::Forget(id(OPERATOR))), Err(Denial::NeedsOperator));
    for person in [BOB, GUEST] {
        cluster.grant(by(OPERATOR), Kind::Forget(id(person)));
    }

    let was_deleted = |person| cluster.shard.was_deleted(PersonId([person; 16]));
    assert_eq!([OPERATOR, BOB, GUEST].map(was_deleted), [false, true, false]);
}

#[test]
fn an_earlier_level_records_nothing() {
    let mut cluster = at_level(FeatureLevel(24));
    cluster.grant(by(BOB), Kind::EndDevice(id(PHONE)));
    cluster.grant(by(BOB), Kind::Forget(id(BOB)));
    assert!(cluster.shard.to_wire().logouts.is_empty());
}
