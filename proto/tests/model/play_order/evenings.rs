//! The last song, recaps and wish lists.

use jam_proto::author::User;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Repeat;
use jam_proto::level::FeatureLevel;
use jam_proto::people::Actor;
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_reference::{Control, DJS, Person, Song, Source};
use log::change_party::Kind as Party;
use log::library_change::Kind;
use log::people_change::Kind as People;

use super::jam::{ANN, Answer, CAT, DAN, Jam, NODE, code, track};

/// An album of 150 songs plays, and Cat and Dan have requested songs 151 and 152.
fn party() -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::DAILY, &[150, 5]);
    jam.play_album(0);
    jam.does(CAT, Control::Request(vec![151], false));
    jam.does(DAN, Control::Request(vec![152], false));
    jam.catch_up();
    jam
}

impl Jam {
    fn party(&mut self, by: Person, kind: Party) -> Answer {
        let (room, now_unix) = (code().to_string(), self.now.as_millis() / 1000);
        let answer =
            self.ask(by, Kind::ChangeParty(log::ChangeParty { room, now_unix, kind: Some(kind) }));
        self.restart();
        answer
    }

    pub fn last_song(&mut self, closes: bool) {
        assert_eq!(self.party(ANN, Party::LastSong(closes)), Ok(()));
    }

    fn recap(&self) -> Vec<log::SetListSong> {
        let seen = self
            .shard
            .evenings()
            .recap_seen_by(self.shard.view(), &User::new(None, ANN), &code())
            .expect("her room");
        seen.map(|(_, songs)| songs.to_vec()).unwrap_or_default()
    }

    fn set_list(&self) -> Vec<Song> {
        self.recap().iter().map(|song| song.item).collect()
    }

    fn wishes(&self) -> Vec<(&str, usize)> {
        let list = self.shard.wishes().wish_list(&User::new(None, ANN));
        list.iter().map(|wish| (wish.text.as_str(), wish.by.len())).collect()
    }
}

#[test]
fn silence_follows_the_last_song_and_cancelling_brings_everything_back() {
    for repeat in [Repeat::Off, Repeat::All, Repeat::One] {
        let mut jam = party();
        assert_eq!(jam.send(ANN, Command::Repeat { repeat }), Ok(()));
        let waiting = jam.songs();
        assert_eq!(jam.party(CAT, Party::LastSong(true)), Err(ErrorCode::NotAllowed));
        jam.last_song(true);
        jam.last_song(true);
        jam.last_song(false);
        assert_eq!((jam.songs(), jam.room().repeat(), jam.set_list()), (waiting, repeat, vec![]));
        jam.last_song(true);
        assert_eq!(jam.listen(9), [1]);
        jam.last_song(false);
        assert_eq!((jam.listen(1), jam.set_list()), (vec![151], vec![1]));
    }
}

#[test]
fn a_song_that_waits_behind_a_station_counts_as_played_and_not_as_added() {
    for repeat in [Repeat::Off, Repeat::All] {
        let mut jam = Jam::at_level(FeatureLevel::SCHEDULED, &[40, 5]);
        jam.play_album(0);
        jam.does(CAT, Control::Request(vec![41], false));
        assert_eq!(jam.send(ANN, Command::Repeat { repeat }), Ok(()));
        jam.catch_up();
        jam.now = jam.now + Flicks::from_secs(23);
        jam.go_live(ANN, "station");
        let before = jam.waiting_at();
        jam.added.clear();

        jam.does(DAN, Control::Request(vec![42], false));
        assert_eq!(jam.hear_request(), Some(42));
        assert_eq!(jam.waiting_at(), before);
        // The song has not sounded again when this request comes.
        jam.does(DAN, Control::Request(vec![43], false));
        assert_eq!(jam.waiting_at(), (Some(43), Flicks::ZERO));
        let deferred = jam.shard.live().deferred_song(&code()).map(|it| it.row.clone());
        assert_eq!(deferred, Some(jam.rows()[0].id.to_string()));
        jam.last_song(true);

        assert!(jam.added.contains(&42) && !jam.added.contains(&1), "{:?}", jam.added);
        assert_eq!(jam.set_list(), [1, 42, 43]);
        let history = Vec::from_iter(jam.room().history_at(jam.now).iter().map(|it| it.track));
        assert_eq!(history, [1, 42].map(track));
    }
}

