//! How a listener fetches songs in segments when nodes disconnect, stall or send wrong bytes, and
//! when its cache is corrupted.

mod node;

use std::sync::Arc;

use jam_audio::{SampleSource, SongSource};
use jam_link::{Address, Bearer};
use jam_listener::net::connection::Dialer;
use jam_listener::net::connection::nodes::NodeDirectory;
use jam_listener::net::news::{News, Reporter};
use jam_listener::songs::cache::SongCache;
use jam_listener::songs::disk::DiskCache;
use jam_listener::songs::plan::WantedTrack;
use jam_listener::songs::quality::QualityLimit;
use jam_proto::ids::TrackId;
use jam_world::World;
use node::{Behavior, FRAMES, Node, RECEIPT, Song, read_all};
use tokio::sync::{mpsc, watch};

/// A listener's cache in a folder, and the events that it reports.
struct Listening {
    cache: Arc<SongCache>,
    news: mpsc::Receiver<News>,
    wishes: watch::Sender<Vec<WantedTrack>>,
    running: tokio::task::JoinHandle<()>,
}

impl Listening {
    fn start(folder: &std::path::Path, nodes: Vec<Address>, wishes: Vec<WantedTrack>) -> Self {
        Self::start_within(1 << 30, folder, nodes, wishes)
    }

    fn start_within(
        bytes_max: u64,
        folder: &std::path::Path,
        nodes: Vec<Address>,
        wishes: Vec<WantedTrack>,
    ) -> Self {
        let nodes = NodeDirectory::new(Dialer::new(World::real(), Bearer::default()), nodes);
        let (reporter, news) = Reporter::new();
        let disk = DiskCache::open(&World::real(), folder.to_owned(), bytes_max).expect("opens");
        let cache = SongCache::new(disk, nodes, QualityLimit::Original, reporter);
        let (wishes, wanted) = watch::channel(wishes);
        let running = tokio::spawn(cache.clone().run(wanted));
        Self { cache, news, wishes, running }
    }

    async fn until_here(&self, track: &TrackId, from: u64, to: u64) {
        while !self.cache.has(track, from, to) {
            tokio::task::yield_now().await;
        }
    }
}

impl Drop for Listening {
    fn drop(&mut self) {
        self.running.abort();
    }
}

fn sound_of(cache: &SongCache, song: &Song) -> Box<dyn SampleSource> {
    cache.open(&song.entry()).expect("known").expect("playable")
}

#[tokio::test]
async fn a_song_is_played_from_its_segments_and_again_without_a_node() {
    let song = Song::new();
    let (node, address) = Node::start(&song, Behavior::Healthy).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let mut listening = Listening::start(folder.path(), vec![address], vec![song.wish(0)]);
    assert_eq!(listening.cache.receipt(), b"", "nothing was fetched yet");
    while !matches!(listening.news.recv().await, Some(News::SongReady(ready)) if ready == song.track())
    {
    }
    listening.until_here(&song.track(), 0, FRAMES).await;
    let mut sound = sound_of(&listening.cache, &song);
    assert_eq!(read_all(|out| sound.read(out)), song.samples(0));
    assert_eq!(sound.failure(), None);
    // Seeks into a later segment, and back into an earlier one.
    for from in [300_001, 7, FRAMES - 1, 220_500, 220_499] {
        sound.seek(from);
        assert!(read_all(|out| sound.read(out)) == song.samples(from), "from {from}");
    }
    assert_eq!(node.asked(), song.segments.len());
    assert_eq!(listening.cache.receipt(), RECEIPT, "for the reports");
    assert_eq!(listening.cache.here_until(&song.track(), 1000), FRAMES);
    // A song that is no longer wanted is not reported as available, since it may be evicted.
    listening.wishes.send_replace(Vec::new());
    while listening.cache.has(&song.track(), 0, 1) {
        tokio::task::yield_now().await;
    }
    drop(listening);

    let nobody = Address::parse("127.0.0.1:1").expect("an address");
    let again = Listening::start(folder.path(), vec![nobody], vec![song.wish(0)]);
    again.until_here(&song.track(), 0, FRAMES).await;
    let mut sound = sound_of(&again.cache, &song);
    assert_eq!(read_all(|out| sound.read(out)), song.samples(0));
}

