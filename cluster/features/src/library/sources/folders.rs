//! This node's folders: those of its command line, and those that are added while it runs.

use std::sync::{Arc, OnceLock};

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use jam_proto::library::SOURCES_MAX;

use super::Sources;
use super::folder::Folder;

/// A list that only grows, so that tasks can borrow a folder while another one is added.
pub(super) struct Folders(Box<[OnceLock<Folder>]>);

impl Folders {
    /// Leaves space for as many added folders as a cluster may have sources.
    pub fn new(given: impl Iterator<Item = Folder>) -> Self {
        let free = std::iter::repeat_with(OnceLock::new).take(SOURCES_MAX);
        Self(given.map(OnceLock::from).chain(free).collect())
    }

    pub fn iter(&self) -> impl Iterator<Item = &Folder> {
        self.0.iter().map_while(OnceLock::get)
    }

    pub fn is_empty(&self) -> bool {
        self.iter().next().is_none()
    }

    /// Returns `None` if the list is full. Only one task may call this.
    fn push(&self, folder: Folder) -> Option<&Folder> {
        let free = self.0.iter().find(|slot| slot.get().is_none())?;
        Some(free.get_or_init(|| folder))
    }
}

impl Sources {
    /// Runs each folder that is added, for as long as it is polled.
    pub(super) async fn run_added_folders(self: &Arc<Self>) {
        let mut added = self.added.subscribe();
        let mut running = FuturesUnordered::new();
        let mut started = 0;

        loop {
            let new = added.borrow_and_update()[started..].to_vec();
            started += new.len();
            for settings in new {
                let folder = Folder::new(&self.changes.world, &settings, &self.data);
                let folder = self.folders.push(folder).expect("at most SOURCES_MAX are added");
                running.push(self.run_folder(folder));
            }

            tokio::select! {
                biased;
                // It can't fail: `self` has a sender.
                _ = added.changed() => {}
                Some(()) = running.next() => {}
            }
        }
    }
}
