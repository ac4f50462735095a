//! Staggered attempts, connect timeouts and backoff.

use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::{BoxFuture, pending, ready};
use jam_link::{ATTEMPT_DELAY, Backoff, Options, channel, connect, first_success};
use jam_proto::error_code::never_sent;
use jam_proto::wire::v1::ClusterStatusRequest;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_world::World;
use tokio::time::{Instant, sleep};

use super::{Mute, address};

const TIMEOUT: Duration = Duration::from_secs(3);

fn answer(number: u32) -> BoxFuture<'static, Result<u32, u32>> {
    ready(Ok(number)).boxed()
}

fn failure(number: u32) -> BoxFuture<'static, Result<u32, u32>> {
    ready(Err(number)).boxed()
}

#[tokio::test(start_paused = true)]
async fn silence_costs_one_delay_and_a_failure_none() {
    let began = Instant::now();
    assert_eq!(first_success([failure(1), answer(2)]).await, Ok(2));
    assert_eq!(began.elapsed(), Duration::ZERO);
    assert_eq!(first_success([pending().boxed(), answer(2), answer(3)]).await, Ok(2));
    assert_eq!(began.elapsed().as_millis(), ATTEMPT_DELAY.as_millis());
}

#[tokio::test(start_paused = true)]
async fn a_slow_first_attempt_goes_on_beside_the_others() {
    let slow = async {
        sleep(2 * ATTEMPT_DELAY).await;
        Ok(1)
    };
    assert_eq!(first_success([slow.boxed(), failure(2), failure(3)]).await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn all_errors_are_returned() {
    assert_eq!(first_success([failure(1), failure(2)]).await, Err(vec![1, 2]));
    assert_eq!(first_success::<u32, u32, BoxFuture<_>>([]).await, Err(vec![]));
}

/// The families take turns, beginning with the system's choice.
#[tokio::test(start_paused = true)]
async fn an_address_that_drops_packets_costs_one_delay() {
    let net = Mute::new(
        &["[2001:db8::1]:1", "[2001:db8::2]:1", "10.0.0.1:1"],
        &["[2001:db8::1]:1", "[2001:db8::2]:1"],
    );
    let began = Instant::now();
    let options = Options { connect_timeout: Some(TIMEOUT), ..Options::default() };
    connect(&net.world(), &address("node:1"), options).await.expect("the third address takes it");
    assert_eq!(began.elapsed().as_millis(), ATTEMPT_DELAY.as_millis());
    assert_eq!(net.dialled(), ["[2001:db8::1]:1", "10.0.0.1:1"]);
}

#[tokio::test(start_paused = true)]
async fn connecting_to_a_silent_node_times_out() {
    let net = Mute::new(&["10.0.0.1:1"], &["10.0.0.1:1"]);
    let began = Instant::now();
    let options = Options { connect_timeout: Some(TIMEOUT), ..Options::default() };
    let no_answer = connect(&net.world(), &address("node:1"), options).await.expect_err("silence");
    assert_eq!(began.elapsed().as_millis(), TIMEOUT.as_millis());
    assert_eq!(
        (no_answer.to_string().as_str(), no_answer.is_definite),
        ("node:1: no answer", false)
    );
}

/// A command that found no connection would otherwise have an unknown outcome.
#[tokio::test(start_paused = true)]
async fn a_call_to_a_silent_node_is_known_to_be_unsent() {
    let net = Mute::new(&["10.0.0.1:1"], &["10.0.0.1:1"]);
    let options = Options { connect_timeout: Some(TIMEOUT), ..Options::default() };
    let mut client = ClusterClient::new(channel(&net.world(), &address("node:1"), options));
    let status = client.status(ClusterStatusRequest {}).await.expect_err("silence");
    assert!(never_sent(&status), "{status:?}");
}

#[tokio::test]
async fn a_refused_connection_is_distinguished_from_a_timeout() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
    let node = address(&listener.local_addr().expect("its address").to_string());
    drop(listener);
    let no_answer = connect(&World::real(), &node, Options::default()).await.expect_err("nobody");
    assert!(no_answer.is_definite, "{no_answer}");
    assert_eq!(no_answer.to_string(), format!("{node}: nothing listens there"));
}

#[test]
fn pauses_double_up_to_their_bound() {
    let mut backoff = Backoff::default();
    let bound = Duration::from_secs(1);
    let pauses: Vec<Duration> = (0..40).map(|_| backoff.next_pause(bound)).collect();
    assert!(pauses[0] <= Duration::from_millis(50));
    assert!(pauses.iter().all(|pause| *pause <= bound));
    assert!(pauses[39] >= bound / 2);
}
