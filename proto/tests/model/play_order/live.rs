//! Live sound: the queue waits and goes on, and requests interrupt only a station.

mod clips;
mod random_clips;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Repeat;
use jam_proto::ids::EntryId;
use jam_proto::level::{FeatureLevel, needed};
use jam_proto::live::Hold;
use jam_proto::people::Actor;
use jam_proto::room::Room;
use jam_proto::rules::{MemberChange, Role};
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_reference::{Control, DJS, Person, Random, Song};
use log::change_live::Kind as Change;
use log::library_change::Kind;
use log::log_entry::Op;
use prost::Message;

use super::jam::{ANN, Answer, CAT, DAN, Jam, NODE, code, length_secs, track};

const URL: &str = "https://ann:secret@radio.example/jazz";
const MINUTE: Flicks = Flicks::from_secs(60);

/// An album is a minute into its first song, and Cat's request of song 41 waits.
fn party() -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::LIVE, &[40, 5]);
    jam.play_album(0);
    jam.does(CAT, Control::Request(vec![41], false));
    jam.catch_up();
    jam.now = jam.now + MINUTE;
    jam
}

fn start(kind: &str) -> log::StartLive {
    let url = if kind == "station" { URL } else { "" }.to_owned();
    log::StartLive {
        kind: kind.to_owned(),
        name: "Jazz".to_owned(),
        url,
        delay_ms: 2500,
        sealed: None,
    }
}

fn change(kind: Change) -> Kind {
    Kind::ChangeLive(log::ChangeLive {
        room: code().to_string(),
        stream: 0,
        kind: Some(kind),
        ..Default::default()
    })
}

impl Jam {
    fn change_live(&mut self, by: Person, kind: Change) -> Answer {
        let answer = self.ask(by, change(kind));
        self.restart();
        answer
    }

    pub fn go_live(&mut self, by: Person, kind: &str) -> EntryId {
        assert_eq!(self.change_live(by, Change::Start(start(kind))), Ok(()));
        self.room().live().expect("live sound").stream
    }

    pub fn live_hold(&self) -> Option<Hold> {
        self.room().live().expect("live sound").hold
    }

    /// The current song and its position, once all events have taken effect.
    pub fn waiting_at(&mut self) -> (Option<Song>, Flicks) {
        self.now = self.now.max(self.room().last_effective());
        (self.heard(), self.room().at(self.now).position)
    }

    /// Does what the leader does about the end of an interruption.
    fn end_interruptions(&mut self) {
        let ending = |jam: &Self| {
            let (view, orders) = (jam.shard.view(), jam.shard.orders());
            jam.shard.live().ending_interruptions(view, orders, jam.now, |_| Flicks::ZERO)
        };
        for (_, at) in ending(self) {
            assert_eq!(self.change_live(NODE, Change::EndInterruption(at.0)), Ok(()));
        }
        assert_eq!(ending(self), []);
    }

    /// Plays the current song to its end, with a leader that looks a second before that.
    pub fn hear_request(&mut self) -> Option<Song> {
        self.catch_up();
        let (song, _) = self.waiting_at();
        let end = self.room().at(self.now).until.expect("a song that plays");
        self.now = end - Flicks::from_secs(1);
        self.end_interruptions();
        self.now = end;
        song
    }
}

