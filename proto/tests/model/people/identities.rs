//! Accounts that log in through an OpenID Connect provider.

use jam_proto::level::FeatureLevel;
use jam_proto::people::Actor::Anonymous;
use jam_proto::people::{Denial, Purpose, Role};
use jam_proto::shard::{Outcome, Shard};
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::Done;
use log::log_entry::Op;
use log::people_change::Kind;

use super::steps::{Cluster, admit, by, id, invite, name};
use super::{BOB, DeviceId, GUEST, OPERATOR, PersonId};

const HOME: &str = "https://home.example";

fn cluster_at(level: FeatureLevel) -> Cluster {
    let mut cluster = Cluster::with_people(Role::Guest);
    cluster.apply(Op::RaiseLevel(log::RaiseLevel { level: level.0 }));
    cluster
}

fn at(issuer: &str) -> log::Identity {
    log::Identity { issuer: issuer.into(), subject: "subject-7".into() }
}

/// Returns the device's owner afterwards. A new account has the device's number.
fn log_in(
    cluster: &mut Cluster,
    issuer: &str,
    device: u8,
    new: Option<&str>,
) -> Result<u8, Denial> {
    let admit = Some(log::Admit { name: new.map(name), ..admit(device, device, "", 0) });
    let login = log::IdentityLogIn { identity: Some(at(issuer)), admit };
    cluster.change(Anonymous, Kind::IdentityLogIn(login))?;
    Ok(cluster.shard.people().of_device(DeviceId([device; 16])).expect("an owner").id.0[0])
}

#[test]
fn only_issuer_and_subject_lead_to_an_account() {
    let cluster = &mut cluster_at(FeatureLevel::DAILY);
    assert_eq!(log_in(cluster, HOME, 9, None), Err(Denial::NeedsInvite));
    assert_eq!(log_in(cluster, HOME, 9, Some("Bob")), Err(Denial::NameTaken));
    assert_eq!(log_in(cluster, HOME, BOB, Some("Bob")), Err(Denial::Superseded));
    assert_eq!(cluster.change(by(GUEST), Kind::Link(at(HOME))), Err(Denial::NeedsAccount));
    for _ in 0..2 {
        cluster.grant(by(BOB), Kind::Link(at(HOME)));
        assert_eq!(log_in(cluster, HOME, 9, Some("Olga")), Ok(BOB));
    }
    assert_eq!(log_in(cluster, HOME, OPERATOR, None), Err(Denial::Superseded));
    assert_eq!(log_in(cluster, "https://other.example", 10, None), Err(Denial::NeedsInvite));
    assert_eq!(cluster.change(by(OPERATOR), Kind::Link(at(HOME))), Err(Denial::NameTaken));
}

#[test]
fn an_identity_survives_a_restore_and_stays_until_there_is_a_password() {
    let cluster = &mut cluster_at(FeatureLevel::DAILY);
    assert_eq!([9, 9, 10].map(|device| log_in(cluster, HOME, device, Some("Cy"))), [Ok(9); 3]);
    assert_eq!(Shard::from_wire(&cluster.shard.to_wire()).expect("a snapshot"), cluster.shard);
    let restored = cluster.shard.clone().refounded().expect("a state");
    assert_eq!(restored.people().identity_of(PersonId([9; 16])).expect("a link").issuer, HOME);
    assert_eq!(cluster.change(by(9), Kind::Unlink(Done {})), Err(Denial::WrongPassword));
    cluster.grant(by(9), Kind::SetPassword("hash".into()));
    cluster.grant(by(9), Kind::Unlink(Done {}));
    assert_eq!(log_in(cluster, HOME, 11, None), Err(Denial::NeedsInvite));
}

#[test]
fn a_reset_or_a_deletion_removes_the_identity() {
    for end in [invite(9, &Purpose::Reset(PersonId([BOB; 16]))), Kind::Forget(id(BOB))] {
        let cluster = &mut cluster_at(FeatureLevel::DAILY);
        cluster.grant(by(BOB), Kind::Link(at(HOME)));
        assert!(cluster.snapshot_has("subject-7"));
        cluster.grant(by(OPERATOR), end);
        assert!(!cluster.snapshot_has("subject-7"));
        assert_eq!(log_in(cluster, HOME, 9, None), Err(Denial::NeedsInvite));
    }
}

#[test]
fn an_identity_waits_for_its_feature_level() {
    let link = log::PeopleChange { now_unix: 1, ..by(BOB).asks(Kind::Link(at(HOME))) };
    let outcome = cluster_at(FeatureLevel::HOUSEHOLD).apply(Op::People(Box::new(link)));
    assert_eq!(outcome, Outcome::Nothing);
}

#[test]
fn a_recovery_keeps_logins_and_guests_only_on_request() {
    let shard = cluster_at(FeatureLevel::DAILY).shard;
    let kept = shard.clone().refounded_with_logins().expect("a state");
    let ended = shard.refounded().expect("a state");
    for device in [BOB, GUEST].map(|number| DeviceId([number; 16])) {
        assert!(kept.people().of_device(device).is_some());
        assert!(ended.people().of_device(device).is_none());
    }
}
