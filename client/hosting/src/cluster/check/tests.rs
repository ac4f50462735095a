//! The findings for clusters with one or several faults.

use jam_proto::wire::v1::{
    ClusterStatusReply, DiskReport, MachineStatus, NodeStatus, ShowFailoverReply,
};

use super::*;

/// Three healthy nodes. Node 1 leads and was asked.
fn healthy() -> Survey {
    let node = |id| NodeStatus { id, place: id, alive: true, ..NodeStatus::default() };
    let report = |id| NodeReport {
        id,
        hears_leader: true,
        has_caught_up: true,
        clock_error_ns: Some(0),
        disk: Some(DiskReport {
            free_bytes: DISK_LOW_BYTES,
            last_backup_unix: Some(0),
            ..DiskReport::default()
        }),
        ..NodeReport::default()
    };

    let nodes = (1..=3).map(node).collect();
    let status = ClusterStatusReply { leader: 1, answered_by: 1, nodes, ..Default::default() };
    Survey { status, reports: (1..=3).map(report).collect(), ..Survey::default() }
}

fn found(change: impl FnOnce(&mut Survey)) -> Vec<(Kind, Option<u64>)> {
    let mut survey = healthy();
    change(&mut survey);
    diagnose(&survey).into_iter().map(|finding| (finding.kind, finding.node)).collect()
}

fn stop(survey: &mut Survey, id: u64) {
    survey.reports.retain(|report| report.id != id);
    survey.status.nodes[id as usize - 1].alive = false;
}

#[test]
fn a_split_is_only_a_warning() {
    let split = found(|survey| survey.status.split_warning = "Split.".to_owned());
    assert_eq!(split, [(Kind::Split, None)]);
    assert!(!Kind::Split.is_error());
}

#[test]
fn a_source_that_is_not_fully_watched_is_a_warning_with_its_remedy() {
    let watched = SourceStatus { name: "Music".to_owned(), node: 2, ..SourceStatus::default() };
    let watch_problem = "changes wait; raise the limit".to_owned();
    let sources = vec![watched.clone(), SourceStatus { watch_problem, ..watched }];

    let findings = diagnose(&Survey { sources, ..healthy() });
    let [finding] = &findings[..] else { panic!("{findings:?}") };
    assert!(!finding.kind.is_error());
    assert_eq!(finding.what, "Node 2 does not fully watch Music: changes wait.");
    assert_eq!(finding.advice, "To have them sooner, raise the limit.");
}

#[test]
fn the_clock_of_a_distant_node_is_held_to_its_own_limit() {
    let with_limit = |limit| {
        found(|survey| {
            survey.reports[1].clock_error_ns = Some(60_000_000);
            survey.reports[1].clock_error_max_ns = limit;
        })
    };
    assert_eq!(with_limit(Some(490_000_000)), []);
    assert_eq!(with_limit(None), [(Kind::ClockOff, Some(2))]);
}

#[test]
fn each_fault_of_a_node_gives_exactly_one_finding() {
    assert_eq!(found(|_| ()), []);

    let later = |survey: &mut Survey| {
        for report in &mut survey.reports {
            report.now_unix = 1 << 20;
        }
    };
    assert_eq!(found(later), [(Kind::BackupOld, None)]);

    type Fault = fn(&mut NodeReport);
    let faults: [(Kind, Fault); 11] = [
        (Kind::DiskStalled, |node| node.stall = Some("no space".to_owned())),
        (Kind::NodeCutOff, |node| node.hears_leader = false),
        (Kind::NodeBehind, |node| node.has_caught_up = false),
        (Kind::DiskSilent, |node| node.disk = None),
        (Kind::DiskLow, |node| node.disk = Some(DiskReport::default())),
        (Kind::DiskFull, |node| node.disk.get_or_insert_default().is_full = true),
        (Kind::SongsMissing, |node| node.songs_missing = 1),
        (Kind::CertificateExpired, |node| node.certificate_expires_secs = Some(-5)),
        (Kind::CertificateExpires, |node| node.certificate_expires_secs = Some(5)),
        (Kind::ClockOff, |node| node.clock_error_ns = None),
        (Kind::WallClockOff, |node| node.now_unix = 61),
    ];
    for (kind, fault) in faults {
        assert_eq!(found(|survey| fault(&mut survey.reports[1])), [(kind, Some(2))]);
    }
}

