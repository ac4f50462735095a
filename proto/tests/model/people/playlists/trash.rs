//! Deleted playlists: who restores them, what they keep, and when they are erased.

use jam_proto::error_code::ErrorCode::{ItemUnknown, Limit};
use jam_proto::level::FeatureLevel;
use jam_proto::playlists::{
    BATCH_MAX, ENTRIES_MAX, OWN_ENTRIES_MAX, OWN_PLAYLISTS_MAX, Visibility,
};
use jam_proto::shard::Outcome;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::{InvitationRequest, SmartRules};
use log::log_entry::Op;
use log::people_change::Kind as People;
use log::playlist_change::Kind;

use super::DELETE;
use super::steps::{CAT, LIST, Lists, add, create, follow, share, user};
use crate::people::steps::{DAY, TRACK, by, id};
use crate::people::{BOB, OPERATOR};

const RESTORE: Kind = Kind::Restore(log::RestorePlaylist {});
const ERASE: Kind = Kind::Erase(log::ErasePlaylist {});

fn start() -> Lists {
    let mut lists = Lists::new();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::TRASH.0 }));
    lists
}

/// The ids of a person's deleted playlists, oldest first.
fn deleted(lists: &Lists, who: u8) -> Vec<u64> {
    lists.0.shard.playlists().trash().of(&user(who)).map(|it| it.list.id.0).collect()
}

/// A change of any playlist, without the slow checks of [`Lists::edit`].
#[track_caller]
fn change(lists: &mut Lists, who: u8, playlist: u64, kind: Kind) {
    lists.send(who, playlist, &[], kind).expect("it is applied");
}

fn create_smart() -> Kind {
    let settings = log::PlaylistSettings { name: Some("Mood".into()), ..Default::default() };
    Kind::SaveSmart(log::SaveSmartPlaylist {
        is_new: true,
        settings: Some(settings),
        rules: Some(SmartRules::default()),
    })
}

#[test]
fn below_the_level_deleting_is_final() {
    let mut lists = Lists::new();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::SCHEDULED.0 }));
    lists.done(BOB, DELETE);
    assert!(!lists.0.snapshot_has("road trip"));

    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::TRASH.0 }));
    assert_eq!(lists.edit(BOB, RESTORE), Err(ItemUnknown));
}

#[test]
fn a_deleted_playlist_is_gone_until_its_owner_restores_it_as_a_private_one() {
    let mut lists = start();
    lists.done(BOB, share("public", &[CAT]));
    lists.done(OPERATOR, follow(LIST));
    lists.done(CAT, add(&[1, 2], 0));
    let entries = lists.list().entries.clone();

    lists.done(OPERATOR, DELETE);
    assert_eq!(lists.0.shard.playlists().iter().count(), 0);
    for edit in [add(&[1], 0), share("link", &[]), DELETE] {
        assert_eq!(lists.edit(BOB, edit), Err(ItemUnknown));
    }
    for other in [CAT, OPERATOR] {
        assert_eq!(lists.edit(other, RESTORE), Err(ItemUnknown));
        assert_eq!(lists.edit(other, ERASE), Err(ItemUnknown));
    }

    let seen = lists.0.shard.playlists().revision_for(&user(BOB));
    lists.done(BOB, RESTORE);
    assert_eq!(lists.list().entries, entries);
    assert_eq!(lists.list().visibility, Visibility::Private);
    assert!(lists.0.shard.playlists().revision_for(&user(BOB)) > seen);
    for other in [CAT, OPERATOR] {
        assert!(
            lists
                .0
                .shard
                .playlists()
                .playlist_for(lists.0.shard.view(), &user(other), LIST)
                .is_err()
        );
        assert!(lists.0.shard.playlists().of(&user(other)).is_empty());
    }
    assert_eq!(lists.edit(BOB, RESTORE), Err(ItemUnknown));
}

#[test]
fn an_invitation_does_not_return_with_its_playlist() {
    let mut lists = start();
    let invitation = InvitationRequest {
        person: user(CAT).to_string(),
        target: LIST.to_string(),
        role: "editor".into(),
        ..Default::default()
    };
    let invite = log::SocialChange { kind: Some(log::social_change::Kind::Invite(invitation)) };
    let is_open = |lists: &Lists| {
        let inbox = lists.0.shard.playlists().inbox(&user(CAT));
        lists.0.shard.playlists().is_invitation_open(
            lists.0.shard.view(),
            &user(CAT),
            &inbox.invitations[0],
            1,
        )
    };
    lists.done(BOB, Kind::Social(invite));
    assert!(is_open(&lists));

    lists.done(BOB, DELETE);
    lists.done(BOB, RESTORE);
    assert!(!is_open(&lists));
}