#[tokio::test]
async fn an_open_song_that_was_dropped_plays_when_it_is_wanted_again() {
    let song = Song::new();
    let (_node, address) = Node::start(&song, Behavior::Healthy).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let from = FRAMES - 1000;
    let listening = Listening::start(folder.path(), vec![address], vec![song.wish(from)]);
    listening.until_here(&song.track(), from, FRAMES).await;
    let mut sound = sound_of(&listening.cache, &song);
    // The song is dropped from the wishes, as after a skip, and wanted again, as when a user goes
    // back.
    listening.wishes.send_replace(Vec::new());
    while listening.cache.has(&song.track(), from, FRAMES) {
        tokio::task::yield_now().await;
    }
    // The cached files are deleted, so everything is fetched again.
    for file in std::fs::read_dir(folder.path()).expect("a folder").flatten() {
        std::fs::remove_file(file.path()).expect("removed");
    }
    listening.wishes.send_replace(vec![song.wish(0)]);
    listening.until_here(&song.track(), 0, FRAMES).await;
    assert!(read_all(|out| sound.read(out)) == song.samples(0));
    assert_eq!(sound.failure(), None);
}

#[tokio::test]
async fn a_song_that_is_larger_than_the_cache_is_played_within_the_limit() {
    let song = Song::new();
    let (_node, address) = Node::start(&song, Behavior::Healthy).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let largest = song.segments.iter().map(Vec::len).max().expect("a segment") as u64;
    // Each run finds what the one before has left.
    for bytes_max in [1 << 30, 2 * largest, largest, 0] {
        let wishes = vec![song.wish(0)];
        let listening =
            Listening::start_within(bytes_max, folder.path(), vec![address.clone()], wishes);
        listening.until_here(&song.track(), 0, FRAMES).await;
        let mut sound = sound_of(&listening.cache, &song);
        assert!(read_all(|out| sound.read(out)) == song.samples(0), "with {bytes_max} bytes");
        let files = std::fs::read_dir(folder.path()).expect("a folder").flatten();
        let held: u64 = files.filter_map(|file| file.metadata().ok()).map(|meta| meta.len()).sum();
        assert!(held <= bytes_max, "{held} of {bytes_max} bytes");
    }
}

#[tokio::test]
async fn the_segment_at_the_play_position_is_fetched_first() {
    let song = Song::new();
    let (_node, address) = Node::start(&song, Behavior::Healthy).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let from = FRAMES - 1000;
    let mut listening = Listening::start(folder.path(), vec![address], vec![song.wish(from)]);
    while !matches!(listening.news.recv().await, Some(News::SongReady(_))) {}
    assert!(listening.cache.has(&song.track(), from, FRAMES));
    let mut sound = sound_of(&listening.cache, &song);
    sound.seek(from);
    assert_eq!(read_all(|out| sound.read(out)), song.samples(from));
    // The part before the start position is fetched eventually.
    listening.until_here(&song.track(), 0, FRAMES).await;
}

#[tokio::test]
async fn songs_that_are_gone_keep_no_other_song_waiting() {
    let song = Song::new();
    let (_node, address) = Node::start(&song, Behavior::Healthy).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let gone = |number| WantedTrack { track: TrackId([number; 32]), ..song.wish(0) };
    let wishes = (0..12).map(gone).chain([song.wish(0)]).collect();
    let mut listening = Listening::start(folder.path(), vec![address], wishes);
    listening.until_here(&song.track(), 0, FRAMES).await;
    // Each missing song is reported once.
    let mut reported = 0;
    while let Ok(news) = listening.news.try_recv() {
        reported += usize::from(matches!(news, News::Trouble(_)));
    }
    assert!((1..=12).contains(&reported), "{reported}");
}

#[tokio::test]
async fn another_node_is_used_when_one_disconnects_stalls_or_sends_wrong_bytes() {
    for behavior in [Behavior::Breaks, Behavior::Stalls, Behavior::Corrupts] {
        let song = Song::new();
        let (bad, first) = Node::start(&song, behavior).await;
        let (good, second) = Node::start(&song, Behavior::Healthy).await;
        let folder = tempfile::tempdir().expect("a temporary folder");
        let wishes = vec![song.wish(0)];
        let listening = Listening::start(folder.path(), vec![first, second], wishes);
        listening.until_here(&song.track(), 0, FRAMES).await;
        let mut sound = sound_of(&listening.cache, &song);
        assert!(read_all(|out| sound.read(out)) == song.samples(0), "{behavior:?}");
        // The faulty node may be asked first, but not once for each segment.
        assert!(good.asked() >= song.segments.len(), "{behavior:?}");
        assert!(bad.asked() <= 3, "{behavior:?}: {}", bad.asked());
    }
}

