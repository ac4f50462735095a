//! Machines whose date is wrong by a year. The random simulations keep dates within the day that
//! a guest may be away.

use jam_proto::error_code::ErrorCode;
use jam_proto::people::Purpose;
use jam_proto::rules::Role;
use jam_proto::wire::v1::auth_client::AuthClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{ListRoomsRequest, RefreshRequest};

use crate::site::{Site, credentials, settled};

struct Device {
    refresh_token: Vec<u8>,
}

impl Device {
    async fn invited(site: &Site, name: &str, purpose: Purpose) -> Self {
        let asked = credentials(name, site.new_invite(&purpose, 1).await);
        let refresh_token = asked.refresh_token.clone();
        site.admit(&purpose, asked).await.expect("a login");
        Self { refresh_token }
    }

    /// Gets an access token from a node, and uses it there.
    async fn visit(&mut self, site: &Site, node: usize) -> Result<(), ErrorCode> {
        let next = [&self.refresh_token[..16], &rand::random::<[u8; 32]>()].concat();
        let request = RefreshRequest {
            refresh_token: self.refresh_token.clone(),
            next,
            ..Default::default()
        };
        let auth = AuthClient::new(site.cluster.channel(node));
        let login = settled(async || auth.clone().refresh(request.clone()).await).await?;
        self.refresh_token = request.next;
        let rooms = RoomsClient::new(site.at(node, &login.access_token));
        settled(async || rooms.clone().list_rooms(ListRoomsRequest {}).await).await.map(drop)
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_is_a_year_ahead_refuses_only_guests_and_only_until_it_is_corrected() {
    let site = Site::start(3, &[]).await;
    let mut account = Device::invited(&site, "Bob", Purpose::Account).await;
    let mut guest =
        Device::invited(&site, "Sam", Purpose::Room(site.room.clone(), Role::Guest)).await;

    site.cluster.shift_date(2, 365);
    assert_eq!(guest.visit(&site, 2).await, Err(ErrorCode::InviteVoid));
    assert_eq!(guest.visit(&site, 1).await, Ok(()));
    assert_eq!(account.visit(&site, 2).await, Ok(()));

    site.cluster.shift_date(2, -365);
    assert_eq!(guest.visit(&site, 2).await, Ok(()));
    assert_eq!(account.visit(&site, 2).await, Ok(()));
}
