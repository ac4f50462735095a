//! Weekly times, from the entries that a leader proposes for them.

mod alarms;
mod announcements;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::level::FeatureLevel;
use jam_proto::order::{List, Order, RowId};
use jam_proto::rules::{MemberChange, Role};
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::WeeklyTime;
use jam_reference::{DJS, Person, Song};
use log::change_schedule::Kind;
use log::library_change::Kind as Library;

use super::jam::{ANN, Answer, Jam, NODE, code};

pub const DUE: i64 = 1_798_786_800;
pub const DATE: i32 = 20_270_101;

pub fn weekly(action: &str) -> WeeklyTime {
    let zone = "UTC".to_owned();
    WeeklyTime { days: vec![5], minute: 420, zone, action: action.into(), ..Default::default() }
}

/// An album of five songs plays, and the room has this time.
fn with_time(time: WeeklyTime) -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::SCHEDULED, &[5, 3]);
    jam.play_album(0);
    assert_eq!(jam.schedule(ANN, Kind::SaveTime(time), DUE - 60), Ok(()));
    jam
}

impl Jam {
    pub fn schedule(&mut self, by: Person, kind: Kind, now_unix: i64) -> Answer {
        let change = log::ChangeSchedule { room: code().to_string(), now_unix, kind: Some(kind) };
        let answer = self.ask(by, Library::ChangeSchedule(change));
        self.restart();
        answer
    }

    pub fn call_last_song(&mut self, now_unix: i64) {
        self.set_requests_closed(true, now_unix);
    }

    pub fn set_requests_closed(&mut self, closes: bool, now_unix: i64) {
        let kind = Some(log::change_party::Kind::LastSong(closes));
        let change = log::ChangeParty { room: code().to_string(), now_unix, kind };
        assert_eq!(self.ask(ANN, Library::ChangeParty(change)), Ok(()));
    }

    pub fn occurrence(&self) -> log::FireTime {
        log::FireTime {
            id: 1,
            date: DATE,
            due_unix: DUE,
            read_at: self.now.0,
            ..Default::default()
        }
    }

    pub fn fire(&mut self, late_secs: i64) -> Answer {
        self.schedule(NODE, Kind::Fire(self.occurrence()), DUE + late_secs)
    }

    pub fn fire_library(&mut self, first: Song) -> Answer {
        let plan = log::ListPlan { selection: "library".into(), ..Default::default() };
        let whole = self.whole(&List::new(plan.clone(), ANN.into(), 0, first));
        let start = log::StartList { plan: Some(plan), seed: 0, first, now: true };
        let list = Some(log::ChangeOrder {
            room: code().to_string(),
            excerpt: Some(Order::default().excerpt(&whole, &[RowId::List(first)])),
            undoes: 0,
            kind: Some(log::change_order::Kind::StartList(start)),
        });
        self.schedule(NODE, Kind::Fire(log::FireTime { list, ..self.occurrence() }), DUE)
    }

    pub fn misses(&self) -> Vec<String> {
        let misses = &self.shard.schedules().schedule(&code()).expect("a schedule").misses;
        misses.iter().map(|miss| miss.reason.clone()).collect()
    }
}

#[test]
fn a_date_fires_once_even_if_leaders_disagree_on_its_instant() {
    let mut jam = with_time(weekly("pause"));
    assert_eq!(jam.schedule(ANN, Kind::Fire(jam.occurrence()), DUE), Err(ErrorCode::Invalid));
    assert_eq!(jam.fire(600), Ok(()));
    assert!(!jam.room().is_playing());
    assert_eq!(jam.room().last_action().map(|last| last.by.name()), Some("the schedule"));

    assert_eq!(jam.send(ANN, Command::Play { entry: jam.entry() }), Ok(()));
    let again = log::FireTime { due_unix: DUE + 3600, ..jam.occurrence() };
    assert_eq!(jam.schedule(NODE, Kind::Fire(again), DUE + 3600), Err(ErrorCode::Stale));
    assert!(jam.room().is_playing() && jam.misses().is_empty());
}

