//! What both faces of `jam join` share: the listener, its news in words, and what ends it.

use std::future::pending;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::listener::{Listener, ListenerSnapshot};
use jam_listener::net::news::{News, Unheard};
use jam_proto::author::Author;
use jam_proto::event::{Event, EventKind};
use jam_proto::room::Room;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::device::Device;
use crate::expelled;
use crate::notices::Notices;
use crate::order::{OrderNotices, OrderReader, Removals};
use crate::presence::Here;
use crate::signals::EndSignals;
use crate::summary::Summary;

/// How long the end waits for the last keys that change the room.
pub(crate) const LAST_EDIT_TIMEOUT: Duration = Duration::from_secs(1);

/// Shows a listener, and takes keys.
pub(crate) trait Face {
    /// Returns when the user quits, or the room ends for them. May be called off at any time.
    async fn run(&mut self, listening: &mut Listening) -> Result<(), Failure>;

    /// Sends the last edits, and leaves the terminal as it was.
    async fn close(self, listening: &mut Listening);
}

/// Somebody who listens.
pub(crate) struct Listening {
    pub listener: Listener,
    pub device: Device,
    /// Who presses the keys.
    pub user: Author,
    pub here: watch::Receiver<Here>,
    pub summary: Summary,
    /// Why no leader's clock is heard, while none is.
    pub unheard: Option<Unheard>,
    pub order: OrderReader,
    notices: Notices,
    /// `None`: programs get every event, at once.
    order_notices: Option<OrderNotices>,
    removals: Removals,
    /// The last room whose events were all heard. The listener's may be ahead, and lack the songs
    /// that are removed.
    heard_room: Option<Arc<Room>>,
}

impl Listening {
    pub fn new(
        listener: Listener,
        device: Device,
        user: Author,
        here: watch::Receiver<Here>,
        is_json: bool,
    ) -> Self {
        let (summary, notices) = (Summary::default(), Notices::new(is_json));
        let order = OrderReader::new(listener.nodes().clone(), user.name().to_owned());
        let order_notices = (!is_json).then(OrderNotices::default);
        let removals = Removals::default();
        Self {
            listener,
            device,
            user,
            here,
            summary,
            unheard: None,
            order,
            notices,
            order_notices,
            removals,
            heard_room: None,
        }
    }

    /// As [`Notices::omit_start`].
    pub fn omit_start(&mut self) {
        self.notices.omit_start();
    }

    /// Runs a face until it ends, the time is over or a signal comes.
    pub async fn attend(
        &mut self,
        mut face: impl Face,
        leave_at: Option<Instant>,
    ) -> Result<(), Failure> {
        let no_signals = |error| Failure::local("can't listen for signals", error);
        let mut end = EndSignals::listen().map_err(no_signals)?;
        let mut moves_to = self.device.moves_to.subscribe();
        let over = async {
            match leave_at {
                Some(at) => sleep_until(at).await,
                None => pending().await,
            }
        };
        let ended = tokio::select! {
            ended = face.run(self) => ended,
            () = over => Ok(()),
            Ok(()) = moves_to.changed() => Ok(()),
            () = end.recv() => Ok(()),
        };
        face.close(self).await;
        ended.map_err(|failure| expelled::explain(failure, self.listener.room().as_deref()))
    }

    /// As [`Listener::next`]. It also returns when the device or the order has something new.
    pub async fn next(&mut self, within: Duration) -> Result<Option<News>, Failure> {
        let news = tokio::select! {
            news = self.listener.next(within) => news?,
            () = self.device.changed() => None,
            () = self.order.changed() => None,
        };
        self.device.step(&self.listener);
        Ok(news)
    }

    /// The lines for one piece of news.
    pub fn hear(&mut self, news: &News) -> Vec<String> {
        match news {
            News::Unheard { why, .. } => self.unheard = Some(why.clone()),
            News::Leader { .. } => self.unheard = None,
            _ => {}
        }
        let room = self.listener.room();
        let earlier = match news {
            News::Happened(Event { kind: EventKind::Removed { entry }, .. }) => {
                self.heard_room.as_deref().filter(|room| room.entry(*entry).is_some())
            }
            // The last vote ends live sound.
            News::Happened(Event { kind: EventKind::Voted { entry, .. }, .. }) => {
                let has_it = |room: &&Room| room.live().is_some_and(|live| live.stream == *entry);
                self.heard_room.as_deref().filter(has_it)
            }
            _ => None,
        };
        let lines = self.notices.of(news, earlier.or(room.as_deref()));
        let is_all_heard = match news {
            News::Happened(event) => {
                room.as_ref().is_some_and(|it| it.revision() <= event.revision)
            }
            _ => matches!(news, News::Snapshot { .. }),
        };
        if is_all_heard {
            self.heard_room = room;
        }
        let (News::Happened(event), Some(notices)) = (news, &mut self.order_notices) else {
            return lines;
        };
        let now_ns = self.listener.nodes().dialer().world().clock.raw_ns();
        lines.into_iter().for_each(|words| notices.push(event, words, now_ns));
        self.due_lines(now_ns)
    }

    /// Keeps the first rows of the order and the `visible` ones up to date. Programs need none.
    pub fn follow_order(&mut self, look: &ListenerSnapshot, visible: Range<usize>) {
        if self.order_notices.is_some() {
            self.order.follow(look, visible);
        }
    }

    /// The lines that have waited for the order, and are due at this raw time.
    pub fn due_lines(&mut self, now_ns: i64) -> Vec<String> {
        let Some(notices) = &mut self.order_notices else { return Vec::new() };
        notices.awaits_order = self.order.is_starting;
        let due = notices.take(self.order.window.as_ref(), now_ns);
        due.into_iter().map(|(_, words)| words).collect()
    }

    /// Fails if the news puts the user out of the room.
    pub fn expect_welcome(&self, news: &News) -> Result<(), Failure> {
        expelled::check(&self.user, news, self.listener.room().as_deref())
    }

    /// How it goes, and the lines for what has changed without news. To be called a few times a
    /// second. `tells_all`: short outages are news too.
    pub fn look(&mut self, tells_all: bool) -> (ListenerSnapshot, Vec<String>) {
        self.notices.tell_all(tells_all);
        self.notices.requests_closed =
            self.order.window.as_ref().is_some_and(|it| it.head.requests_closed);
        let look = self.listener.look();
        self.summary.look(&look.status, look.clock.as_ref().map(|view| view.bound_ns));
        let mut lines = self.due_lines(look.raw_ns);
        lines.extend(self.notices.of_status(&look.status, look.song_here, look.room.as_deref()));
        let details = self.listener.live_details();
        lines.extend(self.notices.of_live(
            look.room.as_deref(),
            details,
            &self.here.borrow().listeners,
        ));
        lines.extend(self.order.window.as_ref().and_then(|it| self.removals.news(&it.head)));
        lines.extend(self.notices.overdue(look.raw_ns));
        (look, lines)
    }
}
