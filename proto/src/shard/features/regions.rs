//! Sets the regions of sources, items, accounts and rooms. The catalog applies them to its viewers,
//! together with the rule on explicit songs.

use std::ops::Deref;

use super::export::{Field, Value};
use super::{Feature, Upkeep};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::{PersonId, RoomCode};
use crate::library::{AccountRegions, ItemId, Regions, Source, SourceId};
use crate::people::Kind;
use crate::reject;
use crate::shard::answers::Proposal;
use crate::shard::{Applied, Core, Times};
use crate::wire::log::v1 as log;

/// What regions may ask of the rest of the shard. The regions of a source, an item or a room are
/// stored with that source, item or room.
pub(in crate::shard) trait Context: Deref<Target = Core> {
    /// The regions of accounts, which are stored in the library.
    fn account_regions_mut(&mut self) -> &mut AccountRegions;

    fn put_source(&mut self, id: SourceId, source: Source);

    fn set_item_regions(&mut self, item: ItemId, regions: &Regions);

    fn set_room_region(&mut self, code: &RoomCode, region: Regions);

    /// Removes the waiting entries that the room's rules exclude.
    fn remove_unavailable(
        &mut self,
        code: &RoomCode,
        by: &Author,
        times: Times,
        applied: &mut Applied,
    );
}

impl Feature for AccountRegions {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        if let Some(library) = &mut snapshot.library {
            library.account_regions = self.to_wire();
        }
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        if let Some(library) = &snapshot.library {
            *self = Self::from_wire(&library.account_regions)?;
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, _: &mut Upkeep<'_>) {
        if now.is_forgotten()
            && let Some(id) = was.id()
        {
            self.set(id, Regions::default());
        }
    }

    fn export(&self, _: &Core, user: &User) -> Vec<Field> {
        vec![("region", Value::text(self.of(user.id())))]
    }
}

/// Sets the regions of a source or of some items, or the one region of an account or a room. Only
/// an operator may do that.
pub(in crate::shard) fn set_regions(
    cx: &mut dyn Context,
    set: &log::SetRegions,
    proposal: Proposal<'_>,
) -> Result<(), Rejection> {
    let Proposal { sender, times, applied, .. } = proposal;
    if !sender.operates {
        return Err(Denial::NeedsOperator.into());
    }
    let regions = Regions::parse(&set.regions)?;

    if set.source != 0 {
        let (id, source) = cx.expect_source(set.source)?;
        cx.put_source(id, Source { regions, ..source });
        return Ok(());
    }
    if !set.items.is_empty() {
        for id in &set.items {
            cx.set_item_regions(ItemId(*id), &regions);
        }
        return Ok(());
    }

    if regions.names().count() > 1 {
        return Err(reject!(
            Invalid::one_region,
            "an account or a room is in one region; name only one"
        ));
    }
    if set.room.is_empty() {
        let id = PersonId::from_wire(&set.account).map_err(Malformed::from)?;
        cx.people
            .get(id)
            .filter(|person| person.kind != Kind::Guest)
            .ok_or(Denial::PersonUnknown)?;
        cx.account_regions_mut().set(id, regions);
    } else {
        let code = RoomCode::parse(&set.room).map_err(Malformed::from)?;
        cx.room(&code).ok_or_else(|| Rejection::RoomUnknown(code.clone()))?;
        cx.set_room_region(&code, regions);
        cx.remove_unavailable(&code, &Author::default(), times, applied);
    }
    Ok(())
}