#[test]
fn the_queue_goes_on_where_it_was_however_live_sound_ends() {
    let ends: [fn(&mut Jam, EntryId) -> Answer; 5] = [
        |jam, _| jam.change_live(DJS[1], Change::End(true)),
        |jam, _| jam.change_live(NODE, Change::SenderGone(true)),
        |jam, _| jam.change_live(NODE, Change::Failed("it sends no audio".to_owned())),
        |jam, entry| jam.send(ANN, Command::Skip { entry }),
        |jam, entry| {
            jam.send(CAT, Command::Vote { entry, present: 2 })?;
            assert_eq!(jam.room().votes(entry).voters.len(), 1);
            jam.send(DAN, Command::Vote { entry, present: 2 })
        },
    ];
    for (kind, end) in ["pipe", "station"].into_iter().flat_map(|it| ends.map(|end| (it, end))) {
        let mut jam = party();
        let stream = jam.go_live(ANN, kind);
        let before = jam.waiting_at();
        jam.now = jam.now + Flicks::from_secs(3600);
        assert!(jam.room().is_sounding() && !jam.room().is_playing());

        assert_eq!(end(&mut jam, stream), Ok(()));

        assert!(jam.room().has_ended(stream) && jam.room().is_playing());
        assert_eq!(jam.waiting_at(), before);
        assert_eq!(jam.room().history_at(jam.now), []);
        assert!(!jam.snapshot_has("secret"));
        let second_skip = jam.send(DJS[1], Command::Skip { entry: stream });
        assert_eq!(second_skip, Err(ErrorCode::NotCurrent));
        assert_eq!(jam.listen(3), [1, 41, 2]);
    }
}

#[test]
fn only_a_dj_starts_live_sound_and_only_within_the_limits() {
    let mut jam = party();
    assert_eq!(jam.change_live(CAT, Change::Start(start("pipe"))), Err(ErrorCode::NotAllowed));
    for bad in [
        start("tape"),
        log::StartLive { delay_ms: 999, ..start("pipe") },
        log::StartLive { name: "\u{1b}[2J".to_owned(), ..start("pipe") },
        log::StartLive { url: URL.to_owned(), ..start("pipe") },
        log::StartLive { url: "file:///etc/hosts".to_owned(), ..start("station") },
    ] {
        assert_eq!(jam.change_live(ANN, Change::Start(bad)), Err(ErrorCode::Invalid));
    }
    jam.go_live(ANN, "pipe");
    assert_eq!(jam.change_live(CAT, Change::End(true)), Err(ErrorCode::NotAllowed));
    assert!(jam.shard.live().is_live_sender(jam.shard.core(), &code(), None, ANN));
    assert!(!jam.shard.live().is_live_sender(jam.shard.core(), &code(), None, DJS[1]));

    let change = log::LibraryChange { caller: None, kind: Some(change(Change::End(true))) };
    assert_eq!(needed(&Op::Library(Box::new(change))), FeatureLevel(17));
}

#[test]
fn pause_holds_live_sound_and_play_returns_to_the_present() {
    let mut jam = party();
    let stream = jam.go_live(ANN, "station");
    let seek = Command::Seek { entry: stream, position: Flicks::ZERO };
    assert_eq!(jam.send(ANN, seek), Err(ErrorCode::Invalid));
    let back = Command::Back { entry: jam.entry() };
    assert_eq!(jam.send(ANN, back), Err(ErrorCode::Invalid));
    assert_eq!(jam.shard.live().stations_to_fetch(jam.shard.core())[0].address.url, URL);

    assert_eq!(jam.send(ANN, Command::Pause { entry: None }), Ok(()));
    jam.does(CAT, Control::Request(vec![42], false));
    assert_eq!(jam.live_hold(), Some(Hold::Paused));
    assert_eq!(jam.shard.live().stations_to_fetch(jam.shard.core()), []);

    jam.now = jam.now + MINUTE;
    assert_eq!(jam.send(ANN, Command::Play { entry: None }), Ok(()));
    assert_eq!(jam.room().live().map(|live| live.from), Some(jam.now));
    assert_eq!(jam.hear_request(), Some(42));

    assert_eq!(jam.send(ANN, Command::Pause { entry: None }), Ok(()));
    assert_eq!(jam.send(ANN, Command::Skip { entry: stream }), Ok(()));
    assert!(!jam.room().is_sounding(), "a paused room stays paused");
}

