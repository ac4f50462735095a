//! For operators: one node more, one less, or one elsewhere. The leader decides, and the log
//! remembers, so a later leader finishes what this one began. Asking twice does no harm.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::shard::Member;
use jam_link::Address;
use jam_proto::ids::TrackId;
use jam_proto::level::FeatureLevel;
use jam_proto::shard::{Outcome, Shard, VACANT};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{AddNode, RemoveNode};
use jam_proto::wire::v1::{
    AddReply, AddRequest, MoveReply, MoveRequest, NodeReport, RemoveReply, RemoveRequest,
};

use super::cluster::ClusterService;
use super::replace::{check_place, no_such_node};

const TIMEOUT: Duration = Duration::from_secs(5);
/// A refusal travels in a header, which has little room.
const TITLES_MAX: usize = 3;

impl ClusterService {
    /// Has the log keep a place for a new node. That node joins as a replacement does.
    pub(super) async fn add_here(&self, request: AddRequest) -> Result<AddReply, ApiError> {
        let AddRequest { node: place, address, is_edge } = request;
        self.expect_current(place, "cluster add").await?;
        if is_edge {
            self.expect_edge_level().await?;
        }
        let members = self.group.status().members;
        let peers =
            if address.is_empty() { address } else { peers_with(&members, place, &address)? };
        if members.iter().any(|member| member.place == place && member.voter) {
            if self.group.read(|shard| shard.replacement(place)) == Some(VACANT) {
                return Err(ApiError::Unavailable(format!("node {place} is still being removed")));
            }
            return Err(ApiError::Invalid(format!(
                "node {place} is a member already; `jam cluster replace {place}` is for a node whose disk was lost"
            )));
        }
        match self.group.propose(Op::AddNode(AddNode { place, is_edge }), TIMEOUT).await? {
            Outcome::Node(id) if jam_proto::place::is_edge(id) != is_edge => {
                let role = if is_edge { "a voter" } else { "an edge" };
                Err(ApiError::Invalid(format!(
                    "node {place} was added as {role}, and a node never changes its role; run `jam cluster remove {place}` first"
                )))
            }
            Outcome::Node(id) => {
                tracing::info!(node = place, raft_id = id, "a node id is reserved for a new node");
                Ok(AddReply { id, peers })
            }
            other => Err(ApiError::strange(&other)),
        }
    }

    /// Checks that no voter runs a build that would promote an edge.
    pub(super) async fn expect_edge_level(&self) -> Result<(), ApiError> {
        let (needed, in_force) = (FeatureLevel::LIBRARY, self.group.settled_level().await);
        if in_force < needed {
            return Err(ApiError::LevelNeeded { command: "jamd --edge", needed, in_force });
        }
        Ok(())
    }

    /// Commits another address of a node.
    pub(super) async fn move_here(&self, request: MoveRequest) -> Result<MoveReply, ApiError> {
        let MoveRequest { node: place, address } = request;
        check_address(&address)?;
        self.group.read_barrier(TIMEOUT).await?;
        let members = self.group.status().members.into_iter();
        let latest = members.filter(|member| member.place == place).map(|member| member.id).max();
        let id = latest.ok_or_else(|| no_such_node(place))?;
        Ok(MoveReply { client_address: self.group.move_member(id, &address).await? })
    }

    /// Has the log vacate a place, and takes its nodes out of the membership.
    pub(super) async fn remove_here(
        &self,
        request: RemoveRequest,
    ) -> Result<RemoveReply, ApiError> {
        let place = request.node;
        self.expect_current(place, "cluster remove").await?;
        let members = self.group.status().members;
        let first = members.iter().find(|member| member.place == place).map(|member| member.id);
        let Some(holder) = self.group.read(|shard| shard.replacement(place)).or(first) else {
            return Err(no_such_node(place));
        };
        let (mut lacking, mut lost) = (0, Vec::new());
        if holder != VACANT {
            // An edge holds no vote and no counted copy of a song.
            let staying = match jam_proto::place::is_edge(holder) {
                true => Vec::new(),
                false => self.judge_removal(request, &members).await?,
            };
            lacking = staying.iter().map(|report| report.songs_missing).max().unwrap_or(0);
            lost = self.titles(&lacked_by_all(&staying));
            if self.group.place() == place {
                self.group.hand_over().await;
                return Err(ApiError::NotLeader);
            }
            let staying = staying.iter().map(|report| report.id).collect();
            let op = Op::RemoveNode(RemoveNode { place, holder, staying });
            if self.group.propose(op, TIMEOUT).await? != Outcome::Node(VACANT) {
                return Err(ApiError::Unavailable("the members changed meanwhile".to_owned()));
            }
            tracing::info!(node = place, lacking, "a node is removed");
        }
        // The log has it, so it will happen. No error may say that it won't.
        self.group.finish_removals().await.map_err(|_| ApiError::Unknown)?;
        let voters = self.group.status().members.into_iter();
        let voters = voters.filter(|member| member.voter && member.place != place);
        Ok(RemoveReply { voters: voters.map(|member| member.place).collect(), lacking, lost })
    }

