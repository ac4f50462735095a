//! The rules of smart playlists in the replicated state.

use jam_proto::error_code::ErrorCode::{Forbidden, Invalid, Limit};
use jam_proto::level::FeatureLevel;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::{InvitationRequest, SmartRule, SmartRules};
use log::log_entry::Op;
use log::playlist_change::Kind;

use super::steps::{CAT, LIST, Lists, add, follow, remove, reorder, share, user};
use crate::people::BOB;
use crate::people::steps::{by, id};

fn rules(genre: &str) -> SmartRules {
    let rule = SmartRule {
        field: "genre".into(),
        operator: "is".into(),
        value: genre.into(),
        rules: Vec::new(),
    };
    SmartRules { rules: vec![rule], ..SmartRules::default() }
}

fn save(is_new: bool, genre: &str) -> Kind {
    let settings = log::PlaylistSettings { name: Some("Mood".into()), ..Default::default() };
    Kind::SaveSmart(log::SaveSmartPlaylist {
        is_new,
        settings: Some(settings),
        rules: Some(rules(genre)),
    })
}

/// Bob's playlist is a smart one.
fn start() -> Lists {
    let mut lists = Lists::new();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::COLLECTION.0 }));
    assert_eq!(lists.edit(BOB, save(false, "jazz")), Err(Invalid), "it has its own songs");
    lists.done(BOB, Kind::Delete(log::DeletePlaylist {}));
    lists.done(BOB, save(true, "jazz"));
    lists
}

#[test]
fn only_its_owner_changes_a_smart_playlist_and_only_by_rules() {
    let mut lists = start();
    lists.done(BOB, share("public", &[]));
    lists.done(CAT, follow(LIST));
    assert_eq!(lists.edit(CAT, save(false, "folk")), Err(Forbidden));
    let invitation = InvitationRequest {
        person: user(CAT).to_string(),
        target: LIST.to_string(),
        role: "editor".into(),
        ..Default::default()
    };
    let invite = Kind::Social(log::SocialChange {
        kind: Some(log::social_change::Kind::Invite(invitation)),
    });
    for edit in [add(&[1], 0), remove(&[1]), reorder(&[1], 0), share("public", &[CAT]), invite] {
        assert_eq!(lists.edit(BOB, edit), Err(Forbidden));
    }
    assert_eq!(lists.list().rules.as_deref(), Some(&rules("jazz")));

    let seen = lists.0.shard.playlists().revision_for(&user(CAT));
    lists.done(BOB, save(false, "folk"));
    assert_eq!(lists.list().rules.as_deref(), Some(&rules("folk")));
    assert!(lists.0.shard.playlists().revision_for(&user(CAT)) > seen);
}

#[test]
fn smart_playlists_are_limited_and_go_with_their_owner() {
    let mut lists = start();
    assert_eq!(lists.edit(BOB, save(false, &"a".repeat(8 << 10))), Err(Limit));
    for playlist in 1_001..1_100 {
        lists.send(BOB, playlist, &[], save(true, "jazz")).expect("it is within the limit");
    }
    assert_eq!(lists.send(BOB, 2_000, &[], save(true, "jazz")), Err(Limit));
    lists.done(BOB, save(false, "folk"));
    lists.0.grant(by(BOB), log::people_change::Kind::Forget(id(BOB)));
    assert_eq!(lists.0.shard.playlists().iter().count(), 0);
    lists.assert_restorable();
}
