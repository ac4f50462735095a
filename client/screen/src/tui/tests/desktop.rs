//! Tests of what the desktop's media widgets offer.

use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::event::{Event, EventKind};
use jam_proto::ids::{EntryId, PersonId, Revision};
use jam_proto::rules::{MemberChange, Role, Setting, Switch};
use jam_proto::time::SharedTime;

use super::Scene;

/// Queues the first song again, as the room's schedule would queue an announcement.
fn announce(scene: &mut Scene) {
    let mut entry = scene.room.entry(EntryId(1)).expect("the room has it");
    let by = Author::new(Some(PersonId(*b"jam-announcement")), "announcement");
    entry.id = EntryId(2);
    entry.added_by = by.clone();

    let revision = Revision(scene.room.revision().0 + 1);
    let kind = EventKind::Enqueued { entry, before: None };
    let event = Event { revision, stamp: SharedTime(0), effective_at: SharedTime(0), by, kind };
    scene.room.apply(&event).expect("it is the next one");
    scene.deliver(event);
}

#[test]
fn a_guest_who_may_seek_in_songs_may_not_seek_in_an_announcement() {
    let mut scene = Scene::new(&["Tide"]);
    let change = MemberChange::Role(Role::Guest);
    scene.commit("bob", &Command::Member { person: "ann".into(), change });
    scene.commit("bob", &Command::Configure(Setting::Switch(Switch::GuestsSeek, true)));
    announce(&mut scene);
    assert!(scene.model.desktop_state().may_seek);

    scene.commit("bob", &Command::Skip { entry: EntryId(1) });
    assert!(!scene.model.desktop_state().may_seek);
}