    /// Checks that this node leads, has applied all that was acknowledged, and that the cluster
    /// knows the command.
    async fn expect_current(&self, place: u64, command: &'static str) -> Result<(), ApiError> {
        check_place(place)?;
        self.group.read_barrier(TIMEOUT).await?;
        let (needed, in_force) = (FeatureLevel::MEMBERS, self.group.settled_level().await);
        if in_force < needed {
            return Err(ApiError::LevelNeeded { command, needed, in_force });
        }
        Ok(())
    }

    /// The reports of the voters that stay and answer, if the cluster can do without the others.
    async fn judge_removal(
        &self,
        request: RemoveRequest,
        members: &[Member],
    ) -> Result<Vec<NodeReport>, ApiError> {
        let committed = self.group.status().applied;
        let is_vacant = |place| self.group.read(|shard| shard.replacement(place) == Some(VACANT));
        let stays = |it: &&Member| it.voter && it.place != request.node && !is_vacant(it.place);
        let voters: Vec<&Member> = members.iter().filter(stays).collect();
        let mut reports = self.inspect_all().await.reports;
        let is_leaving = |id| members.iter().any(|it| it.id == id && it.place == request.node);
        let is_running = reports.iter().any(|report| is_leaving(report.id));
        reports.retain(|report| voters.iter().any(|voter| voter.id == report.id));
        // One that can't write its log would not help to commit.
        reports.retain(|report| report.stall.is_none());
        // The log rejects a removal that relies on a replaced node.
        self.group.read(|shard| reports.retain(|report| !shard.is_superseded(report.id)));
        // They need what a vote needs, and the deferred copies that waiting would still bring from
        // the leaving node's folders.
        let state = self.group.read(Shard::clone);
        let may_hand_over = is_running && reports.iter().all(|report| report.songs_missing > 0);
        let is_optional = |id| {
            state.deferred_tracks().is_deferred(state.core(), &id)
                && !state.deferred_tracks().is_essential(state.core(), id)
        };
        let is_awaited = |id| may_hand_over && is_optional(id) && is_from(&state, id, request.node);
        for report in reports.iter_mut().filter(|report| report.songs_missing > 0) {
            let Some(voter) = voters.iter().find(|it| it.id == report.id) else { continue };
            let ids = report.tracks_missing.iter().filter_map(|id| TrackId::from_wire(id).ok());
            let needed: Vec<_> = ids.filter(|id| !is_optional(*id) || is_awaited(*id)).collect();
            let awaited = needed.iter().filter(|id| is_awaited(**id)).count() as u64;
            if let Some(essential) = self.rebalancer().report_of(voter, committed).await {
                report.songs_missing = essential.songs_missing + awaited;
            }
            report.tracks_missing = needed.iter().map(|id| id.to_wire()).collect();
        }
        judge_staying(request, &voters, &reports, committed, |tracks| self.titles(tracks))?;
        Ok(reports)
    }

    fn titles(&self, tracks: &[Vec<u8>]) -> Vec<String> {
        let ids = tracks.iter().filter_map(|id| TrackId::from_wire(id).ok());
        self.group
            .read(|shard| ids.filter_map(|id| Some(shard.track(&id)?.title.clone())).collect())
    }
}

/// Whether a track's file is in a folder of this node.
fn is_from(state: &Shard, track: TrackId, node: u64) -> bool {
    let library = state.library();
    library.items_of(track).filter_map(|item| library.source_of(item)).any(|it| it.node == node)
}

/// The songs that each report names as missing.
fn lacked_by_all(reports: &[NodeReport]) -> Vec<Vec<u8>> {
    let mut tracks =
        reports.first().map(|report| report.tracks_missing.clone()).unwrap_or_default();
    tracks.retain(|track| reports.iter().all(|report| report.tracks_missing.contains(track)));
    tracks
}

