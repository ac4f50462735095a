//! Podcast subscriptions: two leaders, quotas, restores and erasure.

use jam_proto::author::User;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{PersonId, TrackId};
use jam_proto::level::FeatureLevel;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::Track;
use log::change_subscription::Kind as Change;
use log::library_change::Kind;
use log::log_entry::Op;
use log::people_change;

use super::library::Catalog;
use super::steps::{by, id};
use super::{BOB, GUEST, OPERATOR};

const NODE: u8 = 0;
const SHOW: u64 = 7;
const OWNER: User = User::Person(PersonId([BOB; 16]));

fn record(revision: u64) -> Option<log::SubscriptionRecord> {
    let secret = Some(log::SealedSecret { key: 1, sealed: vec![1, 2, 3] });
    Some(log::SubscriptionRecord { revision, title: "Tides".into(), secret, ..Default::default() })
}

fn change(kind: Change) -> Kind {
    Kind::ChangeSubscription(log::ChangeSubscription { key: SHOW, kind: Some(kind) })
}

fn put(revision: u64) -> Kind {
    change(Change::Put(log::NewSubscription { record: record(revision), if_revision: 0, keep: 3 }))
}

/// Bob's subscription has the revision 1.
fn subscribed() -> Catalog {
    let mut catalog = Catalog::new();
    catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::SUBSCRIPTIONS.0 }));
    assert_eq!(catalog.ask(BOB, put(1)), Ok(0));
    catalog
}

/// Registers the track `number` with 2 GiB, and returns the step that keeps it as an episode.
fn fetched(catalog: &mut Catalog, number: u8, if_revision: u64, revision: u64) -> Kind {
    let mut hash = [200; 32];
    hash[0] = number;
    let id = TrackId(hash).to_wire();
    let track =
        Track { id: id.clone(), frames: 600, sample_rate: 1, bytes: 2 << 30, ..Default::default() };
    catalog
        .0
        .apply(Op::RegisterTrack(log::RegisterTrack { track: Some(track), holders: Vec::new() }));

    let spoken = Some(log::Spoken { show_key: SHOW, key: number.into(), ..Default::default() });
    let details =
        log::ItemDetails { title: "Ebb".into(), album_key: 70, spoken, ..Default::default() };
    let episode = log::KeepUpload { track: id, details: Some(details), now_unix: 0 };
    Kind::UpdateSubscription(log::UpdateSubscription {
        owner: OWNER.to_string(),
        key: SHOW,
        if_revision,
        record: record(revision),
        episode: Some(Box::new(episode)),
        ..Default::default()
    })
}

fn episodes(catalog: &Catalog) -> usize {
    let state = &catalog.0.shard;
    let bob = &state.people().get(PersonId([BOB; 16])).expect("Bob").author;
    state.library().spoken().filter(|item| item.is_episode_of(bob)).count()
}

#[test]
fn of_two_leaders_only_one_stores_an_episode_and_none_after_unsubscribing() {
    let mut catalog = subscribed();
    let first = fetched(&mut catalog, 1, 1, 2);
    assert!(catalog.ask(BOB, first.clone()).is_err(), "only a node refreshes");
    assert_eq!(catalog.ask(NODE, first.clone()), Ok(0));
    assert_eq!(catalog.ask(NODE, first), Ok(0), "a repeated proposal succeeds");

    let rival = fetched(&mut catalog, 2, 1, 3);
    assert_eq!(catalog.ask(NODE, rival), Err(ErrorCode::Changed));
    assert_eq!(episodes(&catalog), 1);

    assert_eq!(catalog.ask(OPERATOR, change(Change::Remove(true))), Ok(0));
    assert_eq!(catalog.ask(BOB, change(Change::Remove(true))), Ok(1));
    let late = fetched(&mut catalog, 3, 2, 4);
    assert_eq!(catalog.ask(NODE, late), Err(ErrorCode::Changed));
    assert_eq!(episodes(&catalog), 0);
}

#[test]
fn fetched_episodes_count_against_the_quota_of_their_owner() {
    let mut catalog = subscribed();
    for number in 1..=50 {
        let step = fetched(&mut catalog, number, number.into(), u64::from(number) + 1);
        assert_eq!(catalog.ask(NODE, step), Ok(0));
    }

    let beyond = fetched(&mut catalog, 51, 51, 52);
    let before = catalog.0.shard.subscriptions().clone();
    assert!(catalog.ask(NODE, beyond).is_err());
    assert_eq!(episodes(&catalog), 50);
    assert_eq!(*catalog.0.shard.subscriptions(), before);
}

#[test]
fn subscriptions_need_an_account_outlast_a_restore_and_are_erased_with_it() {
    let mut catalog = subscribed();
    assert_eq!(catalog.ask(GUEST, put(1)), Err(ErrorCode::Forbidden));
    assert_eq!(catalog.ask(BOB, put(2)), Err(ErrorCode::Changed));
    assert_eq!(catalog.ask(OPERATOR, put(1)), Ok(0));

    let restored = catalog.0.shard.clone().refounded().expect("a state");
    assert_eq!(restored.subscriptions(), catalog.0.shard.subscriptions());

    catalog.0.grant(by(BOB), people_change::Kind::Forget(id(BOB)));
    assert!(catalog.0.shard.subscriptions().of(&OWNER).is_empty());
    assert_eq!(catalog.0.shard.subscriptions().all().count(), 1);
}

#[test]
fn a_deleted_account_takes_its_episodes_and_their_audio_with_it() {
    let mut catalog = subscribed();
    let tracks_before = catalog.0.shard.tracks().count();
    for number in 1..=2 {
        let step = fetched(&mut catalog, number, number.into(), u64::from(number) + 1);
        assert_eq!(catalog.ask(NODE, step), Ok(0));
    }

    catalog.0.grant(by(BOB), people_change::Kind::Forget(id(BOB)));

    let state = &catalog.0.shard;
    assert_eq!(state.library().spoken().count(), 0);
    assert_eq!(state.tracks().count(), tracks_before);
}
