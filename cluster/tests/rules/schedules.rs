//! Weekly times fire once, a start never late, and announcements repeat.

mod alarms;
mod renderers;
mod ringing;

use std::time::Duration;

use futures_util::stream;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Repeat;
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::people::Purpose;
use jam_proto::phrase::Phrase;
use jam_proto::rules::Role;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::catalog_client::CatalogClient;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::order_client::OrderClient;
use jam_proto::wire::v1::party_client::PartyClient;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::schedule_client::ScheduleClient;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_proto::wire::v1::speakers_client::SpeakersClient;
use tokio::time::sleep;

use crate::calls::{Session, create};
use crate::cluster::{Cluster, wait};
use crate::listeners::at;
use crate::site::{Signed, Site, settled};
use crate::songs::square_wave;

/// 2027-03-28 03:30 in Berlin, where that night has no 02:30.
const AFTER_GAP: u64 = 1_806_197_400;
/// 2027-10-31 02:30 in Berlin, the first of two.
const BEFORE_FOLD: u64 = 1_824_942_600;
const NO_IDLE_PAUSE: &[&str] = &["--pause-idle-ms=3600000"];
/// The creator of the room in a cluster without logins.
const OWNER: &str = "user 1";
const PLAY: Command = Command::Play { entry: None };

fn secs(count: u64) -> Duration {
    Duration::from_secs(count)
}

async fn save(node: &Signed, room: &RoomCode, time: wire::WeeklyTime) -> Result<u64, ErrorCode> {
    let asked = wire::SaveTimeRequest {
        room: room.to_string(),
        time: Some(time),
        request: rand::random::<u64>().to_string(),
        user: OWNER.into(),
    };
    let saving = settled(async || ScheduleClient::new(node.clone()).save_time(asked.clone()).await);
    saving.await.map(|reply| reply.id)
}

async fn show(node: &Signed, room: &RoomCode) -> Result<wire::RoomSchedule, ErrorCode> {
    let asked = wire::ShowScheduleRequest { room: room.to_string(), user: OWNER.into() };
    settled(async || ScheduleClient::new(node.clone()).show(asked.clone()).await).await
}

async fn order(node: &Signed, room: &RoomCode) -> wire::OrderPage {
    let asked = wire::ShowOrderRequest { room: room.to_string(), ..Default::default() };
    let showing = settled(async || OrderClient::new(node.clone()).show(asked.clone()).await);
    showing.await.expect("the order")
}

/// A room that plays, and pauses on Sundays at 02:30 in Berlin. That is 30 s away.
async fn closing_soon(cluster: &Cluster, due: u64) -> (Session, RoomCode) {
    let mut session = Session::open(cluster, 1, 1).await;
    let room = create(cluster, &mut session, 1).await;
    session.send_until_known(cluster, &room, PLAY).await;
    cluster.set_date(due - 30);
    let mut time = wire::WeeklyTime {
        days: vec![7],
        minute: 150,
        zone: "Berlin".into(),
        action: "pause".into(),
        ..Default::default()
    };
    assert_eq!(save(&at(cluster, 1), &room, time.clone()).await, Err(ErrorCode::Invalid));
    time.zone = "Europe/Berlin".into();
    assert_eq!(save(&at(cluster, 1), &room, time).await, Ok(1));
    (session, room)
}

/// Ten seconds of a square wave.
async fn upload(node: &Signed, name: &str, period: usize) -> TrackId {
    let bytes = square_wave(period);
    let id = TrackId(*blake3::hash(&bytes).as_bytes());
    let start = wire::UploadStart {
        id: id.to_wire(),
        bytes: bytes.len() as u64,
        offset: 0,
        file_name: format!("{name}.wav"),
    };
    let chunk = wire::UploadChunk { start: Some(start), data: bytes.into() };
    let sending = settled(async || {
        SongsClient::new(node.clone()).upload(stream::iter([chunk.clone()])).await
    });
    sending.await.expect("an upload");
    id
}

async fn keep_song(node: &Signed) -> wire::Row {
    let track = upload(node, "Sunrise", 20).await.to_string();
    let keep = wire::KeepRequest { track, ..Default::default() };
    let keeping = settled(async || LibraryClient::new(node.clone()).keep(keep.clone()).await);
    keeping.await.expect("a song of the library")
}

/// A whole minute that comes before the access tokens expire, in Unix seconds.
fn soon(site: &Site) -> i64 {
    (site.cluster.date() / 60 + 2) * 60
}

