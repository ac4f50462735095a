//! Which plays are queued for a scrobbling service, and what is left of that after a restore or a
//! deletion.

use jam_proto::author::User;
use jam_proto::command::{Command, Rejection};
use jam_proto::ids::{EntryId, PersonId, TrackId};
use jam_proto::level::{FeatureLevel, needed};
use jam_proto::people::Denial;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::scrobbling_change::Kind;
use jam_proto::wire::log::v1::{self as log, library_change, people_change, plays_change};
use jam_proto::wire::v1::{PrivacyRequest, ReportedPlay, Track};

use super::plays::{START_UNIX, caller};
use super::steps::{Cluster, by, id};
use super::{BOB, GUEST, OPERATOR};

const SONG: TrackId = TrackId([2; 32]);
const BOBS_ID: PersonId = PersonId([BOB; 16]);

fn op(device: u8, kind: Kind) -> Op {
    let change = log::ScrobblingChange { kind: Some(kind) };
    let kind = Some(library_change::Kind::ChangeScrobbling(change));
    Op::Library(Box::new(log::LibraryChange { caller: caller(device), kind }))
}

fn secret() -> Option<log::SealedSecret> {
    Some(log::SealedSecret { key: 7, sealed: vec![1, 2, 3] })
}

fn add() -> Kind {
    Kind::Add(log::NewScrobbler { url: "http://nas".into(), token: secret(), ..Default::default() })
}

fn set_key() -> Kind {
    Kind::SetLastfmKey(log::LastFmKey { secret: secret(), ..Default::default() })
}

/// Bob has connected a service. His room plays a song of 200 s from second 100 on, and it is second
/// 299.
fn connected() -> Result<Cluster, Rejection> {
    let mut cluster = Cluster::with_rules();
    cluster.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::LIBRARY.0 }));
    let track = Track {
        id: SONG.to_wire(),
        title: "Ebb".into(),
        artist: "Ada".into(),
        frames: 200,
        sample_rate: 1,
        ..Track::default()
    };
    cluster
        .apply(Op::RegisterTrack(log::RegisterTrack { track: Some(track), holders: Vec::new() }));
    cluster.grant(by(BOB), people_change::Kind::Uploaded(SONG.to_wire()));
    cluster.does(BOB, Command::Clear);
    cluster.does(BOB, Command::Enqueue { track: SONG, next: false, title: String::new() });
    cluster.now_secs = 100;
    cluster.does(BOB, Command::Play { entry: Some(EntryId(1)) });
    cluster.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::COLLECTION.0 }));
    cluster.apply_checked(op(BOB, add()))?;
    cluster.now_secs = 299;
    Ok(cluster)
}

/// The seconds at which Bob's waiting plays began.
fn waiting(cluster: &Cluster) -> Vec<i64> {
    let listens = cluster.shard.scrobbling().of(BOBS_ID)[0].waiting.values();
    listens.map(|listen| listen.at_unix - START_UNIX).collect()
}

#[test]
fn a_play_is_queued_once_when_half_of_it_was_heard() -> Result<(), Rejection> {
    let mut cluster = connected()?;
    cluster.hears(GUEST, 1, 100, 299)?;
    cluster.hears(BOB, 1, 110, 209)?;
    assert!(waiting(&cluster).is_empty());
    // A retry, more of the song, and a late report of its start.
    for (from, until) in [(110, 210), (110, 210), (210, 299), (100, 110)] {
        cluster.hears(BOB, 1, from, until)?;
        assert_eq!(waiting(&cluster), [110]);
    }
    Ok(())
}

#[test]
fn plays_of_downloads_and_apps_are_queued_once_unless_the_history_is_off() -> Result<(), Rejection>
{
    let mut cluster = connected()?;
    // This gives the track an item.
    cluster.hears(BOB, 1, 100, 101)?;
    let report = |number: u64, secs: i64, heard_ms: u32| {
        let plays =
            vec![ReportedPlay { id: "song-1".into(), at_unix: START_UNIX + secs, heard_ms }];
        plays_change::Kind::Report(log::ReportPlays {
            sender: 7,
            number,
            plays,
            now_unix: START_UNIX,
        })
    };
    let downloads = [(1, -9_000, 99_000), (2, -8_000, 100_000), (2, -8_000, 100_000)];
    let apps = [(0, -7_000, 0), (0, -6_990, 0)];
    for (number, secs, heard_ms) in downloads.into_iter().chain(apps) {
        cluster.change_plays(BOB, report(number, secs, heard_ms))?;
    }
    let off = PrivacyRequest { history: Some(false), ..Default::default() };
    cluster.change_plays(BOB, plays_change::Kind::Privacy(off))?;
    cluster.change_plays(BOB, report(0, -1_000, 0))?;
    cluster.hears(BOB, 1, 100, 299)?;
    assert_eq!(waiting(&cluster), [-8_000, -7_000]);
    Ok(())
}

