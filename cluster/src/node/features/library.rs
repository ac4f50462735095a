//! Wires the music folders and their services.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_api::services::sources::SourcesService;
use jam_features::changes::Changes;
use jam_features::library::details::albums::job::RegroupAlbums;
use jam_features::library::sources::{MarkSourcesOffline, Sources};
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_songs::blobs::Blobs;
use tokio::task::JoinSet;

use crate::node::Parts;

impl Parts {
    pub(super) fn open_sources(
        &self,
        changes: &Changes,
        blobs: &Arc<Blobs>,
        routes: &mut Routes,
        tasks: &mut JoinSet<()>,
    ) -> Arc<Sources> {
        let sources = Sources::new(changes.clone(), blobs.clone(), &self.music, &self.data);
        tasks.spawn(sources.clone().run());
        tasks.spawn(self.leader(&changes.group).repeat(MarkSourcesOffline::default()));
        tasks.spawn(sources.clone().rescan_after_upgrade());
        let regrouping = RegroupAlbums::new(sources.regrouper.clone(), blobs.clone());
        tasks.spawn(self.leader(&changes.group).repeat(regrouping));
        let service =
            Arc::new(SourcesService { changes: changes.clone(), sources: sources.clone() });
        routes.grpc.add_service(sources.peer_service());
        routes.add_sources(&service, REQUEST_BYTES_MAX);
        routes.add_lyrics(&service, jam_files::lyrics::BYTES_MAX + REQUEST_BYTES_MAX);
        routes.add_regions(&service, REQUEST_BYTES_MAX);
        routes.add_http(service.clone().lyrics_route());
        routes.add_http(service.cover_route());
        sources
    }
}
