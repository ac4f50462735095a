//! The catalog: identity, access, copies and uploads. Each song lasts ten minutes.

mod albums;
mod availability;
mod cursors;
mod episodes;
mod moves;
mod party;
mod radio;
mod restrictions;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{PersonId, TrackId};
use jam_proto::level::FeatureLevel;
use jam_proto::library::{Group, GroupKind, Item, ItemId, ItemState, Selection, SourceId};
use jam_proto::shard::{Answer, Outcome, Shard};
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::Track;
use log::library_change::Kind;
use log::log_entry::Op;
use log::people_change;
use proptest::prelude::*;

use super::steps::{Cluster, TRACK, by, id, room};
use super::{BOB, GUEST, OPERATOR};

const NODE: u8 = 0;
const SONGS: u32 = 8;

/// One source with one album.
pub struct Catalog(pub Cluster);

fn track(item: u32) -> TrackId {
    TrackId([100 + item as u8; 32])
}

fn details(number: u32) -> log::ItemDetails {
    let file = Some(log::ItemFile { fingerprint: number.into(), ..Default::default() });
    log::ItemDetails { title: number.to_string(), album_key: 1, number, file, ..Default::default() }
}

fn files(files: impl IntoIterator<Item = (u32, log::ItemDetails)>) -> log::IndexFiles {
    let files =
        files.into_iter().map(|(item, details)| log::IndexedFile { item, details: Some(details) });
    log::IndexFiles { source: 1, files: files.collect(), ..Default::default() }
}

fn song(item: u32) -> log::QueueItem {
    log::QueueItem { room: room().to_string(), item, ..Default::default() }
}

fn guests_search(is_on: bool) -> Kind {
    Kind::ChangeRoom(log::ChangeRoomLibrary {
        room: room().to_string(),
        guests_search: Some(is_on),
        ..Default::default()
    })
}

fn restrict(accounts: &[u8]) -> Kind {
    let accounts = accounts.iter().copied().map(id).collect();
    Kind::Configure(log::ConfigureLibrary {
        source: 1,
        restricted: Some(true),
        accounts,
        ..Default::default()
    })
}

impl Catalog {
    pub fn new() -> Self {
        let mut catalog = Self(Cluster::with_rules());
        catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::LIBRARY.0 }));
        catalog.set_online(true);
        catalog.scan(files((1..=SONGS).map(|number| (0, details(number)))));
        catalog
    }

    /// After each change, the state must also come back from its snapshot.
    fn request(&mut self, who: u8, request: Vec<u8>, kind: Kind) -> Result<u64, ErrorCode> {
        let caller =
            (who != NODE).then(|| log::Caller { device: id(who), request, ..Default::default() });
        let outcome =
            self.0.apply(Op::Library(Box::new(log::LibraryChange { caller, kind: Some(kind) })));
        assert_eq!(Shard::from_wire(&self.0.shard.to_wire()).as_ref(), Ok(&self.0.shard));
        Answer::from_outcome(&outcome)
            .expect("an answer")
            .map(|it| it.value)
            .map_err(|it| it.code())
    }

    pub fn ask(&mut self, who: u8, kind: Kind) -> Result<u64, ErrorCode> {
        self.request(who, Vec::new(), kind)
    }

    #[track_caller]
    fn does(&mut self, who: u8, kind: Kind) -> u64 {
        self.ask(who, kind).expect("it is allowed")
    }

    fn set_online(&mut self, online: bool) {
        self.does(
            NODE,
            Kind::SetSource(log::SetSource {
                name: "music".into(),
                node: 1,
                online,
                ..Default::default()
            }),
        );
    }

    fn scan(&mut self, batch: log::IndexFiles) {
        let batches = self.0.shard.library().source(SourceId(1)).expect("the source").batches;
        self.does(NODE, Kind::IndexFiles(log::IndexFiles { batches, ..batch }));
    }

    fn copy(&mut self, item: u32) -> Result<u64, ErrorCode> {
        let made = Track {
            id: track(item).to_wire(),
            frames: 600,
            sample_rate: 1,
            bytes: 10,
            ..Default::default()
        };
        self.0.apply(Op::RegisterTrack(log::RegisterTrack {
            track: Some(made),
            holders: Vec::new(),
        }));
        self.ask(
            NODE,
            Kind::SetCopy(log::SetCopy {
                item,
                track: track(item).to_wire(),
                fingerprint: item.into(),
            }),
        )
    }

    fn with_copies() -> Self {
        let mut catalog = Self::new();
        assert!((1..=SONGS).all(|item| catalog.copy(item).is_ok()));
        catalog
    }

    fn item(&self, item: u32) -> &Item {
        self.0.shard.library().item(ItemId(item)).expect("the item")
    }

    fn seen_by(&self, who: u8) -> usize {
        let viewer = self.0.shard.viewer(Some(PersonId([who; 16])), false, Some(&room()));
        self.0.shard.members(&viewer, Selection::Library, false).len()
    }

    fn is_collected(&mut self, track: TrackId) -> bool {
        let forget = log::ForgetTrack { track: track.to_wire(), unused_before: i64::MAX };
        self.0.apply(Op::ForgetTrack(forget)) == Outcome::Forgotten
    }

    /// The titles, joined.
    fn queue(&self) -> String {
        let room = self.0.shard.room(&room()).expect("the room");
        room.queue_at(self.0.shard.last_stamp()).iter().map(|entry| entry.title.clone()).collect()
    }
}