fn daily_alarm(due: i64) -> wire::WeeklyTime {
    wire::WeeklyTime {
        days: (1..=7).collect(),
        minute: (due / 60 % 1440) as u32,
        zone: "UTC".into(),
        action: "start".into(),
        ..Default::default()
    }
}

/// Lists a house speaker. It is dropped after some seconds unless it watches.
async fn attach(node: &Signed, run: &str, name: &str) {
    let asked = wire::AttachSpeakerRequest {
        speaker: run.into(),
        name: name.into(),
        volume: 100,
        is_house: true,
        ..Default::default()
    };
    let attaching = settled(async || SpeakersClient::new(node.clone()).attach(asked.clone()).await);
    attaching.await.expect("a speaker");
}

#[tokio::test(start_paused = true)]
async fn a_time_that_the_clocks_skip_fires_once_through_failovers() {
    let mut cluster = Cluster::start(5, NO_IDLE_PAUSE).await;
    let (mut session, room) = closing_soon(&cluster, AFTER_GAP).await;
    let (leader, _) = cluster.leader().await;
    cluster.set_date(AFTER_GAP - 3);
    sleep(secs(2)).await;
    assert!(cluster.is_playing(&room).await);
    cluster.kill(leader);
    sleep(secs(10)).await;
    assert!(!cluster.is_playing(&room).await);

    session.send_until_known(&cluster, &room, PLAY).await;
    let (leader, _) = cluster.leader().await;
    cluster.kill(leader);
    sleep(secs(10)).await;
    assert!(cluster.is_playing(&room).await);
    let schedule = show(&at(&cluster, cluster.up()[0]), &room).await.expect("the schedule");
    assert_eq!(schedule.misses, []);
    assert_eq!(schedule.times[0].next_unix as u64, AFTER_GAP + 7 * 86_400 - 3600);
}

#[tokio::test(start_paused = true)]
async fn a_time_that_comes_twice_fires_the_first_time() {
    let cluster = Cluster::start(1, NO_IDLE_PAUSE).await;
    let (mut session, room) = closing_soon(&cluster, BEFORE_FOLD).await;
    sleep(secs(35)).await;
    assert!(!cluster.is_playing(&room).await);

    session.send_until_known(&cluster, &room, PLAY).await;
    for due in [BEFORE_FOLD + 3600, BEFORE_FOLD] {
        cluster.set_date(due - 5);
        sleep(secs(10)).await;
        assert!(cluster.is_playing(&room).await);
    }
}

#[tokio::test(start_paused = true)]
async fn a_pause_fires_however_late_and_a_start_is_reported_after_eleven_minutes() {
    let cluster = Cluster::start(1, NO_IDLE_PAUSE).await;
    let (mut session, room) = closing_soon(&cluster, BEFORE_FOLD).await;
    cluster.set_date(BEFORE_FOLD + 9 * 60);
    sleep(secs(5)).await;
    assert!(!cluster.is_playing(&room).await);

    session.send_until_known(&cluster, &room, PLAY).await;
    let next_week = BEFORE_FOLD + 7 * 86_400 + 3600;
    cluster.set_date(next_week + 11 * 60);
    sleep(secs(5)).await;
    assert!(!cluster.is_playing(&room).await);

    let mut time = show(&at(&cluster, 1), &room).await.expect("the schedule").times.remove(0);
    time.action = "start".into();
    time.minute += 30;
    assert_eq!(save(&at(&cluster, 1), &room, time).await, Ok(1));
    let due = next_week + 30 * 60;
    cluster.set_date(due + 11 * 60);
    let missed = wait("the miss", async || {
        show(&at(&cluster, 1), &room).await.ok().filter(|it| !it.misses.is_empty())
    });
    let misses = missed.await.misses;
    assert!(!cluster.is_playing(&room).await);
    let reported = Vec::from_iter(misses.iter().map(|miss| (miss.due_unix as u64, miss.partly)));
    assert_eq!(reported, [(due, false)]);
}

