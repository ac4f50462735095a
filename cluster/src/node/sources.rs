//! Wires the music folders and their services.

use std::sync::Arc;

use axum::Router;
use jam_api::services::sources::SourcesService;
use jam_features::library::changes::Changes;
use jam_features::library::details::albums::job::RegroupAlbums;
use jam_features::library::sources::{MarkSourcesOffline, Sources};
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::v1::lyrics_server::{Lyrics as _, LyricsServer};
use jam_proto::wire::v1::regions_server::{Regions as _, RegionsServer};
use jam_proto::wire::v1::sources_server::{Sources as _, SourcesServer};
use jam_songs::blobs::Blobs;
use jam_web::json::JsonRoutes;
use tokio::task::JoinSet;
use tonic::service::RoutesBuilder;

use super::Parts;

impl Parts {
    pub(super) fn open_sources(
        &self,
        changes: &Changes,
        blobs: &Arc<Blobs>,
        (grpc, http): (&mut RoutesBuilder, &mut Vec<Router>),
        tasks: &mut JoinSet<()>,
    ) -> Arc<Sources> {
        let sources = Sources::new(changes.clone(), blobs.clone(), &self.music, &self.data);
        tasks.spawn(sources.clone().run());
        tasks.spawn(self.leader(&changes.group).repeat(MarkSourcesOffline::default()));
        tasks.spawn(sources.clone().rescan_after_upgrade());
        let regrouping = RegroupAlbums::new(changes.clone(), blobs.clone());
        tasks.spawn(self.leader(&changes.group).repeat(regrouping));
        let service =
            Arc::new(SourcesService { changes: changes.clone(), sources: sources.clone() });
        let server = SourcesServer::from_arc(service.clone());
        grpc.add_service(server.max_decoding_message_size(REQUEST_BYTES_MAX));
        grpc.add_service(sources.peer_service());
        let (lyrics, regions) =
            (LyricsServer::from_arc(service.clone()), RegionsServer::from_arc(service.clone()));
        grpc.add_service(
            lyrics.max_decoding_message_size(jam_files::lyrics::BYTES_MAX + REQUEST_BYTES_MAX),
        );
        grpc.add_service(regions.max_decoding_message_size(REQUEST_BYTES_MAX));
        http.push(JsonRoutes::new("Lyrics", &service).with("Get", |s, r| s.get(r)).router);
        http.push(JsonRoutes::new("Regions", &service).with("Set", |s, r| s.set(r)).router);
        let json = JsonRoutes::new("Sources", &service)
            .with("Status", |service, request| service.status(request))
            .with("Scan", |service, request| service.scan(request));
        http.extend([json.router, service.clone().lyrics_route(), service.cover_route()]);
        sources
    }
}