#[test]
fn a_repeated_batch_adds_nothing() {
    let mut catalog = Catalog::new();
    assert_eq!(
        catalog.ask(NODE, Kind::IndexFiles(files([(0, details(1))]))),
        Err(ErrorCode::Stale)
    );
    assert_eq!(catalog.0.shard.library().item_count(), SONGS as usize);
}

#[test]
fn a_retag_keeps_the_copy_and_the_album_id_and_other_sound_drops_the_copy() {
    let mut catalog = Catalog::with_copies();
    let retagged =
        |item| (item, log::ItemDetails { title: "new".into(), album_key: 2, ..details(item) });
    catalog.scan(files((1..=SONGS).map(retagged)));
    let old_album = Group { kind: GroupKind::Album, key: 1 };
    assert_eq!(catalog.0.shard.library().items_in(old_album).count(), SONGS as usize);
    catalog.does(BOB, Kind::QueueItem(song(1)));
    assert_eq!(catalog.queue(), "new");

    catalog.scan(files([(2, details(20))]));
    assert_eq!(catalog.ask(BOB, Kind::QueueItem(song(2))), Err(ErrorCode::NotCopied));
    assert_eq!(catalog.copy(2), Err(ErrorCode::Unavailable));
}

#[test]
fn queued_songs_follow_a_retag_unless_their_sound_has_changed() {
    let mut catalog = Catalog::with_copies();
    catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::CONTROLS.0 }));
    for item in [1, 2, 3, 2, 4] {
        catalog.does(BOB, Kind::QueueItem(song(item)));
    }
    let named = |title: &str, sound| log::ItemDetails { title: title.into(), ..details(sound) };
    catalog.scan(files([(1, named("a", 1)), (2, named("b", 2)), (4, named("d", 40))]));
    assert_eq!(catalog.queue(), "ab3b4");
}

#[test]
fn both_ids_work_after_a_merge() {
    let mut catalog = Catalog::new();
    let merges = vec![log::MergeItems { keep: 1, drop: 2 }];
    catalog.scan(log::IndexFiles { missing: vec![1], merges, ..files([]) });
    let item = catalog.item(2);
    assert_eq!((item.id, item.is_missing, item.details()), (ItemId(1), false, details(2)));
}

#[test]
fn guests_see_what_the_owner_sees_and_fetch_only_what_is_queued() {
    let mut catalog = Catalog::with_copies();
    let seen = |catalog: &Catalog| [OPERATOR, BOB, GUEST].map(|who| catalog.seen_by(who));
    let hears = |catalog: &Catalog, item| {
        [BOB, GUEST].map(|who| catalog.0.shard.may_hear(PersonId([who; 16]), &track(item)))
    };
    assert_eq!(seen(&catalog), [8, 8, 0]);
    assert_eq!(catalog.ask(GUEST, Kind::QueueItem(song(1))), Err(ErrorCode::ItemUnknown));
    assert_eq!(catalog.ask(GUEST, guests_search(true)), Err(ErrorCode::NotAllowed));
    catalog.does(BOB, guests_search(true));
    assert_eq!((seen(&catalog), hears(&catalog, 1)), ([8, 8, 8], [true, false]));
    catalog.does(GUEST, Kind::QueueItem(song(1)));

    assert_eq!(catalog.ask(BOB, restrict(&[BOB])), Err(ErrorCode::Forbidden));
    catalog.does(OPERATOR, restrict(&[]));
    assert_eq!(
        (seen(&catalog), hears(&catalog, 1), hears(&catalog, 2)),
        ([8, 0, 0], [true; 2], [false; 2])
    );
    let by_hash = log::QueueItem { track: track(2).to_wire(), ..song(0) };
    assert_eq!(catalog.ask(BOB, Kind::QueueItem(by_hash)), Err(ErrorCode::TrackGone));
    catalog.does(OPERATOR, restrict(&[BOB]));
    assert_eq!(seen(&catalog), [8, 8, 8]);
    catalog.does(
        NODE,
        Kind::SetSource(log::SetSource { name: "music@2".into(), node: 2, ..Default::default() }),
    );
    assert!(catalog.0.shard.library().sources().all(|(_, source)| source.accounts.is_some()));
}

