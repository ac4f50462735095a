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

use super::OrderWindow;

/// Rows that are read from the start, and on each side of the visible ones.
const MARGIN_ROWS: usize = 40;
/// The most that a node sends at once.
const PAGE_ROWS_MAX: usize = 500;
const PAGE_TIMEOUT: Duration = Duration::from_secs(3);
/// How often a read starts again because the order changed between two pages.
const RESTARTS_MAX: usize = 5;
/// Between the starts of two reads, so that a burst of events causes few.
const GAP: Duration = Duration::from_millis(50);
/// The wait doubles up to this while reads fail, or return an outdated order.
const BACKOFF_MAX: Duration = Duration::from_secs(10);

/// What a read has to cover.
#[derive(Clone, Default, PartialEq)]
struct Need {
    revision: u64,
    /// The current entry, or 0. `None`: the time is not known.
    current: Option<u64>,
    visible: Range<usize>,
}

pub(crate) struct OrderReader {
    /// `None`: no node serves the order at the moment.
    pub window: Option<Arc<OrderWindow>>,
    /// The first read has not ended yet.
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
        let (window, reading, last, backoff) = Default::default();
        Self {
            window,
            is_starting: true,
            nodes,
            user,
            reading,
            last,
            started: Instant::now() - GAP,
            backoff,
        }
    }

    /// Starts a read if the window is outdated, or lacks one of the `visible` positions.
    pub fn follow(&mut self, look: &ListenerSnapshot, visible: Range<usize>) {
        let Some(room) = look.room.as_ref().filter(|_| self.reading.is_empty()) else { return };
        let sounding = look.now.map(|now| room.at(now.max(room.last_effective())));
        let current = sounding.map(|it| it.entry.map_or(0, |entry| entry.id.0));
        let need = Need { revision: room.revision().0, current, visible };
        let is_retry = self.window.is_none() || need == self.last;
        if self.window.as_ref().is_some_and(|window| need.is_met_by(window))
            || is_retry && self.started.elapsed() < self.backoff
        {
            return;
        }
        self.backoff = if is_retry { (2 * self.backoff).clamp(GAP, BACKOFF_MAX) } else { GAP };
        self.started = Instant::now().max(self.started + GAP);
        let (room, user) = (room.code().to_string(), self.user.clone());
        let request = ShowOrderRequest { room, user, ..ShowOrderRequest::default() };
        let wanted = need.visible.start.saturating_sub(MARGIN_ROWS)..need.visible.end + MARGIN_ROWS;
        let (nodes, start, had_answer) = (self.nodes.clone(), self.started, self.window.is_some());
        self.last = need;
        self.reading.spawn(async move {
            sleep_until(start).await;
            match read(nodes.dial_next().await?, &request, &wanted).await {
                None if had_answer => read(nodes.dial_other().await?, &request, &wanted).await,
                window => window,
            }
        });
    }

    /// Returns when a read has ended. Cancel safe.
    pub async fn changed(&mut self) {
        let Some(read) = self.reading.join_next().await else { return pending().await };
        self.is_starting = false;
        self.window = read.ok().flatten().map(Arc::new);
    }
}

impl Need {
    fn is_met_by(&self, window: &OrderWindow) -> bool {
        let (revision, entry) =
            (window.head.revision, window.head.current.as_ref().map(|it| it.entry));
        // While the order's current song is being copied, the room plays another.
        let is_same_song =
            entry == Some(0) || self.current.is_none_or(|it| it == entry.unwrap_or(0));
        (revision > self.revision || revision == self.revision && is_same_song)
            && window.first_missing(self.visible.clone()).is_none()
    }
}

async fn read(
    node: NodeClient,
    request: &ShowOrderRequest,
    wanted: &Range<usize>,
) -> Option<OrderWindow> {
    let show = |offset: usize, limit: usize| {
        let (offset, limit) = (offset as u32, limit.min(PAGE_ROWS_MAX) as u32);
        let request = ShowOrderRequest { offset, limit, ..request.clone() };
        let mut order = node.service(OrderClient::new);
        async move {
            let reply = timeout(PAGE_TIMEOUT, order.show(request)).await.ok()?;
            let reply =
                reply.inspect_err(|it| tracing::debug!(code = ?it.code(), "can't read the order"));
            Some(reply.ok()?.into_inner())
        }
    };
    join_pages(show, wanted).await
}

/// Pages of two orders would drop or repeat rows, and the cursor would lose its song.
/// If the order keeps changing, the window has the older revision, and so is read again.
async fn join_pages<F: Future<Output = Option<OrderPage>>>(
    mut show: impl FnMut(usize, usize) -> F,
    wanted: &Range<usize>,
) -> Option<OrderWindow> {
    let version = |page: &OrderPage| (page.revision, page.requests, page.from_list, page.picks);
    let head_rows = if wanted.start <= MARGIN_ROWS { wanted.end } else { MARGIN_ROWS };
    let mut window = OrderWindow::new(show(0, head_rows).await?);
    let mut restarts = 0;
    while let Some(from) = window.first_missing(wanted.clone()) {
        let page = show(from - window.first_waiting(), wanted.end - from).await?;
        if version(&page) != version(&window.head) && restarts < RESTARTS_MAX {
            restarts += 1;
            window = OrderWindow::new(show(0, head_rows).await?);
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

        let rows: Vec<&str> = window.rows.values().map(|it| it.row.as_str()).collect();
        assert_eq!(rows, ["l997", "l998", "l999"]);
    }
}
