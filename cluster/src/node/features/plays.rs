//! Wires the service for plays, and starts the leader's job that folds old ones.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::changes::Changes;
use jam_features::plays::PlaysService;
use jam_features::plays::retention::FoldOldPlays;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_songs::blobs::Blobs;

use crate::node::Parts;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    pub(super) fn open_plays(
        &self,
        changes: &Changes,
        blobs: &Arc<Blobs>,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) -> Arc<PlaysService> {
        tasks.spawn(self.leader(&changes.group).repeat(FoldOldPlays::new(changes.clone())));
        let service = Arc::new(PlaysService::new(changes.clone(), blobs.clone()));
        routes.add_plays(&service, REQUEST_BYTES_MAX);
        service
    }
}
