//! Counting plays, their retention, and what is left of a forgotten person.

mod secrecy;

use jam_proto::author::Author;
use jam_proto::command::{Command, Rejection};
use jam_proto::crossfade::{self, Audible, Neighbours};
use jam_proto::ids::{EntryId, PersonId};
use jam_proto::level::FeatureLevel;
use jam_proto::plays::{Caps, History, Play};
use jam_proto::rules::Setting;
use jam_proto::shard::{Answer, Shard};
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::plays_change::Kind;
use jam_proto::wire::log::v1::{self as log, people_change};
use jam_proto::wire::v1::{HeardSpan, PrivacyRequest, ReportedPlay};

use super::steps::{Cluster, DAY, ENQUEUE, TRACK, by, id, room};
use super::{BOB, GUEST, OPERATOR};

/// 2027-01-01, when shared time is 0.
pub const START_UNIX: i64 = 1_798_761_600;

pub fn caller(device: u8) -> Option<log::Caller> {
    (device != 0).then(|| log::Caller { device: id(device), ..Default::default() })
}

fn person(number: u8) -> Author {
    Author::new(Some(PersonId([number; 16])), "")
}

impl Cluster {
    /// Bob's room plays five entries of 600 s, from second 100 on.
    pub fn playing() -> Self {
        let mut cluster = Self::with_rules();
        cluster.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::LIBRARY.0 }));
        cluster.does(BOB, Command::Clear);
        (0..5).for_each(|_| cluster.does(BOB, ENQUEUE));
        cluster.now_secs = 100;
        cluster.does(BOB, Command::Play { entry: Some(EntryId(1)) });
        cluster
    }

    /// Also checks that a snapshot holds the result.
    pub fn apply_checked(&mut self, op: Op) -> Result<(), Rejection> {
        let outcome = self.apply(op);
        assert_eq!(Shard::from_wire(&self.shard.to_wire()).expect("it is read"), self.shard);
        Answer::from_outcome(&outcome).expect("an answer").map(drop)
    }

    pub fn change_plays(&mut self, device: u8, kind: Kind) -> Result<(), Rejection> {
        self.apply_checked(Op::Plays(Box::new(log::PlaysChange {
            caller: caller(device),
            kind: Some(kind),
        })))
    }

    pub fn hears(
        &mut self,
        device: u8,
        entry: u64,
        from: i64,
        until: i64,
    ) -> Result<(), Rejection> {
        let [from_ms, until_ms] = [from, until].map(|secs| secs.saturating_mul(1000));
        let spans = vec![HeardSpan { entry, track: TRACK.to_string(), from_ms, until_ms }];
        let (room, now_unix) = (room().to_string(), START_UNIX + self.now_secs);
        self.change_plays(device, Kind::Record(log::RecordPlays { room, spans, now_unix }))
    }

    /// Each entry with its listeners and their seconds. A monthly count has entry 0.
    fn set_list(&self) -> Vec<(u64, u32, u64)> {
        let histories = self.shard.plays().rooms().flat_map(|(_, room)| room.histories());
        let merged = Play::merged(histories.flat_map(History::iter));
        merged.iter().map(|play| (play.entry, play.listeners, play.heard_ms / 1000)).collect()
    }

    fn fold(&mut self, days: i64, caps: Caps) -> Result<(), Rejection> {
        while let Some(fold) = self.shard.plays().due(START_UNIX + days * DAY, caps).pop() {
            self.change_plays(0, Kind::Fold(fold))?;
        }
        Ok(())
    }
}

#[test]
fn thirty_seconds_count_once_however_they_are_reported() -> Result<(), Rejection> {
    let mut cluster = Cluster::playing();
    cluster.now_secs = 200;
    for (from, until) in [(110, 129), (100, 120), (110, 129)] {
        cluster.hears(BOB, 1, from, until)?;
    }
    assert_eq!(cluster.set_list(), []);
    cluster.hears(BOB, 1, 150, 151)?;
    assert_eq!(cluster.set_list(), [(1, 1, 30)]);
    cluster.hears(BOB, 1, 100, 200)?;
    cluster.hears(GUEST, 1, 160, 200)?;
    assert_eq!(cluster.set_list(), [(1, 2, 140)]);
    Ok(())
}

/// The first song is audible for 36 s, and hands over at second 124. The second one starts at its
/// position 3.
fn fading() -> Cluster {
    let mut cluster = Cluster::playing();
    cluster.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::CROSSFADE.0 }));
    cluster.does(BOB, Command::Configure(Setting::Crossfade(Some(12))));

    let playing = cluster.shard.room(&room()).expect("it is open");
    let now = SharedTime::from_millis(100_000);
    let songs = Neighbours::at(playing, cluster.shard.library(), now).expect("two songs");
    let outgoing = Audible { from: Flicks::ZERO, until: Flicks::from_secs(36) };
    let incoming = Audible { from: Flicks::from_secs(3), until: Flicks::from_secs(600) };
    let fade = songs.overlap(songs.gapless(|_| 0), outgoing, incoming);

    cluster.apply(crossfade::operation(&room(), Some(fade)));
    cluster
}

#[test]
fn what_a_fade_leaves_out_counts_once_for_whoever_hears_the_handover() -> Result<(), Rejection> {
    for has_forgotten_the_fade in [false, true] {
        let mut cluster = fading();
        cluster.now_secs = 400;
        if has_forgotten_the_fade {
            cluster.does(BOB, ENQUEUE);
        }

        cluster.hears(BOB, 1, 100, 123)?;
        assert_eq!(cluster.set_list(), []);

        for _ in 0..2 {
            cluster.hears(BOB, 1, 100, 124)?;
            cluster.hears(BOB, 2, 124, 151)?;
            assert_eq!(cluster.set_list(), [(1, 1, 600), (2, 1, 30)]);
        }
    }
    Ok(())
}