#[test]
fn a_deleted_playlist_and_its_upload_are_kept_for_30_days() {
    let forget =
        Op::ForgetTrack(log::ForgetTrack { track: TRACK.to_wire(), unused_before: i64::MAX });
    let mut lists = start();
    lists.0.grant(by(BOB), People::Uploaded(TRACK.to_wire()));
    lists.done(BOB, add(&[0], 0));
    lists.done(BOB, DELETE);
    let from_backup = lists.0.shard.clone().refounded().expect("a state");
    assert!(from_backup.playlists().deleted_playlist_for(&user(BOB), LIST).is_ok());

    lists.0.now_secs = 30 * DAY - 1;
    assert_eq!(lists.0.apply(forget.clone()), Outcome::Nothing);
    assert_eq!(deleted(&lists, BOB), [LIST.0]);

    lists.0.now_secs = 30 * DAY + 1;
    lists.0.apply(Op::TimeMark(log::TimeMark {}));
    assert!(!lists.0.snapshot_has("road trip"));
    assert_eq!(lists.edit(BOB, RESTORE), Err(ItemUnknown));
    assert_eq!(lists.0.apply(forget), Outcome::Forgotten);
}

#[test]
fn erasing_leaves_no_trace_and_tells_the_nodes_to_purge_their_logs() {
    let mut lists = start();
    assert_eq!(lists.edit(BOB, ERASE), Err(ItemUnknown), "it is not deleted");
    lists.done(BOB, DELETE);
    assert!(lists.0.snapshot_has("road trip"));
    assert_eq!(lists.0.shard.playlists().trash().erasures(), 0);

    lists.done(BOB, ERASE);
    assert!(!lists.0.snapshot_has("road trip"));
    assert_eq!(lists.0.shard.playlists().trash().erasures(), 1);
}

#[test]
fn an_expired_playlist_counts_as_an_erasure_and_a_restored_one_does_not() {
    let mut lists = start();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::PRIVATE.0 }));
    let before = lists.0.shard.erasures();
    for change in [DELETE, RESTORE, DELETE] {
        lists.done(BOB, change);
    }
    assert_eq!(lists.0.shard.erasures(), before);

    lists.0.now_secs = 31 * DAY;
    lists.0.apply(Op::TimeMark(log::TimeMark {}));
    assert_eq!(lists.0.shard.erasures(), before + 1);
}

#[test]
fn a_deleted_person_leaves_no_trace_in_deleted_playlists() {
    let mut lists = start();
    lists.done(BOB, share("private", &[CAT]));
    lists.done(CAT, add(&[1], 0));
    lists.done(BOB, DELETE);
    change(&mut lists, CAT, 8, create("lullabies"));
    change(&mut lists, CAT, 8, add(&[2], 0));
    change(&mut lists, CAT, 8, DELETE);

    lists.0.grant(by(CAT), People::Forget(id(CAT)));
    assert!(!lists.0.snapshot_has("lullabies"));
    assert!(!lists.0.snapshot_has(&user(CAT).to_string()));
    lists.assert_restorable();
    lists.done(BOB, RESTORE);
    assert_eq!(lists.order(), [1]);
}

#[test]
fn a_new_playlist_takes_the_space_of_its_owners_oldest_deleted_one() {
    let mut lists = start();
    change(&mut lists, CAT, 8, create("x"));
    change(&mut lists, CAT, 8, DELETE);
    for playlist in (1000..).take(OWN_PLAYLISTS_MAX - 1) {
        change(&mut lists, BOB, playlist, create("x"));
    }
    for playlist in [1002, 1000, 1001] {
        change(&mut lists, BOB, playlist, DELETE);
    }
    assert_eq!(deleted(&lists, BOB), [1002, 1000, 1001]);

    change(&mut lists, BOB, 20, create("x"));
    assert_eq!(deleted(&lists, BOB), [1000, 1001]);
    change(&mut lists, BOB, 1001, RESTORE);
    assert_eq!(deleted(&lists, BOB), [1000]);
    change(&mut lists, BOB, 21, create("x"));
    assert!(deleted(&lists, BOB).is_empty());
    assert_eq!(lists.send(BOB, 22, &[], create("x")), Err(Limit));
    assert_eq!(deleted(&lists, CAT), [8]);
}

#[test]
fn a_new_smart_playlist_takes_the_space_of_a_smart_one() {
    let mut lists = start();
    lists.done(BOB, DELETE);
    for playlist in 1000..1100 {
        change(&mut lists, BOB, playlist, create_smart());
    }
    change(&mut lists, BOB, 1000, DELETE);
    change(&mut lists, BOB, 1001, DELETE);

    change(&mut lists, BOB, 20, create_smart());
    assert_eq!(deleted(&lists, BOB), [LIST.0, 1001]);
    lists.assert_restorable();
}

#[test]
fn an_editors_song_takes_the_space_of_the_owners_oldest_deleted_songs() {
    let mut lists = start();
    lists.done(BOB, share("private", &[CAT]));
    change(&mut lists, BOB, 8, create("empty"));
    for playlist in (1000..).take(OWN_ENTRIES_MAX / ENTRIES_MAX) {
        change(&mut lists, BOB, playlist, create("full"));
        for _ in 0..ENTRIES_MAX / BATCH_MAX {
            change(&mut lists, BOB, playlist, add(&vec![1; BATCH_MAX], 0));
        }
    }
    for playlist in [8, 1000, 1001] {
        change(&mut lists, BOB, playlist, DELETE);
    }

    assert_eq!(lists.send(CAT, LIST.0, &[], add(&[99], 0)), Err(ItemUnknown));
    assert_eq!(deleted(&lists, BOB), [8, 1000, 1001], "a refusal erases nothing");
    change(&mut lists, CAT, LIST.0, add(&[1], 0));
    assert_eq!(deleted(&lists, BOB), [8, 1001]);
}
