//! Wires what other apps and downloads need: app passwords, and songs that are relayed. Scrobbling shares their keys.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_api::services::relay::RelayService;
use jam_features::app_passwords::AppPasswords;
use jam_features::changes::Changes;
use jam_features::library::sources::Sources;
use jam_features::scrobbling::{
    AnnounceSongs, NowPlaying, ScrobbleClient, ScrobblingService, SendListens,
};
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::peer::v1::app_keys_server::AppKeysServer;
use tokio::task::JoinSet;

use crate::node::Parts;

impl Parts {
    pub(super) fn open_apps(
        &self,
        changes: &Changes,
        sources: &Arc<Sources>,
        routes: &mut Routes,
        tasks: &mut JoinSet<()>,
    ) -> (Arc<AppPasswords>, Arc<RelayService>) {
        let passwords = AppPasswords::new(changes);
        tasks.spawn(passwords.keys.clone().follow());
        routes.grpc.add_service(AppKeysServer::from_arc(passwords.keys.clone()));
        routes.add_app_passwords(&passwords, REQUEST_BYTES_MAX);
        tasks.spawn(sources.clone().close_idle_sounds());
        let relay = Arc::new(RelayService {
            changes: changes.clone(),
            sources: sources.clone(),
            lines: self.lines.clone(),
        });
        routes.add_http(relay.clone().route());
        (passwords, relay)
    }

    pub(super) fn open_scrobbling(
        &self,
        changes: &Changes,
        passwords: &Arc<AppPasswords>,
        routes: &mut Routes,
        tasks: &mut JoinSet<()>,
    ) -> NowPlaying {
        let client = ScrobbleClient {
            changes: changes.clone(),
            passwords: passwords.clone(),
            fetcher: self.fetcher.clone(),
        };
        let leader = self.leader(&changes.group);
        let now_playing = NowPlaying::start(client.clone(), tasks);
        tasks.spawn(leader.clone().repeat(AnnounceSongs::new(now_playing.clone())));
        tasks.spawn(leader.repeat(SendListens::new(client.clone())));
        routes.add_scrobbling(&Arc::new(ScrobblingService { client }), REQUEST_BYTES_MAX);
        now_playing
    }
}