#[test]
fn nothing_is_queued_after_the_last_song() {
    let mut jam = party();
    jam.does(ANN, Control::Radio(153, true));
    let room = code().to_string();
    let autoplay =
        log::ChangeRoomLibrary { room: room.clone(), autoplay: Some(true), ..Default::default() };
    assert_eq!(jam.ask(ANN, Kind::ChangeRoom(autoplay)), Ok(()));
    jam.last_song(true);
    let closed = Err(ErrorCode::NotAllowed);
    for control in [
        Control::Request(vec![2], false),
        Control::Request(vec![2, 3], true),
        Control::Start { source: Source::Chosen, songs: vec![2, 3], first: 0, seed: 0, now: true },
        Control::Radio(2, false),
        Control::Previous,
        Control::UndoClear,
    ] {
        assert_eq!(jam.control(ANN, &control, false), closed, "{control:?}");
    }
    let upload = Command::Enqueue { track: track(1), next: false, title: String::new() };
    assert_eq!(jam.send(CAT, upload), closed);
    assert_eq!(jam.send(ANN, Command::Repeat { repeat: Repeat::One }), closed);
    let pick = log::PickSong {
        room,
        picks: 1,
        item: 2,
        reason: "Similar".into(),
        start: None,
        ..Default::default()
    };
    assert_eq!(jam.ask(NODE, Kind::PickSong(pick)), closed);
    assert_eq!(jam.listen(9), [153]);
}

#[test]
fn a_recap_has_the_whole_evening_with_its_upvotes() {
    let mut jam = party();
    jam.does(CAT, Control::Upvote(1, true));
    jam.does(DJS[1], Control::Upvote(0, true));
    // No event comes between these.
    (0..3).for_each(|_| jam.end_song());
    assert_eq!(jam.send(ANN, Command::Pause { entry: jam.entry() }), Ok(()));
    jam.listen(3);
    jam.bump_epoch();
    jam.listen(115);
    jam.last_song(true);
    assert_eq!(jam.set_list(), [1, 152, 151].into_iter().chain(2..=120).collect::<Vec<_>>());
    let first: Vec<_> = jam.recap().into_iter().take(2).map(|it| (it.by, it.upvotes)).collect();
    assert_eq!(first, [(String::new(), 0), (format!("user-{DAN}"), 2)]);
    assert_eq!(jam.shard.evenings().evenings_of(&User::new(None, DAN))[0].1.len(), 1);
    jam.change_people(Actor::Anonymous, People::ForgetUnverified(DAN.into()));
    assert!(!jam.snapshot_has(DAN));
    assert_eq!(jam.recap()[1].by, "user-someone");
}

#[test]
fn the_next_evening_begins_empty_and_keeps_the_recap_until_its_own() {
    let mut jam = party();
    jam.last_song(true);
    assert_eq!(jam.send(ANN, Command::Pause { entry: jam.entry() }), Ok(()));
    jam.now = jam.now + Flicks::from_secs(7 * 3600);
    jam.last_song(false);
    assert_eq!((jam.heard(), jam.songs(), jam.set_list()), (None, vec![], vec![1]));
    jam.does(CAT, Control::Request(vec![154, 155], false));
    jam.listen(1);
    jam.last_song(true);
    assert_eq!(jam.set_list(), [154, 155]);
    jam.last_song(false);
    assert_eq!(jam.set_list(), [1]);
}

#[test]
fn a_week_with_all_nodes_off_separates_two_evenings() {
    const WEEK: i64 = 7 * 24 * 3600;
    let mut jam = party();
    for now_unix in [WEEK, 2 * WEEK, 2 * WEEK + 600] {
        jam.listen(1);
        jam.catch_up();
        let record = log::RecordPlays { room: code().to_string(), spans: Vec::new(), now_unix };
        let caller = Some(log::Caller { user: ANN.into(), ..Default::default() });
        let kind = Some(log::plays_change::Kind::Record(record));
        assert_eq!(jam.send(ANN, Command::Pause { entry: jam.entry() }), Ok(()));
        jam.apply(log::log_entry::Op::Plays(Box::new(log::PlaysChange { caller, kind })));
    }
    jam.last_song(true);
    assert_eq!(jam.set_list(), [152, 2]);

    jam.listen(1);
    let (room, kind) = (code().to_string(), Some(Party::LastSong(false)));
    let reopen = log::ChangeParty { room, now_unix: 3 * WEEK, kind };
    assert_eq!(jam.ask(ANN, Kind::ChangeParty(reopen)), Ok(()));
    jam.does(CAT, Control::Request(vec![154], false));
    jam.last_song(true);
    assert_eq!(jam.set_list(), [154]);
}

