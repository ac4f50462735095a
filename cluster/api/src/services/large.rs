//! Answers with a whole room, or with all rooms, in pieces.

use std::io;
use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use jam_engine::net::responses::{Message, cut};
use jam_engine::net::send_budget::Line;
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

/// `WatchMessage.snapshot` and `StatusReply.room`.
pub const SNAPSHOT_FIELD: u8 = 2;
/// See [`SNAPSHOT_FIELD`].
pub const ROOM_FIELD: u8 = 1;

/// The room list is one message.
const ROOMS_LISTED_MAX: usize = 10_000;
/// What an entry takes of a room that is kept while others go on from it.
const ENTRY_BYTES: usize = 48;
/// What any answer takes besides.
const ANSWER_BYTES: usize = 4 << 10;
/// Measuring so many entries takes no time that anybody notices.
const MEASURED_AT_ONCE: usize = 256;

/// Prepares large answers, one at a time, where it holds up nothing else.
#[derive(Clone, Debug)]
pub struct AnswerEncoder {
    world: World,
    free: Arc<Semaphore>,
    encodings: Arc<Encodings>,
}

impl AnswerEncoder {
    /// On a machine.
    pub fn new(world: &World) -> Self {
        let (free, encodings) = (Arc::new(Semaphore::new(1)), Arc::default());
        Self { world: world.clone(), free, encodings }
    }

    /// A message that has a room in one field, and `rest` besides. `None`: there is no room.
    pub async fn with_room(
        &self,
        line: &Line,
        find: impl Fn() -> Option<Arc<Room>>,
        field: u8,
        rest: Vec<u8>,
    ) -> io::Result<Option<(Arc<Room>, Message)>> {
        let Some(entries) = find().map(|room| room.items_kept()) else { return Ok(None) };
        // Who waits for room keeps no state that others have gone on from.
        let source = line.source(ANSWER_BYTES + entries * ENTRY_BYTES + rest.len()).await;
        let Some(room) = find() else { return Ok(None) };
        let (length, parts) = self.encoded(&room).await?;
        let mut head = BytesMut::new();
        head.put_u8(field << 3 | 2);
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

    /// Does what takes the processor, one after the other, at the charge of whoever asks.
    pub async fn prepare<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> io::Result<T> {
        let (world, free) = (self.world.clone(), self.free.clone());
        in_own_task(async move {
            let _permit = free.acquire().await.map_err(io::Error::other)?;
            world.blocking(delegated_to_thread(work)).await
        })
        .await
    }
}

/// The rooms that a person is shown. `stale_ms`: for how long no leader was heard, if none is.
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
    async fn a_client_that_rests_holds_up_nobody() {
        let encoder = AnswerEncoder::new(&World::real());
        let busy = encoder.free.acquire().await;
        let mut rests = pin!(encoder.prepare(|| ()));
        assert!(rests.as_mut().now_or_never().is_none(), "it is next in line");
        drop(busy);
        let other = timeout(Duration::from_secs(60), encoder.prepare(|| 7)).await;
        assert_eq!(other.expect("it has its turn").expect("a thread"), 7);
    }
}
