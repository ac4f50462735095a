//! From level 19, a start is heard or reported, and loses no request or announcement.

use jam_proto::command::Command;
use jam_proto::level::FeatureLevel;
use jam_proto::live::Hold;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::{Track, WeeklyTime};
use jam_reference::{Control, Song};
use log::change_schedule::Kind;
use log::log_entry::Op;

use super::{DUE, weekly};
use crate::play_order::jam::{ANN, CAT, DAN, Jam, NODE, code, track};

const CLIP: Song = 900;
const PAUSE: Command = Command::Pause { entry: None };

/// Songs 1 to 5 are an album, and so are 6 to 8. Nothing plays.
fn with_time(time: WeeklyTime) -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::ALARMS, &[5, 3]);
    assert_eq!(jam.schedule(ANN, Kind::SaveTime(time), DUE - 60), Ok(()));
    jam.copy(3);
    jam
}

fn with_alarm() -> Jam {
    with_time(WeeklyTime { list: "library".into(), list_title: "All".into(), ..weekly("start") })
}

impl Jam {
    fn announce(&mut self) {
        let id = track(CLIP).to_wire();
        let clip =
            Track { id: id.clone(), frames: 10, sample_rate: 1, bytes: 10, ..Track::default() };
        self.apply(Op::RegisterTrack(log::RegisterTrack {
            track: Some(clip),
            holders: Vec::new(),
        }));
        let title = "Last orders".to_owned();
        let clip = log::SaveClip { track: id, title, every_minutes: None, next: true };
        assert_eq!(self.schedule(ANN, Kind::SaveClip(clip), DUE - 30), Ok(()));
    }

    /// Logs what the leader sees, if the leader would.
    fn see(&mut self, late_secs: i64, listeners: u32) {
        let playing = if self.room().is_playing() { listeners } else { 0 };
        let seen = log::FollowStart { due_unix: DUE, has_listeners: listeners > 0, playing };
        if self.shard.changes_open_start(&code(), &seen, DUE + late_secs) {
            assert_eq!(self.schedule(NODE, Kind::FollowStart(seen), DUE + late_secs), Ok(()));
        }
        assert!(!self.shard.changes_open_start(&code(), &seen, DUE + late_secs));
    }

    fn pause_unheard(&mut self) {
        let pause =
            log::PauseUnheard { room: code().to_string(), revision: self.room().revision().0 };
        self.apply(Op::PauseUnheard(pause));
    }

    fn fired_unix(&self) -> i64 {
        let schedule = self.shard.schedules().schedule(&code()).expect("a schedule");
        schedule.times[0].time.as_ref().expect("a time").fired_unix
    }

    fn is_start_open(&self) -> bool {
        self.shard
            .schedules()
            .schedule(&code())
            .is_some_and(|schedule| schedule.open_start.is_some())
    }

    fn history(&self) -> Vec<String> {
        self.room().history_at(self.now).iter().map(|entry| entry.track.to_string()).collect()
    }
}

#[test]
fn a_start_that_nobody_plays_is_missed_until_somebody_does() {
    let mut jam = with_alarm();
    assert_eq!(jam.fire_library(3), Ok(()));
    jam.see(19, 0);
    assert!(jam.misses().is_empty());
    jam.see(20, 0);
    assert_eq!((jam.misses(), jam.fired_unix()), (vec!["no device played it".to_owned()], 0));

    jam.pause_unheard();
    jam.see(300, 1);
    assert!(jam.room().is_playing());
    jam.see(301, 1);
    assert!(jam.misses().is_empty() && !jam.is_start_open());
    assert_eq!(jam.fired_unix(), DUE);
}

