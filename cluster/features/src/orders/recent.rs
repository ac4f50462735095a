//! The lists that were paged through last. After a change, every client of the room asks for the
//! same one.

use std::collections::VecDeque;
use std::sync::Arc;

use jam_proto::ids::{Revision, RoomCode};
use jam_proto::order::{List, Order, RowId, Slot};
use jam_proto::room::Room;
use jam_proto::shard::Shard;

use crate::library::members::Members;

/// Each cached list takes 24 bytes a song.
const ROOMS_MAX: usize = 8;

/// The list that was used last comes first.
#[derive(Default)]
pub(super) struct Recent(VecDeque<Rest>);

/// What a room's list still has to play.
pub(super) struct Rest {
    pub whole: List,
    pub slots: Vec<Slot>,
    room: RoomCode,
    inputs: Inputs,
    members: Arc<[Slot]>,
}

/// What a [`Rest`] was made from, besides the list's members.
#[derive(PartialEq)]
struct Inputs {
    room_revision: Revision,
    current: Option<RowId>,
    list: List,
}

impl Recent {
    /// Returns the rest of the room's list, from the cache if it is still valid, or `None` if the
    /// room has no list.
    pub fn rest(
        &mut self,
        members: &Members,
        state: &Shard,
        room: &Room,
        order: &Order,
    ) -> Option<&Rest> {
        let list = order.list()?;
        let code = room.code();
        let members = members.of(state, code, list);
        let inputs = Inputs {
            room_revision: room.revision(),
            current: order.current.as_ref().map(|row| row.id),
            list: list.clone(),
        };

        let position = self.0.iter().position(|rest| rest.room == *code);
        let cached = position.and_then(|at| self.0.remove(at));
        let cached =
            cached.filter(|rest| Arc::ptr_eq(&rest.members, &members) && rest.inputs == inputs);
        let rest = cached.unwrap_or_else(|| {
            let whole = state.orders().playable_list(state.view(), list, &members);
            Rest { slots: order.next_in(&whole), whole, room: code.clone(), inputs, members }
        });

        self.0.push_front(rest);
        self.0.truncate(ROOMS_MAX);
        self.0.front()
    }
}
