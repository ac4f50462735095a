//! The library's entries that earlier releases have stored are repaired. No node writes such
//! entries, so the tests commit them directly.

use std::collections::BTreeSet;

use jam_backup::StateReader;
use jam_features::changes::operation;
use jam_proto::library::{Group, GroupKind, ItemId, Library, SourceId};
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::{
    Caller, IndexFiles, IndexedFile, ItemDetails, KeepUpload, LogEntry, SetSource,
};
use jam_proto::wire::peer::v1::answer::Answer;
use jam_proto::wire::peer::v1::forward_client::ForwardClient;
use jam_proto::wire::peer::v1::{Proposal, ProposeRequest};
use jam_proto::wire::v1::BackupStateRequest;
use jam_proto::wire::v1::cluster_client::ClusterClient;

use crate::calls::upload;
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::music::{Music, edited, song};

const ORIGINALS: &str = "--renditions=none";
const FIRST_SOURCE: SourceId = SourceId(1);
/// The item of a file that has none yet.
const NEW_ITEM: u32 = 0;

/// One node, after its first scan of `music`.
async fn scanned(music: &Music) -> Cluster {
    let cluster = Cluster::start_with_first(1, &[ORIGINALS], &[&music.flag()]).await;
    let jam = Jam::at(&cluster, &[1]);
    wait("the first scan", async || {
        let status = jam.lines("library status").await.pop()?;
        (status["items"].as_u64()? > 0 && status["scanning"] == false).then_some(())
    })
    .await;
    cluster
}

async fn library(cluster: &Cluster) -> Library {
    let mut client = ClusterClient::new(cluster.channel(1));
    let backup = client.backup_state(BackupStateRequest::default()).await;
    let mut pieces = backup.expect("a backup").into_inner();

    let mut reader = StateReader::default();
    loop {
        let piece = pieces.message().await.expect("a piece").expect("more of the state");
        if let Some(state) = reader.add(piece).expect("a valid state") {
            return state.shard.library().clone();
        }
    }
}

async fn commit(cluster: &Cluster, caller: Option<Caller>, change: Kind) {
    let entry = LogEntry { op: Some(operation(caller, change)), ..LogEntry::default() };
    let proposal = Proposal { timeout_ms: 1000, entry: Some(entry), request: String::new() };
    let cluster_id = cluster.status(1).await.expect("a status").cluster_id.into();

    let request = ProposeRequest { cluster_id, proposals: vec![proposal] };
    let reply = ForwardClient::new(cluster.channel(1)).propose(request).await.expect("a reply");
    match reply.into_inner().answers.remove(0).answer {
        Some(Answer::Command(reply)) => assert_eq!(reply.rejection, None),
        other => panic!("the change got {other:?}"),
    }
}

async fn index(cluster: &Cluster, source: SourceId, files: Vec<IndexedFile>) {
    let batches = library(cluster).await.source(source).expect("the source").batches;
    let batch = IndexFiles { source: source.0, batches, files, ..IndexFiles::default() };
    commit(cluster, None, Kind::IndexFiles(batch)).await;
}

/// An entry as level 11 has stored it: without the later fields, and with another salt.
fn at_level_11(mut entry: ItemDetails) -> ItemDetails {
    if let Some(file) = &mut entry.file {
        file.stamp ^= 1 << 32;
    }
    ItemDetails { grouping: None, bpm: 0, ..entry }
}

/// The old entry of a file. The file is scanned alone, so that nothing regroups it.
async fn old_entry(path: &str, file: &[u8]) -> ItemDetails {
    let music = Music::new();
    music.write(path, file);
    let library = library(&scanned(&music).await).await;
    at_level_11(library.item(ItemId(1)).expect("its item").details())
}

fn new_item(entry: &ItemDetails) -> IndexedFile {
    IndexedFile { item: NEW_ITEM, details: Some(entry.clone()) }
}

fn one_other_song() -> Music {
    let music = Music::new();
    music.put("other.wav", 99, "TIT2=Other|TPE1=Zed");
    music
}

