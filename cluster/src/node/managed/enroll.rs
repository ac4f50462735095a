//! A node's call to its founder, over TLS that is pinned to the cluster's CA.

use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use jam_api::config::managed::Managed;
use jam_api::config::node_file::{FOUNDER, NodeFile};
use jam_api::services::enrollment::issuer::{FOUNDER_NAME, PROTOCOL};
use jam_link::tls::{Connector, Trust};
use jam_link::{Address, Options, connect};
use jam_proto::error_code::ErrorCode;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::peer::v1::enrollment_client::EnrollmentClient;
use jam_proto::wire::peer::v1::{EnrollReply, EnrollRequest};
use jam_world::World;
use tokio::time::{Instant, sleep, timeout};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// For a founder that is starting, or waits for an election.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_EVERY: Duration = Duration::from_millis(500);

/// Asks for a certificate. `world` must not encrypt connections itself.
pub(super) async fn enroll(
    world: &World,
    file: &NodeFile,
    managed: &Managed,
) -> anyhow::Result<EnrollReply> {
    let address =
        file.peers.get(&FOUNDER).context("the founder, which held the CA, was removed")?;
    let ca = file.ca_fingerprint.parse().map_err(anyhow::Error::msg)?;
    let mut tls = Trust::Fingerprint(ca).config(world.clock.clone())?;
    tls.alpn_protocols = vec![PROTOCOL.to_vec()];
    let world = Connector::expecting(tls, FOUNDER_NAME).apply_to(world.clone());

    let options = Options { connect_timeout: Some(CONNECT_TIMEOUT), ..Options::default() };
    let channel = connect(&world, &Address::parse(address)?, options).await.map_err(|error| {
        anyhow!("can't reach the cluster's founder ({error}); check that it runs and that no firewall blocks that port, or get a new token with `jam cluster invite`")
    })?;

    // Only a node without an id presents the invitation.
    let token = if file.id.is_none() { managed.token.as_ref() } else { None };
    let request = EnrollRequest {
        credential: file.credential.to_vec().into(),
        invite: token.map(|token| token.secret.to_vec()).unwrap_or_default().into(),
        level: FeatureLevel::CURRENT.0,
        assumes_plaintext: managed.assumes_plaintext,
        is_edge: managed.is_edge,
    };

    let mut founder = EnrollmentClient::new(channel);
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    loop {
        let answer = timeout(ANSWER_TIMEOUT, founder.enroll(request.clone())).await;
        let status = match answer.context("the cluster's founder did not answer; try again")? {
            Ok(reply) => return Ok(reply.into_inner()),
            Err(status) => status,
        };

        let is_final =
            matches!(ErrorCode::of(&status), Some(ErrorCode::Forbidden | ErrorCode::Invalid));
        if is_final || Instant::now() >= deadline {
            bail!("{}", status.message());
        }
        sleep(RETRY_EVERY).await;
    }
}
