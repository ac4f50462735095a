//! Wires saved stations, and starts the fetching of those that rooms hear.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::changes::Changes;
use jam_features::live::relay::Relay;
use jam_features::stations::StationService;
use jam_features::stations::streams::FetchStations;
use jam_proto::limits::REQUEST_BYTES_MAX;

use crate::node::Parts;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    pub(super) fn open_stations(
        &self,
        changes: &Changes,
        relay: Arc<Relay>,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) -> Arc<StationService> {
        let fetching = FetchStations::new(changes.clone(), self.fetcher.clone(), relay);
        tasks.spawn(self.leader(&changes.group).repeat(fetching));

        let service =
            Arc::new(StationService { changes: changes.clone(), fetcher: self.fetcher.clone() });
        routes.add_stations(&service, REQUEST_BYTES_MAX);
        service
    }
}
