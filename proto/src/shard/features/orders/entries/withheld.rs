//! Takes the automatic songs that are not meant for guests out of an order and its queue.

use super::Update;
use crate::author::Author;
use crate::event::{Entry, EventKind};
use crate::library::ItemId;
use crate::order::Order;
use crate::order::Row;
use crate::shard::Core;
use crate::shard::features::orders::songs;
use crate::wire::log::v1::Placement;

impl Update<'_> {
    /// This runs in every update, because an undone clear or an excerpt that was in flight can
    /// bring such songs back.
    pub(super) fn drop_withheld(&mut self) {
        let Some(scope) = self.cx.view().guest_access.guest_scope(self.cx, self.act.code) else {
            return;
        };
        let queue = self.queue();
        let view = self.cx.view();
        let order = &mut self.order;

        let is_outside =
            |id: ItemId| view.library.item(id).is_some_and(|item| !scope.includes(item));
        let is_list_automatic = order.list.as_ref().is_some_and(|list| list.is_automatic());
        let is_withheld = |row: &Row| match row.id.key() {
            Some(_) => (is_list_automatic || row.is_automatic) && row.item.is_some_and(is_outside),
            // A song that a person has chosen is never withheld.
            None if row.placement != Placement::Pick && !row.is_automatic => false,
            None => match row.track {
                Some(track) => view.is_track_outside(&scope, track),
                None => row.is_automatic && row.item.is_some_and(is_outside),
            },
        };

        let has_withheld_row = |entry: &&Entry| {
            view.library.items_of(entry.track).any(|item| !scope.includes(item))
                && order
                    .row_of(entry.id)
                    .and_then(|id| order.row(id))
                    .is_some_and(|row| is_withheld(&row))
        };
        let mut removed: Vec<&Entry> = queue.iter().skip(1).filter(has_withheld_row).collect();

        let withheld_current = order.current.take_if(|row| is_withheld(row));
        let is_heard = withheld_current.is_some() && !order.is_switching();
        let was_skipped =
            |entry| view.rules.orders.was_skipped(view.core, order, entry, &is_withheld);
        // The current entry is removed last, so that none of the others begins.
        if let Some(current) = queue.first()
            && (is_heard || was_skipped(current))
        {
            removed.push(current);
        }

        order.requests.retain(|row| !row.is_automatic || !is_withheld(row));
        order.picks.retain(|row| !is_withheld(row));
        order.history.retain(|row| !is_withheld(row));
        order.earlier.retain(|row| !is_withheld(row));
        if is_list_automatic && let Some(list) = &mut order.list {
            list.keep(|slot| !is_outside(slot.item));
        }

        for entry in removed {
            self.append(EventKind::Removed { entry: entry.id }, &Author::upkeep());
        }
        if is_heard
            && let Some(next) = self.queue().first().and_then(|entry| self.order.row_of(entry.id))
        {
            // The room has started the next entry by itself.
            self.order.begin(next);
            self.order.switch = None;
        }
    }
}

/// Whether an entry is a withheld song that was skipped. That keeps playing until the next one is
/// copied.
pub(in crate::shard) fn was_skipped(
    core: &Core,
    order: &Order,
    entry: &Entry,
    is_withheld: &dyn Fn(&Row) -> bool,
) -> bool {
    let is_its_row = |row: &&Row| songs::is_track_of(core, row, entry.track);
    order.is_switching() && order.history.iter().filter(is_its_row).any(is_withheld)
}
