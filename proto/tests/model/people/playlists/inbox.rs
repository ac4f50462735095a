//! Invitations, blocks, and the record of a shared playlist's edits.

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode::{
    self, Forbidden, Invalid, InviteVoid, Limit, PersonUnknown,
};
use jam_proto::ids::{PersonId, RoomCode};
use jam_proto::level::{FeatureLevel, needed};
use jam_proto::people::Purpose;
use jam_proto::playlists::{INBOX_SECS, Mark};
use jam_proto::rules::{Access, Setting};
use jam_proto::shard::Answer;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1 as wire;
use log::log_entry::Op;
use log::playlist_change::Kind;
use log::social_change::Kind as Social;

use super::steps::{CAT, LIST, Lists, add, follow, remove, reorder, share, user};
use crate::people::steps::{self, DAY, by, id};
use crate::people::{BOB, GUEST, OPERATOR};

fn start() -> Lists {
    let mut lists = Lists::new();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::DAILY.0 }));
    lists
}

fn social(kind: Social) -> Kind {
    Kind::Social(log::SocialChange { kind: Some(kind) })
}

/// An empty role withdraws it.
fn invite(whom: u8, target: &dyn ToString, role: &str) -> Kind {
    social(Social::Invite(wire::InvitationRequest {
        person: user(whom).to_string(),
        target: target.to_string(),
        role: role.into(),
        withdraw: role.is_empty(),
        ..Default::default()
    }))
}

fn answer(id: &str, action: &str) -> Kind {
    let (id, action) = (id.into(), action.into());
    social(Social::Answer(wire::InboxAnswerRequest { id, action, serial: 1, ..Default::default() }))
}

fn restrict(whom: u8, action: &str) -> Kind {
    let (person, action) = (user(whom).to_string(), action.into());
    social(Social::Restrict(wire::RestrictPersonRequest { person, action, ..Default::default() }))
}

fn operation(who: u8, kind: Kind, now_unix: i64) -> Op {
    let caller = Some(log::Caller { device: id(who), ..Default::default() });
    Op::Playlists(Box::new(log::PlaylistChange { caller, playlist: 0, now_unix, kind: Some(kind) }))
}

fn later(lists: &mut Lists, secs: i64, who: u8, kind: Kind) -> Result<(), ErrorCode> {
    let answer = Answer::from_outcome(&lists.0.apply(operation(who, kind, 1 + secs)));
    answer.expect("an answer").map(drop).map_err(|refusal| refusal.code())
}

/// The ids of Cat's open invitations.
fn open(lists: &Lists) -> Vec<String> {
    let (shard, cat) = (&lists.0.shard, user(CAT));
    let inbox = shard.playlists().inbox(&cat);
    let open = inbox
        .invitations
        .iter()
        .filter(|it| shard.playlists().is_invitation_open(shard.view(), &cat, it, 1));
    open.map(log::StoredInvitation::id).collect()
}

fn private_room(lists: &mut Lists, number: u64) -> RoomCode {
    let code = RoomCode::from_random(number);
    let private = Command::Configure(Setting::Access(Access::Private));
    for command in [Command::Create { name: "Den".into() }, private] {
        assert_eq!(lists.0.send_to(code.clone(), BOB, BOB, command), None);
    }
    code
}

#[test]
fn nothing_is_recorded_below_the_level() {
    let mut lists = Lists::new();
    lists.done(BOB, share("private", &[CAT]));
    lists.done(CAT, add(&[1], 0));
    assert_eq!(lists.0.shard.playlists().inboxes().count(), 0);
    assert!(lists.0.shard.playlists().edit_runs(LIST).is_empty());
    assert_eq!(needed(&operation(BOB, restrict(CAT, "block"), 1)), FeatureLevel::DAILY);
}

#[test]
fn an_invitation_opens_a_private_room_once_and_only_to_its_recipient() {
    let mut lists = start();
    let code = private_room(&mut lists, 2);
    let may_enter = |it: &Lists| it.0.shard.may_enter(Some(PersonId([CAT; 16])), &code).is_ok();
    assert_eq!(lists.edit(OPERATOR, invite(CAT, &code, "guest")), Err(ErrorCode::NotMember));
    assert_eq!(lists.edit(BOB, invite(CAT, &code, "owner")), Err(Invalid));
    assert_eq!(lists.edit(BOB, invite(GUEST, &code, "guest")), Err(PersonUnknown));
    lists.done(BOB, invite(CAT, &code, "guest"));
    let accept = answer(&open(&lists)[0], "accept");
    assert_eq!(lists.edit(OPERATOR, accept.clone()), Err(InviteVoid));
    assert_eq!(later(&mut lists, INBOX_SECS, CAT, accept.clone()), Err(InviteVoid));
    assert!(!may_enter(&lists));
    let restored = lists.0.shard.clone().refounded().expect("a state");
    assert!(restored.playlists().inbox(&user(CAT)).invitations.is_empty());
    lists.done(CAT, accept.clone());
    assert!(may_enter(&lists));
    assert_eq!(lists.edit(CAT, accept), Err(InviteVoid));
}