#[tokio::test(start_paused = true)]
async fn an_alarm_starts_a_daily_mix_that_nobody_has_asked_for() {
    let site = Site::start(1, &[]).await;
    let owner = site.at(1, &site.operator);
    keep_song(&owner).await;
    let due = soon(&site);
    let alarm = wire::WeeklyTime { list: wire::WeeklyTime::DAILY_MIX.into(), ..daily_alarm(due) };
    assert_eq!(save(&owner, &site.room, alarm).await, Ok(1));
    site.cluster.set_date(due as u64);

    let list = wait("the mix", async || order(&owner, &site.room).await.list).await;
    assert!(list.title.starts_with("Daily mix 1"), "{list:?}");
    let phrase = Phrase::from_wire(&list.title_phrase).expect("a phrase");
    assert_eq!(phrase.values["count"], "1");

    let time = show(&owner, &site.room).await.expect("the schedule").times.remove(0);
    assert_eq!(Phrase::from_wire(&time.list_title_phrase), Some(Phrase::new("daily_mix")));
}

#[tokio::test(start_paused = true)]
async fn the_schedule_names_an_alarm_whose_playlist_was_deleted() {
    let site = Site::start(1, &[]).await;
    let owner = site.at(1, &site.operator);
    let song = keep_song(&owner).await;
    let create = wire::CreatePlaylistRequest {
        name: "Calm".into(),
        ids: vec![song.id.clone()],
        request: "create".into(),
        ..Default::default()
    };
    let playlists = PlaylistsClient::new(owner.clone());
    let created = settled(async || playlists.clone().create(create.clone()).await).await;
    let playlist = created.expect("an edit").playlist.and_then(|it| it.row).expect("a playlist").id;
    let due = soon(&site);
    let later = due + 3600;
    for (list, at, off) in
        [(&song.id, later, false), (&playlist, due, false), (&playlist, later, true)]
    {
        let alarm = wire::WeeklyTime { list: list.clone(), off, ..daily_alarm(at) };
        save(&owner, &site.room, alarm).await.expect("an alarm");
    }
    let without_music =
        async || show(&owner, &site.room).await.expect("the schedule").without_music;
    assert!(without_music().await.is_empty());

    let delete =
        wire::DeletePlaylistRequest { playlist, request: "delete".into(), ..Default::default() };
    settled(async || playlists.clone().delete(delete.clone()).await).await.expect("it is deleted");
    assert_eq!(without_music().await, [2]);

    site.cluster.set_date(due as u64);
    let miss = wait("the miss", async || show(&owner, &site.room).await.ok()?.misses.pop()).await;
    assert!(miss.time == 2 && miss.reason.starts_with("its music was deleted"), "{miss:?}");
}

#[tokio::test(start_paused = true)]
async fn an_alarm_sounds_after_the_last_song_and_names_the_speaker_that_was_off() {
    const BEDROOM: &str = "00000000000000b1";
    let site = Site::start(1, &[]).await;
    let room = &site.room;
    let owner = site.at(1, &site.operator);
    let guest = site.at(1, &site.invite("Sam", Purpose::Room(room.clone(), Role::Guest)).await);
    let song = keep_song(&owner).await;
    let last = wire::LastSongRequest { room: room.to_string(), ..Default::default() };
    let closing = settled(async || PartyClient::new(owner.clone()).last_song(last.clone()).await);
    closing.await.expect("the last song");
    attach(&owner, "00000000000000c1", "Kitchen").await;
    attach(&owner, BEDROOM, "Bedroom").await;
    let mut speaker = SpeakersClient::new(owner.clone());
    tokio::spawn(async move {
        let mut revision = 0;
        while let Ok(list) =
            speaker.watch(wire::WatchSpeakersRequest { speaker: BEDROOM.into(), revision }).await
        {
            revision = list.into_inner().revision;
        }
    });

    let due = soon(&site);
    let named = |name: &str| wire::ScheduledSpeaker { id: String::new(), name: name.into() };
    let alarm = wire::WeeklyTime {
        list: song.id,
        speakers: vec![named("bedroom"), named("Kitchen")],
        volume: Some(30),
        ..daily_alarm(due)
    };
    assert_eq!(save(&guest, room, alarm.clone()).await, Err(ErrorCode::NotAllowed));
    assert_eq!(save(&owner, room, alarm).await, Ok(1));
    sleep(secs((due - site.cluster.date()) as u64 + 4)).await;

    let asked = wire::StatusRequest { room: room.to_string() };
    let status = RoomsClient::new(owner.clone()).status(asked).await.expect("a status");
    assert!(status.into_inner().room.expect("the room").playing);
    let page = order(&owner, room).await;
    assert_eq!(page.list.expect("a list").title, song.title);
    assert_eq!((page.requests_closed, page.missed_times), (false, 1));
    let listed = SpeakersClient::new(owner.clone()).list(wire::ListSpeakersRequest {}).await;
    let bedroom = listed.expect("the speakers").into_inner().speakers.remove(0);
    assert_eq!((bedroom.asked_room, bedroom.volume), (room.to_string(), 30));
    let miss = show(&owner, room).await.expect("the schedule").misses.remove(0);
    assert!(miss.partly && miss.reason.contains("Kitchen is not running"), "{miss:?}");
    assert_eq!(order(&guest, room).await.missed_times, 0);
    assert_eq!(show(&guest, room).await, Err(ErrorCode::NotAllowed));
}

