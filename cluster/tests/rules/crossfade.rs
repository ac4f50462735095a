//! The leader measures queued songs and plans their fades, unless an old player listens.

use std::fs;
use std::time::Duration;

use jam_proto::command::Command;
use jam_proto::crossfade::Fade;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::level::FeatureLevel;
use jam_proto::room::Room;
use jam_proto::rules::Setting;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1::StatusRequest;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::calls::{Session, create, upload, wait};
use crate::cluster::Cluster;
use crate::jam::{Jam, text};
use crate::listeners::{at, listen_at_level};
use crate::music::song;

const SONG_SECS: u32 = 100;
const SILENT_START_SECS: usize = 3;
const SILENT_END_SECS: usize = 40;
const BYTES_PER_SECOND: usize = 16_000;

/// A WAV file that is audible from second 3 to second 60.
fn song_with_silence(sound: u32) -> Vec<u8> {
    tagged_song_with_silence(sound, "")
}

fn tagged_song_with_silence(sound: u32, tags: &str) -> Vec<u8> {
    let mut file = song(sound, SONG_SECS, tags);
    let samples_from = file.len() - SONG_SECS as usize * BYTES_PER_SECOND;
    let samples = &mut file[samples_from..];
    samples.fill(0);

    // A square wave at a quarter of full scale.
    let end = samples.len() - SILENT_END_SECS * BYTES_PER_SECOND;
    let audible =
        samples[SILENT_START_SECS * BYTES_PER_SECOND..end].as_chunks_mut::<2>().0.iter_mut();
    for (index, sample) in (0..).zip(audible) {
        let value: i16 = if (index / (4 + sound)).is_multiple_of(2) { 8000 } else { -8000 };
        sample.copy_from_slice(&value.to_le_bytes());
    }
    file
}

/// A room that plays three songs, with a crossfade of 12 s.
async fn fading_room(cluster: &Cluster) -> RoomCode {
    fading_room_with_tags(cluster, [""; 3]).await
}

async fn fading_room_with_tags(cluster: &Cluster, tags: [&str; 3]) -> RoomCode {
    let mut session = Session::open(cluster, 1, 1).await;
    let room = create(cluster, &mut session, 1).await;

    let mut commands = vec![Command::Configure(Setting::Crossfade(Some(12)))];
    for (sound, tags) in (1..).zip(tags) {
        let track = upload(cluster, 1, tagged_song_with_silence(sound, tags)).await;
        commands.push(Command::Enqueue { track, next: false, title: String::new() });
    }
    commands.push(Command::Play { entry: Some(EntryId(1)) });

    for command in commands {
        assert_eq!(session.send_until_known(cluster, &room, command).await.rejection, None);
    }
    room
}

fn player(cluster: &Cluster, node: usize, room: &RoomCode, level: FeatureLevel) -> JoinSet<()> {
    listen_at_level(&at(cluster, node), room, 1, level.0)
}

/// Waits until `look` finds something in the room at the leader's time.
async fn wait_for<T>(
    cluster: &Cluster,
    room: &RoomCode,
    what: &str,
    look: impl Fn(&Room, SharedTime) -> Option<T>,
) -> T {
    wait(what, async || {
        let request = StatusRequest { room: room.to_string() };
        let status = cluster.rooms(cluster.up()[0]).status(request).await.ok()?.into_inner();
        let room = Room::from_wire(status.room.as_ref()?).expect("a valid room");
        look(&room, SharedTime(status.shared_time))
    })
    .await
}

async fn plan_after(cluster: &Cluster, room: &RoomCode, entry: u64) -> Fade {
    let planned = |room: &Room, _| room.planned_fade().filter(|fade| fade.outgoing.0 == entry);
    wait_for(cluster, room, "a plan", planned).await
}

fn assert_is_between_the_audible_ends(fade: Fade) {
    assert_eq!([fade.handover, fade.start, fade.length], [48, 3, 12].map(Flicks::from_secs));
}

#[tokio::test(start_paused = true)]
async fn each_song_fades_into_the_next_at_their_audible_ends() {
    let cluster = Cluster::start(1, &[]).await;
    let room = fading_room(&cluster).await;
    let _player = player(&cluster, 1, &room, FeatureLevel::CURRENT);

    assert_is_between_the_audible_ends(plan_after(&cluster, &room, 1).await);
    sleep(Duration::from_secs(30)).await;
    assert_is_between_the_audible_ends(plan_after(&cluster, &room, 2).await);

    sleep(Duration::from_secs(30)).await;
    let unplanned = |room: &Room, now| room.planned_fade().is_none().then(|| room.at(now).entry);
    let last = wait_for(&cluster, &room, "the last song", unplanned).await;
    assert_eq!(last.map(|entry| entry.id), Some(EntryId(3)));
}

