//! Wires the service for schedules, and starts the leader's job that runs them.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::library::queueing::Queueing;
use jam_features::live::addresses::Addresses;
use jam_features::live::relay::Relay;
use jam_features::radio::Recommender;
use jam_features::schedules::ScheduleService;
use jam_features::schedules::music::ScheduledMusic;
use jam_features::schedules::run::RunSchedules;
use jam_proto::limits::REQUEST_BYTES_MAX;

use crate::node::Parts;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    pub(super) fn open_schedules(
        &self,
        queueing: &Queueing,
        recommender: &Recommender,
        addresses: Addresses,
        relay: Arc<Relay>,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) {
        let music = ScheduledMusic {
            queueing: queueing.clone(),
            recommender: recommender.clone(),
            fetcher: self.fetcher.clone(),
            addresses,
        };
        let running = RunSchedules::new(music.clone(), self.presence.clone(), relay);
        tasks.spawn(self.leader(&queueing.changes.group).repeat(running));

        let service = Arc::new(ScheduleService { queueing: queueing.clone(), music });
        routes.add_schedule(&service, REQUEST_BYTES_MAX);
    }
}
