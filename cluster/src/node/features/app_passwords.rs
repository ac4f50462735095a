//! Wires app passwords, and the exchange of their keys.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::app_passwords::{AppPasswords, Keys};
use jam_features::changes::Changes;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::peer::v1::app_keys_server::AppKeysServer;

use crate::node::serving_tasks::ServingTasks;

pub(super) fn open(
    changes: &Changes,
    keys: Arc<Keys>,
    feed_keys: Arc<Keys>,
    routes: &mut Routes,
    tasks: &mut ServingTasks<'_>,
) -> Arc<AppPasswords> {
    let passwords = AppPasswords::new(changes, keys, feed_keys);
    tasks.spawn(passwords.keys.clone().follow());
    tasks.spawn(passwords.feed_keys.clone().follow());
    routes.grpc.add_service(AppKeysServer::from_arc(passwords.clone()));
    routes.add_app_passwords(&passwords, REQUEST_BYTES_MAX);
    passwords
}
