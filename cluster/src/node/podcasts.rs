//! Wires the service for podcasts and audiobooks, and starts its task.

use std::sync::Arc;

use jam_features::library::changes::Changes;
use jam_features::listening::podcasts::{PodcastsService, ResumeEntries};
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::v1::podcasts_server::{Podcasts, PodcastsServer};
use jam_songs::blobs::Blobs;
use jam_web::json::JsonRoutes;
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use super::Parts;

impl Parts {
    /// Returns the routes for the page.
    pub(super) fn open_podcasts(
        &self,
        changes: &Changes,
        blobs: &Arc<Blobs>,
        grpc: &mut RoutesBuilder,
        tasks: &mut JoinSet<()>,
    ) -> axum::Router {
        tasks.spawn(self.leader(&changes.group).repeat(ResumeEntries(changes.clone())));
        let service = Arc::new(PodcastsService { changes: changes.clone(), blobs: blobs.clone() });
        grpc.add_service(
            PodcastsServer::from_arc(service.clone()).max_decoding_message_size(REQUEST_BYTES_MAX),
        );
        JsonRoutes::new("Podcasts", &service)
            .with("List", |it, asked| it.list(asked))
            .with("SetPosition", |it, asked| it.set_position(asked))
            .with("Change", |it, asked| it.change(asked))
            .router
    }
}
