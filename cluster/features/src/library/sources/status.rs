//! The status of the library: counts from the catalog, and the progress of scans from the nodes
//! that run them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use jam_engine::error::api_error::ApiError;
use jam_proto::level::FeatureLevel;
use jam_proto::library::{Source, SourceId, Viewer};
use jam_proto::shard::Shard;
use jam_proto::wire::peer::v1::ScanReportRequest;
use jam_proto::wire::v1::{LibraryStatus, MovedSongs, SourceStatus};

use super::Sources;
use super::peers::answer;

const TIMEOUT: Duration = Duration::from_secs(3);

/// By node id.
pub(crate) type Reports = BTreeMap<u64, Result<Vec<SourceStatus>, ApiError>>;

impl Sources {
    /// Asks every node, since one may have a folder that is not in the catalog yet.
    pub async fn reports(&self, request: ScanReportRequest) -> Reports {
        let mut nodes: BTreeSet<_> =
            self.changes.group.status().members.iter().map(|it| it.place).collect();
        // A node that has just started knows no members yet.
        nodes.insert(self.changes.group.place());
        let asked: Vec<_> =
            nodes.iter().map(|node| self.reports_of(*node, request.clone())).collect();
        nodes.into_iter().zip(join_all(asked).await).collect()
    }

    /// Whether a node with an online source reports a running scan.
    pub(crate) async fn has_running_scan(&self, state: &Shard) -> bool {
        let nodes: BTreeSet<u64> =
            state.library().sources().filter(|it| it.1.is_online).map(|it| it.1.node).collect();
        let asked: Vec<_> =
            nodes.iter().map(|node| self.reports_of(*node, ScanReportRequest::default())).collect();
        let reports = join_all(asked).await;
        reports.iter().flatten().flatten().any(|it| it.scanning)
    }

    pub(super) async fn reports_of(
        &self,
        node: u64,
        request: ScanReportRequest,
    ) -> Result<Vec<SourceStatus>, ApiError> {
        if node == self.changes.group.place() {
            return Ok(self.reports_here(&request));
        }
        let (mut client, request) = self.call(node, request)?;
        Ok(answer(node, TIMEOUT, client.report_scans(request)).await?.sources)
    }

    pub(super) fn reports_here(&self, request: &ScanReportRequest) -> Vec<SourceStatus> {
        let (library, node) =
            (self.changes.group.read(|it| it.library().clone()), self.changes.group.place());
        let reports = self.folders.iter().map(|folder| {
            if request.scan.iter().any(|name| name.is_empty() || folder.is_named(name)) {
                folder.request_scan();
            }
            let own = library.sources().find(|(_, it)| it.node == node && folder.reads(it));
            let name = own.map_or(&folder.settings.name, |(_, source)| &source.name).clone();
            SourceStatus { name, node, ..folder.report(request.skipped_files) }
        });
        reports.collect()
    }
}

/// Looks at every item. `state` must be newer than `reports`, so that a finished scan is counted
/// completely.
pub fn summarize(
    state: &Shard,
    viewer: &Viewer,
    operates: bool,
    reports: &Reports,
) -> LibraryStatus {
    let region = viewer.region().to_string();
    let viewer = if operates { viewer.unlimited() } else { viewer.clone() };
    let library = state.library();
    let seen = library.sources().filter(|(id, _)| viewer.sees_source(Some(*id)));
    let mut sources: BTreeMap<_, _> =
        seen.map(|(id, it)| (id, describe(state, it, operates, reports))).collect();
    let (mut uploads, mut copies) = (SourceStatus::default(), BTreeSet::new());
    for item in library.items().filter(|item| viewer.sees(item)) {
        let counts = item.source.and_then(|id| sources.get_mut(&id)).unwrap_or(&mut uploads);
        let copy = state.copy_of(item);
        counts.items += u32::from(!item.is_missing);
        counts.missing += u32::from(item.is_missing);
        counts.copied += u32::from(copy.is_some());
        copies.extend(copy.filter(|_| item.source.is_some()));
    }
    if operates && state.level() >= FeatureLevel::HOUSEHOLD {
        count_moved(state, &mut sources);
        count_uses(state, &mut sources);
    }
    // Folders that are about to become a source, or can't.
    let pending = reports.values().flatten().flatten().filter(|report| {
        let is_source = library
            .source_named(&report.name)
            .is_some_and(|(_, it)| it.node == report.node && !it.is_dropped);
        operates && !is_source && (report.scanning || !report.problem.is_empty())
    });
    let sources: Vec<_> = sources.into_values().chain(pending.cloned()).collect();
    let sum = |count: fn(&SourceStatus) -> u32| sources.iter().chain([&uploads]).map(count).sum();
    LibraryStatus {
        items: sum(|it| it.items),
        copied: sum(|it| it.copied),
        missing: sum(|it| it.missing),
        skipped: sum(|it| it.skipped),
        scanning: sources.iter().any(|it| it.scanning),
        uploads: uploads.items,
        copied_bytes: copies.iter().map(|track| state.stored_bytes(track)).sum(),
        copy_budget_bytes: library.copy_budget_bytes(),
        region,
        sources,
    }
}

