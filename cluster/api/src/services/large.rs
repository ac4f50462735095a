//! Large responses, which hold a whole room or the list of all rooms, and are sent in pieces.

use std::io;
use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use jam_engine::net::responses::{Message, cut};
use jam_engine::net::send_budget::SendBudget;
use jam_engine::rooms::expiry::Expiry;
use jam_engine::task::cpu_share::delegated_to_thread;
use jam_engine::task::on_runtime::in_own_task;
use jam_engine::time::presence::Presence;
use jam_proto::ids::{PersonId, RoomCode};
use jam_proto::room::{Parts, Room};
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::{ListRoomsReply, RoomSummary};
use jam_world::World;
use prost::Message as _;
use tokio::sync::Semaphore;

use super::encodings::Encodings;

/// The protobuf field number of `WatchMessage.snapshot`.
pub const SNAPSHOT_FIELD: u8 = 2;
/// The protobuf field number of `StatusReply.room`.
pub const ROOM_FIELD: u8 = 1;
/// A protobuf tag has the wire type in its lowest bits, and the field number above them.
const WIRE_TYPE_BITS: u8 = 3;
/// The protobuf wire type of a nested message.
const LENGTH_DELIMITED: u8 = 2;

/// The room list is limited because it is one message.
const ROOMS_LISTED_MAX: usize = 10_000;
/// The memory for each entry of a room state that a response keeps alive while the room changes.
const ENTRY_BYTES: usize = 48;
/// The memory that every response needs in addition.
const ANSWER_BYTES: usize = 4 << 10;
/// A room with fewer entries is measured on the calling task, because that takes no noticeable
/// time.
const MEASURED_AT_ONCE: usize = 256;

/// Prepares large responses, one at a time, on a thread where that holds up nothing else.
#[derive(Clone, Debug)]
pub struct AnswerEncoder {
    world: World,
    /// Has one permit, which is held while a response is prepared.
    turn: Arc<Semaphore>,
    encodings: Arc<Encodings>,
}

impl AnswerEncoder {
    /// Makes an encoder that uses the blocking threads of `world`.
    pub fn new(world: &World) -> Self {
        Self { world: world.clone(), turn: Arc::new(Semaphore::new(1)), encodings: Arc::default() }
    }

    /// Builds a message that has the room from `find` in the protobuf field `field`, followed by
    /// the encoded fields in `rest`. Returns that room and the message, or `None` if there is no
    /// such room.
    pub async fn with_room(
        &self,
        budget: &SendBudget,
        find: impl Fn() -> Option<Arc<Room>>,
        field: u8,
        rest: Vec<u8>,
    ) -> io::Result<Option<(Arc<Room>, Message)>> {
        // The room is looked up again after the wait for budget, so that a waiting response keeps
        // no outdated state alive.
        let Some(entries) = find().map(|room| room.items_kept()) else { return Ok(None) };
        let source = budget.source(ANSWER_BYTES + entries * ENTRY_BYTES + rest.len()).await;
        let Some(room) = find() else { return Ok(None) };

        let (length, parts) = self.encoded(&room).await?;
        let mut head = BytesMut::new();
        head.put_u8((field << WIRE_TYPE_BITS) | LENGTH_DELIMITED);
        prost::encode_length_delimiter(length, &mut head)?;

        let total = head.len() + length + rest.len();
        let pieces = std::iter::once(head.freeze()).chain(parts).chain(cut(Bytes::from(rest)));
        Ok(Some((room, Message::in_pieces(total, pieces, source))))
    }

    /// The length of a room's encoding, and its pieces.
    async fn encoded(
        &self,
        room: &Arc<Room>,
    ) -> io::Result<(usize, Box<dyn Iterator<Item = Bytes> + Send>)> {
        if room.items_kept() < MEASURED_AT_ONCE {
            let parts = Parts::new(room.clone());
            let length = parts.encoded_len();
            return Ok((length, Box::new(parts.map(|part| part.encode_to_vec().into()))));
        }

        let encoding = self.encodings.of(room);
        let length = match encoding.known_len() {
            Some(length) => length,
            None => {
                let measured = encoding.clone();
                self.prepare(move || measured.measure()).await?
            }
        };
        Ok((length, Box::new(encoding.pieces())))
    }

    /// Runs CPU-heavy work on a blocking thread, one job at a time, and charges it to the calling
    /// client.
    pub async fn prepare<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        let world = self.world.clone();
        let turn = self.turn.clone();
        // A separate task holds the permit, so that a throttled client does not keep others
        // waiting.
        in_own_task(async move {
            let _permit = turn.acquire().await.map_err(io::Error::other)?;
            world.blocking(delegated_to_thread(work)).await
        })
        .await
    }
}

/// Lists the rooms that a person is shown. `stale_ms` is the time since a leader was last heard, or
/// `None` while one is.
pub fn list(
    state: &Shard,
    person: Option<PersonId>,
    expiry: Expiry,
    now: SharedTime,
    presence: &Presence,
    stale_ms: Option<u64>,
) -> ListRoomsReply {
    let summary = |(code, room): (&RoomCode, &Room)| RoomSummary {
        code: code.as_str().to_owned(),
        name: room.name().to_owned(),
        playing: room.is_sounding(),
        entries: count(room.queue_len_at(now)),
        listeners: count(presence.count(code)),
        expires_in_secs: expiry.expires_in_secs(state, code, now),
    };
    let rooms = state.rooms_shown_to(person).take(ROOMS_LISTED_MAX).map(summary).collect();
    ListRoomsReply { rooms, stale_ms }
}

fn count(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::time::Duration;

    use futures_util::FutureExt;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn a_client_that_is_not_polled_blocks_no_other() {
        let encoder = AnswerEncoder::new(&World::real());
        let busy = encoder.turn.acquire().await;
        let mut stalled = pin!(encoder.prepare(|| ()));
        assert!(stalled.as_mut().now_or_never().is_none(), "it is next in the queue");

        drop(busy);
        let other = timeout(Duration::from_secs(60), encoder.prepare(|| 7)).await;
        assert_eq!(other.expect("it has its turn").expect("a thread"), 7);
    }
}
