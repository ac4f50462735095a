//! A room as a command has read it.

use jam_listener::error::{Failure, malformed};
use jam_listener::options::target::Target;
use jam_listener::print::playing::{name, noun};
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::playing::{Ability, Playing};
use jam_proto::room::{Room, Sounding};
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;
use serde_json::{Value, json};

/// A room as the leader knows it now, or as one node has it.
pub struct View {
    pub room: Room,
    pub(crate) reply: wire::StatusReply,
}

#[derive(Clone, Copy)]
pub(crate) enum Freshness {
    /// As a majority confirms it.
    Confirmed,
    /// As the answering node has it, without asking another.
    Stale,
}

impl View {
    /// Reads the current room, as a majority confirms it.
    pub async fn of(target: &mut Target) -> Result<Self, Failure> {
        Self::read(target, Freshness::Confirmed).await
    }

    /// Makes a view of a room that this process follows, without a request.
    pub(crate) fn at(room: &Room, now: SharedTime) -> Self {
        let reply = wire::StatusReply { shared_time: now.0, ..Default::default() };
        Self { room: room.clone(), reply }
    }

    /// Reads the room.
    pub(crate) async fn read(target: &mut Target, freshness: Freshness) -> Result<Self, Failure> {
        let code = target.room.as_str();
        let reply = target
            .cluster
            .ask("the room's status", async |node, _| {
                let request = wire::StatusRequest { room: code.to_owned() };
                match freshness {
                    Freshness::Stale => node.rooms().stale_status(request).await,
                    Freshness::Confirmed => node.rooms().status(request).await,
                }
            })
            .await?;

        let snapshot = reply.room.as_ref().ok_or_else(|| malformed("a status without a room"))?;
        let room = Room::from_wire(snapshot).map_err(malformed)?;
        target.used(Some(room.name()));
        Ok(Self { room, reply })
    }

    /// The shared time at which the room was read.
    pub fn now(&self) -> SharedTime {
        SharedTime(self.reply.shared_time)
    }

    /// The time at which all acknowledged edits will have taken effect, or now if that is later. At
    /// this time, a song that was just added is in the queue, so `play` can name it.
    pub fn settled(&self) -> SharedTime {
        self.now().max(self.room.last_effective())
    }

    /// What the room is playing. All commands use this, so that they agree.
    pub fn playing(&self) -> Playing<'_> {
        Playing::current(&self.room, self.now())
    }

    /// The state of the queue, whose current song may wait for live sound.
    pub fn current(&self) -> Sounding {
        self.playing().queue
    }

    /// The current song, for a command that needs `ability`. It fails if the sound rules that out.
    pub(crate) fn song_for(&self, ability: Ability) -> Result<Sounding, Failure> {
        let playing = self.playing();
        match playing.kind() {
            Some(kind) if !kind.allows(ability) => {
                let name = name(&playing.sound).unwrap_or_default();
                let why = format!("{name} is {}, not a song; name a song", noun(kind));
                Err(Failure::refused(ErrorCode::EntryUnknown, why))
            }
            _ => Ok(playing.queue),
        }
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
