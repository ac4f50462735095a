//! Wires the services for speakers and plays, and starts their tasks.

use std::sync::Arc;

use jam_features::library::changes::Changes;
use jam_features::listening::heartbeats::{DropDeadSpeakers, Liveness};
use jam_features::listening::offline::OfflineService;
use jam_features::listening::plays::PlaysService;
use jam_features::listening::retention::FoldOldPlays;
use jam_features::listening::speakers::SpeakersService;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::peer::v1::heartbeats_server::HeartbeatsServer;
use jam_proto::wire::v1::offline_server::{Offline, OfflineServer};
use jam_proto::wire::v1::plays_server::{Plays, PlaysServer};
use jam_proto::wire::v1::speakers_server::{Speakers, SpeakersServer};
use jam_songs::blobs::Blobs;
use jam_web::json::JsonRoutes;
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use super::Parts;

impl Parts {
    /// Returns the service for plays, and the routes for the page.
    pub(super) fn open_listening(
        &self,
        changes: &Changes,
        blobs: &Arc<Blobs>,
        grpc: &mut RoutesBuilder,
        tasks: &mut JoinSet<()>,
    ) -> (Arc<PlaysService>, [axum::Router; 3]) {
        let (liveness, leader) = (Arc::<Liveness>::default(), self.leader(&changes.group));
        tasks.spawn(liveness.clone().relay_to_leader(changes.forwarder.clone()));
        tasks.spawn(leader.clone().repeat(DropDeadSpeakers::new(liveness.clone())));
        tasks.spawn(leader.repeat(FoldOldPlays::new(changes.clone())));
        let plays = Arc::new(PlaysService::new(changes.clone(), blobs.clone()));
        let speakers = Arc::new(SpeakersService {
            changes: changes.clone(),
            liveness: liveness.clone(),
            revision: self.applied.speakers(),
            stopping: self.stopping.clone(),
        });
        let limit = REQUEST_BYTES_MAX;
        grpc.add_service(HeartbeatsServer::from_arc(liveness))
            .add_service(
                SpeakersServer::from_arc(speakers.clone()).max_decoding_message_size(limit),
            )
            .add_service(PlaysServer::from_arc(plays.clone()).max_decoding_message_size(limit));
        let speakers = JsonRoutes::new("Speakers", &speakers)
            .with("PersonalRoom", |it, asked| it.personal_room(asked))
            .with("List", |it, asked| it.list(asked))
            .with("Watch", |it, asked| it.watch(asked))
            .with("Attach", |it, asked| it.attach(asked))
            .with("Detach", |it, asked| it.detach(asked))
            .with("Send", |it, asked| it.send(asked))
            .with("Take", |it, asked| it.take(asked))
            .with("Adjust", |it, asked| it.adjust(asked))
            .with("SetCap", |it, asked| it.set_cap(asked));
        let json = JsonRoutes::new("Plays", &plays)
            .with("Record", |it, asked| it.record(asked))
            .with("Recent", |it, asked| it.recent(asked))
            .with("Stats", |it, asked| it.stats(asked))
            .with("Privacy", |it, asked| it.privacy(asked))
            .with("ListeningNow", |it, asked| it.listening_now(asked))
            .with("Report", |it, asked| it.report(asked))
            .with("Export", |it, asked| it.export(asked));
        (plays, [speakers.router, json.router, open_offline(changes, grpc)])
    }
}

fn open_offline(changes: &Changes, grpc: &mut RoutesBuilder) -> axum::Router {
    let offline = Arc::new(OfflineService { changes: changes.clone() });
    let json = JsonRoutes::new("Offline", &offline)
        .with("List", |it, asked| it.list(asked))
        .with("Record", |it, asked| it.record(asked))
        .with("Lease", |it, asked| it.lease(asked));
    grpc.add_service(OfflineServer::from_arc(offline).max_decoding_message_size(REQUEST_BYTES_MAX));
    json.router
}
