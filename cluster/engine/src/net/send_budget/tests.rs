//! Tests what the send budgets limit, and which connections they close.

use futures_util::FutureExt;
use tokio::task::unconstrained;

use super::*;

/// Returns a distinct IP address for each `number`.
fn peer(number: u8) -> SocketAddr {
    ([192, 0, 2, number], 4000).into()
}

async fn give(connection: &Arc<SendBudget>, bytes: usize) -> Bytes {
    let share = connection.piece(bytes).await;
    connection.give(Bytes::from(vec![7; bytes]), share)
}

#[tokio::test]
async fn a_client_that_reads_nothing_gets_no_more_and_is_closed() {
    let connections = SendBudgets::default();
    let stuck = connections.open(peer(1));
    let quick = connections.open(peer(2));
    let unsent = give(&stuck, CONNECTION_PIECES_BYTES).await;
    assert!(stuck.piece(1).now_or_never().is_none(), "it has all that it may");
    drop(give(&quick, CONNECTION_PIECES_BYTES).await);
    drop(give(&quick, CONNECTION_PIECES_BYTES).await);

    let later = Instant::now() + STUCK_TIMEOUT;
    assert_eq!(connections.end_stuck(Instant::now()), 0);
    assert_eq!(connections.end_stuck(later), 1);
    assert!(stuck.closing().notified_owned().now_or_never().is_some());
    assert!(quick.closing().notified_owned().now_or_never().is_none());
    drop(unsent);
    assert_eq!(connections.end_stuck(later + STUCK_TIMEOUT), 0, "it took it");
    assert!(stuck.piece(1).now_or_never().is_some());
}

#[tokio::test]
async fn a_connection_that_holds_an_aborted_response_is_closed() {
    let connections = SendBudgets::default();
    let connection = connections.open(peer(1));
    let later = Instant::now() + STUCK_TIMEOUT * 2;
    let giving = connection.clone();
    let (sender, receiver) = tokio::sync::oneshot::channel();
    tokio::spawn(abort::with_abort_handle(async move {
        // The piece outlives its response, as it does in a connection's buffer.
        drop(sender.send(give(&giving, 1).await));
        std::future::pending().await
    }));
    let unsent = receiver.await.expect("a piece");
    assert_eq!(connections.end_stuck(later), 1);
    assert!(connection.closing().notified_owned().now_or_never().is_none(), "others may go on");
    assert_eq!(connections.end_stuck(later), 1);
    assert!(connection.closing().notified_owned().now_or_never().is_some());
    drop(unsent);
}

#[tokio::test]
async fn stuck_connections_are_closed_sooner_under_contention() {
    let connections = SendBudgets::default();
    let many: Vec<_> = (1..=64).map(|number| connections.open(peer(number))).collect();
    let mut unsent = Vec::new();
    for connection in &many {
        unsent.push(give(connection, CONNECTION_PIECES_BYTES).await);
    }
    let honest = connections.open(peer(65));
    tokio::task::yield_now().await;
    assert!(honest.piece(1).now_or_never().is_none());
    assert_eq!(connections.end_stuck(Instant::now() + STUCK_CONTENDED_TIMEOUT), 64);
    drop(unsent.pop());
    // Tokio's cooperative scheduling makes a task that has done this much wait for its next turn.
    tokio::task::yield_now().await;
    assert!(honest.piece(1).now_or_never().is_some());
}

#[tokio::test]
async fn the_connections_of_one_address_leave_room_for_others() {
    let connections = SendBudgets::default();
    let greedy: Vec<_> =
        (1..=100).map(|port| connections.open(([192, 0, 2, 1], port).into())).collect();
    let mut unsent = Vec::new();
    for connection in &greedy {
        let all = connection.piece(CONNECTION_PIECES_BYTES);
        if let Some(share) = unconstrained(all).now_or_never() {
            unsent.push(connection.give(Bytes::from(vec![7; CONNECTION_PIECES_BYTES]), share));
        }
    }
    assert_eq!(unsent.len(), PIECES_BYTES / CONNECTION_PIECES_BYTES / ADDRESS_SHARE_DIVISOR);
    let honest = connections.open(peer(2));
    assert!(unconstrained(honest.piece(CONNECTION_PIECES_BYTES)).now_or_never().is_some());
    let stuck = unsent.len() as u64;
    assert_eq!(
        connections.end_stuck(Instant::now() + STUCK_CONTENDED_TIMEOUT),
        stuck,
        "they need it"
    );
}

#[tokio::test]
async fn audio_may_stay_unread_while_the_budget_is_uncontended() {
    let connections = SendBudgets::default();
    let many: Vec<_> = (1..=64).map(|number| connections.open(peer(number))).collect();
    let chunks =
        || stream::repeat_with(|| Ok::<_, ()>(Bytes::from(vec![7; CONNECTION_PIECES_BYTES / 4])));
    let mut unsent = Vec::new();
    let mut played = Box::pin(many[0].clone().sound(CONNECTION_PIECES_BYTES / 4, chunks()));
    while let Some(Some(chunk)) = unconstrained(played.next()).now_or_never() {
        unsent.push(chunk);
    }
    assert_eq!(unsent.len(), 4, "no more is read than there is room for");
    assert_eq!(connections.end_stuck(Instant::now() + STUCK_TIMEOUT * 100), 0);
    for connection in &many[1..] {
        unsent.push(Ok(give(connection, CONNECTION_PIECES_BYTES).await));
    }
    assert_eq!(
        connections.end_stuck(Instant::now() + STUCK_CONTENDED_TIMEOUT),
        64,
        "others need it"
    );
}

#[tokio::test]
async fn sources_are_bounded_for_each_connection() {
    let connections = SendBudgets::default();
    let greedy = connections.open(peer(1));
    let honest = connections.open(peer(2));
    let held = greedy.source(usize::MAX).await;
    assert!(greedy.source(1).now_or_never().is_none());
    assert!(honest.source(CONNECTION_SOURCES_BYTES).now_or_never().is_some());
    drop(held);
    assert!(greedy.source(1).now_or_never().is_some());
}

#[test]
fn a_request_finds_its_connection_and_ended_ones_are_forgotten() {
    let connections = SendBudgets::default();
    let connection = connections.open(peer(1));
    assert!(Arc::ptr_eq(&connections.of(Some(peer(1))), &connection));
    drop(connection);
    drop(connections.open(peer(2)));
    let open = lock(&connections.open);
    assert_eq!((open.connections.len(), open.shared.len()), (1, 1));
}
