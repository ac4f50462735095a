//! Creates invites, and logs guests in with them. The inviter needs no login, because test clusters
//! are open to clients on their own machines.

use std::path::Path;
use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::net::connection::{ClusterConnection, Credential, Dialer};
use jam_listener::net::login::{Login, Reach, Saved};
use jam_proto::ids::RoomCode;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::people::{Purpose, Role};
use jam_proto::wire::v1::{Credentials, InviteRequest};

use crate::history::seed::Stream;

const LIFETIME: Duration = Duration::from_secs(24 * 3600);

/// Draws `N` random bytes.
pub fn drawn<const N: usize>(random: &mut Stream) -> [u8; N] {
    std::array::from_fn(|_| random.draw() as u8)
}

/// Creates an invite for one person, and that person's credentials without a password.
pub fn invitation(
    name: &str,
    purpose: &Purpose,
    random: &mut Stream,
) -> (InviteRequest, Credentials) {
    let secret = drawn::<16>(random).to_vec();
    let credentials = Credentials {
        name: name.to_owned(),
        password: String::new(),
        invite: secret.clone(),
        device: "jam-chaos".to_owned(),
        refresh_token: drawn::<48>(random).to_vec(),
    };

    let purpose = Some(purpose.to_wire());
    let lifetime_secs = LIFETIME.as_secs() as u32;
    (InviteRequest { secret, purpose, lifetime_secs, uses: 1, ..Default::default() }, credentials)
}

/// Returns a dialer that is logged in as a guest of `room`. The login is saved in `home`, and later
/// incarnations of the guest reuse it.
pub async fn dialer(
    cluster: &ClusterConnection,
    name: &str,
    room: &RoomCode,
    home: &Path,
    seed: u64,
) -> Result<Dialer, Failure> {
    let world = cluster.dialer().world().clone();
    let path = home.join(format!("{name}.json"));

    let saved = match Saved::read(world.disk.as_ref(), &path) {
        Ok(saved) => saved,
        // Without a readable login, the guest enters with a new invite.
        Err(_) => {
            let mut random = Stream::new(seed, &format!("login of {name}"));
            let (invite, guest) =
                invitation(name, &Purpose::Room(room.clone(), Role::Listener), &mut random);
            let token = RefreshToken::from_wire(&guest.refresh_token)?;

            let node = cluster.client();
            let entering = async {
                node.accounts().invite(invite).await?;
                node.auth().enter(guest).await
            };
            let reply =
                entering.await.map_err(|status| Failure::Usage(status.message().to_owned()))?;

            let saved =
                Saved::new(Reach::default(), token, reply.into_inner(), world.clock.unix_secs());
            saved
                .write(world.disk.as_ref(), &path)
                .map_err(|error| Failure::local("no login", error))?;
            saved
        }
    };

    Ok(Dialer::new(world.clone(), Credential::Login(Login::new(&world, path, saved))))
}
