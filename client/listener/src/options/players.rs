//! Makes the party the default room again once a `jam listen` or `jam here` beside `jam host` has
//! ended.
//!
//! The next command does this, because a player that was killed could not.

use std::io;
use std::path::Path;

use jam_proto::ids::RoomCode;

use super::known_rooms::KnownRooms;
use crate::held_file::{self, HeldFile};

const HOST: &str = "host";
const OTHER: &str = "other";

/// Records in the `folder` of a cluster's players that this process plays a room, until the result
/// is dropped.
pub(super) fn register(folder: &Path, room: &RoomCode, is_host: bool) -> io::Result<HeldFile> {
    let kind = if is_host { HOST } else { OTHER };
    HeldFile::create(folder, format!("{kind}.{room}.{:016x}", rand::random::<u64>()))
}

/// Makes the host's room the default again if the default room's last player has ended. A room that
/// was chosen since that player started stays the default.
pub(super) fn return_to_party(folder: &Path, known: &mut KnownRooms) -> io::Result<()> {
    let players = held_file::list(folder);
    let Some(last) = known.last() else { return Ok(()) };
    let plays_last = |name: &String| room_of(name, OTHER).as_ref() == Some(&last);
    if !players.released.iter().any(plays_last) || players.held.iter().any(plays_last) {
        return Ok(());
    }

    match players.held.iter().find_map(|name| room_of(name, HOST)) {
        Some(party) => known.used(&party, None),
        None => Ok(()),
    }
}

fn room_of(name: &str, kind: &str) -> Option<RoomCode> {
    let (room, _) = name.strip_prefix(kind)?.strip_prefix('.')?.split_once('.')?;
    RoomCode::parse(room).ok()
}
