//! Which room a command is about.

use std::io::{IsTerminal, stdout};

use jam_proto::ids::RoomCode;

use crate::cli::known_rooms::KnownRooms;
use crate::cli::{Options, own_rooms};
use crate::error::Failure;
use crate::net::connection::ClusterConnection;

/// A room, and a connection to its cluster.
pub struct Target {
    pub cluster: ClusterConnection,
    pub room: RoomCode,
    known: Option<KnownRooms>,
}

impl Target {
    /// Connects, and finds the room that `word` names; without a word the one of `--room`, or the last one used.
    pub async fn find(options: &Options, word: Option<&str>) -> Result<Self, Failure> {
        if word.is_some() && options.is_room_typed {
            return Err(Failure::Usage("the room is named twice; leave out one".to_owned()));
        }
        let (mut cluster, mut known) = connect(options).await?;
        if let Some(word) = word.or(options.default_room.as_deref()) {
            own_rooms::learn(options, &mut cluster, known.as_mut(), word).await;
        }
        let room = match word {
            Some(word) => named(options, known.as_ref(), word)?,
            None => default(options, known.as_ref())?,
        };
        Ok(Self { cluster, room, known })
    }

    /// The same for what can't be undone: the beginning of a name is not enough.
    pub async fn find_exactly(options: &Options, word: &str) -> Result<Self, Failure> {
        let found = Self::find(options, Some(word)).await?;
        if found.known.as_ref().is_some_and(|known| !known.is_room(word)) {
            return Err(Failure::Usage(format!(
                "give the room's whole name, or its code: {}",
                found.room
            )));
        }
        Ok(found)
    }

    /// A room that is known already.
    pub fn new(options: &Options, cluster: ClusterConnection, room: RoomCode) -> Self {
        let known = known(options, &cluster);
        Self { cluster, room, known }
    }

    /// The same for a command whose words may begin with a room: takes the first word if it is one exactly. `is_other`
    /// says whether that word makes sense as what else the command takes.
    pub async fn find_in<'a, T: AsRef<std::ffi::OsStr>>(
        options: &Options,
        words: &'a [T],
        is_other: impl Fn(&T) -> bool,
    ) -> Result<(Self, &'a [T]), Failure> {
        let (mut cluster, mut known) = connect(options).await?;
        let first = words.first().filter(|_| !options.is_room_typed);
        let word = first.and_then(|word| word.as_ref().to_str());
        let name = word.filter(|_| !first.is_some_and(&is_other));
        for word in name.into_iter().chain(options.default_room.as_deref()) {
            own_rooms::learn(options, &mut cluster, known.as_mut(), word).await;
        }
        let is_room = |word: &str| match &known {
            Some(known) => known.is_room(word),
            None => RoomCode::parse(word).is_ok(),
        };
        let Some(word) = word.filter(|word| is_room(word)) else {
            let room = default(options, known.as_ref())?;
            return Ok((Self { cluster, room, known }, words));
        };
        if words.first().is_some_and(&is_other) && RoomCode::parse(word).is_err() {
            return Err(Failure::Usage(format!(
                "'{word}' is a room's name, but could also be another argument; give the room with --room"
            )));
        }
        let room = named(options, known.as_ref(), word)?;
        Ok((Self { cluster, room, known }, &words[1..]))
    }

    /// Writes down that the room was used, and its name if that is known.
    pub fn used(&mut self, name: Option<&str>) {
        if let Some(known) = &mut self.known {
            // Names are a convenience: the command itself is not affected.
            let _ = known.used(&self.room, name);
        }
    }

    /// The room is closed, so its name is free. It stays the default: no later command shall reach another room by surprise.
    pub fn closed(&mut self) {
        self.used(Some(""));
    }
}

async fn connect(options: &Options) -> Result<(ClusterConnection, Option<KnownRooms>), Failure> {
    let cluster = options.find().await?;
    let known = known(options, &cluster);
    Ok((cluster, known))
}

/// Without a state folder only codes work.
fn known(options: &Options, cluster: &ClusterConnection) -> Option<KnownRooms> {
    let id: String = cluster.id().iter().map(|byte| format!("{byte:02x}")).collect();
    options.state_dir().ok().map(|folder| KnownRooms::load(&folder, &id))
}

/// Only a person at a terminal sees which room a guess has found.
fn named(options: &Options, known: Option<&KnownRooms>, word: &str) -> Result<RoomCode, Failure> {
    match known {
        Some(known) => known.find(word, !options.json && stdout().is_terminal()),
        None => Ok(RoomCode::parse(word)?),
    }
}

fn default(options: &Options, known: Option<&KnownRooms>) -> Result<RoomCode, Failure> {
    match &options.default_room {
        Some(word) => named(options, known, word),
        None => known.and_then(KnownRooms::last).ok_or_else(|| {
            Failure::Usage("say which room: ROOM, --room or JAM_ROOM; `jam use ROOM` sets one for all later commands".into())
        }),
    }
}
