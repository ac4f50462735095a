//! Wires scrobbling, and starts its tasks.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::app_passwords::AppPasswords;
use jam_features::changes::Changes;
use jam_features::scrobbling::{
    AnnounceSongs, Budget, NowPlaying, ScrobbleClient, ScrobblingService, SendListens,
};
use jam_proto::limits::REQUEST_BYTES_MAX;

use crate::node::Parts;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    /// Serves scrobbling, and starts the leader's jobs that send listens. Returns the handle for
    /// "now playing" messages.
    pub(super) fn open_scrobbling(
        &self,
        changes: &Changes,
        passwords: &Arc<AppPasswords>,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) -> NowPlaying {
        let client = ScrobbleClient {
            changes: changes.clone(),
            passwords: passwords.clone(),
            fetcher: self.fetcher.clone(),
            budget: Budget::default(),
        };

        let leader = self.leader(&changes.group);
        let (now_playing, sending) = NowPlaying::new(client.clone());
        tasks.spawn(sending);
        tasks.spawn(leader.clone().repeat(AnnounceSongs::new(now_playing.clone())));
        tasks.spawn(leader.repeat(SendListens::new(client.clone())));

        routes.add_scrobbling(&Arc::new(ScrobblingService { client }), REQUEST_BYTES_MAX);
        now_playing
    }
}
