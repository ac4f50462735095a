//! Decides which source a folder is, and whether this node reads it.
//!
//! Nodes that mount one folder under one name share a source: one reads it, and another takes over
//! when it goes offline. A default name does not prove that, since every laptop has a folder called
//! `Music`. Then the contents are compared, and a folder with other songs becomes the source
//! `NAME@2`. That is permanent, so a catalog that merely lags behind a shared folder must not lead
//! to it.

use std::collections::{BTreeMap, BTreeSet};

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_proto::library::{Library, Source, SourceId};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{ClaimSource, SetSource, folder_change};
use jam_proto::wire::peer::v1::ScanReportRequest;

use super::Sources;
use super::batch::folder_change;
use super::folder::Folder;
use super::overlap::{Overlap, measure, predecessor};
use super::root::Lane;
use crate::changes::{NO_CALLER, operation};

/// How the log says that no node reads a source, or that no source has a name.
const NO_NODE: u64 = 0;
/// The overlap from which two folders count as the same. A mirror may lag a little.
const SAME_PERCENT: usize = 90;
/// The overlap from which a folder counts as one of this node's dropped sources at a new path.
const MOVED_PERCENT: usize = 51;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// The log names this node, whether the source is online or not.
    Reader(SourceId),
    Standby,
    /// Another node must finish its scan before the folders can be compared.
    Undecided,
}

/// The result of comparing a folder with a source of the same name.
enum Verdict {
    Same,
    /// The source is offline and has no files, so any folder may take it.
    Vacant,
    Different,
    Wait(Role),
}

/// What this process has found out about one folder.
#[derive(Default)]
pub(super) struct Claim {
    /// The source of another node that has the same songs.
    same: Option<SourceId>,
    /// Comparisons that count only if they come out the same after the source's next scan.
    mismatches: BTreeMap<SourceId, Overlap>,
    different: BTreeSet<SourceId>,
}

impl Claim {
    /// Decides this node's role for a folder, and claims its source if needed. Proposes only
    /// changes.
    pub async fn update(
        &mut self,
        sources: &Sources,
        folder: &Folder,
        is_readable: bool,
    ) -> Result<Role, ApiError> {
        let changes = &sources.changes;
        let node = changes.group.node_id();
        let settled_role = |id: SourceId, source: &Source| {
            let is_claimed =
                source.node != node || source.location == folder.location && !source.is_dropped;
            if is_claimed { settled(id, source, node, is_readable) } else { None }
        };

        let role = changes.group.read(|state| {
            let (id, source) = self.known(state.library(), folder, node)?;
            settled_role(id, source)
        });
        if let Some(role) = role {
            return Ok(role);
        }

        changes.current().await?;
        sources.drop_unconfigured().await?;
        let state = changes.group.read(Shard::clone);
        let library = state.library().clone();
        let mut found = self.known(&library, folder, node);
        if found.is_none() && !is_readable {
            // Nothing is known of its contents, so it takes no name from a folder that has some.
            return Ok(Role::Standby);
        }

        let namesakes: Vec<_> =
            library.sources().filter(|(_, source)| folder.is_named(&source.name)).collect();
        for (id, source) in namesakes {
            if found.is_some() || self.different.contains(&id) {
                continue;
            }
            match self.compare(sources, folder, &library, id, source).await? {
                Verdict::Same => {
                    self.same = Some(id);
                    found = Some((id, source));
                }
                Verdict::Vacant => found = Some((id, source)),
                Verdict::Different => self.different.extend([id]),
                Verdict::Wait(role) => return Ok(role),
            }
        }
        if let Some(role) = found.and_then(|(id, source)| settled_role(id, source)) {
            return Ok(role);
        }

        let (name, reader) = match found {
            Some((_, source)) => (source.name.clone(), source.node),
            None => (free_name(&library, &folder.settings.name), NO_NODE),
        };
        let predecessor = match found {
            Some(_) => 0,
            None => find_predecessor(sources, folder, &state).await?.map_or(0, |id| id.0),
        };
        let set = Some(SetSource { name, node, online: is_readable, if_node: Some(reader) });
        let source = ClaimSource { set, location: folder.location, predecessor };
        let claim = folder_change(NO_CALLER, folder_change::Kind::Claim(source));

        let answer = changes.propose(claim).await?;
        Ok(Role::Reader(answer.decode()))
    }

