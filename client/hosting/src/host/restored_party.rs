//! Who the user is in a restored or recovered state, and which room is the party.
//!
//! From feature level 23 on, the state records both. In an older one they are inferred, and the
//! user is told.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::text;
use jam_proto::people::{Actor, Kind, Person, Purpose};
use jam_proto::room::Room;
use jam_proto::rules::Role;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::LinkKind;

use super::folder::State;
use super::{account, party};

pub(super) struct RestoredParty<'a> {
    /// `None` if the state has no operator.
    pub host: Option<&'a Person>,
    /// `None` if the party needs a new room.
    pub room: Option<&'a Room>,
    /// Sentences that say what the state does not record, and what was taken for it.
    pub assumptions: Vec<String>,
}

impl<'a> RestoredParty<'a> {
    /// `saved` is the state of the data folder that the party is restored into.
    pub fn find(typed: &Options, saved: &State, shard: &'a Shard) -> Result<Self, Failure> {
        let mut party = Self { host: None, room: None, assumptions: Vec::new() };
        party.host = party.find_host(typed, saved, shard)?;
        if let Some(host) = party.host {
            party.room = party.find_room(saved, shard, host);
        }
        Ok(party)
    }

    /// The operator that this folder had, or else the one that `--user` names, or else the user of
    /// one of the party's machines, or else the party's host.
    fn find_host(
        &mut self,
        typed: &Options,
        saved: &State,
        shard: &'a Shard,
    ) -> Result<Option<&'a Person>, Failure> {
        let operators = || shard.people().iter().filter(|person| person.kind == Kind::Operator);
        if let Some(own) = operators().find(|person| person.id.to_wire() == saved.person) {
            return Ok(Some(own));
        }

        let user = typed.user()?.to_lowercase();
        let namesake = operators().find(|person| person.name.shown.to_lowercase() == user);
        if typed.user.is_some() && operators().next().is_some() {
            return namesake.map(Some).ok_or_else(|| {
                let names = Vec::from_iter(operators().map(name));
                Failure::Usage(format!(
                    "the backup has no operator of that name; give --user one of: {}",
                    names.join(", ")
                ))
            });
        }

        let other_choice = "To be somebody else, restore again with --user NAME.";
        if let Some(host) = shard.party_host().filter(|host| host.kind == Kind::Operator) {
            let has_hosted = |person: &&Person| shard.hosted_room(person.id).is_some();
            let friend = namesake.filter(has_hosted).filter(|person| person.id != host.id);
            self.assumptions.extend(friend.map(|friend| {
                format!(
                    "The party's host was {}. Jam takes you for {}, who has your user name and had a machine in it. {other_choice}",
                    name(host),
                    name(friend)
                )
            }));
            return Ok(friend.or(Some(host)));
        }

        let likelihood = |person: &&Person| {
            let room = likely_room(saved, shard, person);
            let has_hosted = person.devices.values().any(|device| device.name == account::DEVICE);
            let owns_party = room.is_some_and(|room| room.owner() == Some(&person.author));
            (owns_party, has_hosted)
        };
        let likely = namesake.or_else(|| operators().max_by_key(likelihood));
        if let Some(likely) = likely
            && operators().count() > 1
        {
            self.assumptions.push(format!(
                "The backup does not record the party's host, so Jam assumes that you are {}. {other_choice}",
                name(likely)
            ));
        }
        Ok(likely)
    }

    /// The room that this folder played, or else the one that is recorded for `host`.
    fn find_room(&mut self, saved: &State, shard: &'a Shard, host: &Person) -> Option<&'a Room> {
        let is_in = |room: &&Room| room.member_role(&host.author).is_some();
        let mut rooms = shard.rooms().map(|(_, room)| room).filter(is_in);
        if let Some(own) = rooms.find(|room| room.code().as_str() == saved.room) {
            return Some(own);
        }

        let of_party = || shard.hosted_room(shard.party_host()?.id);
        if let Some(code) = shard.hosted_room(host.id).or_else(of_party) {
            // The party may have ended, or this person may have left it.
            return shard.room(code).map(|room| &**room).filter(is_in);
        }

        let likely = likely_room(saved, shard, host);
        let assumed = match likely {
            Some(room) => format!("assumes that it is \"{}\"", text::clean(room.name())),
            None => "opens a new one".to_owned(),
        };
        self.assumptions.push(format!(
            "The backup does not record the party's room, so Jam {assumed}. To use another of `jam rooms`, close this one, and run \
             `jam here ROOM --on 'jam host'`."
        ));
        likely
    }
}

fn name(person: &Person) -> String {
    text::clean(&person.name.shown)
}

/// The party's room gets a new link, so it must be one that was open to guests. `jam host` makes
/// its links without a login, and shows the standing link whoever has made it.
fn likely_room<'a>(saved: &State, shard: &'a Shard, host: &Person) -> Option<&'a Room> {
    let people = shard.people();
    let evidence = |room: &Room| {
        let purpose = Purpose::Room(room.code().clone(), Role::Guest);
        let is_own = room.owner() == Some(&host.author);
        let is_saved_room = room.code().as_str() == saved.room;
        let has_printed_link = people
            .invites_of(Actor::Admin)
            .any(|(_, invite)| invite.by.is_none() && invite.purpose == purpose);
        let has_party_name = is_own && room.name() == party::name(&host.name.shown);
        let has_standing_link =
            is_own && !people.links_of_kind(room.code(), LinkKind::Standing).is_empty();
        // The strongest evidence comes first.
        [is_saved_room, has_printed_link, has_party_name, has_standing_link]
    };

    let rooms = shard.rooms().map(|(_, room)| room);
    rooms
        .filter(|room| room.member_role(&host.author).is_some() && evidence(room).contains(&true))
        .max_by_key(|room| (evidence(room), room.last_effective()))
}
