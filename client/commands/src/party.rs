//! The commands for the end of a party.

pub mod last_song;
pub mod recap;

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::text;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::party_client::PartyClient;

/// Advice for a user who means the party's room. After a party, `jam listen` makes the personal
/// room the default.
const OTHER_ROOM: &str = "name another room of `jam rooms`";

/// The room's name, or its code if the name can't be read.
async fn room_name(target: &mut Target) -> String {
    let room = target.room.to_string();
    let status = target.cluster.ask("the room's name", async |node, _| {
        node.rooms().status(wire::StatusRequest { room: room.clone() }).await
    });
    let name = status.await.ok().and_then(|reply| Some(reply.room?.name));
    name.map_or(room, |name| text::clean(&name))
}

async fn read_recap(options: &Options, target: &mut Target) -> Result<wire::RecapReply, Failure> {
    let request = wire::RecapRequest { room: target.room.to_string(), user: options.user()? };
    let asking = target.cluster.ask("the recap", async |node, _| {
        node.service(PartyClient::new).recap(request.clone()).await
    });
    asking.await
}
