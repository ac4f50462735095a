//! Accepts the connections of a link, and proxies each until it ends.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use bytes::BytesMut;
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::time::{Duration, Instant, sleep};

use super::condition::Gate;
use super::delay_line::{DelayLine, READ_BYTES};
use super::direction::{Ends, ProxyContext, ProxyDirection, Stop};
use super::tally::{Count, CountGuard, add};
use super::{End, Settings};
use crate::history::seed::Stream;

/// How long the listener pauses when it can't accept a connection, as when the process has run out
/// of file descriptors.
const ACCEPT_RETRY: Duration = Duration::from_millis(20);

/// The state that all connections of a link share.
pub(super) struct LinkState {
    pub name: String,
    pub to: SocketAddr,
    pub seed: u64,
    pub epoch: Instant,
    pub count: Count,
}

/// Accepts connections until the link is closed.
pub(super) async fn listen(
    listener: TcpListener,
    link: Arc<LinkState>,
    mut settings: watch::Receiver<Settings>,
) {
    loop {
        let initial = settings.borrow_and_update().clone();
        if is_closed(&settings) {
            return;
        }

        tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((dialler, _)) => {
                    let number = link.count.accepted.fetch_add(1, Relaxed);
                    let link = link.clone();
                    let settings = settings.clone();
                    tokio::spawn(async move {
                        serve(dialler, number, initial, &link, settings).await;
                    });
                }
                Err(error) => {
                    tracing::warn!(link = link.name, %error, "can't take a connection");
                    sleep(ACCEPT_RETRY).await;
                }
            },
            // An error means that all handles were dropped, which `is_closed` detects.
            _ = settings.changed() => {}
        }
    }
}

/// Proxies one connection until it ends. `initial` holds the settings at the time when it was
/// accepted.
async fn serve(
    dialler: TcpStream,
    number: u64,
    initial: Settings,
    link: &LinkState,
    mut settings: watch::Receiver<Settings>,
) {
    let _open = CountGuard::new(&link.count.open);
    let Some((mut dialler, mut target)) = connect(dialler, &initial, link, &mut settings).await
    else {
        return;
    };

    let delay_line = |direction| {
        let draws = Stream::new(link.seed, &format!("{} {direction} {number}", link.name));
        let stalls = Stream::new(link.seed, &format!("{} {direction} stalls", link.name)).draw();
        DelayLine::new(draws, stalls)
    };
    let mut there = ProxyDirection::new(End::Dialler, delay_line("there"), &link.count.there);
    let mut back = ProxyDirection::new(End::Target, delay_line("back"), &link.count.back);
    let ends = Ends::default();

    loop {
        let current = settings.borrow_and_update().clone();
        // A connection that lost bytes is reset as soon as the blackhole ends.
        let healed = (there.has_lost() || back.has_lost()) && current.passes();
        if is_closed(&settings) || current.resets != initial.resets || healed {
            return reset(link, [dialler, target]);
        }
        if current.half_opens != initial.half_opens {
            return serve_half_open(dialler, target, link, current, settings).await;
        }

        there.set_condition(&current.there);
        back.set_condition(&current.back);
        let seen = settings.clone();
        let context = ProxyContext { settings: &seen, ends: &ends, epoch: link.epoch };
        let (mut from_dialler, mut to_dialler) = dialler.split();
        let (mut from_target, mut to_target) = target.split();
        let stop = tokio::select! {
            // An error means that all handles were dropped, which `is_closed` detects.
            _ = settings.changed() => Stop::Changed,
            stop = there.carry(&mut from_dialler, &mut to_target, &context) => stop,
            stop = back.carry(&mut from_target, &mut to_dialler, &context) => stop,
        };

        match stop {
            Stop::Changed => {}
            Stop::Finished => return,
            Stop::Reset => return abort([dialler, target]),
        }
    }
}

