//! Everything that the state holds about one person, except for hashes.

use std::collections::BTreeSet;

use jam_engine::error::api_error::ApiError;
use jam_people::Directory;
use jam_proto::author::Author;
use jam_proto::ids::check_user_name;
use jam_proto::people::secrets::digest;
use jam_proto::people::{Actor, Denial};
use jam_proto::playlists::User;
use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::{Device, MeReply, MeRequest, Mentions, Person};

const DAY_SECS: i64 = 24 * 3600;
/// The limit on the titles, and that on the tracks, of one reply, because it is built in one piece.
const LISTED_MAX: usize = 50_000;

/// Builds the reply to `Accounts.Me` for `actor`. With `with_rooms`, it scans every queue entry.
pub(super) fn of(
    directory: &Directory,
    state: &Shard,
    actor: Actor,
    request: &MeRequest,
) -> Result<MeReply, ApiError> {
    let mut reply = MeReply::default();
    let author = if let Actor::Device(own_device) = actor {
        let person = state.people().of_device(own_device).ok_or(Denial::LoggedOut)?;
        reply.person = Some(person.summary());

        let role_in =
            |code| Some(state.role(&person.author, state.room(code)?).ok()?.to_wire(code));
        reply.roles = person.rooms.keys().filter_map(role_in).collect();
        reply.devices.extend(person.devices.iter().map(|(id, device)| Device {
            id: id.to_wire(),
            name: device.name.clone(),
            // Rounded down to a whole day.
            seen_unix: directory.to_unix(state, device.seen) / DAY_SECS * DAY_SECS,
            is_this: *id == own_device,
        }));

        if request.with_rooms {
            reply.uploads = person.uploads.iter().take(LISTED_MAX).map(|id| id.to_wire()).collect();
            reply.is_cut = person.uploads.len() > LISTED_MAX;
        }
        person.author.clone()
    } else {
        // A person without a login has no stored id, so one is derived from their name.
        check_user_name(&request.user)?;
        let cluster_and_name = [&directory.group.cluster_id().0, request.user.as_bytes()].concat();
        let id = digest("jam 2026-12-25 unverified person", &cluster_and_name).to_vec();
        reply.person = Some(Person { id, name: request.user.clone(), kind: "unverified".into() });
        request.user.as_str().into()
    };

    if request.with_rooms {
        add_rooms(&mut reply, state, &author);
        reply.play_queue = state.playlists().play_queue_of(&User::of(&author)).cloned();
    }
    Ok(reply)
}

/// Adds what each room records about `author`.
fn add_rooms(reply: &mut MeReply, state: &Shard, author: &Author) {
    // Anybody can ask about the name of an unverified person, so only open rooms are shown for one.
    let rooms = state
        .rooms()
        .filter(|(code, _)| author.id().is_some() || state.may_enter(None, code).is_ok());

    let mut listed = 0;
    for (code, room) in rooms.filter(|(_, room)| room.mentions(author)) {
        if listed >= LISTED_MAX {
            reply.is_cut = true;
            return;
        }

        let queued = room.added_by(author).map(|entry| entry.title.clone());
        let added: Vec<String> = queued.chain(unqueued_requests(state, room, author)).collect();
        listed += 1 + added.len();

        let last =
            room.last_action().into_iter().chain(room.stopped()).find(|last| last.by == *author);
        reply.rooms.push(Mentions {
            room: code.to_string(),
            name: room.name().to_owned(),
            created: room.created_by() == author,
            added,
            last_action: last.map_or("", |last| last.what.as_str()).to_owned(),
        });
    }
}

/// The titles of a person's requests that have no queue entry yet.
fn unqueued_requests(state: &Shard, room: &Room, author: &Author) -> Vec<String> {
    let Some(order) = state.orders().stored_order(room.code()) else { return Vec::new() };
    let queued: BTreeSet<_> =
        room.added_by(author).filter_map(|entry| order.row_of(entry.id)).collect();
    let own = order.requests.iter().filter(|row| row.by == *author && !queued.contains(&row.id));
    own.filter_map(|row| Some(state.library().item(row.item?)?.details().title)).collect()
}