    /// The source that the folder is known to be without a comparison.
    fn known<'a>(
        &self,
        library: &'a Library,
        folder: &Folder,
        node: u64,
    ) -> Option<(SourceId, &'a Source)> {
        let own = library.sources().find(|(_, source)| source.node == node && folder.reads(source));
        let named = if folder.settings.has_chosen_name {
            library.source_named(&folder.settings.name)
        } else {
            None
        };
        own.or(named)
            .or_else(|| self.same.zip(library.source(self.same?)))
            .filter(|(_, source)| !source.is_forgotten)
    }

    /// Decides whether a folder holds the songs of an existing source. A partial overlap means a
    /// different folder only when it is measured twice alike. In between, an online source is asked
    /// to scan, in case its catalog lags.
    async fn compare(
        &mut self,
        sources: &Sources,
        folder: &Folder,
        library: &Library,
        id: SourceId,
        source: &Source,
    ) -> Result<Verdict, ApiError> {
        if folder.server.is_some() {
            // Only servers on loopback get here, and each machine has its own.
            return Ok(Verdict::Different);
        }

        let mut is_scanning = false;
        if source.is_online {
            let reports = sources.reports_of(source.node, ScanReportRequest::default()).await?;
            is_scanning =
                !reports.iter().any(|report| report.name == source.name && !report.scanning);
        }
        let current = sources.changes.current().await?;
        is_scanning |= current.library().source(id) != Some(source);
        drop(current);
        if is_scanning && (source.batches == 0 || self.mismatches.contains_key(&id)) {
            return Ok(Verdict::Wait(Role::Undecided));
        }

        let library = library.clone();
        let overlap = folder.root.clone().run(Lane::Scan, move |root| measure(root, &library, id));
        let Ok(Some(overlap)) = overlap.await? else { return Ok(Verdict::Wait(Role::Standby)) };

        // An offline source can't know of the songs that were added since.
        let has_no_more = !source.is_online || overlap.folder_percent >= SAME_PERCENT;
        match overlap.source_percent {
            None if !source.is_online => return Ok(Verdict::Vacant),
            Some(SAME_PERCENT..) if has_no_more => return Ok(Verdict::Same),
            // This node's own folder, at a new path.
            Some(MOVED_PERCENT..)
                if source.is_dropped
                    && source.node == sources.changes.group.node_id()
                    && overlap.folder_percent >= MOVED_PERCENT =>
            {
                return Ok(Verdict::Same);
            }
            Some(0) if overlap.folder_percent == 0 => return Ok(Verdict::Different),
            _ if self.mismatches.get(&id) == Some(&overlap) => return Ok(Verdict::Different),
            _ => {}
        }

        if source.is_online {
            let scan = ScanReportRequest { scan: vec![source.name.clone()], ..Default::default() };
            sources.reports_of(source.node, scan).await?;
        }
        self.mismatches.insert(id, overlap);
        Ok(Verdict::Wait(Role::Undecided))
    }
}

/// The absent source that a new folder was, if any.
async fn find_predecessor(
    sources: &Sources,
    folder: &Folder,
    state: &Shard,
) -> Result<Option<SourceId>, ApiError> {
    let library = state.library().clone();
    let absent = sources.absent_sources(state);
    if absent.is_empty() || folder.server.is_some() {
        return Ok(None);
    }

    let found =
        folder.root.clone().run(Lane::Scan, move |root| predecessor(root, &library, &absent));
    found.await?.map_err(|error| {
        refuse!(Unavailable::folder_unreadable, "the folder can't be read: {error}")
    })
}

/// This node's role, unless the source must be changed.
fn settled(id: SourceId, source: &Source, node: u64, is_readable: bool) -> Option<Role> {
    match source.node == node {
        true => (source.is_online == is_readable).then_some(Role::Reader(id)),
        false => (source.is_online || !is_readable).then_some(Role::Standby),
    }
}

/// The node that reads a source. It has none if its machine has not joined since a restore.
pub(super) fn reading_node(source: &Source) -> Option<u64> {
    (source.node != NO_NODE).then_some(source.node)
}

/// Takes a source offline, unless another node has claimed it meanwhile.
pub(super) fn set_offline(source: &Source) -> Op {
    offline_at(source, source.node)
}

/// Like [`set_offline`], and leaves the source without a node.
pub(super) fn release(source: &Source) -> Op {
    offline_at(source, NO_NODE)
}

fn offline_at(source: &Source, node: u64) -> Op {
    let name = source.name.clone();
    let set = SetSource { name, node, online: false, if_node: Some(source.node) };
    operation(NO_CALLER, Kind::SetSource(set))
}

/// The first unused name among `NAME`, `NAME@2` and so on. Two nodes that need one at once pick the
/// same, so one of them is refused and compares its folder with the other's.
fn free_name(library: &Library, name: &str) -> String {
    let mut free = name.to_owned();
    let mut number = 1;
    while library.source_named(&free).is_some_and(|(_, source)| !source.is_forgotten) {
        number += 1;
        free = format!("{name}@{number}");
    }
    free
}
