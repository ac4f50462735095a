//! A room resumes where an outage stopped it, or where a listener is.

use jam_proto::level::FeatureLevel;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1 as log;
use jam_reference::Control;
use log::log_entry::Op;

use super::jam::{CAT, Jam, code, length_secs};

const NIGHT: Flicks = Flicks::from_secs(36_000);

/// An album is 60 s into its first song, and two requests wait.
fn party() -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::RESUME, &[40, 2]);
    jam.play_album(0);
    jam.does(CAT, Control::Request(vec![41, 42], false));
    jam.catch_up();
    jam.now = jam.now + Flicks::from_secs(60);
    jam
}

impl Jam {
    /// Returns when the outage began.
    fn open_after(&mut self, outage: Flicks) -> SharedTime {
        let stopped_at = self.now;
        self.now = self.now + outage;
        let epoch =
            log::ClockEpoch { term: 1, stopped_at: Some(stopped_at.0), ..*self.shard.epoch() };
        self.apply(Op::ClockEpoch(epoch));
        self.restart();
        stopped_at
    }

    fn end_outage(&mut self, heard_until: Option<SharedTime>) {
        let heard =
            heard_until.map(|until| log::HeardRoom { room: code().to_string(), until: until.0 });
        self.apply(Op::EndOutage(log::EndOutage {
            heard: Vec::from_iter(heard),
            ..Default::default()
        }));
        assert_eq!(self.shard.outage(), None);
    }

    fn position(&self) -> Flicks {
        self.room().at(self.now).position
    }
}

#[test]
fn after_a_night_the_song_the_requests_and_the_list_go_on() {
    let mut jam = party();
    let (position, songs) = (jam.position(), jam.songs());

    jam.open_after(NIGHT);
    jam.end_outage(None);

    assert_eq!((jam.heard(), jam.position(), jam.songs()), (Some(1), position, songs));
    assert!(jam.room().is_playing());
    assert_eq!(jam.room().history_at(jam.now), []);
    assert_eq!(jam.listen(5), [1, 41, 42, 2, 3]);
}

#[test]
fn the_room_resumes_where_a_listener_ran_out_of_songs() {
    let mut jam = party();
    let left = Flicks::from_secs(length_secs(1).into()) - jam.position();

    let stopped_at = jam.open_after(NIGHT);
    jam.end_outage(Some(stopped_at + left + Flicks::from_secs(7)));

    assert_eq!((jam.heard(), jam.position()), (Some(41), Flicks::from_secs(7)));
    assert_eq!(jam.listen(3), [41, 42, 2]);
}

#[test]
fn a_room_that_was_heard_throughout_gets_no_event() {
    let mut jam = party();
    let before = jam.room().clone();

    jam.open_after(Flicks::from_secs(300));
    jam.end_outage(Some(SharedTime(i64::MAX)));

    assert_eq!(jam.room(), &before);
}

#[test]
fn a_second_leader_and_a_restore_both_finish_an_outage() {
    let mut jam = party();
    let position = jam.position();
    let stopped_at = jam.open_after(NIGHT);

    let restored = jam.shard.clone().refounded().expect("a state");
    let room = restored.room(&code()).expect("the room");
    assert_eq!(room.at(restored.last_stamp()).position, position);

    jam.open_after(NIGHT);
    assert_eq!(jam.shard.outage(), Some(stopped_at));
    jam.end_outage(None);
    assert_eq!((jam.heard(), jam.position()), (Some(1), position));
}