#[test]
fn wishes_are_merged_limited_withdrawn_and_cleared() {
    let (mut jam, wish) = (party(), |text: &str| Party::Wish(text.to_owned()));
    let remove = |ids: Vec<u64>| Party::RemoveWishes(log::WishIds { ids });
    for (by, text) in [(CAT, "Abba"), (CAT, "abba"), (DAN, "ABBA"), (DAN, "Blur")] {
        assert_eq!(jam.party(by, wish(text)), Ok(()));
    }
    assert_eq!(jam.wishes(), [("Abba", 2), ("Blur", 1)]);
    assert_eq!(jam.party(CAT, remove(vec![1, 2])), Ok(()));
    assert_eq!(jam.wishes(), [("Abba", 1), ("Blur", 1)]);
    for text in [" ", "\u{1b}[2J", &"x".repeat(201)] {
        assert_eq!(jam.party(CAT, wish(text)), Err(ErrorCode::Invalid));
    }
    let answers: Vec<_> = (0..11).map(|at| jam.party(CAT, wish(&at.to_string()))).collect();
    assert_eq!(answers[9..], [Ok(()), Err(ErrorCode::Limit)]);
    assert_eq!(jam.party(ANN, remove((2..20).collect())), Ok(()));
    jam.change_people(Actor::Anonymous, People::ForgetUnverified(DAN.into()));
    assert_eq!(jam.wishes(), [("Abba", 0)]);
    jam.change_people(Actor::Anonymous, People::ForgetUnverified(ANN.into()));
    assert!(!jam.snapshot_has("Abba"));
}

#[test]
fn no_evening_is_recorded_below_its_level() {
    let mut jam = Jam::new(&[20]);
    jam.play_album(0);
    jam.listen(5);
    assert!(jam.shard.to_wire().evenings.is_empty());
}

/// As `party`, at the newest level.
fn party_with_controls() -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::CONTROLS, &[150, 5]);
    jam.play_album(0);
    jam.does(CAT, Control::Request(vec![151], false));
    jam.catch_up();
    jam
}

#[test]
fn a_played_song_names_its_request_or_its_list() {
    let mut jam = party_with_controls();
    let plan =
        Some(log::ListPlan { items: vec![152, 153], title: "Late".into(), ..Default::default() });
    let start = log::StartList { plan, seed: 0, first: 1, now: false };
    let excerpt =
        log::Excerpt { keys: vec![1, 2], items: vec![152, 153], total: 2, ..Default::default() };
    jam.copy(152);
    assert_eq!(jam.change(ANN, log::change_order::Kind::StartList(start), Some(excerpt)), Ok(()));
    assert_eq!(jam.listen(3), [1, 151, 152]);
    let origins = |jam: &Jam| {
        let played = jam.room().history_at(jam.now);
        let origins = played.iter().skip(1).map(|entry| {
            jam.shard.evenings().origin_of(jam.shard.core(), jam.shard.orders(), &code(), entry)
        });
        origins.map(|origin| (origin.by, origin.list)).collect::<Vec<_>>()
    };
    let expected = [(format!("user-{CAT}"), String::new()), (String::new(), "Late".to_owned())];
    assert_eq!(origins(&jam), expected);
    assert_eq!(jam.send(ANN, Command::Clear), Ok(()));
    jam.restart();
    assert_eq!(origins(&jam), expected);
}

#[test]
fn reopening_ends_a_pause_only_after_the_last_song() {
    let mut jam = party_with_controls();
    jam.last_song(true);
    assert_eq!(jam.send(ANN, Command::Pause { entry: None }), Ok(()));
    jam.last_song(false);
    assert!(!jam.room().is_playing());

    jam.last_song(true);
    assert_eq!(jam.listen(9), [1]);
    assert_eq!(jam.send(ANN, Command::Pause { entry: None }), Ok(()));
    jam.last_song(false);
    assert!(jam.room().is_playing());
    assert_eq!(jam.listen(1), [151]);
}

#[test]
fn a_song_that_previous_takes_from_an_earlier_list_is_no_request() {
    let mut jam = Jam::at_level(FeatureLevel::CONTROLS, &[2]);
    jam.play_album(0);
    jam.play_album(0);
    jam.does(ANN, Control::Previous);
    assert_eq!(jam.listen(1), [1]);
    let played = jam.room().history_at(jam.now).pop().expect("the song has ended");
    jam.does(CAT, Control::Request(vec![2], false));
    assert_eq!(
        jam.shard.evenings().origin_of(jam.shard.core(), jam.shard.orders(), &code(), &played).by,
        ""
    );
}