#[test]
fn eviction_spares_queued_songs_and_those_without_a_file() {
    let mut catalog = Catalog::with_copies();
    let evict = || Kind::EvictCopies(log::EvictCopies { items: vec![1, 2, 3] });
    catalog.does(BOB, Kind::QueueItem(song(1)));
    catalog.scan(log::IndexFiles { missing: vec![2], ..files([]) });
    catalog.set_online(false);
    assert_eq!(catalog.does(NODE, evict()), 0);
    catalog.set_online(true);
    assert!(!catalog.is_collected(track(3)));
    assert_eq!(catalog.does(NODE, evict()), 1);
    let shard = &catalog.0.shard;
    assert_eq!([1, 2, 3].map(|item| shard.track(&track(item)).is_some()), [true, true, false]);
    assert_eq!(
        (shard.state_of(catalog.item(3)), shard.copied_bytes(), shard.uncopied_count()),
        (ItemState::Indexed, 70, 1)
    );
}

#[test]
fn an_upload_is_shared_and_removed_by_its_uploader() {
    let mut catalog = Catalog::new();
    let keep = || {
        Kind::KeepUpload(log::KeepUpload {
            track: TRACK.to_wire(),
            details: Some(Default::default()),
            now_unix: 0,
        })
    };
    let remove = |items: &[u32]| Kind::RemoveItems(log::RemoveItems { items: items.to_vec() });
    catalog.0.grant(by(BOB), people_change::Kind::Uploaded(TRACK.to_wire()));
    assert_eq!(catalog.ask(OPERATOR, keep()), Err(ErrorCode::Forbidden));
    assert_eq!([catalog.does(BOB, keep()), catalog.does(BOB, keep())], [9, 9]);
    assert_eq!(catalog.does(NODE, Kind::EvictCopies(log::EvictCopies { items: vec![9] })), 0);
    assert_eq!(catalog.ask(BOB, remove(&[9, 1])), Err(ErrorCode::Forbidden));
    assert_eq!((catalog.seen_by(OPERATOR), catalog.is_collected(TRACK)), (9, false));
    catalog.does(BOB, remove(&[9]));
    assert!(catalog.is_collected(TRACK));
    catalog.does(OPERATOR, remove(&[1]));
    catalog.scan(files([(1, details(1))]));
    assert_eq!(catalog.seen_by(OPERATOR), 7);
}

#[test]
fn a_restored_cluster_has_the_catalog_and_waits_for_its_sources() {
    let catalog = Catalog::new();
    let restored = catalog.0.shard.clone().refounded().expect("a state");
    assert!(restored.library().items().eq(catalog.0.shard.library().items()));
    assert_eq!(restored.state_of(catalog.item(1)), ItemState::Offline);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: proptest::test_runner::RngSeed::Fixed(48), ..Default::default() })]

    #[test]
    fn ids_are_read_as_they_are_written(key: u64, hash: [u8; 32], text in "(song|album|track)-.{0,17}") {
        let group = Selection::Group(Group { kind: GroupKind::Artist, key });
        for id in [Selection::Song(ItemId(key as u32)), group, Selection::Track(TrackId(hash))].into_iter().chain(Selection::parse(&text)) {
            prop_assert_eq!(Selection::parse(&id.to_string()), Some(id));
        }
    }

    #[test]
    fn no_changes_take_an_item_or_the_bytes_of_a_queued_song(steps in prop::collection::vec((0..11u8, 1..=SONGS, 1..=SONGS), 0..60)) {
        let mut catalog = Catalog::with_copies();
        for (step, item, other) in steps {
            match step {
                0 => drop(catalog.copy(item)),
                1 => drop(catalog.ask(BOB, Kind::QueueItem(log::QueueItem { now: other < 3, ..cursors::start(item, other < 5) }))),
                2 => drop(catalog.ask(NODE, cursors::refill(other.into(), 1, item))),
                3 => drop(catalog.ask(NODE, Kind::EvictCopies(log::EvictCopies { items: vec![item, other] }))),
                4 => drop(catalog.ask(OPERATOR, Kind::RemoveItems(log::RemoveItems { items: vec![item] }))),
                5 => catalog.scan(log::IndexFiles { missing: vec![item], merges: vec![log::MergeItems { keep: item, drop: other }], ..files([]) }),
                6 => catalog.scan(files([(item, log::ItemDetails { album_key: other.into(), ..details(other) })])),
                7 => catalog.set_online(other > 2),
                8 => catalog.0.does(BOB, Command::Clear),
                9 => catalog.0.now_secs += 200 * i64::from(other),
                _ => prop_assert!(!catalog.is_collected(track(item)) || catalog.0.shard.library().items_of(track(item)).count() == 0),
            }
            let shard = &catalog.0.shard;
            let queue = shard.room(&room()).expect("the room").queue_at(shard.last_stamp());
            prop_assert!(queue.iter().all(|entry| shard.track(&entry.track).is_some()));
            prop_assert!((1..=SONGS).all(|item| shard.library().item(ItemId(item)).is_some()));
        }
    }
}
