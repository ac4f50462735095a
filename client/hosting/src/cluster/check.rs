//! `jam cluster check`: what is wrong with a cluster and what to do about it, the most urgent
//! first.

use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::rights::LEEWAY_SECS;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{
    AutomaticBackup, BackupKind, LibraryStatusRequest, NodeReport, SourceStatus,
};
use serde_json::json;

use super::overdue::Overdue;
use super::status::roughly;
use super::survey::{LevelHold, Member, Survey, VoterCount};

/// Room for a few albums more.
const DISK_LOW_BYTES: u64 = 1_000_000_000;
/// The same notice that a node's log gives before its certificate expires.
const CERTIFICATE_SOON_SECS: i64 = 14 * 24 * 3600;
/// Reports are not taken at one instant, so a busy node seems some entries behind.
const LAG_ENTRIES_MAX: u64 = 1000;
/// A node with a larger clock error can't continue shared time as the leader (decision 6). A node
/// may report a limit of its own instead.
const CLOCK_ERROR_NS_MAX: i64 = 10_000_000;

/// A daily backup may fail once.
const BACKUP_AGE_SECS_MAX: u64 = 2 * 24 * 3600;

/// The kinds of findings, the most urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize)]
#[serde(rename_all = "snake_case")]
enum Kind {
    DiskStalled,
    NoQuorum,
    NoLeader,
    NotServing,
    NodeRefuses,
    NodeDown,
    NodeSuperseded,
    NodeCutOff,
    CertificateExpired,
    StoreFails,
    DiskFull,
    /// This is only a warning, because a split can't be proven.
    Split,
    DiskSilent,
    SongsLost,
    SongsMissing,
    EdgeDown,
    EdgeOutdated,
    NodeBehind,
    NodeLearns,
    NodeDrained,
    /// A node id is reserved for a node that has not started yet.
    PlaceWaits,
    TwoVoters,
    DiskLow,
    CertificateExpires,
    ClockOff,
    WallClockOff,
    BuildsDiffer,
    LevelHeld,
    SourceUnwatched,
    BackupOld,
}

impl Kind {
    /// An error stops service now, or leaves the cluster one failure closer to that. The rest are
    /// warnings.
    fn is_error(self) -> bool {
        self <= Self::DiskFull
    }
}

#[derive(Debug)]
struct Finding {
    kind: Kind,
    /// The `--id` of the node that it is about.
    node: Option<u64>,
    what: String,
    advice: String,
}

/// Collects the findings about the cluster, or about one node.
struct Findings {
    /// The node that further findings are about.
    node: Option<u64>,
    all: Vec<Finding>,
}

impl Findings {
    fn add(&mut self, kind: Kind, what: impl AsRef<str>, advice: impl Into<String>) {
        let subject = self.node.map(|node| format!("Node {node} ")).unwrap_or_default();
        let what = subject + what.as_ref();
        self.all.push(Finding { kind, node: self.node, what, advice: advice.into() });
    }
}

/// Prints what is wrong with the cluster, with advice. It fails if any finding is an error rather
/// than a warning.
pub(super) async fn check(cluster: &mut ClusterConnection, output: Output) -> Result<(), Failure> {
    let mut survey = Survey::take(cluster).await?;
    if survey.has_leader() && survey.why_not_serving().is_none() {
        survey.sources = sources(cluster).await;
    }
    let findings = diagnose(&survey);

    for (Finding { kind, node, what, advice }, number) in findings.iter().zip(1..) {
        let severity = if kind.is_error() { "error" } else { "warning" };
        output.show(
            || json!({"severity": severity, "kind": kind, "node": node, "what": what, "advice": advice}),
            || format!("{number}. {severity}: {what}\n   {advice}"),
        );
    }

    if findings.is_empty() && !output.is_json() {
        let nodes = text::count(survey.status.nodes.len(), "node");
        output.line(format!("nothing is wrong with {nodes}"));
    }
    match findings.iter().filter(|finding| finding.kind.is_error()).count() {
        0 => Ok(()),
        errors => Err(Failure::refused(
            ErrorCode::Unhealthy,
            format!("the check found {}; begin with the first", text::count(errors, "error")),
        )),
    }
}

