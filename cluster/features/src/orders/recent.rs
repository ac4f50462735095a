//! The lists that were paged through last. After a change, every client of the room asks for the
//! same one.

use std::collections::VecDeque;
use std::sync::Arc;

use jam_proto::ids::{Revision, RoomCode};
use jam_proto::order::{List, Order, RowId, Slot};
use jam_proto::room::Room;
use jam_proto::shard::Shard;

use crate::library::members::Members;

/// Each takes 24 bytes a song.
const ROOMS_MAX: usize = 8;

/// The list that was used last comes first.
#[derive(Default)]
pub(super) struct Recent(VecDeque<Rest>);

/// What a room's list still has to play.
pub(super) struct Rest {
    pub whole: List,
    pub slots: Vec<Slot>,
    room: RoomCode,
    /// What it was made from.
    inputs: (Revision, Option<RowId>, List),
    members: Arc<[Slot]>,
}

impl Recent {
    /// `None`: the room has no list.
    pub fn rest(
        &mut self,
        members: &Members,
        state: &Shard,
        room: &Room,
        order: &Order,
    ) -> Option<&Rest> {
        let (list, code) = (order.list()?, room.code());
        let members = members.of(state, code, list, list.seed == 0);
        let inputs = (room.revision(), order.current.as_ref().map(|row| row.id), list.clone());
        let known = self.0.iter().position(|it| it.room == *code).and_then(|at| self.0.remove(at));
        let known = known.filter(|it| Arc::ptr_eq(&it.members, &members) && it.inputs == inputs);
        self.0.push_front(known.unwrap_or_else(|| {
            let whole = state.orders().whole_list(state.view(), list, &members, false);
            Rest { slots: order.next_in(&whole), whole, room: code.clone(), inputs, members }
        }));
        self.0.truncate(ROOMS_MAX);
        self.0.front()
    }
}
