//! A node proves its cluster's addresses to a device that shows no credential.

use jam_proto::error_code::ErrorCode;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::people::{Purpose, address_proof};
use jam_proto::wire::v1::ProveAddressesRequest;
use jam_proto::wire::v1::rediscovery_client::RediscoveryClient;

use crate::site::{Site, credentials, settled};

#[tokio::test(start_paused = true)]
async fn only_a_device_of_the_cluster_gets_its_addresses() {
    let site = Site::start(1, &[]).await;
    let asked = credentials("Bob", site.new_invite(&Purpose::Account, 1).await);
    let token = RefreshToken::from_wire(&asked.refresh_token).expect("a token");
    site.admit(&Purpose::Account, asked).await.expect("a login");

    let challenge = vec![7; 32];
    let node = RediscoveryClient::new(site.cluster.channel(1));
    let ask = async |token: RefreshToken| {
        let device = token.device().to_wire();
        let request = ProveAddressesRequest { device, challenge: challenge.clone() };
        settled(async || node.clone().prove_addresses(request.clone()).await).await
    };

    let reply = ask(token).await.expect("a proof");
    assert_eq!(reply.nodes.len(), 1);
    assert_eq!(reply.proof, address_proof::prove(token.hash(), &challenge, &reply.nodes));

    assert_eq!(ask(RefreshToken([0; 48])).await, Err(ErrorCode::LoggedOut));
}
