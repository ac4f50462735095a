//! Machines whose date is wrong by a year. The random simulations keep dates within the 90 days that a guest's access lasts.

use jam_proto::error_code::ErrorCode;
use jam_proto::people::Purpose;
use jam_proto::rules::Role;
use jam_proto::wire::v1::StatusRequest;
use jam_proto::wire::v1::rooms_client::RoomsClient;

use crate::site::{Site, settled};

async fn see_room(site: &Site, node: usize, token: &str) -> Result<(), ErrorCode> {
    let node = RoomsClient::new(site.at(node, token));
    let request = StatusRequest { room: site.room.to_string() };
    settled(async || node.clone().stale_status(request.clone()).await).await.map(drop)
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_a_year_ahead_refuses_only_guests_and_only_until_it_is_corrected() {
    let site = Site::start(3, &[]).await;
    let guest = site.invite("Sam", Purpose::Room(site.room.clone(), Role::Guest)).await;
    site.cluster.shift_date(2, 365);
    site.cluster.shift_date(3, -365);

    assert_eq!(see_room(&site, 1, &guest).await, Ok(()));
    assert_eq!(see_room(&site, 2, &guest).await, Err(ErrorCode::InviteVoid));
    assert_eq!(see_room(&site, 3, &guest).await, Ok(()));
    for node in 1..=3 {
        assert_eq!(see_room(&site, node, &site.operator).await, Ok(()), "node {node}");
    }

    site.cluster.shift_date(2, -365);
    assert_eq!(see_room(&site, 2, &guest).await, Ok(()));
}