#[tokio::test(start_paused = true)]
async fn added_files_of_one_album_fade_unless_their_numbers_follow_each_other() {
    let cluster = Cluster::start(1, &[]).await;
    let tags = ["TALB=Café|TRCK=9", "TALB=Café|TRCK=2", "TALB=CAFE|TRCK=3"];
    let room = fading_room_with_tags(&cluster, tags).await;
    let _player = player(&cluster, 1, &room, FeatureLevel::CURRENT);

    assert_is_between_the_audible_ends(plan_after(&cluster, &room, 1).await);
    sleep(Duration::from_secs(30)).await;
    assert_eq!(plan_after(&cluster, &room, 2).await.length, Flicks::ZERO);
}

#[tokio::test(start_paused = true)]
async fn a_room_does_not_fade_while_an_old_player_listens() {
    let cluster = Cluster::start(1, &[]).await;
    let room = fading_room(&cluster).await;
    let _player = player(&cluster, 1, &room, FeatureLevel::CURRENT);
    plan_after(&cluster, &room, 1).await;

    let old_player = player(&cluster, 1, &room, FeatureLevel::OPERATORS);
    sleep(Duration::from_secs(60)).await;
    let state = |room: &Room, now| Some((room.planned_fade(), room.at(now).entry?.id));
    assert_eq!(wait_for(&cluster, &room, "a song", state).await, (None, EntryId(1)));

    // The first song is in its silent end by now, so the next one follows soon.
    drop(old_player);
    assert_is_between_the_audible_ends(plan_after(&cluster, &room, 2).await);
}

#[tokio::test(start_paused = true)]
async fn a_fade_goes_on_through_a_failover_and_the_new_leader_plans_the_next() {
    let mut cluster = Cluster::start(3, &[]).await;
    let room = fading_room(&cluster).await;
    let _players = [1, 2, 3].map(|node| player(&cluster, node, &room, FeatureLevel::CURRENT));
    plan_after(&cluster, &room, 1).await;

    let (leader, _) = cluster.leader().await;
    let tail = wait_for(&cluster, &room, "a fade", Room::tail_at).await;
    cluster.kill(leader);

    let middle = tail.from + Flicks::from_secs(11);
    let later = |room: &Room, _| Some(room.tail_at(middle));
    assert_eq!(wait_for(&cluster, &room, "a new leader", later).await, Some(tail));
    assert_is_between_the_audible_ends(plan_after(&cluster, &room, 2).await);
}

#[tokio::test(start_paused = true, flavor = "local")]
async fn a_song_after_which_the_sleep_timer_pauses_plays_to_its_end() {
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let ann = Jam::at(&cluster, &[1]).named("ann");
    ann.claim(&cluster).await;
    let room = text(&ann.done("create Bedroom").await, "room").to_owned();

    for sound in 1..=3 {
        fs::write(ann.path(&format!("{sound}.wav")), song_with_silence(sound)).expect("a song");
        ann.done(&format!("add ~/{sound}.wav")).await;
    }
    ann.all(&["room crossfade 12", "play"]).await;
    let _listener = ann.listen(&room);

    // The second song has faded in at second 48, and its own fade is planned for second 93.
    sleep(Duration::from_secs(55)).await;
    assert_eq!(ann.done("status").await["entry"], 2);
    ann.done("sleep song").await;

    sleep(Duration::from_secs(75)).await;
    let in_silent_end = ann.done("status").await;
    assert_eq!(in_silent_end["entry"], 2);
    assert_eq!(in_silent_end["playing"], true);

    sleep(Duration::from_secs(25)).await;
    let asleep = ann.done("status").await;
    assert_eq!(asleep["entry"], 3);
    assert_eq!(asleep["playing"], false);
    assert_eq!(asleep["frame"], 0);
}

#[tokio::test(start_paused = true, flavor = "local")]
async fn a_muting_sleep_timer_lets_the_song_fade_out() {
    // The first song fades out from second 48 to second 60.
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let ann = Jam::at(&cluster, &[1]).named("ann");
    ann.claim(&cluster).await;
    let room = text(&ann.done("create Bedroom").await, "room").to_owned();

    for sound in 1..=2 {
        fs::write(ann.path(&format!("{sound}.wav")), song_with_silence(sound)).expect("a song");
        ann.done(&format!("add ~/{sound}.wav")).await;
    }
    ann.all(&["room crossfade 12", "play", "sleep song --mute"]).await;
    let _listener = ann.listen(&room);

    sleep(Duration::from_secs(55)).await;
    assert_eq!(ann.done("status").await["entry"], 2);
    assert_eq!(ann.done("sleep").await["sleep"]["mutes"], true);

    sleep(Duration::from_secs(50)).await;
    assert!(ann.done("sleep").await["sleep"].is_null());
}
