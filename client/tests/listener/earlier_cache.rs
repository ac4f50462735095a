//! This `jam` finds the songs that an earlier release cached (`tests/fixtures/cache`).

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use jam_listener::songs::disk::DiskCache;
use jam_media::Manifest;
use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;
use jam_world::World;

/// The song of the fixture, and its frames.
const TRACK: &str = "5ba3b3ba12174692f6a8a10792f07e5658cf7536c33ae1870bdf18a4d6fee8bc";
const FRAMES: u64 = 32_000;

#[test]
fn a_song_cached_by_an_earlier_jam_is_complete() {
    let folder = tempfile::tempdir().expect("a folder");
    let kept = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/cache");
    let mut names = BTreeSet::new();
    for file in fs::read_dir(kept).expect("the fixture") {
        let file = file.expect("a file");
        fs::copy(file.path(), folder.path().join(file.file_name())).expect("copied");
        names.insert(file.file_name());
    }
    let cache = DiskCache::open(&World::real(), folder.path().into(), 1 << 30).expect("opens");
    let track = TrackId(blake3::Hash::from_hex(TRACK).expect("a hash").into());
    let manifest =
        cache.load_manifest(&track, Quality::Original).expect("reads").expect("it is kept");
    let manifest = Manifest::decode(&manifest).expect("a manifest");
    assert_eq!(manifest.frames(), FRAMES);
    for segment in manifest.segments() {
        let bytes = cache.load(&segment.hash).expect("reads").expect("it is kept");
        assert_eq!(bytes.len(), segment.bytes as usize);
    }
    let left = fs::read_dir(folder.path()).expect("it").map(|file| file.expect("it").file_name());
    assert_eq!(left.collect::<BTreeSet<_>>(), names, "nothing was thrown away");
}
