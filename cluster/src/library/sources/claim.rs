//! Decides which source a folder is, and whether this node reads it.
//!
//! Nodes that mount one folder under one name share a source: one reads it, and another takes over when it goes offline. A name alone
//! does not prove that, since every laptop has a folder called `Music`. So the contents are compared, and a folder with other songs
//! becomes the source `NAME@NODE`.

use std::collections::BTreeSet;
use std::io;

use jam_proto::library::{Library, Source, SourceId};
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{ItemFile, SetSource};
use jam_proto::wire::peer::v1::ScanReportRequest;

use super::folder::Folder;
use super::root::{Lane, Root};
use super::walk::Walk;
use super::{Sources, headers, stamp};
use crate::error::api_error::ApiError;
use crate::library::changes::operation;

/// How many of a source's files are looked for in a folder.
const SAMPLE: usize = 32;
/// A mirror may lag a little.
const SAME_PERCENT: usize = 90;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// The log names this node, whether the source is online or not.
    Reader(SourceId),
    Standby,
    /// Another node must finish its scan before the folders can be compared.
    Undecided,
}

/// What this process has found out about one folder.
#[derive(Default)]
pub(super) struct Claim {
    same: Option<SourceId>,
    /// Sources with some of its files, which are compared again when their scan has ended.
    similar: BTreeSet<SourceId>,
    different: BTreeSet<SourceId>,
}

impl Claim {
    /// Proposes only what has changed.
    pub async fn update(
        &mut self,
        sources: &Sources,
        folder: &Folder,
        is_readable: bool,
    ) -> Result<Role, ApiError> {
        let (changes, node) = (&sources.changes, sources.changes.group.place());
        let known = changes.group.read(|state| state.library().source(self.same?).cloned());
        if let Some((id, source)) = self.same.zip(known) {
            if source.node == node && source.is_online == is_readable {
                return Ok(Role::Reader(id));
            }
            if source.node != node && (source.is_online || !is_readable) {
                return Ok(Role::Standby);
            }
        }
        let library = changes.current().await?.library().clone();
        let namesakes: Vec<_> =
            library.sources().filter(|(_, it)| folder.is_named(&it.name)).collect();
        let own = namesakes.iter().find(|(_, source)| source.node == node).map(|(id, _)| *id);
        let same = self.same.filter(|id| library.source(*id).is_some());
        self.same = own.or(same);
        for &(id, source) in &namesakes {
            if self.same.is_some() || self.different.contains(&id) {
                continue;
            }
            if !is_readable {
                return Ok(Role::Standby);
            }
            match self.compare(sources, folder, &library, (id, source)).await? {
                Some(true) => self.same = Some(id),
                Some(false) => drop(self.different.insert(id)),
                None => return Ok(Role::Undecided),
            }
        }
        let (name, reader) = match self.same.and_then(|id| Some((id, library.source(id)?))) {
            Some((id, it)) if it.node == node && it.is_online == is_readable => {
                return Ok(Role::Reader(id));
            }
            Some((_, it)) if it.node != node && (it.is_online || !is_readable) => {
                return Ok(Role::Standby);
            }
            Some((_, source)) => (source.name.clone(), source.node),
            None => (free_name(&library, &folder.settings.name, node), 0),
        };
        if reader == 0 && !is_readable {
            // Nothing is known of its contents, so it takes no name from a folder that has some.
            return Ok(Role::Standby);
        }
        let answer = changes.propose(set_source(&name, reader, node, is_readable)).await?;
        Ok(Role::Reader(*self.same.insert(SourceId(answer.value as u32))))
    }

    /// Whether the folder has the songs of another node's source, and hardly any others. `None`: it is too early to tell.
    async fn compare(
        &mut self,
        sources: &Sources,
        folder: &Folder,
        library: &Library,
        (id, source): (SourceId, &Source),
    ) -> Result<Option<bool>, ApiError> {
        let mut report = None;
        if source.is_online {
            let reports = sources.reports_of(source.node, ScanReportRequest::default()).await?;
            report = reports.into_iter().find(|report| report.name == source.name);
        }
        let batches = sources.changes.current().await?.library().source(id).map(|it| it.batches);
        let is_scanning =
            batches != Some(source.batches) || report.as_ref().is_some_and(|it| it.scanning);
        if is_scanning && self.similar.contains(&id) {
            return Ok(None);
        }
        let (root, library) = (folder.root.clone(), library.clone());
        let Some(percent) =
            root.clone().run(Lane::Scan, move |root| percent_present(root, &library, id)).await?
        else {
            return Ok((!is_scanning).then_some(false));
        };
        if is_scanning && percent > 0 {
            self.similar.insert(id);
            return Ok(None);
        }
        let Some(report) = report.filter(|_| percent >= SAME_PERCENT) else {
            return Ok(Some(percent >= SAME_PERCENT));
        };
        let files = root.run(Lane::Scan, count_files).await?;
        Ok(files.ok().map(|files| files * SAME_PERCENT <= report.files_seen as usize * 100))
    }
}

/// Applied only while `reader` reads the source; 0: while there is none of this name.
pub(super) fn set_source(name: &str, reader: u64, node: u64, online: bool) -> Op {
    let set = SetSource { name: name.to_owned(), node, online, if_node: Some(reader) };
    operation(None, Kind::SetSource(set))
}

fn free_name(library: &Library, name: &str, node: u64) -> String {
    let mut free = name.to_owned();
    while library.source_named(&free).is_some() {
        free = format!("{free}@{node}");
    }
    free
}

/// How much of a sample of the source's files the folder has. `None`: the source has none.
fn percent_present(root: &Root, library: &Library, source: SourceId) -> Option<usize> {
    let items: Vec<_> =
        library.items().filter(|it| it.source == Some(source) && !it.is_missing).collect();
    let sample = items.iter().step_by(items.len().div_ceil(SAMPLE).max(1));
    let is_present = |file: &ItemFile| match (stamp::path(&file.path), file.cue_start, file.cue_end)
    {
        (path, 0, 0) => {
            headers::header(root, path).is_ok_and(|it| it.fingerprint == file.fingerprint)
        }
        (path, ..) => root.open(path).is_ok_and(|(_, stat)| stat.len == file.bytes),
    };
    let present = sample.clone().filter_map(|item| item.details().file).filter(is_present).count();
    (present * 100).checked_div(sample.len())
}

fn count_files(root: &Root) -> io::Result<usize> {
    let mut walk = Walk::new(root)?;
    while !walk.is_done() {
        walk.advance(root, 1)?;
        walk.changed.clear();
    }
    Ok(walk.files as usize)
}
