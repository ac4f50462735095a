//! The table of rights, and what no sequence of commands can change.
#![allow(clippy::unwrap_used)] // a wrong test may panic

use std::collections::BTreeSet;
use std::sync::Arc;

use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::event::{Entry, Event, EventKind, Repeat, Song};
use jam_proto::ids::{EntryId, PersonId, Revision, RoomCode, TrackId};
use jam_proto::room::{Parts, Room, Turn, may};
use jam_proto::rules::{Access, MemberChange, Role, Setting, Switch};
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1::{RoomSnapshot, Track};
use proptest::prelude::*;
use prost::Message;

const TRACK: TrackId = TrackId([1; 32]);
const OWNER: u8 = 0;
const DJ: u8 = 1;
const GUEST: u8 = 2;
const OTHER_GUEST: u8 = 3;

fn person(number: u8) -> Author {
    Author::new(Some(PersonId([number; 16])), "Sam")
}

fn add(next: bool) -> Command {
    Command::Enqueue { track: TRACK, next, title: String::new() }
}

fn member(whom: u8, change: MemberChange) -> Command {
    Command::Member { person: person(whom), change }
}

fn set(switch: Switch, is_on: bool) -> Command {
    Command::Configure(Setting::Switch(switch, is_on))
}

/// A private room. Entries 1 to 3 are the owner's, and entry 4 is the guest's. Songs last a minute.
struct Party {
    room: Room,
    now: SharedTime,
}

impl Party {
    fn new() -> Self {
        let (now, kind) = (
            SharedTime(0),
            EventKind::Created { code: RoomCode::from_random(1), name: "Attic".into() },
        );
        let created =
            Event { revision: Revision(1), stamp: now, effective_at: now, by: person(OWNER), kind };
        let mut party = Self { room: Room::begin(&created).unwrap(), now };
        party.send(OWNER, &Command::Configure(Setting::Access(Access::Private)));
        for (who, role) in [(DJ, Role::Dj), (GUEST, Role::Guest), (OTHER_GUEST, Role::Guest)] {
            party.send(OWNER, &member(who, MemberChange::Role(role)));
            party.send(OWNER, &add(false));
        }
        party.send(GUEST, &add(false));
        party
    }

    /// Handles a command as `apply` does.
    fn send(&mut self, who: u8, command: &Command) -> Option<()> {
        let (Self { room, now }, by) = (self, person(who));
        may(&by, room.role_of(&by).ok()?, room.settings(), command, room, *now).ok()?;
        let song =
            Arc::new(Song::of(TRACK, &Track { frames: 60, sample_rate: 1, ..Track::default() }));
        let kind = room.validate(command, &by, Some(song), *now).ok()??;
        room.apply(&Event {
            revision: Revision(room.revision().0 + 1),
            stamp: *now,
            effective_at: *now,
            by,
            kind,
        })
        .ok()
    }

    fn queue(&self) -> Vec<Entry> {
        self.room.queue_at(self.now)
    }

    fn entries_of(&self, who: u8) -> Vec<EntryId> {
        self.queue()
            .iter()
            .filter(|entry| entry.added_by == person(who))
            .map(|entry| entry.id)
            .collect()
    }
}

