//! Wires the library's services, each for gRPC and for the page, and starts their tasks.

use std::io;

use axum::Router;
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use super::Parts;
use super::joined::Joined;
use crate::library::changes::Changes;

/// The routes that the services add to.
#[derive(Default)]
pub(super) struct LibraryRoutes {
    pub grpc: RoutesBuilder,
    pub http: Vec<Router>,
}

impl Parts {
    pub(super) fn open_library(
        &self,
        joined: &Joined,
        tasks: &mut JoinSet<()>,
    ) -> io::Result<LibraryRoutes> {
        let changes = Changes {
            world: self.world.clone(),
            group: joined.group.clone(),
            forwarder: joined.forwarder.clone(),
            clock: self.clock.clone(),
            people: joined.people.clone(),
        };
        let mut routes = LibraryRoutes::default();
        routes.http.extend(self.open_listening(&changes, &mut routes.grpc, tasks));
        Ok(routes)
    }
}