/// The library's sources. A failure gives none, since the other findings matter most then.
async fn sources(cluster: &mut ClusterConnection) -> Vec<SourceStatus> {
    let asked = cluster.ask("the library's status", async |node, _| {
        node.service(SourcesClient::new).status(LibraryStatusRequest {}).await
    });
    asked.await.map(|status| status.sources).unwrap_or_default()
}

/// Runs all checks, and returns the findings sorted by kind and then by node.
fn diagnose(survey: &Survey) -> Vec<Finding> {
    let mut found = Findings { node: None, all: Vec::new() };
    check_quorum(survey, &mut found);
    check_cluster(survey, &mut found);
    check_backups(survey, &mut found);

    for member in survey.members() {
        found.node = Some(member.node.place);
        if !check_edge(&member, &mut found) {
            check_presence(survey, &member, &mut found);
        }
        if let Some(report) = member.report {
            check_storage(report, &mut found);
            check_time(survey, report, &mut found);
            for Overdue { what, advice, .. } in Overdue::in_report(report) {
                found.add(Kind::BackupOld, what, advice);
            }
        }
    }

    for source in &survey.sources {
        found.node = Some(source.node);
        check_watching(source, &mut found);
    }

    for &node in &survey.waiting {
        let is_superseded = found
            .all
            .iter()
            .any(|finding| finding.kind == Kind::NodeSuperseded && finding.node == Some(node));
        if is_superseded {
            continue;
        }
        found.node = Some(node);
        let advice = format!("Start jamd --id {node} with an empty data folder.");
        found.add(Kind::PlaceWaits, "was added or replaced, and has not started yet.", advice);
    }

    found.all.sort_by_key(|finding| (finding.kind, finding.node));
    found.all
}

/// Reports a source that is not fully watched, with the remedy that its node gives.
fn check_watching(source: &SourceStatus, found: &mut Findings) {
    let problem = text::clean(&source.watch_problem);
    if let Some((cause, remedy)) = problem.rsplit_once("; ") {
        let what = format!("does not fully watch {}: {cause}.", text::clean(&source.name));
        found.add(Kind::SourceUnwatched, what, format!("To have them sooner, {remedy}."));
    }
}

/// Reports a cluster of exactly two voters, and a missing leader or majority.
fn check_quorum(survey: &Survey, found: &mut Findings) {
    let VoterCount { answering, voters } = survey.voters();
    if voters == 2 {
        found.add(
            Kind::TwoVoters,
            "The cluster has two voters, so edits stop if either of them fails.",
            "Add a third node.",
        );
    }

    if survey.has_leader() {
        return;
    }
    if 2 * answering > voters {
        found.add(
            Kind::NoLeader,
            "A majority answers but has no leader, so edits are refused.",
            "Check again in a moment. If it persists, look for packet loss between the nodes, and for overloaded CPUs or disks.",
        );
        return;
    }

    let asked = survey.node_id_of(survey.status.answered_by);
    let recovery = if survey.members().iter().any(Member::is_personal) {
        "run `jam host --recover` on one machine"
    } else {
        "see `jam cluster recover --help`"
    };
    let effect = match survey.why_not_serving() {
        Some(_) => "it can't serve",
        None => "edits are refused. Playback continues",
    };
    found.add(
        Kind::NoQuorum,
        format!("Node {asked} reaches {answering} of {voters} voters, so {effect}."),
        format!("Start the other nodes, or fix the network. If their disks are permanently lost, {recovery}."),
    );
}

/// Reports a split, lost songs, differing builds and a held feature level.
fn check_cluster(survey: &Survey, found: &mut Findings) {
    if survey.has_leader()
        && let Some(why) = survey.why_not_serving()
    {
        let what = "The feature level has to rise before the cluster serves.";
        found.add(Kind::NotServing, what, format!("The node says: {why}."));
    }

    if !survey.status.split_warning.is_empty() {
        let advice = text::clean(&survey.status.split_warning);
        found.add(Kind::Split, "Two clusters seem to run this party.", advice);
    }

    let latest = survey.reports.iter().max_by_key(|report| report.applied);
    let lost = latest.map_or(0, |report| report.songs_lost);
    if lost > 0 {
        found.add(
            Kind::SongsLost,
            format!("Every node has lost {}.", text::count(lost as usize, "song")),
            "Add the files again. `jam cluster songs` lists them.",
        );
    }

    if let Some(what) = survey.older_builds() {
        found.add(Kind::BuildsDiffer, what, "Finish the upgrade, one node after the other.");
    }

    if let Some(LevelHold { what, advice }) = survey.level_hold() {
        found.add(Kind::LevelHeld, what, advice);
    }
}

