//! Wires the services for parties.

use std::sync::Arc;

use axum::Router;
use jam_features::library::changes::Changes;
use jam_features::library::party::PartyService;
use jam_features::library::party::reactions::Reactions;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::peer::v1::reaction_relay_server::ReactionRelayServer;
use jam_proto::wire::v1::party_server::{Party, PartyServer};
use jam_web::json::JsonRoutes;
use tonic::service::RoutesBuilder;

/// Returns the routes for the page.
pub(super) fn open(changes: &Changes, grpc: &mut RoutesBuilder) -> Router {
    let reactions = Arc::new(Reactions::new(changes.forwarder.clone(), changes.clock.clone()));
    let party = Arc::new(PartyService { changes: changes.clone(), reactions: reactions.clone() });
    let json = JsonRoutes::new("Party", &party)
        .with("React", |s, r| s.react(r))
        .with("Reactions", |s, r| s.reactions(r))
        .with("LastSong", |s, r| s.last_song(r))
        .with("Recap", |s, r| s.recap(r))
        .with("AddWish", |s, r| s.add_wish(r))
        .with("Wishes", |s, r| s.wishes(r))
        .with("RemoveWishes", |s, r| s.remove_wishes(r));
    grpc.add_service(ReactionRelayServer::from_arc(reactions))
        .add_service(PartyServer::from_arc(party).max_decoding_message_size(REQUEST_BYTES_MAX));
    json.router
}
