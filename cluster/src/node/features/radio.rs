//! Wires recommendations, and starts the leader's jobs for them.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::changes::Changes;
use jam_features::radio::Recommender;
use jam_features::radio::autoplay::PickSongs;
use jam_features::radio::features::AnalyzeSongs;
use jam_proto::limits::REQUEST_BYTES_MAX;

use crate::node::Parts;
use crate::node::joined::Joined;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    pub(super) fn open_radio(
        &self,
        joined: &Joined,
        changes: &Changes,
        recommender: &Recommender,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) {
        let picking = PickSongs::new(recommender.clone(), self.presence.clone());
        tasks.spawn(self.leader(joined.group).repeat(picking));
        let analyzing = AnalyzeSongs::new(changes.clone(), joined.blobs.clone());
        tasks.spawn(self.leader(joined.group).repeat(analyzing));

        routes.add_radio(&Arc::new(recommender.clone()), REQUEST_BYTES_MAX);
    }
}