#[test]
fn a_start_does_not_resume_after_ten_minutes_or_a_pause_by_hand() {
    for is_paused_by_hand in [false, true] {
        let mut jam = with_alarm();
        assert_eq!(jam.fire_library(3), Ok(()));
        jam.see(30, 0);
        if is_paused_by_hand {
            assert_eq!(jam.send(ANN, PAUSE), Ok(()));
            jam.see(40, 0);
        } else {
            jam.pause_unheard();
            jam.see(601, 0);
        }

        jam.see(602, 1);
        assert!(!jam.room().is_playing() && !jam.is_start_open());
        assert_eq!(jam.misses(), ["no device played it"]);
    }
}

#[test]
fn a_start_brings_back_every_request_that_the_last_song_removed() {
    let mut jam = with_alarm();
    jam.play_album(0);
    jam.does(CAT, Control::Request(vec![6], false));
    jam.does(DAN, Control::Request(vec![7], false));
    jam.call_last_song(DUE - 3600);
    assert_eq!(jam.listen(9), [1]);

    assert_eq!(jam.fire_library(3), Ok(()));
    assert_eq!(jam.history(), [track(1).to_string()]);
    assert_eq!(jam.listen(4), [3, 6, 7, 4]);
}

#[test]
fn a_start_keeps_the_request_that_is_current() {
    for station in [None, Some(Hold::Paused), Some(Hold::Interrupted)] {
        let mut jam = with_alarm();
        if station.is_some() {
            jam.go_live(ANN, "station");
        }
        if station == Some(Hold::Paused) {
            assert_eq!(jam.send(ANN, PAUSE), Ok(()));
        }
        jam.does(CAT, Control::Request(vec![6], false));
        assert_eq!(jam.room().live().and_then(|live| live.hold), station);

        assert_eq!(jam.fire_library(3), Ok(()));
        assert!(jam.room().is_playing() && jam.room().live().is_none(), "{station:?}");
        assert!(
            jam.history().is_empty() && jam.shard.orders().removed_requests(&code()).is_empty()
        );
        assert_eq!(jam.listen(3), [3, 6, 4], "{station:?}");
    }
}

#[test]
fn a_waiting_announcement_follows_the_last_song_and_plays_once() {
    for is_cancelled in [false, true] {
        let mut jam = with_time(weekly("last-song"));
        jam.play_album(0);
        jam.does(CAT, Control::Request(vec![6], false));
        jam.announce();
        assert_eq!(jam.fire(0), Ok(()));

        if is_cancelled {
            jam.set_requests_closed(false, DUE + 1);
            assert_eq!(jam.listen(4), [1, CLIP, 6, 2]);
        } else {
            assert_eq!(jam.listen(4), [1, CLIP]);
        }
    }
}

#[test]
fn a_late_last_song_tells_the_authors_of_what_it_drops() {
    let mut jam = with_time(weekly("last-song"));
    jam.does(CAT, Control::Request(vec![6], false));
    jam.announce();
    assert_eq!(jam.fire(3600), Ok(()));

    assert_eq!(jam.heard(), None);
    assert!(jam.history().is_empty());
    let reported = Vec::from_iter(
        jam.shard.orders().removed_requests(&code()).iter().map(|row| row.by.name()),
    );
    assert_eq!(reported, [CAT]);
    assert_eq!(jam.misses(), ["the evening was over before the announcement 'Last orders'"]);
}

#[test]
fn a_scheduled_last_song_ends_a_pipe() {
    let mut jam = with_time(weekly("last-song"));
    jam.play_album(0);
    jam.go_live(ANN, "pipe");
    assert_eq!(jam.fire(0), Ok(()));
    assert!(jam.room().live().is_none() && jam.room().is_playing());
    assert_eq!(jam.listen(9), [1]);
}

#[test]
fn a_pipe_that_nobody_hears_is_paused_from_level_19() {
    for (level, hold) in [(FeatureLevel::SCHEDULED, None), (FeatureLevel::ALARMS, Some(Hold::Idle))]
    {
        let mut jam = Jam::at_level(level, &[5]);
        jam.go_live(ANN, "pipe");
        jam.pause_unheard();
        assert_eq!(jam.live_hold(), hold);
    }
}
