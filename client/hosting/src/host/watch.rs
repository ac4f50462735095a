//! What `jam host` looks after while the party runs.

use std::time::Duration;

use jam_commands::common::view::View;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1 as wire;
use jam_world::system::Awake;
use tokio::time::{Instant, sleep};

use super::friends::Presence;
use super::party::{Link, Party};
use super::{banner, idle_speaker, next_party};

const POLL_INTERVAL: Duration = Duration::from_secs(2);

struct Watch<'a> {
    party: &'a Party<'a>,
    /// As it was printed last.
    link: Link,
    awake: Option<Awake>,
    /// `None`: a guest has arrived, or the hint was given.
    hint_at: Option<Instant>,
    presence: Presence,
    /// The id of this machine's speaker.
    speaker: u64,
}

/// Returns when the party's room is closed.
pub(super) async fn run(party: &Party<'_>, link: Link, speaker: u64) {
    let hint_at = Instant::now().checked_add(party.args.hint_after);
    let hint_at = hint_at.filter(|_| !party.args.listen.ip().is_loopback());
    let mut watch =
        Watch { party, link, awake: None, hint_at, presence: Presence::default(), speaker };
    loop {
        // The player reports outages, and the next round tries again.
        for result in [watch.check_link().await, watch.check_room().await] {
            match result {
                Err(failure) if failure.code() == ErrorCode::RoomClosed => return,
                Err(failure) => tracing::debug!(%failure, "could not check the party"),
                Ok(()) => {}
            }
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl Watch<'_> {
    async fn check_link(&mut self) -> Result<(), Failure> {
        let link = self.party.link().await?;
        if link.address != self.link.address {
            banner::link_changed(self.party, &link, "This machine has a new address.").await;
        } else if link.path != self.link.path {
            banner::link_changed(self.party, &link, "The previous link no longer works.").await;
        } else if link.uses_left < self.link.uses_left {
            self.hint_at = None;
        }
        self.link = link;
        Ok(())
    }

    async fn check_room(&mut self) -> Result<(), Failure> {
        let Party { user, room, .. } = self.party;
        let mut cluster = Options { quiet: true, ..user.clone() }.find().await?;
        let listed = cluster.ask("the rooms", async |node, _| {
            node.rooms().list_rooms(wire::ListRoomsRequest {}).await
        });
        let rooms = listed.await?.rooms;
        let room = rooms.iter().find(|it| it.code == room.as_str()).cloned().unwrap_or_default();
        if room.code.is_empty() {
            // This fails if the room is closed.
            View::of(&mut self.party.target().await?).await?;
        }
        let mut is_playing = room.playing;
        if is_playing && room.entries == 0 {
            let view = View::of(&mut self.party.target().await?).await?;
            is_playing = view.playing().has_sound();
        }
        let has_begun = is_playing && self.awake.is_none();
        if is_playing != self.awake.is_some() {
            self.awake = is_playing.then(Awake::keep);
        }
        // Guests who return use no invite.
        self.hint_at.take_if(|_| room.listeners > 1);
        if self.hint_at.take_if(|at| *at <= Instant::now()).is_some() {
            banner::notice(user, "no_guests", &hint(&self.link)).await;
        }
        let nodes = cluster.status().nodes.iter().filter(|node| node.alive).count();
        let polled = self.presence.poll(&self.party.admin, self.party.folder, nodes).await;
        cluster.extend(user.deadline);
        if has_begun {
            idle_speaker::fetch(self.party, &mut cluster, &rooms).await?;
        }
        polled.and(next_party::recall_speaker(self.party, &mut cluster, self.speaker).await)
    }
}

fn hint(link: &Link) -> String {
    format!(
        "No guest has arrived yet. If the link does not open on a phone:\n  \
         - let this machine's firewall accept TCP connections to {}\n  \
         - put the phone on the same Wi-Fi, without a VPN\n  \
         - guest and public Wi-Fi often isolates devices: turn client isolation off, or use a hotspot",
        link.address
    )
}
