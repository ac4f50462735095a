//! Wires saved stations, and starts the leader's jobs that fetch them and encrypt their addresses.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::changes::Changes;
use jam_features::live::addresses::Addresses;
use jam_features::live::relay::Relay;
use jam_features::stations::StationService;
use jam_features::stations::sealing::SealStations;
use jam_features::stations::streams::FetchStations;
use jam_proto::limits::REQUEST_BYTES_MAX;

use crate::node::Parts;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    pub(super) fn open_stations(
        &self,
        changes: &Changes,
        addresses: &Addresses,
        relay: Arc<Relay>,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) -> Arc<StationService> {
        let fetcher = self.fetcher.clone();
        let fetching = FetchStations::new(changes.clone(), fetcher, addresses.clone(), relay);
        tasks.spawn(self.leader(&changes.group).repeat(fetching));

        let sealing = SealStations { changes: changes.clone(), addresses: addresses.clone() };
        tasks.spawn(self.leader(&changes.group).repeat(sealing));

        let service = Arc::new(StationService {
            changes: changes.clone(),
            fetcher: self.fetcher.clone(),
            addresses: addresses.clone(),
        });
        routes.add_stations(&service, REQUEST_BYTES_MAX);
        service
    }
}
