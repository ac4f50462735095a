//! A room as a command has read it.

use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::room::{Room, Sounding};
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;
use serde_json::{Value, json};

use crate::error::{Failure, malformed};
use crate::options::target::Target;
use crate::print::text;

/// A room as the leader knows it now, or as one node has it.
pub(crate) struct View {
    pub room: Room,
    pub reply: wire::StatusReply,
}

impl View {
    pub async fn of(target: &mut Target) -> Result<Self, Failure> {
        Self::read(target, false).await
    }

    /// From a room that is followed here.
    pub fn at(room: &Room, now: SharedTime) -> Self {
        let reply = wire::StatusReply { shared_time: now.0, ..Default::default() };
        Self { room: room.clone(), reply }
    }

    /// `is_stale`: from what the node has that answers, which asks no other one.
    pub async fn read(target: &mut Target, is_stale: bool) -> Result<Self, Failure> {
        let code = target.room.as_str();
        let reply = target
            .cluster
            .ask("the room's status", async |door, _| {
                let request = wire::StatusRequest { room: code.to_owned() };
                match is_stale {
                    true => door.rooms().stale_status(request).await,
                    false => door.rooms().status(request).await,
                }
            })
            .await?;
        let snapshot = reply.room.as_ref().ok_or_else(|| malformed("a status without a room"))?;
        let room = Room::from_wire(snapshot).map_err(malformed)?;
        target.used(Some(room.name()));
        Ok(Self { room, reply })
    }

    pub fn now(&self) -> SharedTime {
        SharedTime(self.reply.shared_time)
    }

    /// Now, or the moment ahead at which all that was acknowledged will have taken effect: a song that was
    /// added just now is in the queue, and `play` names it.
    pub fn settled(&self) -> SharedTime {
        self.now().max(self.room.last_effective())
    }

    /// The current song, for every command.
    pub fn current(&self) -> Sounding {
        self.room.current_at(self.now())
    }

    /// The current song, for a command that means what is heard. The song that waits for live sound is not that.
    pub fn heard_song(&self) -> Result<Sounding, Failure> {
        let Some(live) = self.room.current_live() else { return Ok(self.current()) };
        let why = format!("{} is live sound, not a song; name a song", text::clean(&live.name));
        Err(Failure::refused(ErrorCode::EntryUnknown, why))
    }
}

pub(crate) fn entry_json(entry: &Entry) -> Value {
    json!({
        "entry": entry.id.0,
        "track": entry.track.to_string(),
        "title": entry.title,
        "artist": entry.artist,
        "frames": entry.frames,
        "sample_rate": entry.sample_rate,
        "added_by": entry.added_by.name(),
        "added_by_id": text::id(&entry.added_by),
        "album": entry.album,
        "gain_millibels": entry.gain.0,
    })
}
