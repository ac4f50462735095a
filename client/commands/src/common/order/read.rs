//! Reads a room's order.

use std::collections::BTreeSet;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::order_client::OrderClient;
use jam_proto::wire::v1::{OrderPage, ShowOrderRequest};

use crate::common::catalog::{PAGE_BYTES_MAX, PAGE_ROWS};
use crate::common::view::View;

/// The size of the first page, which is enough for the queued songs of most rooms.
const FIRST_ROWS: u32 = 50;
/// Offsets shift whenever a song ends or a scan finds one, so pages overlap and are joined at a row
/// that both have.
const OVERLAP_ROWS: u32 = 20;
/// How often the reading starts again because two pages could not be joined.
const READS_MAX: usize = 5;

pub type Read = Result<OrderPage, Failure>;

/// Reads the current song, the list, and the number of rows in each section.
pub async fn head(options: &Options, target: &mut Target) -> Read {
    page(options, target, 0, 1).await
}

/// Reads the head only to improve a message. It returns `None` on failure, so that an edit does not
/// fail because of it.
pub(crate) async fn for_message(
    options: &Options,
    target: &mut Target,
    output: Output,
) -> Option<OrderPage> {
    if !output.is_text() {
        return None;
    }
    head(options, target).await.ok()
}

/// Reads the head and the origins of the played songs.
pub(crate) async fn with_played(options: &Options, target: &mut Target) -> Read {
    let request = ShowOrderRequest { limit: 1, with_played: true, ..Default::default() };
    show(options, target, request).await
}

/// Reads the rows up to the last queued one. It returns `None` on failure, because the queue is
/// still worth showing without them.
pub(crate) async fn queued(
    options: &Options,
    target: &mut Target,
    view: &View,
) -> Option<OrderPage> {
    let waiting = view.room.queue_len_at(view.settled()).saturating_sub(1);
    let is_enough = |order: &OrderPage| {
        order.rows.iter().filter(|row| row.entry != 0).count() >= waiting
            || order.rows.len() >= order.requests as usize + waiting
    };
    until(options, target, is_enough).await.ok()
}

/// Reads pages until `is_enough` accepts the rows so far, or the order ends.
pub(crate) async fn until(
    options: &Options,
    target: &mut Target,
    is_enough: impl Fn(&OrderPage) -> bool,
) -> Read {
    join_pages(async |offset, limit| page(options, target, offset, limit).await, is_enough).await
}

/// The number of songs after the current one.
pub(crate) fn total(order: &OrderPage) -> usize {
    [order.requests, order.from_list, order.picks].iter().map(|count| *count as usize).sum()
}

/// Whether the page holds the whole order, and each of its songs is in the queue.
pub(crate) fn is_all_queued(order: &OrderPage) -> bool {
    order.rows.len() >= total(order)
        && order.current.iter().chain(&order.rows).all(|row| row.entry != 0)
}

/// Joins the pages that `fetch(offset, limit)` returns. It starts again if two pages have no row in
/// common, or if the room's list changes between them.
async fn join_pages(
    mut fetch: impl AsyncFnMut(u32, u32) -> Read,
    is_enough: impl Fn(&OrderPage) -> bool,
) -> Read {
    let list_identity =
        |order: &OrderPage| order.list.as_ref().map(|list| (list.title.clone(), list.seed));

    'read: for _ in 0..READS_MAX {
        let mut order = fetch(0, FIRST_ROWS).await?;
        let mut end = FIRST_ROWS;
        let mut has_more = order.rows.len() == FIRST_ROWS as usize;

        while has_more && !is_enough(&order) {
            let offset = end - OVERLAP_ROWS;
            let next = fetch(offset, PAGE_ROWS).await?;
            let last_id = order.rows.last().map(|row| &row.row);
            let Some(shared) = next.rows.iter().position(|row| Some(&row.row) == last_id) else {
                continue 'read;
            };
            if list_identity(&next) != list_identity(&order) {
                continue 'read;
            }

            end = offset + PAGE_ROWS;
            has_more = next.rows.len() == PAGE_ROWS as usize;
            order.rows.extend(next.rows.into_iter().skip(shared + 1));
        }

        // On repeat, a song that has ended meanwhile appears again at the end.
        let mut seen = BTreeSet::new();
        order.rows.retain(|row| seen.insert(row.row.clone()));
        return Ok(order);
    }

    Err(Failure::refused(
        ErrorCode::Changed,
        "the queue keeps changing while it is read; try again",
    ))
}

async fn page(options: &Options, target: &mut Target, offset: u32, limit: u32) -> Read {
    show(options, target, ShowOrderRequest { offset, limit, ..Default::default() }).await
}

/// Fills in the room and the user, and sends the request.
async fn show(options: &Options, target: &mut Target, request: ShowOrderRequest) -> Read {
    let request =
        ShowOrderRequest { room: target.room.to_string(), user: options.user()?, ..request };
    if request.offset > 0 {
        target.cluster.extend(options.deadline);
    }
    let asking = target.cluster.ask("the queue", async |node, _| {
        let client = node.service(OrderClient::new);
        client.max_decoding_message_size(PAGE_BYTES_MAX).show(request.clone()).await
    });
    asking.await
}

#[cfg(test)]
mod tests {
    use jam_proto::wire::v1::OrderRow;

    use super::*;

    /// Reads the rows `0..count`, which `change` edits after each page.
    async fn read(count: u32, change: fn(&mut Vec<u32>)) -> Result<Vec<u32>, ErrorCode> {
        let mut all: Vec<u32> = (0..count).collect();
        let fetch = async |offset: u32, limit: u32| {
            let keys = all.iter().skip(offset as usize).take(limit as usize);
            let rows = keys.map(|key| OrderRow { row: key.to_string(), ..OrderRow::default() });
            let page = OrderPage { rows: rows.collect(), ..OrderPage::default() };
            change(&mut all);
            Ok(page)
        };

        let order = join_pages(fetch, |_| false).await.map_err(|failure| failure.code())?;
        Ok(order.rows.iter().map(|it| it.row.parse().expect("a key")).collect())
    }

    #[tokio::test]
    async fn each_row_is_read_once_while_the_offsets_shift() {
        let changes: [fn(&mut Vec<u32>); 4] = [
            |_| {},
            |all| drop(all.drain(..1)),
            |all| all.rotate_left(1),
            |all| drop(all.splice(..0, [9_999; 100])),
        ];
        for count in [1, 49, 50, 51, 529, 530, 531, 2_000] {
            for change in changes {
                assert_eq!(read(count, change).await, Ok((0..count).collect()));
            }
        }
        assert_eq!(read(2_000, |all| all.reverse()).await, Err(ErrorCode::Changed));
    }
}