/// Adds what songs have kept from their earlier sources.
fn count_moved(state: &Shard, sources: &mut BTreeMap<SourceId, SourceStatus>) {
    let library = state.library();
    for item in library.items().filter(|it| it.is_hidden || !it.restricted_by().is_empty()) {
        let Some(status) = item.source.and_then(|id| sources.get_mut(&id)) else { continue };
        status.set_aside +=
            u32::from(item.is_hidden && item.is_set_aside() && item.track.is_some());
        let earlier = item.restricted_by().iter().filter_map(|id| library.source(*id));
        for source in earlier.filter(|source| source.is_limited() && !item.is_hidden) {
            match status.moved.iter_mut().find(|moved| moved.source == source.name) {
                Some(moved) => moved.songs += 1,
                None => status.moved.push(MovedSongs { source: source.name.clone(), songs: 1 }),
            }
        }
    }
}

/// Adds the playlists and likes that name songs of the sources which can be forgotten.
fn count_uses(state: &Shard, sources: &mut BTreeMap<SourceId, SourceStatus>) {
    let offline = sources.iter_mut().filter(|(_, status)| !status.online);
    let mut uses: BTreeMap<_, _> =
        offline.map(|(id, status)| (*id, status.used_by.get_or_insert_default())).collect();
    if uses.is_empty() {
        return;
    }
    for list in state.playlists().iter() {
        let mut seen = BTreeSet::new();
        for id in list.entries.iter().filter_map(|it| state.library().item(it.item)?.source) {
            let Some(used) = uses.get_mut(&id) else { continue };
            if list.is_likes {
                used.likes += 1;
            } else {
                used.entries += 1;
                used.playlists += u32::from(seen.insert(id));
            }
        }
    }
}

fn describe(state: &Shard, source: &Source, operates: bool, reports: &Reports) -> SourceStatus {
    let node = source.node;
    let report = match reports.get(&node) {
        Some(Ok(all)) => all.iter().find(|it| it.name == source.name && !source.is_dropped).cloned().ok_or_else(|| {
            if source.is_restored && !source.is_dropped {
                return "no machine has named its folder or server since the restore or recovery, so only copied songs play".to_owned();
            }
            format!("node {node} runs without its --music flag or --subsonic URL; its songs keep their places in playlists, and return with the folder under any name")
        }),
        Some(Err(error)) => Err(error.to_string()),
        None if node == 0 => Err("its machine has not joined since the restore or recovery; `jam cluster invite` makes a token for it".to_owned()),
        None => Err(format!("node {node} is not a member of the cluster")),
    };
    let accounts = source.accounts.iter().flatten().filter(|_| operates);
    let accounts =
        accounts.filter_map(|id| Some(state.people().get(*id)?.author.name().to_owned()));
    SourceStatus {
        name: source.name.clone(),
        node,
        online: source.is_online,
        dropped: source.is_dropped,
        copy_all: source.copies_all,
        restricted: source.accounts.is_some(),
        accounts: accounts.collect(),
        ..report.unwrap_or_else(|problem| SourceStatus { problem, ..SourceStatus::default() })
    }
}
