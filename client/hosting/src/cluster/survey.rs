//! The cluster as one node sees it: its members, and the report of each.

use jam_listener::error::{Failure, malformed};
use jam_listener::net::connection::ClusterConnection;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::node_id;
use jam_proto::wire::v1::{
    ClusterStatusReply, InspectReply, InspectRequest, MachineStatus, NodeReport, NodeStatus,
    ShowFailoverReply, ShowFailoverRequest, SourceStatus,
};

/// The node id of the machine that founded a cluster.
pub(crate) const FOUNDER: u64 = 1;

/// The data that `jam cluster status` shows and `jam cluster check` examines.
#[derive(Clone, Debug, Default)]
pub(crate) struct Survey {
    pub status: ClusterStatusReply,
    pub reports: Vec<NodeReport>,
    /// The ids of members that run, and refuse the calls of the node that was asked.
    pub refusing: Vec<u64>,
    /// Node ids that are reserved for a new node which has not started yet.
    pub waiting: Vec<u64>,
    /// The ids of members that were set up by `--found` or `--join`.
    pub managed: Vec<u64>,
    /// `None` if the user may not see it.
    pub failover: Option<ShowFailoverReply>,
    /// The library's sources, which only `jam cluster check` asks for.
    pub sources: Vec<SourceStatus>,
}

/// One member.
#[derive(Clone, Copy)]
pub(crate) struct Member<'a> {
    pub node: &'a NodeStatus,
    pub machine: Option<&'a MachineStatus>,
    /// `None` for a node that is down or has not answered.
    pub report: Option<&'a NodeReport>,
    /// Committed entries that it has not applied.
    pub lag: Option<u64>,
    /// It runs, but refuses the calls of the node that was asked.
    pub refuses: bool,
    /// `jam cluster replace` has given its `--id` to a new node.
    pub is_superseded: bool,
}

/// A deliberate hold on the feature level.
pub(crate) struct LevelHold {
    /// A sentence that names the cause.
    pub what: String,
    /// A sentence that says how to release the hold.
    pub advice: &'static str,
}

pub(crate) struct VoterCount {
    /// How many of the voters answer.
    pub answering: usize,
    pub voters: usize,
}

impl Survey {
    /// Asks the connected node. This requires the right to read metrics.
    pub async fn take(cluster: &mut ClusterConnection) -> Result<Self, Failure> {
        let asked = cluster.ask("the state of the nodes", async |client, _| {
            client.cluster().inspect(InspectRequest {}).await
        });
        let InspectReply { status, reports, refusing, waiting, managed } = asked.await?;
        let status = status.ok_or_else(|| malformed("reports without a status"))?;
        if status.nodes.is_empty() {
            let message =
                "the node has not heard from its cluster yet; try again, or ask another one";
            return Err(Failure::refused(ErrorCode::NoLeader, message));
        }

        // A failure here is ignored, because the reports are needed most when calls fail.
        let failover = Self::failover(cluster).await.unwrap_or_default();
        Ok(Self { status, reports, refusing, waiting, managed, failover, sources: Vec::new() })
    }

    /// The names of the machines, and which of them the music depends on.
    pub async fn failover(
        cluster: &mut ClusterConnection,
    ) -> Result<Option<ShowFailoverReply>, Failure> {
        cluster.allow_slow_answers();
        let asked = cluster.ask("the machines", async |node, _| {
            node.failover().show(ShowFailoverRequest {}).await
        });
        match asked.await {
            Err(failure) if Self::is_withheld(&failure) => Ok(None),
            asked => asked.map(Some),
        }
    }

    pub fn has_leader(&self) -> bool {
        node_id::from_wire(self.status.leader).is_some()
    }

    /// Whether any machine has a name of its own.
    pub fn has_names(&self) -> bool {
        self.machines().any(|machine| machine.name != format!("node {}", machine.node))
    }

    fn machines(&self) -> impl Iterator<Item = &MachineStatus> {
        self.failover.iter().flat_map(|failover| &failover.machines)
    }

    /// The survey that any listener may see: the members, without their reports.
    pub fn of_status(status: &ClusterStatusReply) -> Self {
        Self { status: status.clone(), ..Self::default() }
    }

    /// Whether [`Self::take`] failed only because the details are withheld, so that
    /// [`Self::of_status`] is still valid.
    pub fn is_withheld(failure: &Failure) -> bool {
        failure.code() == ErrorCode::Forbidden
    }

    /// All members, sorted by their `--id`.
    pub fn members(&self) -> Vec<Member<'_>> {
        let committed = self.reports.iter().map(|report| report.committed).max().unwrap_or(0);
        let members = self.status.nodes.iter().map(|node| {
            let report = self.report_of(node.id);
            let lag = report.map(|report| committed.saturating_sub(report.applied));
            let is_superseded = self.waiting.contains(&node.place)
                || self
                    .status
                    .nodes
                    .iter()
                    .any(|other| other.place == node.place && other.id > node.id);
            let machine = self.machines().find(|machine| machine.node == node.place);
            Member {
                node,
                machine,
                report,
                lag,
                refuses: self.refusing.contains(&node.id),
                is_superseded,
            }
        });