#[test]
fn new_requests_interrupt_a_station_which_resumes_at_their_last_frame() {
    for repeat in [Repeat::Off, Repeat::All] {
        let mut jam = party();
        assert_eq!(jam.send(ANN, Command::Repeat { repeat }), Ok(()));
        let stream = jam.go_live(ANN, "station");
        let before = jam.waiting_at();

        jam.does(DAN, Control::Request(vec![42], false));
        jam.does(CAT, Control::Request(vec![43, 44], false));
        assert_eq!(jam.live_hold(), Some(Hold::Interrupted));
        assert_eq!(jam.shard.live().stations_to_fetch(jam.shard.core()).len(), 1);
        assert_eq!([(); 3].map(|()| jam.hear_request()), [42, 43, 44].map(Some));

        let live = jam.room().live().expect("the station");
        assert_eq!((live.stream, live.hold, live.from), (stream, None, jam.now));
        assert_eq!(jam.waiting_at(), before);
        assert_eq!(jam.send(ANN, Command::Skip { entry: stream }), Ok(()));
        assert_eq!(jam.listen(3), [1, 41, 2]);
    }
}

#[test]
fn a_request_interrupts_a_station_in_an_empty_room_and_a_skip_returns_to_it() {
    let mut jam = Jam::at_level(FeatureLevel::LIVE, &[]);
    jam.go_live(ANN, "station");
    for song in [7, 8] {
        jam.upload(song);
        let enqueue = Command::Enqueue { track: track(song), next: false, title: String::new() };
        assert_eq!(jam.send(CAT, enqueue), Ok(()));
        assert_eq!(jam.waiting_at(), (Some(song), Flicks::ZERO));
        assert!(jam.room().is_playing());
        jam.does(ANN, Control::Skip);
        assert_eq!(jam.live_hold(), None);
    }
}

#[test]
fn a_song_keeps_its_position_if_the_station_ends_during_a_request() {
    let mut jam = party();
    jam.go_live(ANN, "station");
    let before = jam.waiting_at();
    jam.does(DAN, Control::Request(vec![42], false));
    assert_eq!(jam.change_live(ANN, Change::End(true)), Ok(()));

    assert_eq!(jam.hear_request(), Some(42));
    assert_eq!(jam.waiting_at(), before);
    assert!(jam.room().is_playing());
}

#[test]
fn a_late_leader_returns_to_the_station_and_to_the_position() {
    let mut jam = party();
    jam.go_live(ANN, "station");
    let before = jam.waiting_at();
    jam.does(DAN, Control::Request(vec![42], false));
    jam.waiting_at();
    jam.bump_epoch();
    assert_eq!(jam.waiting_at(), (Some(42), Flicks::ZERO));

    jam.now = jam.now + Flicks::from_secs(i64::from(length_secs(42)) + 5);
    jam.end_interruptions();
    assert_eq!(jam.live_hold(), None);
    assert_eq!(jam.waiting_at(), before);
}

#[test]
fn a_list_ends_a_station_and_waits_for_a_pipe_or_a_capture() {
    for kind in ["station", "pipe", "capture"] {
        let mut jam = party();
        assert_eq!(jam.send(ANN, Command::Pause { entry: None }), Ok(()));
        jam.go_live(ANN, kind);
        jam.albums.reverse();
        jam.play_album(0);
        if kind != "station" {
            jam.does(DAN, Control::Request(vec![9], false));
            jam.now = jam.now + MINUTE;
            assert_eq!(jam.live_hold(), None);
            assert!(!jam.room().is_playing());
            assert_eq!(jam.change_live(ANN, Change::End(true)), Ok(()));
        }
        assert!(jam.room().live().is_none() && jam.room().is_playing());
        assert_eq!(jam.waiting_at(), (Some(41), Flicks::ZERO));
    }
}

#[test]
fn the_last_song_ends_a_station_and_no_other_starts() {
    let mut jam = party();
    jam.go_live(ANN, "station");
    let last_song = Some(log::change_party::Kind::LastSong(true));
    let party = log::ChangeParty { room: code().to_string(), now_unix: 1, kind: last_song };
    assert_eq!(jam.ask(ANN, Kind::ChangeParty(party)), Ok(()));

    assert_eq!(jam.room().live(), None);
    assert_eq!(jam.change_live(ANN, Change::Start(start("station"))), Err(ErrorCode::NotAllowed));
    assert_eq!(jam.listen(3), [1]);
}