#[test]
fn a_late_play_keeps_the_time_of_its_report() -> Result<(), Rejection> {
    let mut cluster = connected()?;
    // This gives the track an item.
    cluster.hears(BOB, 1, 100, 101)?;
    let play =
        |secs: i64| ReportedPlay { id: "song-1".into(), at_unix: START_UNIX + secs, heard_ms: 0 };
    let plays = vec![play(-90_000), play(-600)];
    let report = log::ReportPlays { plays, now_unix: START_UNIX, ..Default::default() };
    cluster.change_plays(BOB, plays_change::Kind::Report(report))?;
    let restored = cluster.shard.clone().refounded()?;
    let histories = restored.plays().rooms().flat_map(|(_, room)| room.histories());
    let counted = histories.flat_map(|it| it.iter()).filter(|it| it.counts());
    assert_eq!(Vec::from_iter(counted.map(|it| i64::from(it.reported_unix))), [START_UNIX, 0]);
    Ok(())
}

#[test]
fn only_accounts_connect_and_only_operators_set_the_key() -> Result<(), Rejection> {
    let mut cluster = connected()?;
    assert_eq!(needed(&op(BOB, add())), FeatureLevel(17));
    assert_eq!(cluster.apply_checked(op(GUEST, add())), Err(Denial::NeedsAccount.into()));
    assert_eq!(cluster.apply_checked(op(BOB, set_key())), Err(Denial::NeedsOperator.into()));
    cluster.apply_checked(op(OPERATOR, set_key()))?;
    let bobs = cluster.shard.scrobbling().of(BOBS_ID)[0].stored.id;
    cluster.apply_checked(op(OPERATOR, Kind::Remove(bobs)))?;
    assert_eq!(cluster.shard.scrobbling().all().count(), 1);
    cluster.apply_checked(op(BOB, Kind::Remove(bobs)))?;
    assert_eq!(cluster.shard.scrobbling().all().count(), 0);
    Ok(())
}

#[test]
fn a_restore_keeps_the_plays_and_asks_for_new_tokens() -> Result<(), Rejection> {
    let mut cluster = connected()?;
    cluster.apply_checked(op(OPERATOR, set_key()))?;
    cluster.hears(BOB, 1, 100, 299)?;
    let recovered = cluster.shard.clone().refounded_with_logins()?;
    assert_eq!(recovered.scrobbling(), cluster.shard.scrobbling());

    cluster.shard = cluster.shard.clone().refounded()?;
    assert_eq!(cluster.shard.scrobbling().sealing_keys().count(), 0);
    let notice = cluster.shard.scrobbling().phrased_notice(BOBS_ID).unwrap_or_default().english;
    assert!(notice.contains("restored from a backup"), "{notice}");
    assert!(notice.contains("`jam scrobble connect listenbrainz http://nas`"), "{notice}");
    assert_eq!(waiting(&cluster), [100]);
    Ok(())
}

#[test]
fn after_a_new_password_the_plays_wait_for_a_new_token() -> Result<(), Rejection> {
    let mut cluster = connected()?;
    let mut state_after_password = |level: FeatureLevel| {
        cluster.apply(Op::RaiseLevel(log::RaiseLevel { level: level.0 }));
        cluster.grant(by(BOB), people_change::Kind::SetPassword("another hash".into()));
        cluster.shard.scrobbling().of(BOBS_ID)[0].describe().state
    };
    assert_eq!(state_after_password(FeatureLevel(24)), "connected");
    assert_eq!(state_after_password(FeatureLevel::PRIVATE), "needs_token");

    cluster.hears(BOB, 1, 100, 299)?;
    cluster.apply_checked(op(BOB, add()))?;
    assert_eq!(waiting(&cluster), [100]);
    Ok(())
}

#[test]
fn connections_are_exported_and_go_with_their_account() -> Result<(), Rejection> {
    let mut cluster = connected()?;
    cluster.hears(BOB, 1, 100, 299)?;
    let fields = cluster.shard.export_features(&User::Person(BOBS_ID));
    assert!(fields.iter().any(|(name, _)| *name == "scrobbling"));
    cluster.grant(by(BOB), people_change::Kind::Forget(id(BOB)));
    assert_eq!(cluster.shard.scrobbling().all().count(), 0);
    Ok(())
}