/// Connects to the target as soon as both directions let the handshake pass. Returns the streams of
/// the dialler and the target, or `None` if the connection ended before that.
async fn connect(
    mut dialler: TcpStream,
    initial: &Settings,
    link: &LinkState,
    settings: &mut watch::Receiver<Settings>,
) -> Option<(TcpStream, TcpStream)> {
    let swallowed = AtomicU64::new(0);
    // Once begun, the dial continues whatever the conditions become, because the target may have
    // accepted it already.
    let mut dial = pin!(async {
        let target = TcpStream::connect(link.to).await?;
        target.set_nodelay(true)?;
        io::Result::Ok(target)
    });
    let mut dialled = false;

    loop {
        let current = settings.borrow_and_update().clone();
        let refused = current.refuse && !dialled;
        let lost = swallowed.load(Relaxed) > 0 && current.passes();
        if is_closed(settings) || current.resets != initial.resets || refused || lost {
            reset(link, [dialler]);
            if dialled && let Ok(target) = dial.await {
                abort([target]);
            }
            return None;
        }

        let gates = [current.there.gate, current.back.gate];
        dialled |= gates == [Gate::Open; 2];
        tokio::select! {
            target = &mut dial, if dialled => {
                match target.and_then(|target| dialler.set_nodelay(true).map(|()| target)) {
                    Ok(target) => return Some((dialler, target)),
                    Err(error) => {
                        tracing::debug!(link = link.name, %error, "the target can't be reached");
                        reset(link, [dialler]);
                        return None;
                    }
                }
            }
            () = swallow(&mut dialler, [&swallowed, &link.count.there.swallowed]),
                if !dialled && gates.contains(&Gate::Blackhole) =>
            {
                // The dialler gave up before the target knew of the connection.
                return None;
            }
            // An error means that all handles were dropped, which `is_closed` detects.
            _ = settings.changed() => {}
        }
    }
}

/// Makes a connection half-open: resets one end without notifying the other, and discards what that
/// one sends until the link is healed, reset or closed.
async fn serve_half_open(
    dialler: TcpStream,
    target: TcpStream,
    link: &LinkState,
    initial: Settings,
    mut settings: watch::Receiver<Settings>,
) {
    let (gone, mut remains, swallowed) = match initial.gone {
        Some(End::Dialler) => (dialler, target, &link.count.back.swallowed),
        Some(End::Target) => (target, dialler, &link.count.there.swallowed),
        // The link was healed in the meantime.
        None => return reset(link, [dialler, target]),
    };
    abort([gone]);
    let _half_open = CountGuard::new(&link.count.half_open);

    let mut ended = false;
    loop {
        let current = settings.borrow_and_update().clone();
        if is_closed(&settings)
            || current.resets != initial.resets
            || current.heals != initial.heals
        {
            return reset(link, [remains]);
        }

        tokio::select! {
            // An error means that all handles were dropped, which `is_closed` detects.
            _ = settings.changed() => {}
            () = swallow(&mut remains, [swallowed]), if !ended => ended = true,
        }
    }
}

/// Reads, counts and discards bytes until the stream ends or fails.
async fn swallow<const N: usize>(stream: &mut TcpStream, counters: [&AtomicU64; N]) {
    let mut bytes = BytesMut::with_capacity(READ_BYTES);
    while let Ok(count @ 1..) = stream.read_buf(&mut bytes).await {
        for counter in counters {
            add(counter, count);
        }
        bytes.clear();
    }
}

/// Whether the link was closed, or all its handles were dropped.
fn is_closed(settings: &watch::Receiver<Settings>) -> bool {
    settings.has_changed().is_err() || settings.borrow().closed
}

/// Resets a connection on the link's own initiative, and counts that.
fn reset<const N: usize>(link: &LinkState, streams: [TcpStream; N]) {
    add(&link.count.reset, 1);
    abort(streams);
}

/// Closes streams with RST. As in any reset, bytes that the peer's kernel has not received yet are
/// lost.
fn abort<const N: usize>(streams: [TcpStream; N]) {
    for stream in streams {
        if let Err(error) = stream.set_zero_linger() {
            tracing::debug!(%error, "a connection is closed, not reset");
        }
    }
}