#[test]
fn the_time_that_a_proposal_has_waited_counts_as_lateness() {
    let mut jam = with_time(weekly("start"));
    assert_eq!(jam.send(ANN, Command::Pause { entry: None }), Ok(()));
    let fire = jam.occurrence();
    jam.now = jam.now + Flicks::from_secs(2);
    assert_eq!(jam.schedule(NODE, Kind::Fire(fire), DUE + 599), Ok(()));
    assert!(!jam.room().is_playing());
    assert!(jam.misses()[0].starts_with("it was over ten minutes late"));
    assert_eq!(jam.fire(0), Err(ErrorCode::Stale));

    assert_eq!(jam.schedule(ANN, Kind::Dismiss(1), DUE), Ok(()));
    assert!(jam.misses().is_empty());
}

#[test]
fn a_late_pause_takes_effect_from_level_18_and_takes_over_an_earlier_one() {
    for level in [FeatureLevel::HOUSE, FeatureLevel::SCHEDULED] {
        for is_paused in [false, true] {
            let mut jam = Jam::at_level(level, &[5]);
            jam.play_album(0);
            assert_eq!(jam.schedule(ANN, Kind::SaveTime(weekly("pause")), DUE - 60), Ok(()));
            if is_paused {
                assert_eq!(jam.send(ANN, Command::Pause { entry: None }), Ok(()));
            }
            assert_eq!(jam.fire(8 * 3600), Ok(()));

            let closes = level == FeatureLevel::SCHEDULED;
            assert_eq!(jam.room().stopped().is_some_and(|pause| pause.by.is_schedule()), closes);
            assert_eq!(jam.misses().is_empty(), closes);
        }
    }
}

#[test]
fn a_late_last_song_ends_the_evening_as_of_when_it_was_due() {
    let mut jam = with_time(weekly("last-song"));
    assert_eq!(jam.fire(9 * 3600), Ok(()));
    assert_eq!(jam.waiting_at().0, None);
    assert_eq!(jam.shard.evenings().recap_unix(&code()), Some(DUE));
    assert!(jam.shard.evenings().are_requests_closed(&code()) && jam.misses().is_empty());
}

#[test]
fn a_late_pause_that_is_refused_is_a_miss() {
    let mut jam = with_time(weekly("pause"));
    let change = MemberChange::Role(Role::Owner);
    assert_eq!(jam.send(ANN, Command::Member { person: DJS[1].into(), change }), Ok(()));
    assert_eq!(jam.fire(3600), Ok(()));
    assert!(jam.room().is_playing());
    assert_eq!(jam.misses().len(), 1);
}

#[test]
fn a_time_starts_a_saved_station_also_after_the_last_song() {
    let list = "station-1".to_owned();
    let alarm = WeeklyTime { list, list_title: "Jazz".into(), ..weekly("start") };
    let mut older = Jam::at_level(FeatureLevel::HOUSE, &[5]);
    assert_eq!(older.schedule(ANN, Kind::SaveTime(alarm.clone()), DUE), Err(ErrorCode::Invalid));

    for hours in [1, 8] {
        let mut jam = with_time(alarm.clone());
        jam.call_last_song(DUE - hours * 3600);
        assert_eq!(jam.fire(0), Err(ErrorCode::ItemUnknown));
        let url = "http://radio.example/jazz".to_owned();
        let stations = vec![log::SavedStation { name: "Jazz".into(), url, ..Default::default() }];
        let kind = Some(log::change_stations::Kind::Add(log::NewStations { stations }));
        assert_eq!(jam.ask(ANN, Library::ChangeStations(log::ChangeStations { kind })), Ok(()));

        assert_eq!(jam.fire(0), Ok(()));
        assert_eq!(
            jam.shard.live().stations_to_fetch(jam.shard.core())[0].address.url,
            "http://radio.example/jazz"
        );
        assert_eq!(jam.live_hold(), None);
        assert!(jam.misses().is_empty());
    }
}

