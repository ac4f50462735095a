//! Play orders in snapshots.

use std::collections::BTreeSet;

use super::{List, Order, Orders, Removal, Row, RowId, Switch};
use crate::author::Author;
use crate::convert::Malformed;
use crate::ids::{EntryId, RoomCode, TrackId};
use crate::library::ItemId;
use crate::library::radio::Station;
use crate::loudness::Gain;
use crate::wire::log::v1 as log;
use crate::wire::v1::PersonRef;

impl Orders {
    pub fn to_wire(&self) -> Vec<log::StoredOrder> {
        self.iter().map(|(code, order)| order.to_wire(code)).collect()
    }

    pub fn from_wire(stored: &[log::StoredOrder]) -> Result<Self, Malformed> {
        let mut orders = Self::default();
        for order in stored {
            orders.insert(&RoomCode::parse(&order.room)?, Order::from_wire(order)?);
        }
        Ok(orders)
    }
}

impl Order {
    fn to_wire(&self, code: &RoomCode) -> log::StoredOrder {
        let entry =
            |(id, row): (&EntryId, &RowId)| log::EntryRow { entry: id.0, row: row.to_string() };

        log::StoredOrder {
            room: code.to_string(),
            version: self.version,
            next_row: self.next_row,
            current: self.current.as_ref().map(Row::to_wire),
            switch: self.switch.as_ref().map(Switch::to_wire),
            requests: self.requests.iter().map(Row::to_wire).collect(),
            picks: self.picks.iter().map(Row::to_wire).collect(),
            history: self.history.iter().map(Row::to_wire).collect(),
            groups: self.groups.clone(),
            had_turn: self.had_turn.iter().map(Author::to_ref).collect(),
            list: self.list.as_ref().map(List::to_wire),
            entries: self.entries.iter().map(entry).collect(),
            fair: self.is_fair,
            repeats: self.repeats,
            station: self.station.as_ref().map(Station::to_wire),
            controls: self.has_controls,
            earlier: self.earlier.iter().map(Row::to_wire).collect(),
            replaced: self.is_replaced,
            kept_at: self.kept_at,
        }
    }

    fn from_wire(wire: &log::StoredOrder) -> Result<Self, Malformed> {
        let rows = |rows: &[log::StoredRow]| -> Result<Vec<Row>, Malformed> {
            rows.iter().map(Row::from_wire).collect()
        };
        let entry =
            |stored: &log::EntryRow| row_id(&stored.row).map(|row| (EntryId(stored.entry), row));

        Ok(Self {
            version: wire.version,
            next_row: wire.next_row,
            current: wire.current.as_ref().map(Row::from_wire).transpose()?,
            switch: wire.switch.as_ref().map(Switch::from_wire).transpose()?,
            requests: rows(&wire.requests)?,
            picks: rows(&wire.picks)?,
            history: rows(&wire.history)?.into(),
            groups: wire.groups.clone(),
            had_turn: people(&wire.had_turn)?,
            list: wire.list.as_ref().map(List::from_wire).transpose()?,
            entries: wire.entries.iter().map(entry).collect::<Result<_, _>>()?,
            is_fair: wire.fair,
            repeats: wire.repeats,
            station: wire.station.as_ref().map(Station::from_wire).transpose()?,
            has_controls: wire.controls,
            earlier: rows(&wire.earlier)?.into(),
            is_replaced: wire.replaced,
            kept_at: wire.kept_at,
        })
    }
}

impl Switch {
    fn to_wire(&self) -> log::StoredSwitch {
        log::StoredSwitch { by: Some(self.by.to_ref()), plays: self.plays }
    }

    fn from_wire(wire: &log::StoredSwitch) -> Result<Self, Malformed> {
        Ok(Self { by: person(wire.by.as_ref())?, plays: wire.plays })
    }
}

