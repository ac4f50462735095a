//! Wires the service for podcasts and audiobooks, and starts its task.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::changes::Changes;
use jam_features::podcasts::{PodcastsService, ResumeEntries};
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_songs::blobs::Blobs;

use crate::node::Parts;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    pub(super) fn open_podcasts(
        &self,
        changes: &Changes,
        blobs: &Arc<Blobs>,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) {
        tasks.spawn(self.leader(&changes.group).repeat(ResumeEntries(changes.clone())));
        let service = Arc::new(PodcastsService { changes: changes.clone(), blobs: blobs.clone() });
        routes.add_podcasts(&service, REQUEST_BYTES_MAX);
    }
}
