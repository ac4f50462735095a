//! Wires the library's services, each for gRPC and for the page, and starts their tasks.

use std::io;
use std::sync::Arc;

use axum::Router;
use jam_api::services::accounts::AccountsService;
use jam_api::services::export::ExportService;
use jam_api::services::library::LibraryService;
use jam_api::services::rooms::RoomsService;
use jam_api::services::sources::SourcesService;
use jam_api::subsonic;
use jam_features::library::budget::Copies;
use jam_features::library::catalog::CatalogService;
use jam_features::library::changes::Changes;
use jam_features::library::members::Members;
use jam_features::library::order::OrderService;
use jam_features::library::order::fill::FillOrders;
use jam_features::library::queueing::Queueing;
use jam_features::library::radio::Recommender;
use jam_features::library::refill::RefillCursors;
use jam_features::listening::podcasts::PodcastsService;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::v1::SearchRequest;
use jam_proto::wire::v1::browse_server::{Browse, BrowseServer};
use jam_proto::wire::v1::catalog_server::{Catalog, CatalogServer};
use jam_proto::wire::v1::data_export_server::{DataExport, DataExportServer};
use jam_proto::wire::v1::library_server::{Library, LibraryServer};
use jam_proto::wire::v1::order_server::{Order, OrderServer};
use jam_web::json::JsonRoutes;
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use super::Parts;
use super::joined::Joined;

/// The routes that the services add to.
#[derive(Default)]
pub(super) struct LibraryRoutes {
    pub grpc: RoutesBuilder,
    pub http: Vec<Router>,
}

impl LibraryRoutes {
    fn add_library(&mut self, library: Arc<LibraryService>) {
        let json = JsonRoutes::new("Library", &library)
            .with("Queue", |s, r| s.queue(r))
            .with("ShowRoom", |s, r| s.show_room(r))
            .with("ChangeRoom", |s, r| s.change_room(r))
            .with("Keep", |s, r| s.keep(r))
            .with("Remove", |s, r| s.remove(r))
            .with("Configure", |s, r| s.configure(r));
        self.http.push(json.router);
        self.grpc.add_service(
            LibraryServer::from_arc(library).max_decoding_message_size(REQUEST_BYTES_MAX),
        );
    }

    fn add_export(&mut self, export: Arc<ExportService>) {
        self.http
            .push(JsonRoutes::new("DataExport", &export).with("Read", |s, r| s.read(r)).router);
        self.grpc.add_service(
            DataExportServer::from_arc(export).max_decoding_message_size(REQUEST_BYTES_MAX),
        );
    }

    fn add_order(&mut self, order: Arc<OrderService>) {
        let json = JsonRoutes::new("Order", &order)
            .with("Show", |s, r| s.show(r))
            .with("Edit", |s, r| s.edit(r));
        self.http.push(json.router);
        self.grpc
            .add_service(OrderServer::from_arc(order).max_decoding_message_size(REQUEST_BYTES_MAX));
    }

    fn add_catalog(&mut self, changes: &Changes, tasks: &mut JoinSet<()>) -> Arc<CatalogService> {
        let catalog = CatalogService::new(changes.clone());
        tasks.spawn(catalog.clone().follow());
        let json = JsonRoutes::new("Catalog", &catalog)
            .with("Search", |s, r| s.search(r.map(with_close_matches)))
            .with("List", |s, r| s.list(r))
            .with("Get", |s, r| s.get(r));
        self.http.push(json.router);
        self.grpc.add_service(CatalogServer::from_arc(catalog.clone()));
        let json = JsonRoutes::new("Browse", &catalog)
            .with("Page", |s, r| s.page(r))
            .with("TopSongs", |s, r| s.top_songs(r))
            .with("Files", |s, r| s.files(r))
            .with("Duplicates", |s, r| s.duplicates(r));
        self.http.push(json.router);
        self.grpc.add_service(
            BrowseServer::from_arc(catalog.clone()).max_decoding_message_size(REQUEST_BYTES_MAX),
        );
        catalog
    }
}

impl Parts {
    pub(super) fn open_library(
        &self,
        joined: &Joined,
        rooms: RoomsService,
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
        routes.http.push(super::party::open(&changes, &mut routes.grpc));
        let catalog = routes.add_catalog(&changes, tasks);
        let (playlists, json) = self.open_playlists(joined, &changes, &mut routes.grpc);
        routes.http.push(json);
        let sources =
            self.open_sources(&changes, &joined.blobs, (&mut routes.grpc, &mut routes.http), tasks);
        routes.http.push(self.open_bridges(&changes, &mut routes.grpc, tasks));
        routes.http.push(self.open_podcasts(&changes, &joined.blobs, &mut routes.grpc, tasks));
        let (plays, json) = self.open_listening(&changes, &joined.blobs, &mut routes.grpc, tasks);
        routes.http.extend(json);
        let (app_passwords, relay) =
            self.open_apps(&changes, &sources, (&mut routes.grpc, &mut routes.http), tasks);
        let members = Arc::new(Members::new(catalog.lists.clone()));
        let queueing = Queueing { changes, sources, members };
        let recommender = Recommender::new(queueing.clone());
        self.open_radio(joined, &queueing.changes, &recommender, &mut routes, tasks);
        tasks.spawn(self.leader(joined.group).repeat(RefillCursors::new(queueing.clone())));
        tasks.spawn(self.leader(joined.group).repeat(FillOrders::new(queueing.clone())));
        let (blobs, leader) = (joined.blobs.clone(), self.leader(joined.group));
        tasks.spawn(Copies { queueing: queueing.clone(), blobs, leader }.run());
        let Queueing { changes, sources, .. } = queueing.clone();
        routes.add_export(Arc::new(ExportService {
            changes: changes.clone(),
            accounts: AccountsService {
                directory: joined.people.clone(),
                encoder: rooms.encoder.clone(),
            },
            app_passwords: app_passwords.clone(),
            playlists: playlists.clone(),
            plays,
            podcasts: PodcastsService { changes: changes.clone(), blobs: joined.blobs.clone() },
            radio: recommender.clone(),
        }));
        routes.http.push(subsonic::router(subsonic::Services {
            app_passwords,
            catalog,
            playlists,
            sources: Arc::new(SourcesService { changes, sources }),
            queueing: queueing.clone(),
            recommender,
            relay,
            rooms,
        }));
        routes.add_order(Arc::new(OrderService::new(queueing.clone())));
        routes.add_library(Arc::new(LibraryService { queueing, blobs: joined.blobs.clone() }));
        Ok(routes)
    }
}

fn with_close_matches(search: SearchRequest) -> SearchRequest {
    SearchRequest { close: search.close.or(Some(true)), ..search }
}
