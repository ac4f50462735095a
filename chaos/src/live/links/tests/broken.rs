use super::*;

#[tokio::test]
async fn a_blackhole_swallows_one_direction_and_healing_resets() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    let (mut quiet, mut quiet_target) = fixture.connect().await;

    fixture.link.set_there(LinkCondition::blackhole());
    send(&mut dialler, b"lost").await;
    fixture.until(|tally| tally.there.swallowed == 4).await;
    assert_passes(&mut target, &mut dialler).await;
    assert_silent(&target);

    fixture.link.set_there(LinkCondition::default());
    assert_reset(&mut dialler).await;
    assert_reset(&mut target).await;
    // A connection that lost nothing continues.
    assert_passes(&mut quiet, &mut quiet_target).await;
    assert_eq!((fixture.link.tally().reset, fixture.link.tally().there.held), (1, 0));
}

#[tokio::test]
async fn a_blackhole_on_the_return_path_keeps_the_connection_dead_until_healed() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;

    fixture.link.set_back(LinkCondition::blackhole());
    send(&mut target, b"lost").await;
    fixture.until(|tally| tally.back.swallowed == 4).await;
    assert_passes(&mut dialler, &mut target).await;
    assert_silent(&dialler);

    // The other direction breaks and this one heals. The connection stays dead, and neither end is
    // notified.
    fixture.link.set(LinkCondition::blackhole(), LinkCondition::default());
    send(&mut target, b"too").await;
    fixture.until(|tally| tally.back.swallowed == 7).await;
    assert_silent(&dialler);

    fixture.link.heal();
    assert_reset(&mut dialler).await;
    assert_reset(&mut target).await;
}

#[tokio::test]
async fn a_new_connection_into_a_blackhole_is_made_once_it_is_healed() {
    for (there, back) in [
        (LinkCondition::blackhole(), LinkCondition::default()),
        (LinkCondition::default(), LinkCondition::blackhole()),
    ] {
        let fixture = Fixture::new().await;
        fixture.link.set(there, back);
        let mut quiet = fixture.dial().await;
        let mut eager = fixture.dial().await;
        send(&mut eager, b"hello").await;
        fixture.until(|tally| tally.there.swallowed == 5).await;
        assert_silent(&eager);

        // The link forgets a dialler that gives up.
        drop(fixture.dial().await);
        fixture.until(|tally| (tally.accepted, tally.open) == (3, 2)).await;

        fixture.link.set(LinkCondition::default(), LinkCondition::default());
        assert_reset(&mut eager).await;
        let (mut target, _) = soon(fixture.node.accept()).await.expect("one connection");
        assert_passes(&mut quiet, &mut target).await;
        assert_eq!(fixture.link.tally().open, 1);
    }
}

#[tokio::test]
async fn the_end_of_a_connection_can_be_lost() {
    let fixture = Fixture::new().await;
    let (dialler, mut target) = fixture.connect().await;

    fixture.link.set_there(LinkCondition::blackhole());
    drop(dialler);
    // The target does not notice the close, and what it sends goes nowhere.
    send(&mut target, b"are you there?").await;
    fixture.until(|tally| tally.back.passed == 14).await;
    assert_silent(&target);
    fixture.link.heal();
    assert_reset(&mut target).await;
}

#[tokio::test]
async fn held_bytes_and_ends_arrive_in_order_once_healed() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;

    fixture.link.set_there(LinkCondition::hold());
    send(&mut dialler, b"one, ").await;
    fixture.until(|tally| tally.there.held == 5).await;
    send(&mut dialler, b"two").await;
    fixture.until(|tally| tally.there.held == 8).await;
    assert_passes(&mut target, &mut dialler).await;
    dialler.shutdown().await.expect("done");
    assert_silent(&target);

    fixture.link.set_there(LinkCondition::default());
    let (words, end) = read_rest(&mut target).await;
    end.expect("a clean end");
    assert_eq!(words, b"one, two");
    assert_passes(&mut target, &mut dialler).await;
    let there = fixture.link.tally().there;
    assert_eq!(there, Bytes { passed: 8, swallowed: 0, held: 0 });
}

#[tokio::test]
async fn a_hold_buffers_up_to_its_limit_and_loses_nothing() {
    let fixture = Fixture::new().await;
    let (dialler, mut target) = fixture.connect().await;
    fixture.link.set(LinkCondition::hold(), LinkCondition::hold());
    let payload = pattern(20_000_000);
    let (_, mut to_dialler) = dialler.into_split();
    let sender = tokio::spawn({
        let payload = payload.clone();
        async move { to_dialler.write_all(&payload).await.map(|()| to_dialler.forget()) }
    });

    fixture.until(|tally| tally.there.held == HELD_BYTES_MAX as u64).await;
    assert_silent(&target);
    fixture.link.set(LinkCondition::default(), LinkCondition::default());
    assert!(receive(&mut target, payload.len()).await == payload);
    soon(sender).await.expect("no panic").expect("all sent");
    assert_eq!(fixture.link.tally().there.held, 0);
}