#[test]
fn live_sound_ends_with_its_starters_rights() {
    for change in [Some(MemberChange::Ban), Some(MemberChange::Role(Role::Guest)), None] {
        let mut jam = party();
        jam.go_live(DJS[1], "station");
        match change {
            Some(change) => {
                let member = Command::Member { person: DJS[1].into(), change };
                assert_eq!(jam.send(ANN, member), Ok(()));
            }
            None => {
                let forget = log::people_change::Kind::ForgetUnverified(DJS[1].to_owned());
                jam.change_people(Actor::Anonymous, forget);
            }
        }
        assert!(jam.room().live().is_none() && jam.room().is_playing());
        assert!(!jam.snapshot_has("secret"));
    }
}

#[test]
fn only_a_station_is_held_when_nobody_listens() {
    for (kind, hold) in [("station", Some(Hold::Idle)), ("pipe", None)] {
        let mut jam = party();
        jam.go_live(ANN, kind);
        let revision = jam.room().revision().0;
        jam.apply(Op::PauseUnheard(log::PauseUnheard { room: code().to_string(), revision }));
        assert_eq!(jam.live_hold(), hold);
        assert_eq!(jam.shard.live().stations_to_fetch(jam.shard.core()), []);
    }
}

#[test]
fn a_restored_cluster_has_the_queue_and_no_live_sound() {
    let mut jam = party();
    jam.go_live(ANN, "station");
    let (_, position) = jam.waiting_at();

    let backup = jam.shard.clone().without_live_sound();
    assert!(!backup.to_wire().encode_to_vec().windows(6).any(|part| part == b"secret"));
    let restored = backup.refounded().expect("a state");

    let room = restored.room(&code()).expect("the room");
    assert!(room.live().is_none() && room.is_playing());
    assert_eq!(room.at(room.last_effective()).position, position);
    assert_eq!(restored.to_wire().live, []);
}

#[test]
fn members_never_get_the_url_and_older_players_get_a_paused_room() {
    let mut jam = party();
    jam.go_live(ANN, "station");
    let mut snapshot = jam.room().to_wire();
    assert!(!snapshot.encode_to_vec().windows(6).any(|part| part == b"secret"));

    // An older player drops the field that it does not know.
    snapshot.live = None;
    let older = Room::from_wire(&snapshot).expect("a room");
    assert!(!older.is_playing());
    assert_eq!(older.queue_at(jam.now), jam.room().queue_at(jam.now));
}

#[test]
fn under_random_controls_the_queue_never_plays_beside_live_sound() {
    for seed in 0..100 {
        let mut random = Random::new(seed);
        let mut jam = party();
        for _ in 0..40 {
            let stream = jam.room().live().map(|live| live.stream);
            let song = 1 + random.below(45) as Song;
            // A refusal changes nothing, which `Jam` checks.
            let _ = match (random.below(11), stream, jam.entry()) {
                (0, ..) => jam.change_live(ANN, Change::Start(start("station"))),
                (1, ..) if random.one_in(3) => jam.change_live(ANN, Change::Start(start("pipe"))),
                (2, Some(entry), _) | (3, _, Some(entry)) => jam.send(ANN, Command::Skip { entry }),
                (4, ..) => jam.send(ANN, Command::Pause { entry: None }),
                (5, _, entry) => jam.send(ANN, Command::Play { entry }),
                (6, _, entry) => jam.send(ANN, Command::Back { entry }),
                (7, ..) => jam.control(ANN, &Control::Radio(song, random.one_in(2)), false),
                (8, ..) => jam.send(ANN, Command::Clear),
                _ => jam.control(CAT, &Control::Request(vec![song], false), false),
            };
            jam.catch_up();
            jam.waiting_at();
            jam.now = jam.now + Flicks::from_secs(random.below(200) as i64);
            jam.end_interruptions();
            jam.waiting_at();
            jam.restart();
            let live = jam.room().current_live();
            assert!(live.is_none() || !jam.room().is_playing(), "seed {seed}");
        }
    }
}
