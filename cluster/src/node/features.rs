//! Wires the services of the features, and starts their tasks.

mod app_passwords;
mod bridges;
mod library;
mod live;
mod party;
mod playlists;
mod podcasts;
mod radio;
mod speakers;

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_api::services::accounts::AccountsService;
use jam_api::services::export::ExportService;
use jam_api::services::library::LibraryService;
use jam_api::services::rooms::RoomsService;
use jam_api::services::sources::SourcesService;
use jam_api::subsonic;
use jam_features::changes::Changes;
use jam_features::cursors::RefillCursors;
use jam_features::downloads::OfflineService;
use jam_features::library::budget::Copies;
use jam_features::library::catalog::CatalogService;
use jam_features::library::members::Members;
use jam_features::library::queueing::Queueing;
use jam_features::orders::OrderService;
use jam_features::orders::fill::FillOrders;
use jam_features::podcasts::PodcastsService;
use jam_features::radio::Recommender;
use jam_features::schedules::ScheduleService;
use jam_features::schedules::music::ScheduledMusic;
use jam_features::schedules::run::RunSchedules;
use jam_features::stations::StationService;
use jam_features::stations::streams::FetchStations;
use jam_proto::limits::REQUEST_BYTES_MAX;
use tokio::task::JoinSet;

use super::Parts;
use super::joined::Joined;

/// The default of tonic, which released programs may rely on for `Catalog`.
const CATALOG_REQUEST_BYTES_MAX: usize = 4 << 20;

impl Parts {
    pub(super) fn open_features(
        &self,
        joined: &Joined,
        rooms: RoomsService,
        routes: &mut Routes,
        tasks: &mut JoinSet<()>,
    ) {
        let changes = Changes {
            world: self.world.clone(),
            group: joined.group.clone(),
            forwarder: joined.forwarder.clone(),
            clock: self.clock.clone(),
            people: joined.people.clone(),
        };
        party::open(&changes, routes);
        let live_relay = self.open_live(&changes, routes, tasks);
        let catalog = open_catalog(&changes, routes, tasks);
        let playlists = self.open_playlists(joined, &changes, &catalog.smart, routes);
        let offline = OfflineService { changes: changes.clone(), smart: catalog.smart.clone() };
        routes.add_offline(&Arc::new(offline), REQUEST_BYTES_MAX);
        let sources = self.open_sources(&changes, &joined.blobs, routes, tasks);
        let bridges = self.open_bridges(&changes, routes, tasks);
        self.open_podcasts(&changes, &joined.blobs, routes, tasks);
        let plays = self.open_listening(&changes, &joined.blobs, bridges, routes, tasks);
        let (app_passwords, relay) = self.open_apps(&changes, &sources, routes, tasks);
        let stations = FetchStations::new(changes.clone(), self.fetcher.clone(), live_relay);
        tasks.spawn(self.leader(joined.group).repeat(stations));
        let now_playing = self.open_scrobbling(&changes, &app_passwords, routes, tasks);
        let members = Arc::new(Members::new(catalog.lists.clone()));
        let choices = self.metrics.choices.clone();
        let queueing = Queueing {
            changes,
            sources,
            members,
            waits: Arc::default(),
            reservations: Arc::default(),
            choices,
        };
        let recommender = Recommender::new(queueing.clone());
        self.open_radio(joined, &queueing.changes, &recommender, routes, tasks);
        tasks.spawn(self.leader(joined.group).repeat(RefillCursors::new(queueing.clone())));
        tasks.spawn(self.leader(joined.group).repeat(FillOrders::new(queueing.clone())));
        let music = ScheduledMusic {
            queueing: queueing.clone(),
            recommender: recommender.clone(),
            fetcher: self.fetcher.clone(),
        };
        let schedules = RunSchedules::new(music.clone(), self.presence.clone());
        tasks.spawn(self.leader(joined.group).repeat(schedules));
        let schedule = Arc::new(ScheduleService { queueing: queueing.clone(), music });
        routes.add_schedule(&schedule, REQUEST_BYTES_MAX);
        let blobs = joined.blobs.clone();
        let leader = self.leader(joined.group);
        tasks.spawn(Copies { queueing: queueing.clone(), blobs, leader }.run());
        let Queueing { changes, sources, .. } = queueing.clone();
        let export = Arc::new(ExportService {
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
        });
        routes.add_data_export(&export, REQUEST_BYTES_MAX);
        let fetcher = self.fetcher.clone();
        let stations = Arc::new(StationService { changes: changes.clone(), fetcher });
        routes.add_stations(&stations, REQUEST_BYTES_MAX);
        routes.add_http(subsonic::router(subsonic::Services {
            app_passwords,
            catalog,
            now_playing,
            playlists,
            sources: Arc::new(SourcesService { changes, sources }),
            stations,
            queueing: queueing.clone(),
            recommender,
            relay,
            rooms,
        }));
        routes.add_order(&Arc::new(OrderService::new(queueing.clone())), REQUEST_BYTES_MAX);
        let library = Arc::new(LibraryService { queueing, blobs: joined.blobs.clone() });
        routes.add_library(&library, REQUEST_BYTES_MAX);
    }
}

fn open_catalog(
    changes: &Changes,
    routes: &mut Routes,
    tasks: &mut JoinSet<()>,
) -> Arc<CatalogService> {
    let catalog = CatalogService::new(changes.clone());
    tasks.spawn(catalog.clone().follow());
    routes.add_catalog(&catalog, CATALOG_REQUEST_BYTES_MAX);
    routes.add_browse(&catalog, REQUEST_BYTES_MAX);
    catalog
}