#[test]
fn an_automatic_backup_on_another_disk_is_reported_only_while_it_is_overdue() {
    let with_backup = |kind: BackupKind, is_overdue| {
        found(|survey| {
            for report in &mut survey.reports {
                report.now_unix = 1 << 20;
            }
            let kind = i32::from(kind);
            let backup = AutomaticBackup { kind, last_unix: Some(0), problem: None, is_overdue };
            survey.reports[1].backups.push(backup);
        })
    };

    for kind in [BackupKind::SecondFolder, BackupKind::Scheduled] {
        assert_eq!(with_backup(kind, false), []);
        assert_eq!(with_backup(kind, true), [(Kind::BackupOld, Some(2))]);
    }
    assert_eq!(with_backup(BackupKind::Daily, false), [(Kind::BackupOld, None)]);
}

#[test]
fn a_lost_quorum_comes_first_and_hides_that_nodes_hear_no_leader() {
    let found = found(|survey| {
        survey.status.leader = 0;
        survey.reports[0].hears_leader = false;
        survey.reports[0].songs_missing = 2;
        stop(survey, 2);
        stop(survey, 3);
        survey.refusing = vec![3];
    });

    let in_order = [
        (Kind::NoQuorum, None),
        (Kind::NodeRefuses, Some(3)),
        (Kind::NodeDown, Some(2)),
        (Kind::SongsMissing, Some(1)),
    ];
    assert_eq!(found, in_order);
}

#[test]
fn a_replaced_node_is_reported_by_its_node_id() {
    let found = found(|survey| {
        stop(survey, 3);
        survey.status.nodes[2].id = 100;
    });
    assert_eq!(found, [(Kind::NodeDown, Some(3))]);
}

#[test]
fn two_voters_get_a_warning() {
    let found = found(|survey| {
        survey.status.nodes.truncate(2);
        survey.reports.truncate(2);
    });
    assert_eq!(found, [(Kind::TwoVoters, None)]);
}

#[test]
fn an_outdated_edge_is_found() {
    let with_edge = |is_outdated| {
        found(|survey| {
            let id = 100_000_104;
            survey.status.nodes.push(NodeStatus { id, place: 4, ..survey.status.nodes[2].clone() });
            survey.reports.push(NodeReport { id, is_outdated, ..survey.reports[2].clone() });
        })
    };
    assert_eq!(with_edge(false), []);
    assert_eq!(with_edge(true), [(Kind::EdgeOutdated, Some(4))]);
    assert_eq!(serde_json::json!(Kind::EdgeOutdated), "edge_outdated");
}

#[test]
fn the_nodes_that_are_still_to_be_upgraded_are_named() {
    let mut survey = healthy();
    for (report, version) in survey.reports.iter_mut().zip(["0.2.10", "0.2.9", "0.2.9"]) {
        report.version = version.to_owned();
    }
    let machines = vec![MachineStatus { node: 2, name: "bob".to_owned(), ..Default::default() }];
    survey.failover = Some(ShowFailoverReply { machines, ..Default::default() });

    assert_eq!(diagnose(&survey)[0].what, "An older Jam still runs on node 2 (bob), node 3.");
    survey.reports.truncate(1);
    assert!(diagnose(&survey)[0].what.starts_with("No report came from node 2 (bob), node 3"));
}

#[test]
fn a_lost_disk_is_replaced_only_with_fixed_peers() {
    let mut survey = healthy();
    stop(&mut survey, 2);
    assert!(diagnose(&survey)[0].advice.contains("`jam cluster replace 2`"));
    survey.managed = vec![1, 2, 3];
    assert!(diagnose(&survey)[0].advice.contains("`jam cluster remove 2`"));
}