/// Reports that no node knows of a recent backup, in a cluster that relies on manual ones. Nodes
/// say themselves whether an automatic one is overdue.
fn check_backups(survey: &Survey, found: &mut Findings) {
    let is_kept_elsewhere = |backup: &AutomaticBackup| {
        backup.kind() != BackupKind::Daily && (backup.last_unix.is_some() || backup.is_overdue)
    };
    if survey.reports.iter().flat_map(|report| &report.backups).any(is_kept_elsewhere) {
        return;
    }

    let ages = survey
        .reports
        .iter()
        .filter_map(|report| Some(report.now_unix.abs_diff(report.disk?.last_backup_unix?)));
    let what = match ages.min() {
        None => "No node that answers knows of a backup. Those that `jam host` keeps on its own disk do not count.".to_owned(),
        Some(age) if age > BACKUP_AGE_SECS_MAX => {
            format!("The last backup that these nodes know of is {} old.", roughly(age))
        }
        Some(_) => return,
    };

    found.add(
        Kind::BackupOld,
        what,
        "Run `jam cluster backup DIR/ --songs`, or give every node --backup-store.",
    );
}

/// Reports an edge that does not serve, and returns whether it did. That is only a warning, since
/// no quorum depends on an edge.
fn check_edge(member: &Member, found: &mut Findings) -> bool {
    match member.report {
        _ if !member.is_edge() || member.refuses => return false,
        None if !member.node.alive => found.add(
            Kind::EdgeDown,
            format!("is an edge, and does not answer at {}.", text::clean(&member.node.address)),
            format!("Start it with the build that the voters run, or run `jam cluster remove {}`.", member.node.place),
        ),
        Some(report) if report.is_outdated || !report.hears_leader => found.add(
            Kind::EdgeOutdated,
            "is an edge that is cut off from the leader or lags, so its listeners move to other nodes.",
            "Check its network and its disk. It serves again as soon as it has caught up.",
        ),
        _ => return false,
    }
    true
}

/// Reports the first reason, if any, why a member does not take full part in the cluster.
fn check_presence(survey: &Survey, member: &Member, found: &mut Findings) {
    let id = member.node.place;
    let has_leader = survey.has_leader();

    match member.report {
        None if member.refuses => found.add(
            Kind::NodeRefuses,
            "is running, but refuses calls from the node that was asked.",
            "Give all nodes the same --peer-token-file.",
        ),
        None if member.is_away() && !member.votes() => {}
        None if !member.node.alive && member.is_personal() => found.add(
            Kind::NodeDown,
            format!("has a vote, and does not answer at {}.", text::clean(&member.node.address)),
            if has_leader {
                format!("Start `jam host` there. If it will not return, run `jam cluster remove {id}`.")
            } else {
                "Start `jam host` there.".to_owned()
            },
        ),
        None if !member.node.alive => found.add(
            Kind::NodeDown,
            format!("does not answer at {}.", text::clean(&member.node.address)),
            format!("Start it. If its disk is lost, {}.", lost_disk_advice(survey, member)),
        ),

        Some(_) if member.is_superseded => found.add(
            Kind::NodeSuperseded,
            "is superseded: it was replaced, but runs on its old data folder and can't log anybody in.",
            "Stop it and move that folder away. Unless its replacement already runs, start it with an empty one.",
        ),
        Some(NodeReport { stall: Some(stall), .. }) => found.add(
            Kind::DiskStalled,
            format!("can't write its log: {}.", text::clean(stall)),
            "Free 128 MiB on its disk, or read the kernel's log. It resumes automatically once the disk works.",
        ),
        Some(report) if has_leader && !report.hears_leader => found.add(
            Kind::NodeCutOff,
            "has no contact with the leader.",
            "Fix the network between the two. Its log says whether calls are refused.",
        ),
        Some(report)
            if has_leader && (!report.has_caught_up || member.lag > Some(LAG_ENTRIES_MAX)) =>
        {
            found.add(
                Kind::NodeBehind,
                format!("is {} log entries behind.", member.lag.unwrap_or(0)),
                "Wait before you stop another node. If the lag grows, its disk or network is too slow.",
            );
        }

        _ if member.node.is_drained => found.add(
            Kind::NodeDrained,
            "is drained, and accepts no clients.",
            format!("Restart it, or run `jam cluster drain {id} --undo`."),
        ),
        _ if !member.votes() && !member.is_edge() => found.add(
            Kind::NodeLearns,
            "does not vote yet.",
            "Wait: it votes once it has the log and the essential songs. Machines that joined by a token start voting in pairs.",
        ),
        _ => {}
    }
}