#[tokio::test(start_paused = true)]
async fn the_sides_of_scanned_and_uploaded_records_are_joined_and_keep_their_ids() {
    let side = |artist: &str, sound: u32, side: &str| {
        let title = side.to_lowercase();
        song(sound, 1, &format!("TIT2={title}|TPE1={artist}|TALB=Record|TRCK={side}1"))
    };
    let indexed = [
        old_entry("Side A/1.wav", &side("Ann", 1, "A")).await,
        old_entry("Side B/1.wav", &side("Ann", 2, "B")).await,
    ];
    let files = [side("Bob", 3, "A"), side("Bob", 4, "B")];
    let uploaded = [
        old_entry("Own/Side A/1.wav", &files[0]).await,
        old_entry("Own/Side B/1.wav", &files[1]).await,
    ];
    let keys = BTreeSet::from_iter(indexed.iter().chain(&uploaded).map(|entry| entry.album_key));
    assert_eq!(keys.len(), 4);

    let music = one_other_song();
    let cluster = scanned(&music).await;
    index(&cluster, FIRST_SOURCE, indexed.iter().map(new_item).collect()).await;
    for (file, entry) in files.into_iter().zip(uploaded) {
        let track = upload(&cluster, 1, file).await.to_wire();
        let details = Some(ItemDetails { file: None, ..entry });
        let bob = Caller { user: "bob".to_owned(), ..Caller::default() };
        let keep = KeepUpload { track, details, now_unix: cluster.date() };
        commit(&cluster, Some(bob), Kind::KeepUpload(keep)).await;
    }

    let jam = Jam::at(&cluster, &[1]);
    for key in keys {
        let songs = format!("songs --album {}", Group { kind: GroupKind::Album, key });
        wait(&songs, async || (jam.column("title", &songs).await == ["a", "b"]).then_some(()))
            .await;
    }
    let search = "search record --type album";
    wait("two albums", async || (jam.lines(search).await.len() == 2).then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn spellings_of_an_artist_merge_and_keep_their_ids_and_followers() {
    let spellings = [("a", "Owls & Bo, The"), ("b", "The Owls and Bo"), ("c", "Owls & Bo")];
    let mut files = Vec::new();
    let mut entries = Vec::new();
    for (sound, (title, artist)) in (1..).zip(spellings) {
        let path = format!("{title}.wav");
        let file = song(sound, 1, &format!("TIT2={title}|TPE1={artist}"));
        entries.push(old_entry(&path, &file).await);
        files.push((path, file));
    }
    let artist = |entry: &ItemDetails| Group { kind: GroupKind::Artist, key: entry.artists[0].key };
    let ids = BTreeSet::from_iter(entries.iter().map(artist));
    assert_eq!(ids.len(), 3);

    let music = one_other_song();
    let cluster = scanned(&music).await;
    index(&cluster, FIRST_SOURCE, entries.iter().map(new_item).collect()).await;
    let jam = Jam::at(&cluster, &[1]).named("ann");
    for id in &ids {
        jam.done(&format!("follow {id}")).await;
    }

    for (path, file) in files {
        music.write(path, &file);
    }
    music.put("d.wav", 4, "TIT2=d|TPE1=Owls and Bo");
    jam.done("library scan --wait").await;
    for id in ids {
        let songs = format!("songs --artist {id}");
        let has_all = async || jam.column("title", &songs).await == ["a", "b", "c", "d"];
        wait(&songs, async || has_all().await.then_some(())).await;
    }
    assert_eq!(jam.column("title", "follow --type artist").await, ["The Owls and Bo"]);
}

/// Has the songs copied, by liking them. Returns the copy of the first.
async fn copy_songs(jam: &Jam, count: u32) -> String {
    for number in 1..=count {
        jam.done(&format!("like song-{number} --user=ann")).await;
    }
    let are_copied = async || jam.done("library status").await["copied"] == count;
    wait("the copies", async || are_copied().await.then_some(())).await;

    let songs = jam.rows("songs").await;
    let first = songs.iter().find(|song| song["id"] == "song-1").expect("the first song");
    text(first, "track").to_owned()
}

#[tokio::test(start_paused = true)]
async fn a_file_is_read_again_for_its_bpm_tag_and_keeps_its_id_and_its_copy() {
    let music = Music::new();
    // Jam measures no tempo that is this fast.
    music.write("1.wav", &song(1, 6, "TBPM=300"));
    let mut cluster = scanned(&music).await;
    let jam = Jam::at(&cluster, &[1]);
    let copy = copy_songs(&jam, 1).await;

    let entry = async |cluster: &Cluster| {
        library(cluster).await.item(ItemId(1)).expect("the item").details()
    };
    let old = at_level_11(entry(&cluster).await);
    index(&cluster, FIRST_SOURCE, vec![IndexedFile { item: 1, details: Some(old) }]).await;
    assert_eq!(entry(&cluster).await.bpm, 0);

    cluster.kill(1);
    cluster.run(1);
    cluster.wait_for_level().await;
    wait("the tag", async || {
        let fast = jam.done("playlist smart Fast 'tempo is 300' --user=ann").await;
        (fast["songs"] == 1).then_some(())
    })
    .await;
    let song = jam.row("songs").await;
    assert_eq!([text(&song, "id"), text(&song, "track")], ["song-1", &copy]);
}

#[tokio::test(start_paused = true)]
async fn a_doubled_library_lists_each_song_once_and_merges_none() {
    let music = Music::new();
    (1..=4).for_each(|number| music.write(format!("{number}.wav"), &song(number, 6, "")));
    let mut cluster = scanned(&music).await;
    let jam = Jam::at(&cluster, &[1]);
    let first_copy = copy_songs(&jam, 4).await;

    // Level 11 took a renamed source for a new one.
    let entries = Vec::from_iter(library(&cluster).await.items().map(|it| it.details()));
    let doubles = entries.into_iter().map(at_level_11).map(|entry| new_item(&entry)).collect();
    let source = SetSource { name: "Musik".to_owned(), node: 1, online: true, if_node: None };
    commit(&cluster, None, Kind::SetSource(source)).await;
    index(&cluster, SourceId(2), doubles).await;
    jam.done("like song-5 --user=bob").await;

    cluster.kill(1);
    music.write("3.wav", &song(3, 6, "TIT2=Retagged"));
    music.write("4.wav", &edited(song(4, 6, "")));
    cluster.set_flags(1, &[&format!("--music=Musik={}", music.root().display())]);
    cluster.run(1);
    let new_ids = ["song-5", "song-6", "song-7", "song-8"];
    wait("each song once", async || {
        let songs = jam.lines("songs").await;
        let ids: BTreeSet<_> = songs.iter().filter_map(|song| song["id"].as_str()).collect();
        ids.into_iter().eq(new_ids).then_some(())
    })
    .await;
    assert_eq!(jam.done("likes --user=bob").await["id"], "song-5");
    assert!(jam.column("id", "likes --user=ann").await.into_iter().rev().eq(new_ids));

    // Nothing was merged, so the old name brings back the old songs with their copies.
    cluster.kill(1);
    cluster.set_flags(1, &[&music.flag()]);
    cluster.run(1);
    wait("the old songs", async || {
        let like = jam.lines("likes --user=ann").await.pop()?;
        (like["id"] == "song-1" && like["track"] == first_copy.as_str()).then_some(())
    })
    .await;
}
