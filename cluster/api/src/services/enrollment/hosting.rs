//! The record of who runs `jam host` on which machine, and what a new machine may take over.

use jam_proto::ids::{PersonId, RoomCode};
use jam_proto::people::{Kind, Person};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::Hosting;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::v1::{FreeAccount, RecordHostingReply, RecordHostingRequest};
use jam_trust::FOUNDER;
use tonic::Status;

use super::{EnrollmentService, LOG_TIMEOUT, invalid, owner};

impl EnrollmentService {
    /// Commits what `jam host` has told this node, unless the log has it.
    pub(super) async fn commit_hosting(
        &self,
        request: RecordHostingRequest,
    ) -> Result<RecordHostingReply, Status> {
        let group = &self.cluster.group;

        let hosted = self.issuer()?.hosted().await?;
        let hosted = hosted.ok_or_else(|| invalid("`jam host` does not run this node"))?;
        let node = group.node_id();
        let person = PersonId::from_wire(&hosted.person).ok();
        let hosting = Hosting {
            node,
            person: hosted.person,
            device: request.device,
            room: hosted.room,
            is_host: request.has_taken_over,
        };

        let forwarder = &self.cluster.forwarder;
        forwarder.catch_up(LOG_TIMEOUT).await?;
        if !group.read(|shard| shard.has_hosting(&hosting)) {
            forwarder.propose(Op::SetHosting(hosting), LOG_TIMEOUT).await?;
            forwarder.catch_up(LOG_TIMEOUT).await?;
        }

        let owner =
            group.read(|shard| Some(owner::of_machine(shard, node, person?, &request.user)));
        Ok(RecordHostingReply {
            is_host: group.read(Shard::host_machine) == Some(node),
            owner: owner.unwrap_or_default().into(),
        })
    }
}

/// The room of the party's host, if that is recorded.
pub(super) fn party_room(shard: &Shard) -> Option<&RoomCode> {
    shard.hosted_room(shard.party_host()?.id)
}

/// The accounts that a new machine may take over: locked ones, and operators without a machine.
pub(super) fn free_accounts(shard: &Shard) -> Vec<FreeAccount> {
    let people = shard.people();
    let has_machine = |id: PersonId| {
        shard.machine_of(id).is_some()
            || people.machine_accounts().any(|(person, _)| person.id == id)
    };
    let describe = |person: &Person, has_lost_machine: bool| FreeAccount {
        id: person.id.to_wire(),
        name: person.name.shown.clone(),
        has_lost_machine,
    };

    // An earlier release has not recorded the founder's account.
    let is_host_unknown = shard.party_host().is_none() && shard.is_removed(FOUNDER);
    let has_hosted = |person: &Person| is_host_unknown || shard.hosted_room(person.id).is_some();

    let locked = people.locked_accounts().map(|person| describe(person, true));
    let operators = people
        .iter()
        .filter(|person| person.kind == Kind::Operator && !has_machine(person.id))
        .map(|person| describe(person, has_hosted(person)));
    locked.chain(operators).collect()
}