fn check_address(address: &str) -> Result<(), ApiError> {
    Address::parse(address).map(drop).map_err(|error| ApiError::Invalid(error.to_string()))
}

/// The `--peers` of a new node at `place`, whose address no other member may have.
fn peers_with(members: &[Member], place: u64, address: &str) -> Result<String, ApiError> {
    check_address(address)?;
    let mut peers: BTreeMap<u64, &str> =
        members.iter().map(|member| (member.place, &*member.addresses.peers)).collect();
    if let Some((other, _)) = peers.iter().find(|(other, at)| **other != place && **at == address) {
        return Err(ApiError::Invalid(format!(
            "{address} is the address of node {other}; give node {place} its own"
        )));
    }
    peers.retain(|other, _| members.iter().any(|it| it.place == *other && !it.is_edge()));
    peers.insert(place, address);
    let peers: Vec<String> = peers.iter().map(|(place, at)| format!("{place}={at}")).collect();
    Ok(peers.join(","))
}

/// Whether the `voters` that stay can go on by themselves, and have every song. `reports` are of
/// those of them that answer.
fn judge_staying(
    RemoveRequest { node: place, force }: RemoveRequest,
    voters: &[&Member],
    reports: &[NodeReport],
    committed: u64,
    titles: impl Fn(&[Vec<u8>]) -> Vec<String>,
) -> Result<(), ApiError> {
    if voters.is_empty() {
        return Err(ApiError::Invalid(format!("node {place} is the last voter, and must stay")));
    }
    if 2 * reports.len() <= voters.len() {
        return Err(ApiError::NodeSilent(format!(
            "without node {place} only {} of {} voters would answer, which is not a majority; start the others first",
            reports.len(),
            voters.len()
        )));
    }
    for report in reports.iter().filter(|_| !force) {
        let other = voters.iter().find(|it| it.id == report.id).map_or(report.id, |it| it.place);
        // What it says of songs is as old as its state.
        if report.applied < committed {
            return Err(ApiError::Unavailable(format!("node {other} is behind; try again")));
        }
        if report.songs_missing > 0 && reports.iter().any(|it| it.songs_missing == 0) {
            return Err(ApiError::TooFewCopies(format!(
                "node {other} lacks songs that it needs as a voter, and is copying them; nothing was changed. Try again shortly, or \
                 go on with fewer copies with --force"
            )));
        }
        if report.songs_missing > 0 {
            let named: Vec<String> =
                titles(&report.tracks_missing).into_iter().take(TITLES_MAX).collect();
            let among = if named.is_empty() {
                String::new()
            } else {
                format!(" (among them: {})", named.join("; "))
            };
            return Err(ApiError::TooFewCopies(format!(
                "node {other} lacks {} files of songs{among}, and node {place} may have the only copies; nothing was changed. Keep \
                 node {place} running until `jam cluster check` finds none missing, or accept their loss with --force",
                report.songs_missing
            )));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use jam_engine::raft::addresses::Addresses;

    /// The code for removing node 9, if so many voters stay, and those that answer have applied and
    /// lack so much.
    fn code(voters: u64, answers: &[(u64, u64)], force: bool) -> String {
        let member = |id| {
            let addresses = Addresses::default();
            Member { id, place: id, addresses, voter: true, matched: None, alive: None }
        };
        let voters: Vec<Member> = (1..=voters).map(member).collect();
        let report = |(id, &(applied, songs_missing))| NodeReport {
            id,
            applied,
            songs_missing,
            ..NodeReport::default()
        };
        let reports: Vec<NodeReport> = (1..).zip(answers).map(report).collect();
        let (request, voters) = (RemoveRequest { node: 9, force }, Vec::from_iter(&voters));
        let judged = judge_staying(request, &voters, &reports, 10, |_| Vec::new());
        judged.map_or_else(|refusal| refusal.code().to_string(), |()| "ok".to_owned())
    }

    #[test]
    fn those_that_stay_are_a_majority_and_have_every_song() {
        let well = (10, 0);
        assert_eq!(code(2, &[well; 2], false), "ok");
        assert_eq!(code(4, &[well; 3], false), "ok");
        assert_eq!(code(2, &[well, (9, 0)], false), "unavailable");
        assert_eq!(code(2, &[well, (10, 1)], false), "too_few_copies");
        assert_eq!(code(2, &[well, (9, 1)], true), "ok");
        assert_eq!(code(2, &[well], true), "node_silent");
        assert_eq!(code(0, &[], true), "invalid");
    }
}
