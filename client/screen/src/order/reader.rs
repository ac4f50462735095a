//! Keeps an [`OrderWindow`] up to date, with one read at a time.

use std::future::pending;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use jam_listener::listener::ListenerSnapshot;
use jam_listener::net::connection::NodeClient;
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_proto::wire::v1::order_client::OrderClient;
use jam_proto::wire::v1::{OrderPage, ShowOrderRequest};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::{NO_ENTRY, OrderWindow};

/// Rows that are read from the start, and on each side of the visible ones.
const MARGIN_ROWS: usize = 40;
/// The maximum number of rows that a node sends at once.
const PAGE_ROWS_MAX: usize = 500;
const PAGE_TIMEOUT: Duration = Duration::from_secs(3);
/// How often a read starts again because the order changed between two pages.
const RESTARTS_MAX: usize = 5;
/// The minimum time between the starts of two reads, so that a burst of events causes few reads.
const GAP: Duration = Duration::from_millis(50);
/// The wait doubles up to this while reads fail, or return an outdated order.
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// The state of the room and the rows that a read has to cover.
#[derive(Clone, Default, PartialEq)]
struct Need {
    revision: u64,
    /// The current entry, or [`NO_ENTRY`]. It is `None` while the shared time is unknown.
    current: Option<u64>,
    visible: Range<usize>,
}

pub(crate) struct OrderReader {
    /// `None` while no node serves the order.
    pub window: Option<Arc<OrderWindow>>,
    /// Whether the first read has yet to end.
    pub is_starting: bool,
    nodes: Arc<NodeDirectory>,
    user: String,
    reading: JoinSet<Option<OrderWindow>>,
    last: Need,
    started: Instant,
    backoff: Duration,
}

impl OrderReader {
    pub fn new(nodes: Arc<NodeDirectory>, user: String) -> Self {
        Self {
            window: None,
            is_starting: true,
            nodes,
            user,
            reading: JoinSet::new(),
            last: Need::default(),
            started: Instant::now() - GAP,
            backoff: Duration::ZERO,
        }
    }

    /// Starts a read if the window is outdated, or lacks one of the `visible` positions.
    pub fn follow(&mut self, snapshot: &ListenerSnapshot, visible: Range<usize>) {
        let Some(room) = &snapshot.room else { return };
        if !self.reading.is_empty() {
            return;
        }

        let sounding = snapshot.now.map(|now| room.at(now.max(room.last_effective())));
        let current = sounding.map(|sounding| sounding.entry.map_or(NO_ENTRY, |entry| entry.id.0));
        let need = Need { revision: room.revision().0, current, visible };
        if self.window.as_ref().is_some_and(|window| need.is_met_by(window)) {
            return;
        }

        let is_retry = self.window.is_none() || need == self.last;
        if is_retry && self.started.elapsed() < self.backoff {
            return;
        }
        self.backoff = if is_retry { (2 * self.backoff).clamp(GAP, BACKOFF_MAX) } else { GAP };
        self.started = Instant::now().max(self.started + GAP);

        let request = ShowOrderRequest {
            room: room.code().to_string(),
            user: self.user.clone(),
            ..ShowOrderRequest::default()
        };
        let wanted = need.visible.start.saturating_sub(MARGIN_ROWS)..need.visible.end + MARGIN_ROWS;
        let nodes = self.nodes.clone();
        let start = self.started;
        let had_answer = self.window.is_some();
        self.last = need;

        self.reading.spawn(async move {
            sleep_until(start).await;
            let node = nodes.dial_next().await?;
            let window = read(node, &request, &wanted).await;
            if window.is_none() && had_answer {
                let other_node = nodes.dial_other().await?;
                return read(other_node, &request, &wanted).await;
            }
            window
        });
    }

