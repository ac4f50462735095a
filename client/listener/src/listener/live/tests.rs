//! The fetcher against nodes that fail in different ways, on simulated time.

use std::collections::BTreeMap;
use std::sync::Mutex;

use jam_proto::ids::EntryId;

use super::*;

const KEY: StreamKey = StreamKey { stream: EntryId(7), epoch: 1 };
/// Shared time when a test begins.
const BEGIN_MS: i64 = 100_000;
/// With a delay of 2.5 s, a chunk is complete this long before it is due.
const AHEAD_MS: i64 = 2_000;
const ROUND_TRIP: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, Debug)]
enum Fault {
    Refuses,
    Hangs,
    IsCutOff,
    SendsTheFarFuture,
    LostItsSender,
}

struct Cluster {
    began: Instant,
    nodes: Vec<Address>,
    faults: Mutex<BTreeMap<Address, Fault>>,
    /// How often each node was asked.
    asked: Mutex<BTreeMap<Address, usize>>,
}

fn silent_chunk(number: i64) -> LiveChunk {
    let packets = vec![vec![0xfc, 0xff, 0xfe]; chunk::PACKETS];
    LiveChunk { epoch: KEY.epoch, number, packets, title: format!("title {number}") }
}

impl Relays for Cluster {
    fn nodes(&self) -> Vec<Address> {
        self.nodes.clone()
    }

    fn now(&self, _epoch: u64) -> Option<SharedTime> {
        Some(SharedTime::from_millis(self.now_ms()))
    }

    fn fetch(&self, node: Address, _key: StreamKey, from: i64) -> BoxFuture<'_, Option<ChunkList>> {
        self.answer(node, from).boxed()
    }
}

impl Cluster {
    fn now_ms(&self) -> i64 {
        BEGIN_MS + self.began.elapsed().as_millis() as i64
    }

    async fn answer(&self, node: Address, from: i64) -> Option<ChunkList> {
        *self.asked.lock().expect("no panic").entry(node.clone()).or_default() += 1;
        let wait_ms = (from * 500 - AHEAD_MS - self.now_ms()).max(0).unsigned_abs();
        sleep(ROUND_TRIP + Duration::from_millis(wait_ms)).await;

        let fault = self.faults.lock().expect("no panic").get(&node).copied();
        let mut list = ChunkList::default();
        match fault {
            None => list.chunks.extend((from..=(self.now_ms() + AHEAD_MS) / 500).map(silent_chunk)),
            Some(Fault::Refuses) => return None,
            Some(Fault::Hangs) => {
                sleep(ANSWER_TIMEOUT).await;
                return None;
            }
            Some(Fault::IsCutOff) => sleep(Duration::from_secs(1)).await,
            Some(Fault::SendsTheFarFuture) => list.chunks.push(silent_chunk(from + 1_000)),
            Some(Fault::LostItsSender) => list.problem = "the station is silent".to_owned(),
        }
        Some(list)
    }
}

struct Fixture {
    fetcher: Arc<LiveFetcher<Cluster>>,
    wanted: watch::Sender<Option<StreamKey>>,
}

impl Fixture {
    async fn start(count: u16) -> Self {
        let address = |id| Address::parse(&format!("n{id}:1")).expect("an address");
        let cluster = Cluster {
            began: Instant::now(),
            nodes: (0..count).map(address).collect(),
            faults: Mutex::default(),
            asked: Mutex::default(),
        };
        let fetcher = Arc::new(LiveFetcher::new(cluster, Arc::default()));
        let (wanted, wants) = watch::channel(Some(KEY));
        tokio::spawn(fetcher.clone().run(wants));
        sleep(Duration::from_millis(1_130)).await;
        Self { fetcher, wanted }
    }

    fn fail(&self, node: usize, fault: Fault) {
        let cluster = &self.fetcher.relays;
        cluster.faults.lock().expect("no panic").insert(cluster.nodes[node].clone(), fault);
    }

    fn asked(&self) -> BTreeMap<Address, usize> {
        self.fetcher.relays.asked.lock().expect("no panic").clone()
    }

    /// Whether a player that is 0.9 s ahead, as a bridge's is, has its chunks for all of this time.
    async fn plays_for(&self, secs: u32) -> bool {
        let mut is_whole = true;
        for _ in 0..secs * 20 {
            sleep(Duration::from_millis(50)).await;
            let number = (self.fetcher.relays.now_ms() + 900) / 500;
            is_whole &= self.fetcher.chunks.get(KEY, number).is_some();
        }
        is_whole
    }
}

#[tokio::test(start_paused = true)]
async fn one_healthy_node_is_enough_and_old_chunks_are_dropped() {
    let fixture = Fixture::start(3).await;
    assert!(fixture.plays_for(30).await);
    assert_eq!(fixture.asked().len(), 1);
    let current = fixture.fetcher.relays.now_ms() / 500;
    assert!(fixture.fetcher.chunks.last_up_to(KEY, current - 8).is_none());
    assert_eq!(fixture.fetcher.details(KEY).title, format!("title {current}"));
}

#[tokio::test(start_paused = true)]
async fn no_fault_of_one_node_leaves_a_gap() {
    for fault in [Fault::Refuses, Fault::Hangs, Fault::IsCutOff, Fault::SendsTheFarFuture] {
        let fixture = Fixture::start(3).await;
        fixture.fail(0, fault);
        assert!(fixture.plays_for(30).await, "{fault:?}");
        fixture.fail(0, Fault::Refuses);
        fixture.fail(1, fault);
        assert!(fixture.plays_for(30).await, "{fault:?} of the spare");
    }
}

#[tokio::test(start_paused = true)]
async fn the_last_healthy_node_of_many_is_found() {
    let fixture = Fixture::start(7).await;
    for node in 0..6 {
        fixture.fail(node, Fault::IsCutOff);
    }
    sleep(Duration::from_secs(12)).await;
    assert!(fixture.plays_for(30).await);
}

#[tokio::test(start_paused = true)]
async fn a_senders_problem_is_known_until_its_sound_returns_in_the_present() {
    let fixture = Fixture::start(1).await;
    fixture.fail(0, Fault::LostItsSender);
    sleep(Duration::from_secs(20)).await;
    assert_eq!(fixture.fetcher.details(KEY).problem, "the station is silent");
    assert!(fixture.asked().values().sum::<usize>() < 120, "{:?}", fixture.asked());

    fixture.fetcher.relays.faults.lock().expect("no panic").clear();
    sleep(Duration::from_secs(1)).await;
    assert!(fixture.plays_for(5).await);
    assert_eq!(fixture.fetcher.details(KEY).problem, "");
}

#[tokio::test(start_paused = true)]
async fn nothing_is_fetched_while_no_stream_is_wanted() {
    let fixture = Fixture::start(3).await;
    fixture.wanted.send_replace(None);
    let before = fixture.asked();
    sleep(Duration::from_secs(20)).await;
    assert_eq!(fixture.asked(), before);
    fixture.wanted.send_replace(Some(KEY));
    assert!(fixture.plays_for(5).await);
}
