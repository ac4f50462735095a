//! Wires the lookup of lyrics.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::changes::Changes;
use jam_features::library::sources::Sources;
use jam_features::lyrics_lookup::{LookUpLyrics, LyricsLookupService};
use jam_proto::limits::REQUEST_BYTES_MAX;

use crate::node::Parts;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    /// Serves the operator's calls, and starts the leader's job that looks up lyrics.
    pub(super) fn open_lyrics_lookup(
        &self,
        changes: &Changes,
        sources: &Arc<Sources>,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) {
        let job = LookUpLyrics::new(changes.clone(), sources.clone(), self.fetcher.clone());
        tasks.spawn(self.leader(&changes.group).repeat(job));

        let service =
            LyricsLookupService { changes: changes.clone(), fetcher: self.fetcher.clone() };
        routes.add_lyrics_lookup(&Arc::new(service), REQUEST_BYTES_MAX);
    }
}
