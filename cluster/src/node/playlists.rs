//! Wires the services for playlists, likes and ratings.

use std::sync::Arc;

use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::v1::playlists_server::{Playlists, PlaylistsServer};
use jam_proto::wire::v1::ratings_server::{Ratings, RatingsServer};
use tonic::service::RoutesBuilder;

use super::Parts;
use super::joined::Joined;
use crate::library::changes::Changes;
use crate::library::playlists::PlaylistService;
use crate::web::json::JsonRoutes;

impl Parts {
    /// Returns it, and its routes for the page.
    pub(super) fn open_playlists(
        &self,
        joined: &Joined,
        changes: &Changes,
        grpc: &mut RoutesBuilder,
    ) -> (Arc<PlaylistService>, axum::Router) {
        let (applied, intake) = (self.applied.playlists(), joined.intake.subscribe());
        let service = Arc::new(PlaylistService {
            changes: changes.clone(),
            applied,
            intake,
            importing: Arc::default(),
        });
        grpc.add_service(
            PlaylistsServer::from_arc(service.clone()).max_decoding_message_size(REQUEST_BYTES_MAX),
        );
        let json = JsonRoutes::new("Playlists", &service)
            .with("Create", |it, asked| it.create(asked))
            .with("Change", |it, asked| it.change(asked))
            .with("Delete", |it, asked| it.delete(asked))
            .with("Add", |it, asked| it.add(asked))
            .with("Remove", |it, asked| it.remove(asked))
            .with("Move", |it, asked| it.r#move(asked))
            .with("Show", |it, asked| it.show(asked))
            .with("List", |it, asked| Playlists::list(it, asked))
            .with("Watch", |it, asked| it.watch(asked))
            .with("Identify", |it, asked| it.identify(asked))
            .with("Like", |it, asked| it.like(asked))
            .with("Likes", |it, asked| it.likes(asked))
            .with("Liked", |it, asked| it.liked(asked));
        grpc.add_service(
            RatingsServer::from_arc(service.clone()).max_decoding_message_size(REQUEST_BYTES_MAX),
        );
        let ratings = JsonRoutes::new("Ratings", &service)
            .with("Rate", |it, asked| it.rate(asked))
            .with("List", |it, asked| Ratings::list(it, asked))
            .with("Import", |it, asked| it.import(asked));
        (service, json.router.merge(ratings.router))
    }
}