#[tokio::test]
async fn a_connection_that_is_made_while_held_is_served_once_healed() {
    let fixture = Fixture::new().await;
    fixture.link.set(LinkCondition::hold(), LinkCondition::hold());
    let mut dialler = fixture.dial().await;
    send(&mut dialler, b"hello").await;
    fixture.until(|tally| tally.open == 1).await;
    fixture.link.heal();
    let (mut target, _) = soon(fixture.node.accept()).await.expect("a connection");
    assert_eq!(receive(&mut target, 5).await, b"hello");
}

#[tokio::test]
async fn held_bytes_are_lost_if_the_hold_becomes_a_blackhole() {
    let fixture = Fixture::new().await;
    let (mut dialler, _target) = fixture.connect().await;
    fixture.link.set_there(LinkCondition::hold());
    send(&mut dialler, b"lost").await;
    fixture.until(|tally| tally.there.held == 4).await;
    fixture.link.set_there(LinkCondition::blackhole());
    fixture.until(|tally| tally.there == Bytes { passed: 0, swallowed: 4, held: 0 }).await;
    fixture.link.heal();
    assert_reset(&mut dialler).await;
}

/// The tests of [`super::super::delay_line`] cover the exact timing.
#[tokio::test]
async fn every_kind_of_slow_link_preserves_order_content_and_fin() {
    let conditions = [
        LinkCondition::delay(5, 20),
        LinkCondition { bytes_per_sec: 500_000, ..LinkCondition::default() },
        LinkCondition { slice_bytes: 300, ..LinkCondition::default() },
        LinkCondition { stall_every_ms: 20, stall_ms: 10, ..LinkCondition::default() },
        LinkCondition {
            delay_ms: 2,
            jitter_ms: 5,
            stall_every_ms: 30,
            stall_ms: 5,
            bytes_per_sec: 1_000_000,
            slice_bytes: 1000,
            ..LinkCondition::default()
        },
    ];

    let sent = pattern(50_000);
    for condition in conditions {
        let fixture = Fixture::new().await;
        let (mut dialler, mut target) = fixture.connect().await;
        fixture.link.set(condition, LinkCondition::default());
        for piece in sent.chunks(7_000) {
            send(&mut dialler, piece).await;
            // The other direction is as quick as ever.
            assert_passes(&mut target, &mut dialler).await;
        }

        dialler.shutdown().await.expect("done");
        let (received, end) = read_rest(&mut target).await;
        end.expect("a clean end");
        assert!(received == sent, "{:?}", fixture.link.ways());
        assert_eq!(fixture.link.tally().there.passed, sent.len() as u64);
    }
}

#[tokio::test]
async fn ending_a_delay_releases_the_delayed_bytes() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    fixture.link.set_there(LinkCondition::delay(3_600_000, 0));
    send(&mut dialler, b"in an hour").await;
    fixture.until(|tally| tally.there.held == 10).await;
    fixture.link.set_there(LinkCondition::default());
    assert_eq!(receive(&mut target, 10).await, b"in an hour");
}

#[tokio::test]
async fn slices_arrive_as_slices() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    fixture.link.set_there(LinkCondition { slice_bytes: 3, ..LinkCondition::default() });
    send(&mut dialler, b"a message of some length").await;

    // A busy machine may merge some slices, but never all of them.
    let mut reads = 0;
    let mut received = Vec::new();
    while received.len() < 24 {
        soon(target.read_buf(&mut received)).await.expect("more");
        reads += 1;
    }
    assert_eq!(received, b"a message of some length");
    assert!(reads > 1);
}

#[test]
fn a_condition_round_trips_through_json() {
    let condition = LinkCondition { gate: Gate::Hold, jitter_ms: 3, ..LinkCondition::default() };
    let json = serde_json::to_string(&condition).expect("to JSON");
    assert_eq!(serde_json::from_str::<LinkCondition>(&json).expect("from JSON"), condition);
    assert_eq!(
        serde_json::from_str::<LinkCondition>(r#"{"gate": "hold", "jitter_ms": 3}"#)
            .expect("short"),
        condition
    );
    assert!(serde_json::from_str::<LinkCondition>(r#"{"delay": 3}"#).is_err());
}
