//! Learns the names of the user's rooms from the cluster, on a new device or after a restore.

use jam_proto::ids::RoomCode;
use jam_proto::room::Room;
use jam_proto::rules::Switch;
use jam_proto::wire::v1 as wire;

use super::Options;
use super::known_rooms::KnownRooms;
use crate::net::connection::ClusterConnection;

/// The most rooms that are checked. Each costs a request.
const CANDIDATES_MAX: usize = 20;
/// The name of a personal room, in lower case. It passes to a new room whenever a jam is started,
/// so it is always looked up.
const PERSONAL_NAME: &str = "my music";

/// Unless `word` is a known room exactly, adds the rooms whose names begin with it and that have
/// the user as a member. Somebody else's listed room must not receive an edit. After a failure the
/// name is simply unknown.
pub(super) async fn learn(
    options: &Options,
    cluster: &mut ClusterConnection,
    known: Option<&mut KnownRooms>,
    word: &str,
) -> Option<()> {
    let known = known?;
    let user = options.author().ok()?;
    let word = word.trim().to_lowercase();
    let means_personal = word == PERSONAL_NAME && user.id().is_some();
    if known.is_room(&word) && !means_personal {
        return None;
    }

    let listed = cluster.ask("the rooms", async |node, _| {
        node.rooms().stale_rooms(wire::ListRoomsRequest {}).await
    });
    let mut rooms = listed.await.ok()?.rooms;
    rooms.retain(|room| room.name.to_lowercase().starts_with(&word));
    rooms.sort_by_key(|room| room.name.len());

    let mut is_found = false;
    for candidate in rooms.iter().take(CANDIDATES_MAX) {
        let status = cluster.ask("the room's status", async |node, _| {
            node.rooms().stale_status(wire::StatusRequest { room: candidate.code.clone() }).await
        });
        let room = Room::from_wire(&status.await.ok()?.room?).ok()?;
        if room.members().iter().all(|(member, _)| **member != user) {
            continue;
        }

        is_found |= room.name().to_lowercase() == word;
        let is_personal = room.settings().is_on(Switch::Personal) && *room.created_by() == user;
        if means_personal && is_personal {
            known.forget_name(&word);
            known.learn(room.code(), room.name());
            break;
        }
        known.learn(room.code(), room.name());
    }

    if means_personal && !is_found {
        return learn_personal(cluster, known).await;
    }
    Some(())
}

/// Adds the account's personal room, which the cluster creates at its first use.
async fn learn_personal(cluster: &mut ClusterConnection, known: &mut KnownRooms) -> Option<()> {
    let asking = cluster.ask("your personal room", async |node, _| {
        node.speakers().personal_room(wire::PersonalRoomRequest {}).await
    });
    let personal = asking.await.ok()?;
    let code = RoomCode::parse(&personal.room).ok()?;

    known.forget_name(PERSONAL_NAME);
    known.learn(&code, &personal.name);
    Some(())
}

/// The default room from before a recovery or a restore, which keeps the rooms but changes the
/// cluster's id. It looks among the rooms that the cluster lists, because the code of another
/// cluster's room must not be sent to this one.
pub(super) async fn former_default(
    options: &Options,
    cluster: &mut ClusterConnection,
) -> Option<RoomCode> {
    let mut defaults = KnownRooms::last_of_each(&options.state_dir().ok()?);
    if defaults.is_empty() {
        return None;
    }

    let listed = cluster.ask("the rooms", async |node, _| {
        node.rooms().stale_rooms(wire::ListRoomsRequest {}).await
    });
    let rooms = listed.await.ok()?.rooms;
    defaults.retain(|default| rooms.iter().any(|room| room.code == default.room));

    let first = defaults.first()?;
    let is_only = defaults.iter().all(|default| default.room == first.room);
    if !is_only {
        return None;
    }
    RoomCode::parse(&first.room).ok()
}