#[tokio::test]
async fn a_corrupt_cached_segment_is_fetched_again_and_never_played() {
    let song = Song::new();
    let (node, address) = Node::start(&song, Behavior::Healthy).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let listening = Listening::start(folder.path(), vec![address], vec![song.wish(0)]);
    listening.until_here(&song.track(), 0, FRAMES).await;
    let mut sound = sound_of(&listening.cache, &song);
    let mut start = vec![0.0; 2 * 1000];
    sound.read(&mut start);

    // The segment after the two that are loaded.
    let third = blake3::Hash::from(song.manifest.segments()[2].hash).to_string();
    let path = folder.path().join(&third);
    let mut rotten = std::fs::read(&path).expect("readable");
    rotten[5000] ^= 1;
    std::fs::write(&path, rotten).expect("written");
    let asked = node.asked();
    let mut rest = vec![0.0; 2 * 300_000];
    // Reading into the second segment loads the third.
    sound.read(&mut rest);
    while node.asked() == asked {
        tokio::task::yield_now().await;
    }
    listening.until_here(&song.track(), 0, FRAMES).await;
    let mut heard = [start, rest].concat();
    heard.extend(read_all(|out| sound.read(out)));
    assert!(heard == song.samples(0));
    assert_eq!(sound.failure(), None);
}

#[tokio::test]
async fn a_listener_with_a_full_cache_fetches_one_segment_for_its_receipt() {
    let song = Song::new();
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (node, address) = Node::start(&song, Behavior::Healthy).await;
    let start = || Listening::start(folder.path(), vec![address.clone()], vec![song.wish(0)]);
    start().until_here(&song.track(), 0, FRAMES).await;
    let (asked, again) = (node.asked(), start());
    while again.cache.receipt() != RECEIPT {
        tokio::task::yield_now().await;
    }
    assert_eq!(node.asked(), asked + 1);
}

#[tokio::test]
async fn a_missing_segment_plays_as_silence_and_is_reported() {
    let song = Song::new();
    let folder = tempfile::tempdir().expect("a temporary folder");
    let (_node, address) = Node::start(&song, Behavior::Healthy).await;
    let listening = Listening::start(folder.path(), vec![address], vec![song.wish(0)]);
    listening.until_here(&song.track(), 0, FRAMES).await;
    drop(listening);
    let second = blake3::Hash::from(song.manifest.segments()[1].hash).to_string();
    std::fs::remove_file(folder.path().join(second)).expect("removed");

    let nobody = Address::parse("127.0.0.1:1").expect("an address");
    let again = Listening::start(folder.path(), vec![nobody], vec![song.wish(0)]);
    let (first, third) = (song.manifest.segments()[0], song.manifest.segments()[2]);
    again.until_here(&song.track(), 0, first.end()).await;
    again.until_here(&song.track(), third.first_frame, FRAMES).await;
    assert!(!again.cache.has(&song.track(), 0, first.end() + 1));
    assert_eq!(again.cache.here_until(&song.track(), 5), first.end());
    let mut sound = sound_of(&again.cache, &song);
    let heard = read_all(|out| sound.read(out));
    let whole = song.samples(0);
    let (hole, end) = (first.end() as usize * 2, third.first_frame as usize * 2);
    assert!(heard[..hole] == whole[..hole]);
    assert!(heard[hole..end].iter().all(|sample| *sample == 0.0));
    assert!(sound.failure().is_some());
}

#[tokio::test]
async fn an_unwritable_cache_is_reported_once_and_playback_continues() {
    let song = Song::new();
    let (_node, address) = Node::start(&song, Behavior::Healthy).await;
    let folder = tempfile::tempdir().expect("a temporary folder");
    let cache = folder.path().join("cache");
    let mut listening = Listening::start(&cache, vec![address], vec![song.wish(0)]);
    // Replaces the folder with a file, so that even root can't write into it.
    std::fs::remove_dir_all(&cache).expect("removed");
    std::fs::write(&cache, "no folder").expect("written");
    listening.until_here(&song.track(), 0, FRAMES).await;
    let mut sound = sound_of(&listening.cache, &song);
    assert_eq!(read_all(|out| sound.read(out)), song.samples(0));
    let mut troubles = 0;
    while let Ok(news) = listening.news.try_recv() {
        troubles += usize::from(matches!(news, News::Trouble(why) if why.contains("song cache")));
    }
    assert!(song.segments.len() > 2 && troubles == 1, "{troubles}");
}
