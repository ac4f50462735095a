//! Making an account an operator, and ending that.

use jam_proto::level::{self, FeatureLevel};
use jam_proto::people::Actor::{Admin, Anonymous};
use jam_proto::people::rights::{Circumstances, Need};
use jam_proto::people::{Denial, Purpose, Role};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::log::v1::{HostingNode, PeopleChange, RaiseLevel, RemoveNode};
use jam_proto::wire::v1::SetOperatorRequest;

use super::steps::{Cluster, admit, by, id, invite};
use super::{BOB, GUEST, OPERATOR, token_of};

const SAM: u8 = 4;

fn upgraded() -> Cluster {
    let mut cluster = Cluster::with_people(Role::Guest);
    cluster.apply(Op::RaiseLevel(RaiseLevel { level: FeatureLevel::OPERATORS.0 }));
    cluster
}

fn promote(person: u8) -> Kind {
    Kind::SetOperator(SetOperatorRequest { person: id(person), is_operator: true })
}

fn demote(person: u8) -> Kind {
    Kind::SetOperator(SetOperatorRequest { person: id(person), is_operator: false })
}

/// Whether the token that a person got at registration may change the cluster.
fn may_operate(cluster: &Cluster, person: u8) -> Result<(), Denial> {
    let node = Circumstances { now_unix: 0, has_quorum: true };
    cluster.shard.people().allows(&token_of(person), Need::Operate, node)
}

#[test]
fn the_change_needs_level_20() {
    let op = Op::People(Box::new(Admin.asks(promote(BOB))));
    assert_eq!(level::needed(&op), FeatureLevel(20));
}

#[test]
fn only_an_operator_changes_the_operators_and_only_among_accounts() {
    let mut cluster = upgraded();
    for actor in [Anonymous, by(BOB), by(GUEST)] {
        assert_eq!(cluster.change(actor, promote(BOB)), Err(Denial::NeedsOperator));
        assert_eq!(cluster.change(actor, demote(OPERATOR)), Err(Denial::NeedsOperator));
    }
    for kind in [promote(GUEST), demote(GUEST), promote(SAM)] {
        assert_eq!(cluster.change(by(OPERATOR), kind), Err(Denial::PersonUnknown));
    }
}

#[test]
fn existing_tokens_follow_the_change_and_the_last_operator_stays() {
    let mut cluster = upgraded();
    assert_eq!(cluster.change(Admin, demote(OPERATOR)), Err(Denial::LastOperator));

    cluster.grant(by(OPERATOR), promote(BOB));
    assert_eq!(may_operate(&cluster, BOB), Ok(()));

    // The second request is a retry.
    cluster.grant(by(OPERATOR), demote(OPERATOR));
    cluster.grant(by(OPERATOR), demote(OPERATOR));
    assert_eq!(may_operate(&cluster, OPERATOR), Err(Denial::NeedsOperator));
    assert_eq!(cluster.change(by(BOB), demote(BOB)), Err(Denial::LastOperator));
}

#[test]
fn a_former_operator_keeps_only_the_invites_that_any_account_may_make() {
    let mut cluster = upgraded();
    cluster.grant(by(OPERATOR), promote(BOB));
    cluster.grant(by(BOB), invite(10, &Purpose::Operator));
    cluster.grant(by(BOB), invite(11, &Purpose::Account));
    let olga = jam_proto::ids::PersonId([OPERATOR; 16]);
    cluster.grant(by(BOB), invite(12, &Purpose::Reset(olga)));

    cluster.grant(Admin, demote(BOB));
    let register = |number| Kind::Register(admit(SAM, SAM, "Sam", number));
    assert_eq!(cluster.change(Anonymous, register(10)), Err(Denial::InviteVoid));
    let recover = Kind::Recover(admit(OPERATOR, 9, "Olga", 12));
    assert_eq!(cluster.change(Anonymous, recover), Err(Denial::InviteVoid));
    cluster.grant(Anonymous, register(11));
}

#[test]
fn the_host_of_a_joined_machine_is_an_operator_until_that_is_removed() {
    let mut cluster = upgraded();
    let hosting = Some(HostingNode { node: 2, host: Vec::new() });
    let by_machine = PeopleChange { hosting, ..Admin.asks(invite(20, &Purpose::Operator)) };
    cluster.apply(Op::People(Box::new(by_machine)));
    cluster.grant(Anonymous, Kind::Register(admit(SAM, SAM, "Sam", 20)));
    assert_eq!(cluster.change(by(OPERATOR), demote(SAM)), Err(Denial::HostsMachine));

    cluster.apply(Op::RemoveNode(RemoveNode { node_id: 2, holder: 2, staying: vec![1] }));
    assert_eq!(cluster.change(by(OPERATOR), promote(SAM)), Err(Denial::AccountLocked));
}

#[test]
fn an_operator_who_was_reset_can_take_over_only_after_their_recovery() {
    let mut cluster = upgraded();
    cluster.apply(Op::RaiseLevel(RaiseLevel { level: FeatureLevel::SUCCESSORS.0 }));
    cluster.grant(by(OPERATOR), promote(BOB));
    let bob = jam_proto::ids::PersonId([BOB; 16]);
    cluster.grant(by(OPERATOR), invite(12, &Purpose::Reset(bob)));

    for kind in [demote(OPERATOR), Kind::Forget(id(OPERATOR))] {
        assert_eq!(cluster.change(by(OPERATOR), kind), Err(Denial::LastOperator));
    }

    cluster.grant(Anonymous, Kind::Recover(admit(BOB, 9, "Bob", 12)));
    cluster.grant(by(OPERATOR), demote(OPERATOR));
}