#[test]
fn the_time_of_a_former_owner_does_not_fire() {
    let mut jam = with_time(weekly("pause"));
    let change = MemberChange::Role(Role::Owner);
    assert_eq!(jam.send(ANN, Command::Member { person: DJS[1].into(), change }), Ok(()));
    assert_eq!(jam.fire(0), Err(ErrorCode::NotAllowed));
    assert_eq!(jam.schedule(ANN, Kind::Remove(1), DUE), Err(ErrorCode::NotAllowed));

    let failed = log::FireTime { failure: "no right".into(), ..jam.occurrence() };
    assert_eq!(jam.schedule(NODE, Kind::Fire(failed), DUE), Ok(()));
    assert!(jam.room().is_playing());
    assert_eq!(jam.misses(), ["no right"]);
}

#[test]
fn a_start_opens_requests_after_the_last_song_unless_it_fails() {
    for hours in [1, 8] {
        let list = "library".to_owned();
        let mut jam = with_time(WeeklyTime { list, list_title: "All".into(), ..weekly("start") });
        jam.call_last_song(DUE - hours * 3600);
        assert_eq!(jam.listen(9), [1]);
        assert_eq!(jam.send(ANN, Command::Pause { entry: None }), Ok(()));

        assert_eq!(jam.fire_library(8), Err(ErrorCode::NotCopied));
        assert!(jam.shard.evenings().are_requests_closed(&code()));
        jam.copy(8);
        assert_eq!(jam.fire_library(8), Ok(()));
        assert!(!jam.shard.evenings().are_requests_closed(&code()) && jam.room().is_playing());
        assert_eq!(jam.heard(), Some(8));
        assert_eq!(jam.room().last_action().map(|last| last.by.name()), Some("the schedule"));
        assert_eq!(jam.order().list().map(|list| list.by.name()), Some(ANN));
    }
}

#[test]
fn a_list_ends_live_sound_unless_a_pipe_sounds_and_then_the_owner_is_told() {
    for (kind, is_paused) in
        [("station", false), ("station", true), ("pipe", true), ("pipe", false)]
    {
        let list = "library".to_owned();
        let mut jam = with_time(WeeklyTime { list, list_title: "All".into(), ..weekly("start") });
        jam.go_live(ANN, kind);
        if is_paused {
            assert_eq!(jam.send(ANN, Command::Pause { entry: None }), Ok(()));
        }
        jam.copy(8);
        assert_eq!(jam.fire_library(8), Ok(()));

        let waits = kind == "pipe" && !is_paused;
        assert_eq!(jam.waiting_at().0, Some(8));
        assert_eq!(jam.room().is_playing(), !waits);
        assert_eq!(jam.misses().len(), usize::from(waits));
    }
}

#[test]
fn a_time_calls_the_last_song() {
    let mut jam = with_time(weekly("last-song"));
    assert_eq!(jam.fire(0), Ok(()));
    assert_eq!(jam.listen(9), [1]);
    assert_eq!(jam.shard.evenings().recap_unix(&code()), Some(DUE));
}

#[test]
fn a_room_expires_only_while_none_of_its_times_is_on() {
    let mut jam = with_time(weekly("pause"));
    assert_eq!(jam.shard.last_used(&code()), None);
    let off = WeeklyTime { id: 1, off: true, ..weekly("pause") };
    assert_eq!(jam.schedule(ANN, Kind::SaveTime(off), DUE - 30), Ok(()));
    assert!(jam.shard.last_used(&code()).is_some());
    let fire = log::FireTime { version: 1, ..jam.occurrence() };
    assert_eq!(jam.schedule(NODE, Kind::Fire(fire), DUE), Err(ErrorCode::Stale));
}

#[test]
fn an_invalid_time_is_refused() {
    let mut jam = with_time(weekly("pause"));
    for wrong in [
        weekly("stop"),
        WeeklyTime { days: Vec::new(), ..weekly("pause") },
        WeeklyTime { days: vec![8], ..weekly("pause") },
        WeeklyTime { minute: 1440, ..weekly("pause") },
        WeeklyTime { list: "library".into(), ..weekly("pause") },
        WeeklyTime { volume: Some(30), ..weekly("start") },
    ] {
        assert_eq!(jam.schedule(ANN, Kind::SaveTime(wrong), DUE), Err(ErrorCode::Invalid));
    }
}