#[test]
fn an_invitation_to_a_playlist_ends_with_its_senders_right() {
    let mut lists = start();
    lists.done(BOB, share("link", &[]));
    assert_eq!(lists.edit(OPERATOR, invite(CAT, &LIST, "editor")), Err(Forbidden));
    lists.done(OPERATOR, invite(CAT, &LIST, "follower"));
    lists.done(BOB, invite(CAT, &LIST, "editor"));
    let ids = open(&lists);
    lists.done(BOB, share("private", &[]));
    assert_eq!(lists.edit(CAT, answer(&ids[0], "accept")), Err(InviteVoid));
    lists.done(CAT, answer(&ids[1], "accept"));
    assert_eq!(lists.done(CAT, add(&[1], 0)), 1);
}

#[test]
fn a_reset_ends_the_invitations_that_the_account_has_sent() {
    for (level, left) in [(FeatureLevel::RESUME, 3), (FeatureLevel::TRUST, 1)] {
        let mut lists = start();
        lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: level.0 }));
        let code = private_room(&mut lists, 2);
        lists.done(BOB, share("link", &[]));
        lists.done(OPERATOR, invite(CAT, &LIST, "follower"));
        lists.done(BOB, invite(CAT, &code, "dj"));
        lists.done(BOB, invite(CAT, &LIST, "editor"));
        let ids = open(&lists);
        lists.0.grant(by(OPERATOR), steps::invite(40, &Purpose::Reset(PersonId([BOB; 16]))));
        assert_eq!(open(&lists), ids[..left]);
        assert_eq!(lists.edit(CAT, answer(&ids[1], "accept")).is_ok(), left > 1);
        lists.assert_restorable();
    }
}

#[test]
fn withdrawing_and_sending_again_does_not_get_around_the_limit() {
    let mut lists = start();
    let rooms: Vec<_> = (2..8).map(|number| private_room(&mut lists, number)).collect();
    for code in &rooms[..5] {
        lists.done(BOB, invite(CAT, code, "guest"));
    }
    let ids = open(&lists);
    lists.done(BOB, invite(CAT, &rooms[0], ""));
    assert_eq!(open(&lists), ids[1..]);
    lists.done(CAT, answer(&ids[1], "dismiss"));
    assert_eq!(lists.edit(BOB, invite(CAT, &rooms[5], "guest")), Err(Limit));
    lists.done(BOB, invite(CAT, &rooms[0], "dj"));
    assert_eq!(open(&lists), ids);
    assert_eq!(later(&mut lists, DAY, BOB, invite(CAT, &rooms[5], "guest")), Ok(()));
}

#[test]
fn a_block_ends_following_and_invitations_until_it_is_lifted() {
    let mut lists = start();
    lists.done(BOB, invite(CAT, &LIST, "editor"));
    for action in ["remove_follower", "block"] {
        assert_eq!(lists.done(BOB, follow(user(CAT))), 1);
        lists.done(CAT, restrict(BOB, action));
        assert_eq!(lists.0.shard.playlists().followers(Mark::Person(user(CAT))).count(), 0);
    }
    assert!(open(&lists).is_empty());
    for approach in [follow(user(CAT)), invite(CAT, &LIST, "editor"), share("link", &[CAT])] {
        assert_eq!(lists.edit(BOB, approach), Err(Forbidden));
    }
    lists.done(CAT, restrict(BOB, "unblock"));
    assert_eq!(open(&lists).len(), 1);
}

#[test]
fn a_persons_edits_add_up_and_all_traces_go_with_the_account() {
    let mut lists = start();
    lists.done(BOB, add(&[1], 0));
    lists.done(BOB, share("link", &[CAT]));
    for edit in [add(&[1, 2], 0), add(&[3], 0), remove(&[1]), reorder(&[3, 4], 2)] {
        lists.done(CAT, edit);
    }
    let runs = lists.0.shard.playlists().edit_runs(LIST).iter();
    assert_eq!(runs.map(|it| (it.added, it.removed, it.moved)).collect::<Vec<_>>(), [(3, 1, 2)]);
    lists.done(CAT, invite(OPERATOR, &LIST, "follower"));
    lists.done(BOB, restrict(CAT, "block"));
    assert!(lists.0.snapshot_has(&user(CAT).to_string()));
    lists.0.grant(by(CAT), log::people_change::Kind::Forget(id(CAT)));
    assert!(!lists.0.snapshot_has(&user(CAT).to_string()));
    lists.assert_restorable();
}
