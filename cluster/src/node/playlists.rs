//! Wires the services for playlists, likes, ratings and inboxes.

use std::sync::Arc;

use jam_features::library::changes::Changes;
use jam_features::library::playlists::PlaylistService;
use jam_features::library::playlists::social::SocialService;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::v1::playlists_server::{Playlists, PlaylistsServer};
use jam_proto::wire::v1::ratings_server::{Ratings, RatingsServer};
use jam_proto::wire::v1::social_server::{Social, SocialServer};
use jam_web::json::JsonRoutes;
use tonic::service::RoutesBuilder;

use super::Parts;
use super::joined::Joined;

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
        let social = open_social(service.clone(), grpc);
        (service, json.router.merge(ratings.router).merge(social))
    }
}

fn open_social(playlists: Arc<PlaylistService>, grpc: &mut RoutesBuilder) -> axum::Router {
    let service = Arc::new(SocialService::new(playlists));
    grpc.add_service(
        SocialServer::from_arc(service.clone()).max_decoding_message_size(REQUEST_BYTES_MAX),
    );
    let json = JsonRoutes::new("Social", &service)
        .with("People", |it, asked| it.people(asked))
        .with("Profile", |it, asked| it.profile(asked))
        .with("Popular", |it, asked| it.popular(asked))
        .with("Inbox", |it, asked| it.inbox(asked))
        .with("MarkRead", |it, asked| it.mark_read(asked))
        .with("Invite", |it, asked| it.invite(asked))
        .with("Answer", |it, asked| it.answer(asked))
        .with("Restrict", |it, asked| it.restrict(asked));
    json.router
}
