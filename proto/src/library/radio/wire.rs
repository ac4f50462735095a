//! The state of recommendations in snapshots.

use std::sync::Arc;

use super::{Profile, Radio, RoomRadio, Station};
use crate::author::{Author, User};
use crate::convert::Malformed;
use crate::ids::{EntryId, RoomCode};
use crate::library::ItemId;
use crate::wire::log::v1 as log;

impl Radio {
    /// Returns `None` if the state is empty.
    pub(crate) fn to_wire(&self) -> Option<log::RadioSnapshot> {
        if *self == Self::default() {
            return None;
        }

        let rooms = self.rooms.iter().map(|(code, room)| log::StoredRoomRadio {
            room: code.to_string(),
            autoplay: room.autoplay,
            station: room.station.as_ref().map(Station::to_wire),
            picks: room.picks,
            entries: room.entries.iter().map(|entry| entry.0).collect(),
            reasons: room.reasons.clone(),
            skipped: room.skipped.iter().map(|item| item.0).collect(),
        });
        let profiles = self.profiles.iter().map(|(user, profile)| log::StoredProfile {
            user: user.to_string(),
            skipped: profile.skipped.iter().map(|item| item.0).collect(),
            sets: profile.sets.clone(),
        });
        let features = self
            .features
            .iter()
            .map(|(id, &features)| log::StoredFeatures { item: id.0, features });

        Some(log::RadioSnapshot {
            rooms: rooms.collect(),
            profiles: profiles.collect(),
            features: features.collect(),
        })
    }

    pub(crate) fn from_wire(wire: Option<&log::RadioSnapshot>) -> Result<Self, Malformed> {
        let mut radio = Self::default();
        let Some(wire) = wire else { return Ok(radio) };

        for room in &wire.rooms {
            let room_radio = RoomRadio {
                autoplay: room.autoplay,
                station: room.station.as_ref().map(Station::from_wire).transpose()?,
                picks: room.picks,
                skipped: room.skipped.iter().copied().map(ItemId).collect(),
                entries: room.entries.iter().copied().map(EntryId).collect(),
                reasons: room.reasons.clone(),
            };
            radio.rooms.insert(RoomCode::parse(&room.room)?, room_radio);
        }

        for profile in &wire.profiles {
            let user =
                User::parse(&profile.user).ok_or(Malformed::Missing("the owner of a mix"))?;
            let skipped = profile.skipped.iter().copied().map(ItemId).collect();
            radio.profiles.insert(user, Arc::new(Profile { skipped, sets: profile.sets.clone() }));
        }

        for stored in &wire.features {
            radio.features.insert(ItemId(stored.item), stored.features);
        }
        Ok(radio)
    }
}

impl Station {
    pub(crate) fn to_wire(&self) -> log::StoredStation {
        log::StoredStation {
            id: self.id.0,
            seed: self.seed.clone(),
            title: self.title.clone(),
            title_phrase: self.title_phrase.clone(),
            by_id: self.by.id_to_wire(),
            by: self.by.to_string(),
        }
    }

    pub(crate) fn from_wire(wire: &log::StoredStation) -> Result<Self, Malformed> {
        Ok(Self {
            id: EntryId(wire.id),
            seed: wire.seed.clone(),
            title: wire.title.clone(),
            title_phrase: wire.title_phrase.clone(),
            by: Author::from_wire(&wire.by_id, &wire.by)?,
        })
    }
}