    /// Returns when a read has ended. Cancel safe.
    pub async fn changed(&mut self) {
        let Some(read) = self.reading.join_next().await else { return pending().await };
        self.is_starting = false;
        // A failed read leaves no window, so `follow` tries again.
        self.window = read.ok().flatten().map(Arc::new);
    }
}

impl Need {
    fn is_met_by(&self, window: &OrderWindow) -> bool {
        let shown_entry = window.head.current.as_ref().map(|row| row.entry);
        // While the order's current song is being copied, the room plays another.
        let is_copying = shown_entry == Some(NO_ENTRY);
        let is_same_song = is_copying
            || self.current.is_none_or(|current| current == shown_entry.unwrap_or(NO_ENTRY));

        let revision = window.head.revision;
        let is_up_to_date = revision > self.revision || (revision == self.revision && is_same_song);
        is_up_to_date && window.first_missing(self.visible.clone()).is_none()
    }
}

/// Reads the first rows and the `wanted` ones from one node. Returns `None` if a call fails.
async fn read(
    node: NodeClient,
    request: &ShowOrderRequest,
    wanted: &Range<usize>,
) -> Option<OrderWindow> {
    let show = |offset: usize, limit: usize| {
        let offset = offset as u32;
        let limit = limit.min(PAGE_ROWS_MAX) as u32;
        let request = ShowOrderRequest { offset, limit, ..request.clone() };
        let mut order = node.service(OrderClient::new);
        async move {
            match timeout(PAGE_TIMEOUT, order.show(request)).await.ok()? {
                Ok(reply) => Some(reply.into_inner()),
                Err(status) => {
                    tracing::debug!(code = ?status.code(), "can't read the order");
                    None
                }
            }
        }
    };
    join_pages(show, wanted).await
}

/// Reads pages until the window has the `wanted` rows, and starts again if the order changes
/// meanwhile. Mixing pages of two orders would drop or repeat rows, and the cursor would lose its
/// song. If the order keeps changing, the window gets the older revision, and so is read again.
async fn join_pages<F: Future<Output = Option<OrderPage>>>(
    mut show: impl FnMut(usize, usize) -> F,
    wanted: &Range<usize>,
) -> Option<OrderWindow> {
    let version = |page: &OrderPage| (page.revision, page.requests, page.from_list, page.picks);
    let head_rows = if wanted.start <= MARGIN_ROWS { wanted.end } else { MARGIN_ROWS };

    let mut window = show(0, head_rows).await.map(OrderWindow::new)?;
    let mut restarts = 0;
    while let Some(from) = window.first_missing(wanted.clone()) {
        let page = show(from - window.first_waiting(), wanted.end - from).await?;
        if version(&page) != version(&window.head) && restarts < RESTARTS_MAX {
            restarts += 1;
            window = show(0, head_rows).await.map(OrderWindow::new)?;
        } else if page.rows.is_empty() {
            break;
        } else {
            window.rows.extend((from..window.len()).zip(page.rows));
        }
    }
    Some(window)
}

#[cfg(test)]
mod tests {
    use jam_proto::wire::v1::OrderRow;

    use super::*;

    #[tokio::test]
    async fn a_jump_between_two_pages_gives_the_order_after_it() {
        let mut orders = [(1, 0..1000), (2, 997..1000), (2, 997..1000)].into_iter();
        let show = |offset: usize, limit: usize| {
            std::future::ready(orders.next().map(|(revision, songs)| {
                let mut rows =
                    songs.map(|at: u32| OrderRow { row: format!("l{at}"), ..OrderRow::default() });
                OrderPage {
                    revision,
                    current: rows.next(),
                    from_list: rows.len() as u32,
                    rows: rows.skip(offset).take(limit).collect(),
                    ..OrderPage::default()
                }
            }))
        };

        let window = join_pages(show, &(950..1050)).await.expect("every page is answered");

        let rows: Vec<&str> = window.rows.values().map(|row| row.row.as_str()).collect();
        assert_eq!(rows, ["l997", "l998", "l999"]);
    }
}