/// Each kind of command, as [`GUEST`] would send it.
fn rows(current: EntryId, waiting: EntryId, own: EntryId) -> Vec<(&'static str, Vec<Command>)> {
    use Command::*;
    let note = |entry, text: &str| Note { entry, text: text.into() };
    let changes = [MemberChange::Role(Role::Dj), MemberChange::Ban, MemberChange::Unban];
    vec![
        ("`kick` oneself, to leave", vec![member(GUEST, MemberChange::Kick)]),
        ("`vote`", vec![Vote { entry: current, present: 9 }]),
        (
            "`remove`, `skip`, `note` one's own song",
            vec![Remove { entry: own }, Skip { entry: own }, note(own, "hi")],
        ),
        ("`add`", vec![add(false)]),
        ("`add --next`", vec![add(true)]),
        ("`skip` another's song", vec![Skip { entry: current }]),
        ("`remove` another's waiting song", vec![Remove { entry: waiting }]),
        ("`remove` another's current song", vec![Remove { entry: current }]),
        ("`play`, `pause`", vec![Play { entry: Some(current) }, Pause { entry: None }]),
        ("`seek`", vec![Seek { entry: current, position: Flicks::from_secs(40) }]),
        (
            "`move`, `shuffle`",
            vec![Move { entry: waiting, before: Some(own) }, Shuffle { seed: own.0 }],
        ),
        (
            "`back`, `play ENTRY`, `clear`, `repeat`",
            vec![
                Back { entry: Some(current) },
                Jump { entry: own },
                Clear,
                Repeat { repeat: self::Repeat::All },
            ],
        ),
        ("take away another's `note`", vec![note(waiting, "")]),
        ("write another's `note`", vec![note(waiting, "hi")]),
        ("`kick` a listener or a guest", vec![member(OTHER_GUEST, MemberChange::Kick)]),
        ("`kick` a DJ", vec![member(DJ, MemberChange::Kick)]),
        ("`role`, `ban`, `unban`", changes.map(|change| member(OTHER_GUEST, change)).into()),
        (
            "`room SETTING`, `rename`, `close`",
            vec![set(Switch::GuestsSkip, true), Rename { name: "Mine".into() }, Close],
        ),
    ]
}

/// `yes`, the switches that must be on, or `no`.
fn cell(party: &Party, role: Role, command: &Command) -> String {
    let is_allowed = |off: Option<Switch>| {
        let switches = Switch::ALL.map(|switch| Setting::Switch(switch, Some(switch) != off));
        let settings = switches.into_iter().fold(*party.room.settings(), |all, one| all.with(one));
        may(&person(GUEST), role, &settings, command, &party.room, party.now).is_ok()
    };
    let needed = Switch::ALL.into_iter().filter(|switch| !is_allowed(Some(*switch)));
    match needed.map(|switch| format!("`{}`", switch.name())).collect::<Vec<_>>() {
        _ if !is_allowed(None) => "no".into(),
        needed if needed.is_empty() => "yes".into(),
        needed => needed.join(" and "),
    }
}

#[test]
fn the_table_of_rights_in_the_docs_matches_the_code() {
    let (party, mut kinds) = (Party::new(), BTreeSet::new());
    for (name, commands) in rows(EntryId(1), EntryId(2), EntryId(4)) {
        for command in commands {
            let row = format!(
                "| {name} | {} |\n",
                Role::ALL.map(|role| cell(&party, role, &command)).join(" | ")
            );
            assert!(
                include_str!("../../../docs/reference/rules.md").contains(&row),
                "{command:?}: {row}"
            );
            kinds.insert(
                prost::encoding::decode_key(&mut &command.to_wire().encode_to_vec()[..]).unwrap().0,
            );
        }
    }
    let (_, message) =
        include_str!("../../wire/rooms.proto").split_once("message Command {").unwrap();
    let all = message.split_once('}').unwrap().0.matches(" = ").count();
    assert_eq!(kinds.len() + 1, all, "each has a row but `create`, which needs no room");
}

#[test]
fn the_members_of_a_large_room_come_in_small_parts() {
    let mut party = Party::new();
    for who in 10..200 {
        party.send(
            OWNER,
            &member(
                who,
                if who % 3 == 0 { MemberChange::Ban } else { MemberChange::Role(Role::Guest) },
            ),
        );
    }
    party.send(GUEST, &Command::Note { entry: EntryId(4), text: "hi".into() });
    party.send(GUEST, &Command::Vote { entry: EntryId(1), present: 9 });
    let parts: Vec<_> =
        Parts::new(Arc::new(party.room.clone())).map(|part| part.encode_to_vec()).collect();
    assert!(parts.iter().all(|part| part.len() < 1024));
    assert_eq!(
        Room::from_wire(&RoomSnapshot::decode(&parts.concat()[..]).unwrap()),
        Ok(party.room)
    );
}

