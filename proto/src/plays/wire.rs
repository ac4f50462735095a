//! Plays in snapshots.

use super::{BatchId, History, Place, Play, Plays, Secrecy};
use crate::author::Author;
use crate::convert::{Malformed, instant};
use crate::ids::RoomCode;
use crate::library::ItemId;
use crate::wire::log::v1 as log;
use crate::wire::v1::PrivacySettings;

impl Plays {
    pub(crate) fn to_wire(&self) -> log::PlaysSnapshot {
        let rooms = self.rooms.iter().map(|(code, room)| log::StoredRoomPlays {
            room: code.to_string(),
            name: room.name.clone(),
            owner: write_key(&room.owner),
            personal: room.is_personal,
            histories: room
                .histories
                .iter()
                .map(|(key, history)| write_history(key, history))
                .collect(),
        });
        let privacy = self.privacy.iter().map(|(key, settings)| log::StoredPrivacy {
            person: write_key(key),
            history: settings.history,
            listening_now: settings.listening_now,
        });

        log::PlaysSnapshot {
            rooms: rooms.collect(),
            privacy: privacy.collect(),
            last_outside: self.last_outside,
            lease_secs: self.lease_secs,
            private_reported_from: self.private_reported_from.map(|from| from.0),
        }
    }

    pub(crate) fn from_wire(wire: &log::PlaysSnapshot) -> Result<Self, Malformed> {
        let reported_from = wire.private_reported_from.map(|from| instant("a setting", from));
        let mut plays = Self {
            last_outside: wire.last_outside,
            lease_secs: wire.lease_secs,
            private_reported_from: reported_from.transpose()?,
            ..Self::default()
        };

        for room in &wire.rooms {
            let code = read_room(&room.room)?;
            for stored in &room.histories {
                let history = read_history(stored)?;
                let listener = read_key(stored.listener.as_ref())?;
                plays.edit(&code, &listener, |empty| *empty = history);
            }
            let owner = read_key(room.owner.as_ref())?;
            plays.describe(&code, &room.name, owner, room.personal);
        }

        for stored in &wire.privacy {
            let log::StoredPrivacy { history, listening_now, .. } = *stored;
            let settings = PrivacySettings { history, listening_now, ..Default::default() };
            plays.set_privacy(read_key(stored.person.as_ref())?, settings);
        }
        Ok(plays)
    }
}

/// Parses a room code. Unlike [`RoomCode::parse`], it also accepts [`RoomCode::OUTSIDE`].
pub(super) fn read_room(text: &str) -> Result<RoomCode, Malformed> {
    Ok(if text == RoomCode::OUTSIDE.as_str() { RoomCode::OUTSIDE } else { RoomCode::parse(text)? })
}

pub(super) fn write_key(key: &Author) -> Option<log::PersonKey> {
    Some(log::PersonKey { id: key.id_to_wire(), name: key.name().to_owned() })
}

pub(super) fn read_key(key: Option<&log::PersonKey>) -> Result<Author, Malformed> {
    let key = key.ok_or(Malformed::Missing("a person"))?;
    Ok(Author::from_wire(&key.id, &key.name)?)
}

fn write_history(key: &Author, history: &History) -> log::StoredHistory {
    log::StoredHistory {
        listener: write_key(key),
        covered_ms: history.covered.iter().flat_map(|span| [span.start, span.end]).collect(),
        plays: history.plays.iter().map(write_play).collect(),
        months: history.months.iter().map(write_play).collect(),
        batches: history.batches.iter().flat_map(|batch| [batch.sender, batch.number]).collect(),
    }
}

/// Restores one history. Its covered spans and its plays must be sorted, because they are searched
/// by bisection.
fn read_history(stored: &log::StoredHistory) -> Result<History, Malformed> {
    if !stored.covered_ms.is_sorted() || !stored.plays.is_sorted_by(|a, b| a.entry < b.entry) {
        return Err(Malformed::Contradiction("plays are out of order"));
    }

    // Both lists are stored as flattened pairs.
    let covered = stored.covered_ms.as_chunks::<2>().0.iter().map(|pair| pair[0]..pair[1]);
    let batches = stored
        .batches
        .as_chunks::<2>()
        .0
        .iter()
        .map(|pair| BatchId { sender: pair[0], number: pair[1] });
    Ok(History {
        covered: covered.collect(),
        plays: stored.plays.iter().map(read_play).collect(),
        months: stored.months.iter().map(read_play).collect(),
        batches: batches.collect(),
    })
}

fn write_play(play: &Play) -> log::StoredPlay {
    log::StoredPlay {
        entry: play.entry,
        item: play.item.0,
        at_unix: play.at_unix,
        listeners: play.listeners,
        longest_ms: play.longest_ms,
        heard_ms: play.heard_ms,
        reported_unix: play.reported_unix,
        place: play.secrecy.place as u32,
        is_reportable: play.secrecy.is_reportable,
    }
}

fn read_play(stored: &log::StoredPlay) -> Play {
    let place = match stored.place {
        0 => Place::Open,
        1 => Place::Private,
        _ => Place::Personal,
    };
    Play {
        entry: stored.entry,
        item: ItemId(stored.item),
        at_unix: stored.at_unix,
        listeners: stored.listeners,
        longest_ms: stored.longest_ms,
        heard_ms: stored.heard_ms,
        reported_unix: stored.reported_unix,
        secrecy: Secrecy { place, is_reportable: stored.is_reportable },
    }
}
