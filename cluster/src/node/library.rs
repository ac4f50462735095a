//! Wires the library's services, each for gRPC and for the page, and starts their tasks.

use std::io;

use axum::Router;
use jam_proto::wire::v1::catalog_server::{Catalog, CatalogServer};
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use super::Parts;
use super::joined::Joined;
use crate::library::catalog::CatalogService;
use crate::library::changes::Changes;
use crate::web::json::JsonRoutes;

/// The routes that the services add to.
#[derive(Default)]
pub(super) struct LibraryRoutes {
    pub grpc: RoutesBuilder,
    pub http: Vec<Router>,
}

impl LibraryRoutes {
    fn add_catalog(&mut self, changes: &Changes, tasks: &mut JoinSet<()>) {
        let catalog = CatalogService::new(changes.clone());
        tasks.spawn(catalog.clone().follow());
        let json = JsonRoutes::new("Catalog", &catalog)
            .with("Search", |s, r| s.search(r))
            .with("List", |s, r| s.list(r))
            .with("Get", |s, r| s.get(r));
        self.http.push(json.router);
        self.grpc.add_service(CatalogServer::from_arc(catalog));
    }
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
        routes.add_catalog(&changes, tasks);
        routes.http.push(self.open_playlists(joined, &changes, &mut routes.grpc));
        self.open_sources(&changes, &joined.blobs, (&mut routes.grpc, &mut routes.http), tasks);
        routes.http.extend(self.open_listening(&changes, &mut routes.grpc, tasks));
        Ok(routes)
    }
}