fn lost_disk_advice(survey: &Survey, member: &Member) -> String {
    match member.node.place {
        id if !survey.managed.contains(&member.node.id) => {
            format!("run `jam cluster replace {id}` first")
        }
        id => format!(
            "run `jam cluster remove {id}`, and join again with a token from `jam cluster invite`"
        ),
    }
}

/// Reports a disk that is silent, full or nearly full, a failing song store, and missing songs.
fn check_storage(report: &NodeReport, found: &mut Findings) {
    let advice = "Free some space there, keep fewer copies with `jam library budget`, or move its --data to a larger disk.";
    match report.disk {
        None => found.add(
            Kind::DiskSilent,
            "could not check its disk in time.",
            "Check again. If it persists, the disk is overloaded or failing: read the kernel's log.",
        ),
        Some(disk) if disk.is_full => {
            found.add(Kind::DiskFull, "has a full disk, and accepts no more songs.", advice);
        }
        Some(disk) if disk.free_bytes < DISK_LOW_BYTES => {
            let what = format!("has only {} free.", text::bytes(disk.free_bytes));
            found.add(Kind::DiskLow, what, advice);
        }
        Some(_) => {}
    }

    if let Some(problem) = &report.store_problem {
        found.add(
            Kind::StoreFails,
            format!("has a problem with the song store: {problem}."),
            "Uploads and songs that are not cached depend on the store. The node's log has the details.",
        );
    }

    if report.songs_missing > 0 {
        found.add(
            Kind::SongsMissing,
            format!("lacks {} of songs.", text::count(report.songs_missing as usize, "file")),
            "Wait: it fetches them. If the number does not drop, run `jam cluster songs`.",
        );
    }
}

/// Reports an expiring certificate, poor clock sync, and a time of day that differs from that of
/// the answering node.
fn check_time(survey: &Survey, report: &NodeReport, found: &mut Findings) {
    let renew = if survey.managed.contains(&report.id) {
        "Check its date. It renews its own certificate once all machines are upgraded; renew that of --cert where you got it."
    } else {
        "Renew it (`jam cluster certs --renew`) and copy the files there. The node needs no restart."
    };
    match report.certificate_expires_secs {
        Some(..=0) => found.add(Kind::CertificateExpired, "has an expired certificate.", renew),
        Some(left @ ..=CERTIFICATE_SOON_SECS) if !report.certificates_are_fresh => {
            let what =
                format!("has a certificate that expires in {}.", roughly(left.unsigned_abs()));
            found.add(Kind::CertificateExpires, what, renew);
        }
        _ => {}
    }

    let limit = report.clock_error_max_ns.unwrap_or(CLOCK_ERROR_NS_MAX);
    let is_off = report.clock_error_ns.is_none_or(|error| error > limit);
    // An edge never leads, and may be far away.
    if report.hears_leader && is_off && !jam_proto::node_id::is_edge(report.id) {
        found.add(
            Kind::ClockOff,
            format!("has poor clock sync ({}).", text::error(report.clock_error_ns)),
            "Check again in a moment. If it persists, its connection to the leader is unsteady or overloaded.",
        );
    }

    let Some(asked) = survey.report_of(survey.status.answered_by) else { return };
    let apart = report.now_unix.abs_diff(asked.now_unix);
    if apart > LEEWAY_SECS.unsigned_abs() {
        let other = survey.node_id_of(asked.id);
        found.add(
            Kind::WallClockOff,
            format!("and node {other} differ by {} in the time of day.", roughly(apart)),
            "Run NTP on both machines. Logins and certificates depend on the time of day.",
        );
    }
}

#[cfg(test)]
mod tests;
