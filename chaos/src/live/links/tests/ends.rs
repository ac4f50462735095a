use super::*;

#[tokio::test]
async fn a_half_closed_connection_still_receives() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    send(&mut dialler, b"a question").await;
    dialler.shutdown().await.expect("done");
    let (question, end) = read_rest(&mut target).await;
    end.expect("a clean end");
    assert_eq!(question, b"a question");

    send(&mut target, b"an answer").await;
    drop(target);
    let (answer, end) = read_rest(&mut dialler).await;
    end.expect("a clean end");
    assert_eq!(answer, b"an answer");
    fixture.until(|tally| tally.open == 0).await;
    assert_eq!(fixture.link.tally().reset, 0);
}

#[tokio::test]
async fn a_reset_is_forwarded_after_the_bytes_before_it() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    send(&mut target, b"last words").await;
    fixture.until(|tally| tally.back.passed == 10).await;
    target.set_zero_linger().expect("set");
    drop(target);

    let mut words = [0; 10];
    soon(dialler.read_exact(&mut words)).await.expect("what was sent before");
    assert_eq!(&words, b"last words");
    assert_reset(&mut dialler).await;
    fixture.until(|tally| tally.open == 0).await;
}

/// A process that has closed a socket answers further bytes with a reset, which must reach its
/// peer.
#[tokio::test]
async fn writing_to_a_closed_socket_fails() {
    for condition in [LinkCondition::default(), LinkCondition::delay(1, 1)] {
        let fixture = Fixture::new().await;
        fixture.link.set(condition.clone(), condition);
        let (dialler, mut target) = fixture.connect().await;
        drop(dialler);
        let (_, end) = read_rest(&mut target).await;
        end.expect("a clean end");

        let write_until_failure =
            async { while target.write_all(b"are you there?").await.is_ok() {} };
        soon(write_until_failure).await;
        fixture.until(|tally| tally.open == 0).await;
    }
}

#[tokio::test]
async fn a_target_that_is_down_refuses_and_is_dialled_again() {
    let fixture = Fixture::new().await;
    let to = fixture.link.target();
    let Fixture { link, node } = fixture;
    drop(node);
    let mut refused = TcpStream::connect(link.address()).await.expect("taken first");
    assert_reset(&mut refused).await;

    let node = TcpListener::bind(to).await.expect("the same port");
    let fixture = Fixture { link, node };
    let (mut dialler, mut target) = fixture.connect().await;
    assert_passes(&mut dialler, &mut target).await;
    assert_eq!(fixture.link.tally().reset, 1);
}

#[tokio::test]
async fn reset_ends_all_connections_and_accepts_new_ones() {
    let fixture = Fixture::new().await;
    let mut old = [fixture.connect().await, fixture.connect().await];
    // The reset gets through even a blackhole.
    fixture.link.set_there(LinkCondition::blackhole());
    fixture.link.reset();
    for (dialler, target) in &mut old {
        assert_reset(dialler).await;
        assert_reset(target).await;
    }

    fixture.link.heal();
    let (mut dialler, mut target) = fixture.connect().await;
    assert_passes(&mut dialler, &mut target).await;
    assert_eq!(fixture.link.tally().reset, 2);
}

#[tokio::test]
async fn refusing_resets_new_connections_only() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    fixture.link.refuse(true);
    assert_reset(&mut fixture.dial().await).await;
    assert_passes(&mut dialler, &mut target).await;

    fixture.link.refuse(false);
    let (mut dialler, mut target) = fixture.connect().await;
    assert_passes(&mut dialler, &mut target).await;
}

#[tokio::test]
async fn the_target_of_a_half_open_connection_is_gone_and_the_dialler_does_not_know() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    fixture.link.half_open(End::Target);
    assert_reset(&mut target).await;
    fixture.until(|tally| tally.half_open == 1).await;

    send(&mut dialler, b"are you there?").await;
    fixture.until(|tally| tally.there.swallowed == 14).await;
    assert_silent(&dialler);

    // New connections work, and a new condition does not heal the old one.
    fixture.link.set(LinkCondition::delay(1, 0), LinkCondition::default());
    let (mut new, mut new_target) = fixture.connect().await;
    assert_passes(&mut new, &mut new_target).await;
    assert_silent(&dialler);

    fixture.link.heal();
    assert_reset(&mut dialler).await;
    assert_passes(&mut new_target, &mut new).await;
    fixture.until(|tally| (tally.open, tally.half_open) == (1, 0)).await;
}

#[tokio::test]
async fn a_dialler_can_vanish_as_well() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    fixture.link.half_open(End::Dialler);
    assert_reset(&mut dialler).await;
    send(&mut target, b"an event").await;
    fixture.until(|tally| tally.back.swallowed == 8).await;
    assert_silent(&target);
    fixture.link.reset();
    assert_reset(&mut target).await;
}

#[tokio::test]
async fn a_half_open_connection_that_is_healed_at_once_is_reset() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    fixture.link.half_open(End::Target);
    fixture.link.heal();
    assert_reset(&mut dialler).await;
    assert_reset(&mut target).await;
}

#[tokio::test]
async fn a_closed_link_is_gone_with_its_connections() {
    let fixture = Fixture::new().await;
    let (mut dialler, mut target) = fixture.connect().await;
    fixture.link.clone().close();
    assert_reset(&mut dialler).await;
    assert_reset(&mut target).await;

    let refused = async {
        while let Ok(mut taken) = TcpStream::connect(fixture.link.address()).await {
            // The listener is still open. Wait for the connection to end, whether cleanly or not.
            let _ = taken.read(&mut [0]).await;
        }
    };
    soon(refused).await;
}

#[tokio::test]
async fn a_link_ends_with_its_last_handle() {
    let Fixture { link, node } = Fixture::new().await;
    let fixture = Fixture { link: link.clone(), node };
    let (mut dialler, mut target) = fixture.connect().await;
    drop(link);
    assert_passes(&mut dialler, &mut target).await;
    drop(fixture);
    assert_reset(&mut dialler).await;
    assert_reset(&mut target).await;
}