#[test]
fn a_song_that_is_skipped_before_its_fade_counts_only_as_heard() -> Result<(), Rejection> {
    let mut cluster = fading();
    cluster.now_secs = 123;
    cluster.does(BOB, Command::Skip { entry: EntryId(1) });

    cluster.now_secs = 400;
    cluster.hears(BOB, 1, 100, 124)?;
    assert_eq!(cluster.set_list(), []);
    Ok(())
}

#[test]
fn only_what_the_room_played_counts() -> Result<(), Rejection> {
    let mut cluster = Cluster::playing();
    cluster.now_secs = 140;
    cluster.does(BOB, Command::Pause { entry: Some(EntryId(1)) });
    cluster.now_secs = 500;
    for entry in [0, 2, 99, 1] {
        cluster.hears(BOB, entry, i64::MIN, i64::MAX)?;
    }
    assert_eq!(cluster.set_list(), [(1, 1, 40)]);
    assert!(cluster.hears(0, 1, 100, 140).is_err());
    Ok(())
}

#[test]
fn a_late_report_counts_and_none_does_with_the_history_off() -> Result<(), Rejection> {
    let mut cluster = Cluster::playing();
    cluster.now_secs = 2_000;
    cluster.does(BOB, ENQUEUE);
    cluster.change_plays(
        GUEST,
        Kind::Privacy(PrivacyRequest { history: Some(false), ..Default::default() }),
    )?;
    cluster.hears(GUEST, 1, 100, 700)?;
    cluster.hears(BOB, 1, 100, 700)?;
    assert_eq!(cluster.set_list(), [(1, 1, 600)]);
    Ok(())
}

#[test]
fn age_and_caps_turn_plays_into_monthly_counts() -> Result<(), Rejection> {
    let (mut cluster, mut caps) = (Cluster::playing(), Caps::default());
    cluster.now_secs = 2_500;
    cluster.hears(GUEST, 1, 100, 130)?;
    (1..=4).try_for_each(|entry| cluster.hears(BOB, entry, 100, 2_500))?;
    caps.plays = 3;
    cluster.fold(365 + 59, caps)?;
    assert_eq!(cluster.set_list(), [(0, 2, 1200), (1, 1, 30), (3, 1, 600), (4, 1, 600)]);
    cluster.fold(365 + 60, caps)?;
    cluster.hears(BOB, 4, 100, 2_500)?;
    assert_eq!(cluster.set_list(), [(0, 5, 2430)]);
    let count = cluster.shard.plays().of(&person(BOB))[0].1.iter().next().expect("a count");
    assert_eq!(
        [30, 31].map(|day| count.is_within(&(START_UNIX + day * DAY..i64::MAX))),
        [true, false]
    );
    caps.histories = 1;
    cluster.fold(0, caps)?;
    assert_eq!(
        (cluster.set_list(), cluster.shard.plays().of(&person(GUEST)).len()),
        (vec![(0, 5, 2430)], 0)
    );
    caps.months = 0;
    cluster.fold(0, caps)?;
    assert_eq!(cluster.shard.plays().rooms().count(), 0);
    Ok(())
}

#[test]
fn a_set_list_outlives_its_guests_and_its_room() -> Result<(), Rejection> {
    let mut cluster = Cluster::playing();
    cluster.now_secs = 200;
    cluster.hears(GUEST, 1, 100, 200)?;
    cluster.grant(by(GUEST), people_change::Kind::Forget(id(GUEST)));
    cluster.does(BOB, Command::Close);
    assert!(cluster.shard.plays().of(&person(GUEST)).is_empty());
    assert_eq!(cluster.set_list(), [(1, 1, 100)]);
    let may = |(who, operates)| {
        cluster
            .shard
            .plays()
            .may_report(cluster.shard.core(), &person(who), operates, &room())
            .is_ok()
    };
    assert_eq!([(BOB, false), (GUEST, false), (OPERATOR, true)].map(may), [true, false, true]);
    Ok(())
}

#[test]
fn plays_outside_rooms_count_once_and_go_with_their_person() -> Result<(), Rejection> {
    let mut cluster = Cluster::playing();
    cluster.now_secs = 200;
    cluster.grant(by(BOB), people_change::Kind::Uploaded(TRACK.to_wire()));
    // This gives the track an item, and is too short to count.
    cluster.hears(BOB, 1, 100, 101)?;
    cluster.change_plays(OPERATOR, Kind::SetLease(0))?;
    let numbered = [(1, 0, 40_000, 1), (1, 0, 40_000, 1), (2, 40, 29_000, 1)];
    let unnumbered = [(0, 1_000, 0, 2), (0, 1_300, 0, 2), (0, 700, 0, 2), (0, 1_599, 0, 3)];
    for (number, secs, heard_ms, counted) in numbered.into_iter().chain(unnumbered) {
        let plays =
            vec![ReportedPlay { id: "song-1".into(), at_unix: START_UNIX + secs, heard_ms }];
        let report = log::ReportPlays { sender: 7, number, plays, now_unix: START_UNIX + DAY };
        cluster.change_plays(BOB, Kind::Report(report))?;
        assert_eq!(cluster.set_list().len(), counted, "at second {secs}");
    }
    cluster.fold(500, Caps::default())?;
    assert_eq!(cluster.set_list(), [(0, 3, 1240)]);
    cluster.grant(by(BOB), people_change::Kind::Forget(id(BOB)));
    assert!(cluster.set_list().is_empty());
    Ok(())
}