        let mut members: Vec<_> = members.collect();
        members.sort_by_key(|member| (member.node.place, member.node.id));
        members
    }

    pub fn report_of(&self, id: u64) -> Option<&NodeReport> {
        self.reports.iter().find(|report| report.id == id)
    }

    /// The node id (the `--id` of jamd, which operators use) for a Raft id.
    pub fn node_id_of(&self, id: u64) -> u64 {
        self.status
            .nodes
            .iter()
            .find(|node| node.id == id)
            .map_or(node_id::of(id), |node| node.place)
    }

    /// Sentences that name the running nodes that are still to be upgraded, if there are any.
    pub fn older_builds(&self) -> Option<String> {
        let newest = self.reports.iter().map(build).max();
        let mut older = Vec::new();
        let mut silent = Vec::new();
        for member in self.members() {
            match member.report {
                Some(report) if Some(build(report)) < newest => older.push(member.label()),
                None if member.node.alive && !member.refuses && newest.is_some() => {
                    silent.push(member.label());
                }
                _ => {}
            }
        }

        let mut sentences = Vec::new();
        if !older.is_empty() {
            sentences.push(format!("An older Jam still runs on {}.", older.join(", ")));
        }
        if !silent.is_empty() {
            let nodes = silent.join(", ");
            sentences.push(format!("No report came from {nodes}, which may mean an older Jam."));
        }
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }

    /// Why the node that was asked does not serve, if its feature level is too low for that.
    pub fn why_not_serving(&self) -> Option<String> {
        let report = self.report_of(self.status.answered_by)?;
        report.why_not_serving.as_deref().map(text::clean)
    }

    /// The deliberate hold on the feature level, if there is one.
    pub fn level_hold(&self) -> Option<LevelHold> {
        let level = self.status.level;
        if self.status.is_level_held {
            return Some(LevelHold {
                what: format!("An operator holds the feature level at {level}."),
                advice: "Run `jam cluster feature-level raise` once you no longer need to roll back.",
            });
        }

        let is_possible = self.reports.iter().all(|report| report.level_known > level);
        let is_capped = self.reports.iter().any(|report| report.level_allowed <= level);
        (is_possible && is_capped).then(|| LevelHold {
            what: format!(
                "--level-max holds the feature level at {level}, so newer features are off."
            ),
            advice: "Restart the nodes without that flag once you no longer need to roll back.",
        })
    }

    pub fn voters(&self) -> VoterCount {
        let voters: Vec<_> = self.members().into_iter().filter(Member::votes).collect();
        let answering = voters.iter().filter(|voter| voter.answers()).count();
        VoterCount { answering, voters: voters.len() }
    }
}

/// A sort key that orders builds from old to new: the feature level, then the version.
fn build(report: &NodeReport) -> (u32, Vec<u64>) {
    let numbers = report.version.split('.').map(|part| part.parse().unwrap_or(0));
    (report.level_known, numbers.collect())
}

impl Member<'_> {
    /// The member's name in messages, such as `node 2 (bob)`.
    fn label(&self) -> String {
        let node = format!("node {}", self.node.place);
        match self.machine.filter(|machine| machine.name != node) {
            Some(machine) => format!("{node} ({})", text::clean(&machine.name)),
            None => node,
        }
    }

    pub fn votes(&self) -> bool {
        self.node.role != "learner"
    }

    pub fn is_edge(&self) -> bool {
        node_id::is_edge(self.node.id)
    }

    /// Whether it is somebody's own machine, which runs `jam host`, and not a server.
    pub fn is_personal(&self) -> bool {
        self.machine.is_some_and(|machine| machine.is_personal)
    }

    /// Whether it is a personal machine that was switched off, which is not a failure.
    pub fn is_away(&self) -> bool {
        !self.answers() && self.machine.is_some_and(|machine| machine.is_away)
    }

    pub fn answers(&self) -> bool {
        self.node.alive || self.report.is_some()
    }

    /// Why it can't take edits or serve current state. Returns `None` if it can, or if it does not
    /// report that.
    pub fn fault(&self) -> Option<&'static str> {
        match self.report {
            None if self.refuses => Some("refuses calls"),
            Some(_) if self.is_superseded => Some("superseded"),
            Some(report) if report.is_outdated => Some("outdated"),
            _ if self.node.is_drained => Some("drained"),
            None if self.is_away() => Some("away"),
            None => (!self.node.alive).then_some("not answering"),
            Some(report) if report.stall.is_some() => Some("can't write its log"),
            Some(report) if !report.hears_leader => Some("hears no leader"),
            Some(report) if !report.has_caught_up => Some("catching up"),
            Some(report) if report.why_not_serving.is_some() => Some("not serving"),
            Some(report) => report.clock_error_ns.is_none().then_some("no shared time"),
        }
    }
}