impl Row {
    fn to_wire(&self) -> log::StoredRow {
        log::StoredRow {
            id: self.id.to_string(),
            item: self.item.map_or(0, |item| item.0),
            track: self.track.map(TrackId::to_wire).unwrap_or_default(),
            title: self.title.clone(),
            by: Some(self.by.to_ref()),
            group: self.group,
            upvotes: self.upvotes.iter().map(Author::to_ref).collect(),
            rank: self.rank,
            placement: self.placement.into(),
            note: self.note.clone(),
            removal: self.removal.as_deref().map(Removal::to_wire),
            stand_in: self.stand_in.as_ref().map(Author::to_ref),
            automatic: self.is_automatic,
            from_list: self.is_from_list,
            album_gain: self.album_gain.map(|gain| gain.0),
        }
    }

    fn from_wire(wire: &log::StoredRow) -> Result<Self, Malformed> {
        Ok(Self {
            id: row_id(&wire.id)?,
            item: (wire.item != 0).then_some(ItemId(wire.item)),
            track: TrackId::optional(&wire.track)?,
            title: wire.title.clone(),
            by: person(wire.by.as_ref())?,
            group: wire.group,
            upvotes: people(&wire.upvotes)?,
            rank: wire.rank,
            placement: wire.placement(),
            note: wire.note.clone(),
            removal: wire.removal.as_ref().map(Removal::from_wire).transpose()?.map(Box::new),
            stand_in: wire.stand_in.as_ref().map(|stored| person(Some(stored))).transpose()?,
            is_automatic: wire.automatic,
            is_from_list: wire.from_list,
            album_gain: wire.album_gain.map(Gain),
        })
    }
}

impl Removal {
    fn to_wire(&self) -> log::StoredRemoval {
        let before = self.before.map(|row| row.to_string()).unwrap_or_default();
        log::StoredRemoval { by: Some(self.by.to_ref()), before }
    }

    fn from_wire(wire: &log::StoredRemoval) -> Result<Self, Malformed> {
        Ok(Self { by: person(wire.by.as_ref())?, before: RowId::parse(&wire.before) })
    }
}

impl List {
    fn to_wire(&self) -> log::StoredList {
        log::StoredList {
            id: self.id,
            plan: Some(self.plan.clone()),
            by: Some(self.by.to_ref()),
            seed: self.seed,
            first: self.first,
            position: self.position,
            taken: self.taken.iter().copied().collect(),
            removed: self.removed.iter().copied().collect(),
            moves: self.moves.clone(),
            excerpt: Some(self.to_excerpt()),
            stopped: self.is_stopped,
            finished: self.is_finished,
        }
    }

    fn from_wire(wire: &log::StoredList) -> Result<Self, Malformed> {
        let plan = wire.plan.clone().ok_or(Malformed::Missing("the plan of a list"))?;
        let mut list = Self {
            id: wire.id,
            position: wire.position,
            taken: wire.taken.iter().copied().collect(),
            removed: wire.removed.iter().copied().collect(),
            moves: wire.moves.clone(),
            is_stopped: wire.stopped,
            is_finished: wire.finished,
            ..Self::new(plan, person(wire.by.as_ref())?, wire.seed, wire.first)
        };

        list.set_excerpt(wire.excerpt.as_ref().ok_or(Malformed::Missing("the songs of a list"))?);
        Ok(list)
    }
}

fn row_id(text: &str) -> Result<RowId, Malformed> {
    RowId::parse(text).ok_or(Malformed::Missing("the id of a row"))
}

/// Parses an author. That may be the cluster itself, which has neither an id nor a name.
fn person(wire: Option<&PersonRef>) -> Result<Author, Malformed> {
    let wire = wire.ok_or(Malformed::Missing("a person"))?;
    Ok(Author::from_wire(&wire.id, &wire.name)?)
}

fn people(wire: &[PersonRef]) -> Result<BTreeSet<Author>, Malformed> {
    wire.iter().map(|stored| person(Some(stored))).collect()
}
