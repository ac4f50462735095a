//! Wires recommendations, and starts the leader's jobs for them.

use std::sync::Arc;

use jam_features::library::changes::Changes;
use jam_features::library::radio::Recommender;
use jam_features::library::radio::autoplay::PickSongs;
use jam_features::library::radio::features::AnalyzeSongs;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::v1::radio_server::{Radio, RadioServer};
use jam_web::json::JsonRoutes;
use tokio::task::JoinSet;

use super::Parts;
use super::joined::Joined;
use super::library::LibraryRoutes;

impl Parts {
    pub(super) fn open_radio(
        &self,
        joined: &Joined,
        changes: &Changes,
        recommender: &Recommender,
        routes: &mut LibraryRoutes,
        tasks: &mut JoinSet<()>,
    ) {
        let picking = PickSongs::new(recommender.clone(), self.presence.clone());
        tasks.spawn(self.leader(joined.group).repeat(picking));
        let analyzing = AnalyzeSongs::new(changes.clone(), joined.blobs.clone());
        tasks.spawn(self.leader(joined.group).repeat(analyzing));
        let service = Arc::new(recommender.clone());
        let json = JsonRoutes::new("Radio", &service)
            .with("Similar", |s, r| Radio::similar(s, r))
            .with("Start", |s, r| s.start(r))
            .with("Mixes", |s, r| s.mixes(r));
        routes.http.push(json.router);
        let grpc = RadioServer::from_arc(service).max_decoding_message_size(REQUEST_BYTES_MAX);
        routes.grpc.add_service(grpc);
    }
}
