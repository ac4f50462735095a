//! Wires what other apps and downloads need: app passwords, and songs that are relayed.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_api::services::app_passwords::AppPasswords;
use jam_api::services::relay::RelayService;
use jam_features::library::changes::Changes;
use jam_features::library::sources::Sources;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::peer::v1::app_keys_server::AppKeysServer;
use tokio::task::JoinSet;

use super::Parts;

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
}