#[tokio::test(start_paused = true)]
async fn an_alarm_after_an_outage_names_a_borrowed_speaker_that_did_not_return() {
    for late_secs in [0, 10] {
        let site = Site::start(1, &[]).await;
        let room = &site.room;
        let owner = site.at(1, &site.operator);
        let bob = site.at(1, &site.invite("Bob", Purpose::Account).await);
        attach(&bob, "00000000000000c1", "Kitchen").await;
        let listed = SpeakersClient::new(bob.clone()).list(wire::ListSpeakersRequest {}).await;
        let id = listed.expect("the speakers").into_inner().house.remove(0).id;
        let share = wire::ShareSpeakerRequest {
            speaker: id.clone(),
            account: "OLGA".into(),
            ..Default::default()
        };
        let sharing = settled(async || SpeakersClient::new(bob.clone()).share(share.clone()).await);
        sharing.await.expect("it is shared");
        let send = wire::SendSoundRequest {
            speaker: id.clone(),
            room: room.to_string(),
            ..Default::default()
        };
        let sending = settled(async || SpeakersClient::new(owner.clone()).send(send.clone()).await);
        sending.await.expect("it is lent");

        let due = soon(&site);
        let alarm = wire::WeeklyTime {
            speakers: vec![wire::ScheduledSpeaker { id, name: "Kitchen".into() }],
            ..daily_alarm(due)
        };
        assert_eq!(save(&owner, room, alarm).await, Ok(1));
        // As after a night without power, the leader is new and has had no heartbeat.
        site.cluster.set_date((due + late_secs) as u64);
        sleep(secs(45)).await;
        let miss = show(&owner, room).await.expect("the schedule").misses.remove(0);
        assert!(!miss.partly && miss.reason.contains("Kitchen is not running"), "{miss:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_leader_queues_a_repeating_announcement() {
    let site = Site::start(1, NO_IDLE_PAUSE).await;
    let room = &site.room;
    let owner = site.at(1, &site.operator);
    let guest = site.at(1, &site.invite("Sam", Purpose::Room(room.clone(), Role::Guest)).await);

    let open = wire::ChangeRoomRequest {
        room: room.to_string(),
        guests_search: Some(true),
        ..Default::default()
    };
    let opening =
        settled(async || LibraryClient::new(owner.clone()).change_room(open.clone()).await);
    opening.await.expect("a search for guests");

    let track = upload(&owner, "Song", 20).await;
    let enqueue = Command::Enqueue { track, next: false, title: String::new() };
    for command in [PLAY, Command::Repeat { repeat: Repeat::All }, enqueue] {
        assert_eq!(site.send(&site.operator, room, command).await, Ok(()));
    }

    let asked = wire::AnnounceRequest {
        room: room.to_string(),
        track: upload(&owner, "Happy hour", 30).await.to_string(),
        every_minutes: Some(1),
        ..Default::default()
    };
    let saving = settled(async || ScheduleClient::new(owner.clone()).announce(asked.clone()).await);
    saving.await.expect("an announcement");

    let is_announcing =
        async || order(&owner, room).await.current.is_some_and(|it| it.announcement);

    for _ in 0..2 {
        sleep(secs(25)).await;
        assert!(!is_announcing().await);
        wait("the announcement", async || is_announcing().await.then_some(())).await;
    }

    for (words, count) in [("Song", 1), ("Happy hour", 0)] {
        let asked = wire::SearchRequest {
            words: words.into(),
            room: room.to_string(),
            ..Default::default()
        };
        let search =
            settled(async || CatalogClient::new(guest.clone()).search(asked.clone()).await);
        assert_eq!(search.await.expect("a listing").rows.len(), count, "{words}");
    }
}
