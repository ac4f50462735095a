//! Describes the backups that nodes report as overdue, and says what to do about them.

use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::print::text;
use jam_proto::node_id;
use jam_proto::wire::v1::{AutomaticBackup, BackupKind, InspectRequest, NodeReport};
use serde_json::{Value, json};

use super::status::roughly;

/// An automatic backup that is overdue.
pub(crate) struct Overdue {
    /// The `--id` of the node that has to make it.
    pub node: u64,
    pub kind: BackupKind,
    last_unix: Option<i64>,
    /// Sentences whose subject, the node, is left out.
    pub what: String,
    pub advice: &'static str,
}

/// The words for one kind of backup.
struct Wording {
    /// The name in JSON.
    key: &'static str,
    name: &'static str,
    advice: &'static str,
}

impl Overdue {
    pub(crate) fn in_report(report: &NodeReport) -> Vec<Self> {
        let overdue = report.backups.iter().filter(|backup| backup.is_overdue);
        overdue.map(|backup| Self::new(report, backup)).collect()
    }

    /// Those of the connected node's own machine, and the cluster's scheduled one.
    pub(crate) async fn fetch(cluster: &mut ClusterConnection) -> Result<Vec<Self>, Failure> {
        let asked = cluster.ask("the state of the backups", async |client, _| {
            client.cluster().inspect(InspectRequest {}).await
        });
        let reports = asked.await?.reports;

        let own = node_id::of(cluster.status().answered_by);
        let all = reports.iter().flat_map(Self::in_report);
        Ok(all
            .filter(|backup| backup.node == own || backup.kind == BackupKind::Scheduled)
            .collect())
    }

    fn new(report: &NodeReport, backup: &AutomaticBackup) -> Self {
        let kind = backup.kind();
        let Wording { name, advice, .. } = wording(kind);
        let age_secs = backup.last_unix.map(|unix| report.now_unix.abs_diff(unix));
        let last = match age_secs {
            Some(secs) => format!("last succeeded {} ago", roughly(secs)),
            None => "is not known to have succeeded".to_owned(),
        };

        let mut what = format!("has an overdue backup: {name} {last}.");
        if let Some(problem) = &backup.problem {
            what += &format!(" The last attempt failed: {}.", text::clean(problem));
        }
        Self { node: node_id::of(report.id), kind, last_unix: backup.last_unix, what, advice }
    }

    /// The whole warning, with its advice.
    pub(crate) fn message(&self) -> String {
        format!("Node {} {} {}", self.node, self.what, self.advice)
    }

    pub(crate) fn json(&self) -> Value {
        json!({
            "node": self.node,
            "backup": wording(self.kind).key,
            "last_unix": self.last_unix,
            "message": self.message(),
        })
    }
}

fn wording(kind: BackupKind) -> Wording {
    match kind {
        BackupKind::Daily => Wording {
            key: "daily",
            name: "the daily backup",
            advice: "Check that the folder `backups` in its data folder has space and can be written, and restart `jam host` there.",
        },
        BackupKind::SecondFolder => Wording {
            key: "second_folder",
            name: "the copy to the second folder",
            advice: "Connect that disk and check its space, or restart `jam host` there with another --backup-folder, or with `none`.",
        },
        BackupKind::Scheduled => Wording {
            key: "scheduled",
            name: "the scheduled backup",
            advice: "Check that it can reach and write to its --backup-store. Until then, run `jam cluster backup DIR/ --songs`.",
        },
        BackupKind::Unknown => Wording {
            key: "unknown",
            name: "an automatic backup",
            advice: "Read that node's log. Until then, run `jam cluster backup DIR/ --songs`.",
        },
    }
}
