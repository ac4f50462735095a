//! A house speaker between rooms: it stays listed, and waits to be sent one.

use std::sync::Arc;

use jam_proto::ids::RoomCode;
use jam_proto::wire::v1 as wire;

use super::handoff::Level;
use crate::error::Failure;
use crate::listener::retry::Retrying;
use crate::net::connection::ClusterConnection;
use crate::net::connection::nodes::NodeDirectory;

pub struct Standby {
    nodes: Retrying,
    /// The attach request. It names no room, so the cluster leaves the speaker in the room that it
    /// has assigned.
    pub(super) own: wire::AttachSpeakerRequest,
}

/// The room that a house speaker is to play.
pub struct Assignment {
    pub room: RoomCode,
    /// The user whose room it is.
    pub user: String,
    /// The speaker as it was listed.
    pub row: wire::Speaker,
}

impl Standby {
    /// `volume` counts only if the speaker has to be listed anew.
    pub fn new(nodes: Arc<NodeDirectory>, id: u64, name: &str, volume: u8) -> Self {
        let own = wire::AttachSpeakerRequest {
            speaker: format!("{id:016x}"),
            name: name.to_owned(),
            volume: volume.into(),
            is_house: true,
            ..Default::default()
        };
        Self { nodes: Retrying::new(nodes), own }
    }

    /// Marks the speaker as a bridge, which plays its own `room` while it waits.
    pub fn bridging(mut self, room: &RoomCode) -> Self {
        self.own.bridged_room = room.to_string();
        self
    }

    /// Returns when the speaker has a room. Until then, it passes the listed volume to `on_level`.
    /// Cancel safe.
    pub async fn wait(&self, mut on_level: impl FnMut(Level)) -> Result<Assignment, Failure> {
        let mut list = self.attach().await?;
        loop {
            let Some(row) = list.speakers.iter().find(|row| row.id == self.own.speaker) else {
                list = self.attach().await?;
                continue;
            };
            if let Some(assignment) = Assignment::of(row, &list) {
                return Ok(assignment);
            }

            on_level(Level { volume: row.volume.min(100) as u8, is_muted: row.muted });
            let newer = self.watch(list.revision).await?;
            list = std::cmp::max_by_key(list, newer, |list| list.revision);
        }
    }

    /// The alarm of the speaker's own account, if it rings in the room that the speaker plays.
    pub async fn ringing_alarm(&self) -> Result<Option<wire::Alarm>, Failure> {
        // Only its own watch lists a bridge that plays its own room. Revision 0 answers at once.
        let list = self.watch(0).await?;

        let own_row = list.speakers.iter().find(|row| row.id == self.own.speaker);
        let Some(row) = own_row else { return Ok(None) };
        let room = match Assignment::of(row, &list) {
            Some(assignment) => assignment.room.to_string(),
            None => self.own.bridged_room.clone(),
        };
        Ok(list.alarm.filter(|alarm| alarm.room == room && alarm.snoozed_until_unix == 0))
    }

    /// Removes the speaker from the list. It retries for as long as it is awaited.
    pub async fn detach(&self) {
        let request = &wire::DetachSpeakerRequest { speaker: self.own.speaker.clone() };
        let nodes = self.nodes.clone();
        // If this is refused, the leader removes the speaker within seconds.
        let _ =
            nodes.call(|node| async move { node.speakers().detach(request.clone()).await }).await;
    }

    async fn attach(&self) -> Result<wire::SpeakerList, Failure> {
        let request = &self.own;
        let nodes = self.nodes.clone();
        let answer =
            nodes.call(|node| async move { node.speakers().attach(request.clone()).await });
        Ok(answer.await?)
    }

    async fn watch(&self, revision: u64) -> Result<wire::SpeakerList, Failure> {
        let request = &wire::WatchSpeakersRequest { speaker: self.own.speaker.clone(), revision };
        let nodes = self.nodes.clone();
        let answer = nodes.call(|node| async move { node.speakers().watch(request.clone()).await });
        Ok(answer.await?)
    }
}

impl Assignment {
    fn of(row: &wire::Speaker, list: &wire::SpeakerList) -> Option<Self> {
        let room = match row.asked_room.as_str() {
            "" if row.is_bridge && !row.sounds => return None,
            "" => row.room.as_str(),
            asked => asked,
        };

        let listed = list.house.iter().find(|speaker| speaker.id == row.house);
        let user = listed.map(|speaker| speaker.user.clone()).unwrap_or_default();
        Some(Self { room: RoomCode::parse(room).ok()?, user, row: row.clone() })
    }

    /// A connection for the room's listener. A borrower's room admits only this connection, and no
    /// other command of this login.
    pub fn connection(&self, cluster: &ClusterConnection) -> ClusterConnection {
        if self.row.is_borrowed { cluster.for_speaker(&self.row.id) } else { cluster.clone() }
    }

    pub fn volume(&self) -> u8 {
        self.row.volume.min(100) as u8
    }
}
