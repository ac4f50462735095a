//! Tests what the send budgets limit, and which connections they close.

use futures_util::FutureExt;
use tokio::task::unconstrained;

use super::*;

/// Returns a distinct IP address for each `number`.
fn peer(number: u8) -> SocketAddr {
    ([192, 0, 2, number], 4000).into()
}

async fn give(line: &Arc<Line>, bytes: usize) -> Bytes {
    let room = line.piece(bytes).await;
    line.give(Bytes::from(vec![7; bytes]), room)
}

#[tokio::test]
async fn who_takes_nothing_is_given_no_more_and_is_closed() {
    let lines = Lines::default();
    let stuck = lines.open(peer(1));
    let quick = lines.open(peer(2));
    let untaken = give(&stuck, LINE_PIECES_BYTES).await;
    assert!(stuck.piece(1).now_or_never().is_none(), "it has all that it may");
    drop(give(&quick, LINE_PIECES_BYTES).await);
    drop(give(&quick, LINE_PIECES_BYTES).await);

    let later = Instant::now() + STUCK_TIMEOUT;
    assert_eq!(lines.end_stuck(Instant::now()), 0);
    assert_eq!(lines.end_stuck(later), 1);
    assert!(stuck.closing().notified_owned().now_or_never().is_some());
    assert!(quick.closing().notified_owned().now_or_never().is_none());
    drop(untaken);
    assert_eq!(lines.end_stuck(later + STUCK_TIMEOUT), 0, "it took it");
    assert!(stuck.piece(1).now_or_never().is_some());
}

#[tokio::test]
async fn a_connection_that_keeps_what_was_ended_is_closed() {
    let lines = Lines::default();
    let line = lines.open(peer(1));
    let later = Instant::now() + STUCK_TIMEOUT * 2;
    let giving = line.clone();
    let (tell, told) = tokio::sync::oneshot::channel();
    tokio::spawn(abort::endable(async move {
        // The piece outlives its response, as it does in a connection's buffer.
        drop(tell.send(give(&giving, 1).await));
        std::future::pending().await
    }));
    let untaken = told.await.expect("a piece");
    assert_eq!(lines.end_stuck(later), 1);
    assert!(line.closing().notified_owned().now_or_never().is_none(), "others may go on");
    assert_eq!(lines.end_stuck(later), 1);
    assert!(line.closing().notified_owned().now_or_never().is_some());
    drop(untaken);
}

#[tokio::test]
async fn while_others_wait_for_room_the_stuck_are_closed_soon() {
    let lines = Lines::default();
    let many: Vec<_> = (1..=64).map(|number| lines.open(peer(number))).collect();
    let mut untaken = Vec::new();
    for line in &many {
        untaken.push(give(line, LINE_PIECES_BYTES).await);
    }
    let honest = lines.open(peer(65));
    tokio::task::yield_now().await;
    assert!(honest.piece(1).now_or_never().is_none());
    assert_eq!(lines.end_stuck(Instant::now() + STUCK_IN_NEED_TIMEOUT), 64);
    drop(untaken.pop());
    // Tokio's cooperative scheduling makes a task that has done this much wait for its next turn.
    tokio::task::yield_now().await;
    assert!(honest.piece(1).now_or_never().is_some());
}

#[tokio::test]
async fn the_connections_of_one_address_leave_room_for_others() {
    let lines = Lines::default();
    let greedy: Vec<_> = (1..=100).map(|port| lines.open(([192, 0, 2, 1], port).into())).collect();
    let mut untaken = Vec::new();
    for line in &greedy {
        let all = line.piece(LINE_PIECES_BYTES);
        if let Some(room) = unconstrained(all).now_or_never() {
            untaken.push(line.give(Bytes::from(vec![7; LINE_PIECES_BYTES]), room));
        }
    }
    assert_eq!(untaken.len(), PIECES_BYTES / LINE_PIECES_BYTES / OF_ONE_ADDRESS);
    let honest = lines.open(peer(2));
    assert!(unconstrained(honest.piece(LINE_PIECES_BYTES)).now_or_never().is_some());
    let stuck = untaken.len() as u64;
    assert_eq!(lines.end_stuck(Instant::now() + STUCK_IN_NEED_TIMEOUT), stuck, "they need it");
}

#[tokio::test]
async fn sound_may_be_left_while_nobody_needs_the_room() {
    let lines = Lines::default();
    let many: Vec<_> = (1..=64).map(|number| lines.open(peer(number))).collect();
    let chunks =
        || stream::repeat_with(|| Ok::<_, ()>(Bytes::from(vec![7; LINE_PIECES_BYTES / 4])));
    let mut untaken = Vec::new();
    let mut played = Box::pin(many[0].clone().sound(LINE_PIECES_BYTES / 4, chunks()));
    while let Some(Some(chunk)) = unconstrained(played.next()).now_or_never() {
        untaken.push(chunk);
    }
    assert_eq!(untaken.len(), 4, "no more is read than there is room for");
    assert_eq!(lines.end_stuck(Instant::now() + STUCK_TIMEOUT * 100), 0);
    for line in &many[1..] {
        untaken.push(Ok(give(line, LINE_PIECES_BYTES).await));
    }
    assert_eq!(lines.end_stuck(Instant::now() + STUCK_IN_NEED_TIMEOUT), 64, "others need it");
}

#[tokio::test]
async fn sources_are_bounded_for_each_connection() {
    let lines = Lines::default();
    let greedy = lines.open(peer(1));
    let honest = lines.open(peer(2));
    let held = greedy.source(usize::MAX).await;
    assert!(greedy.source(1).now_or_never().is_none());
    assert!(honest.source(LINE_SOURCES_BYTES).now_or_never().is_some());
    drop(held);
    assert!(greedy.source(1).now_or_never().is_some());
}

#[test]
fn a_request_finds_its_connection_and_ended_ones_are_forgotten() {
    let lines = Lines::default();
    let line = lines.open(peer(1));
    assert!(Arc::ptr_eq(&lines.of(Some(peer(1))), &line));
    drop(line);
    drop(lines.open(peer(2)));
    let open = lock(&lines.open);
    assert_eq!((open.lines.len(), open.shared.len()), (1, 1));
}
