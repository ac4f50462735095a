//! Wires the services for parties.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::changes::Changes;
use jam_features::party::PartyService;
use jam_features::party::reactions::Reactions;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::peer::v1::reaction_relay_server::ReactionRelayServer;

pub(super) fn open(changes: &Changes, routes: &mut Routes) {
    let reactions = Arc::new(Reactions::new(changes.forwarder.clone(), changes.clock.clone()));
    let party = Arc::new(PartyService { changes: changes.clone(), reactions: reactions.clone() });
    routes.add_party(&party, REQUEST_BYTES_MAX);
    routes.grpc.add_service(ReactionRelayServer::from_arc(reactions));
}
