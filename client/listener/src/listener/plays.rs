//! Reports to the cluster what a listener has really heard, about once a song, and retries until
//! that is acknowledged.

use std::time::Duration;

use jam_audio::PlayerState;
use jam_proto::plays::{BATCH_SPANS_MAX, COUNTS_AFTER_MS};
use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1 as wire;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::retry::Retrying;
use super::{Listener, ListenerSnapshot};

/// Snapshots that are further apart say nothing about the time between them, because the process
/// was stopped.
const SNAPSHOT_GAP_MAX: Flicks = Flicks::from_secs(3);
/// The most listening time that a crash can lose.
const HOLD_MAX: Duration = Duration::from_secs(300);
/// How long spans are held while another device may have heard the rest of the 30 s after which a
/// play counts.
const HOLD_SHARED: Duration = Duration::from_secs(3);
/// A room's listeners all reach 30 s at once, so they spread their calls.
const SPREAD_MS: u64 = 1_000;
/// The most spans that are kept while no node answers.
const UNSENT_MAX: usize = 10_000;

/// Collects and reports what was heard. Call [`PlayReporter::step`] at least once a second.
#[derive(Default)]
pub struct PlayReporter {
    unsent: Vec<wire::HeardSpan>,
    due: Option<Instant>,
    /// The running sends. Each returns the node's notice for the listener, which is usually empty.
    sending: JoinSet<String>,
    last_notice: String,
    pending_notice: Option<String>,
    /// The last snapshot, if the player was audible then.
    audible: Option<Audible>,
    /// The entry that was heard last.
    current_entry: u64,
    /// How much of that entry was heard here.
    current_heard_ms: i64,
    /// The entry that was current when another speaker last had the sound.
    shared: Option<u64>,
}

/// A moment at which the player was audible.
#[derive(Clone, Copy)]
struct Audible {
    at: SharedTime,
    /// The player's total silence up to then.
    silent_ns: i64,
}

impl PlayReporter {
    /// Records what was audible since the last snapshot, and sends a batch if one is due.
    pub fn step(&mut self, listener: &Listener, snapshot: &ListenerSnapshot) {
        let status = &snapshot.status;
        let window = listener.player.window();
        let is_fed = !matches!(status.state, PlayerState::Joining | PlayerState::Starved);
        let now = if is_fed && status.trouble.is_none() { snapshot.now } else { None };
        if let (Some(before), Some(now), Some(room)) = (self.audible, now, &snapshot.room)
            && now.since(before.at) <= SNAPSHOT_GAP_MAX
        {
            let from = before.at + Flicks::from_nanos(status.silence.total_ns - before.silent_ns);
            self.record_heard(room, from.max(window.from), now.min(window.until));
        }

        let now = if listener.player.is_muted() { None } else { now };
        self.audible = now.map(|at| Audible { at, silent_ns: status.silence.total_ns });
        let has_sound = now.is_some_and(|now| window.contains(now));
        if now.is_some() && !has_sound {
            self.shared = status.entry.map(|entry| entry.0);
        }
        if !self.unsent.is_empty() && (!has_sound || status.state != PlayerState::Playing) {
            self.send_within(Duration::ZERO);
        }

        if let Some(Ok(notice)) = self.sending.try_join_next()
            && notice != self.last_notice
        {
            self.pending_notice = (!notice.is_empty()).then(|| notice.clone());
            self.last_notice = notice;
        }

        if self.sending.is_empty() && self.due.is_some_and(|due| due <= Instant::now()) {
            self.send(listener);
        }
    }

    /// What a node wants the listener to know. Each notice is returned once.
    pub fn take_notice(&mut self) -> Option<String> {
        self.pending_notice.take()
    }

    /// Sends the rest. The future ends when all is acknowledged or refused, and outlives the
    /// listener.
    pub fn finish(mut self, listener: &Listener) -> impl Future<Output = ()> + use<> {
        self.step(listener, &listener.look());
        self.send(listener);
        async move { while self.sending.join_next().await.is_some() {} }
    }

    /// Records the parts of entries that the room played between `from` and `until`.
    fn record_heard(&mut self, room: &Room, from: SharedTime, until: SharedTime) {
        if from >= until {
            return;
        }

        for span in room.spans(from).take_while(|span| span.from < until) {
            // The fade may have made the previous song count, and the room remembers only a few.
            let is_short = self.current_heard_ms < COUNTS_AFTER_MS as i64;
            if is_short && span.from >= from && room.tail_of(&span).is_some() {
                self.send_within(Duration::ZERO);
            }

            let Some(entry) = span.entry else { continue };
            if !span.playing {
                continue;
            }
            self.add(wire::HeardSpan {
                entry: entry.id.0,
                track: entry.track.to_string(),
                from_ms: span.from.max(from).as_millis(),
                until_ms: span.until.map_or(until, |end| end.min(until)).as_millis(),
            });
        }
    }

    /// Queues a span, and schedules its sending: at once if the play now counts.
    fn add(&mut self, span: wire::HeardSpan) {
        let before_ms = if self.current_entry == span.entry { self.current_heard_ms } else { 0 };
        self.current_entry = span.entry;
        self.current_heard_ms = before_ms + span.until_ms - span.from_ms;

        // Add a margin, since a node counts nothing that is ahead of its own clock.
        let enough_ms = COUNTS_AFTER_MS as i64 + 100;
        let hold = if before_ms >= enough_ms {
            HOLD_MAX
        } else if self.current_heard_ms >= enough_ms {
            Duration::ZERO
        } else if self.shared == Some(span.entry) {
            HOLD_SHARED
        } else {
            HOLD_MAX
        };
        self.send_within(hold);

        let is_full = self.unsent.len() >= UNSENT_MAX;
        match self.unsent.last_mut() {
            Some(last) if (last.entry, last.until_ms) == (span.entry, span.from_ms) => {
                last.until_ms = span.until_ms;
            }
            _ if is_full => {}
            _ => self.unsent.push(span),
        }
    }

    fn send_within(&mut self, hold: Duration) {
        let due = Instant::now() + hold + Duration::from_millis(rand::random_range(0..SPREAD_MS));
        self.due = Some(self.due.map_or(due, |earlier| earlier.min(due)));
    }

    /// Sends all unsent spans in batches, on a background task. A batch that is refused is dropped.
    fn send(&mut self, listener: &Listener) {
        let spans = std::mem::take(&mut self.unsent);
        let nodes = Retrying::new(listener.nodes.clone());
        let room = listener.room_code.to_string();
        let user = listener.user.clone();
        self.due = None;

        self.sending.spawn(async move {
            let mut notice = String::new();
            for batch in spans.chunks(BATCH_SPANS_MAX) {
                let room = room.clone();
                let user = user.clone();
                let request = wire::RecordPlaysRequest { room, spans: batch.to_vec(), user };
                let sent = nodes.clone().call(move |node| {
                    let request = request.clone();
                    async move { node.plays().record(request).await }
                });
                match sent.await {
                    Ok(reply) => notice = reply.notice,
                    Err(refusal) => {
                        tracing::debug!(why = refusal.message, "plays were not recorded")
                    }
                }
            }
            notice
        });
    }
}