fn any_command() -> impl Strategy<Value = Command> {
    let entry = || (1..8u64).prop_map(EntryId);
    (entry(), entry(), entry()).prop_flat_map(|(one, two, three)| {
        // A guest who leaves can send no more commands.
        let staying = rows(one, two, three).into_iter().skip(1);
        prop::sample::select(staying.flat_map(|(_, commands)| commands).collect::<Vec<_>>())
    })
}

proptest! {
    #[test]
    fn no_commands_of_a_guest_change_what_the_settings_forbid(
        switches in any::<[bool; 7]>(),
        commands in prop::collection::vec(any_command(), 0..120),
    ) {
        let [adds, adds_next, skips, pauses, seeks, moves, removes] = switches;
        let mut party = Party::new();
        party.send(OWNER, &Command::Configure(Setting::Waiting(Some(2))));
        for (switch, is_on) in Switch::ALL.into_iter().zip(switches) {
            party.send(OWNER, &set(switch, is_on));
        }
        let before = party.room.clone();
        for command in commands {
            party.send(GUEST, &command);
            let (room, queue, owners) = (&party.room, party.queue(), party.entries_of(OWNER));
            prop_assert_eq!((room.settings(), room.members(), room.name()), (before.settings(), before.members(), before.name()));
            prop_assert_eq!((room.repeat(), room.banned().count(), room.note(EntryId(2))), (Repeat::Off, 0, None));
            prop_assert!(queue.iter().skip(1).filter(|entry| entry.added_by == person(GUEST)).count() <= 2);
            prop_assert!(adds || queue.iter().all(|entry| entry.id.0 <= 4));
            prop_assert!(adds_next || moves || queue.is_sorted_by_key(|entry| entry.id));
            prop_assert!(skips || queue[0].id == EntryId(1));
            prop_assert!(pauses || !room.is_playing());
            prop_assert!(seeks || room.at(party.now).position == Flicks::ZERO);
            prop_assert!(moves || owners.is_sorted());
            prop_assert!(removes || room.added_by(&person(OWNER)).count() == 3);
        }
    }

    #[test]
    fn the_fair_order_is_a_permutation_that_keeps_each_persons_order(steps in prop::collection::vec((0..4u8, 0..10u8, 0..20i64), 0..80)) {
        let mut party = Party::new();
        party.send(OWNER, &set(Switch::FairTurns, true));
        party.send(OWNER, &Command::Play { entry: Some(EntryId(1)) });
        for (who, what, secs) in steps {
            party.now = party.now + Flicks::from_secs(secs * i64::from(who));
            let laps = |party: &Party| {
                let turns = party.room.turns_at(party.now);
                party.queue().iter().filter_map(|entry| turns.get(&entry.id)?.lap()).collect::<Vec<_>>()
            };
            prop_assert!(laps(&party).is_sorted(), "after songs have ended by themselves");
            let mut plain = Party { room: party.room.clone(), now: party.now };
            plain.send(OWNER, &set(Switch::FairTurns, false));
            let queue = party.queue();
            let (who, command) = match (what, &queue[..]) {
                (0, [current, ..]) => (DJ, Command::Skip { entry: current.id }),
                (1, [_, next, ..]) => (DJ, Command::Remove { entry: next.id }),
                (2, [_, _, third, .., last]) => (DJ, Command::Move { entry: last.id, before: Some(third.id) }),
                _ => (who, add(false)),
            };
            prop_assert_eq!(party.send(who, &command), plain.send(who, &command));

            let turns = party.room.turns_at(party.now);
            let is_pinned = |id: &EntryId| turns.get(id) == Some(&Turn::Pinned);
            let pinned = |party: &Party| party.queue().iter().map(|entry| Some(entry.id).filter(is_pinned)).collect::<Vec<_>>();
            prop_assert_eq!(pinned(&party), pinned(&plain));
            for who in 0..4 {
                let free = |party: &Party| party.entries_of(who).into_iter().filter(|id| !is_pinned(id)).collect::<Vec<_>>();
                prop_assert_eq!(free(&party), free(&plain));
            }
            prop_assert!(laps(&party).is_sorted());
            prop_assert_eq!(Room::from_wire(&party.room.to_wire()), Ok(party.room.clone()));
        }
    }
}
