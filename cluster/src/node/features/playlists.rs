//! Wires the services for playlists, likes, ratings and inboxes.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::changes::Changes;
use jam_features::library::catalog::SmartLists;
use jam_features::playlists::PlaylistService;
use jam_features::playlists::social::SocialService;
use jam_proto::limits::REQUEST_BYTES_MAX;

use crate::node::Parts;
use crate::node::joined::Joined;

impl Parts {
    pub(super) fn open_playlists(
        &self,
        joined: &Joined,
        changes: &Changes,
        smart: &SmartLists,
        routes: &mut Routes,
    ) -> Arc<PlaylistService> {
        let service = Arc::new(PlaylistService {
            changes: changes.clone(),
            smart: smart.clone(),
            applied: self.applied.playlists(),
            intake: joined.intake.subscribe(),
            importing: Arc::default(),
        });

        routes.add_playlists(&service, REQUEST_BYTES_MAX);
        routes.add_ratings(&service, REQUEST_BYTES_MAX);
        routes.add_trash(&service, REQUEST_BYTES_MAX);
        routes.add_social(&Arc::new(SocialService::new(service.clone())), REQUEST_BYTES_MAX);
        service
    }
}
