//! The node's map on disk. A node that restarts within the same boot continues its clock, because
//! the raw clock, and so shared time, kept running while it was down.
//!
//! There are two files. `clock.json` is overwritten every second while a room plays, and is not
//! synced, which would cost one disk sync per second. `clock.synced.json` is synced occasionally,
//! and is certain to survive a power cut. The first line of each holds the format number and a
//! checksum of the rest. An unusable file is treated as missing.

use std::io;
use std::path::{Path, PathBuf};

use jam_proto::convert;
use jam_proto::sync::{ErrorBound, Succession};
use jam_proto::time::SharedTime;
use jam_world::{Disk, Open, write_and_sync};
use serde::{Deserialize, Serialize};

use super::awake::Awake;

/// The saved state of a node's clock.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Saved {
    /// The boot that the raw clock belongs to.
    pub boot_id: String,
    /// The raw clock, ns.
    pub raw_ns: i64,
    /// CLOCK_BOOTTIME minus CLOCK_MONOTONIC, ns. Older releases subtracted the raw clock instead.
    pub boottime_ahead_ns: i64,
    /// Shared time at `raw_ns`, flicks.
    pub shared: i64,
    /// How much faster shared time runs than the raw clock, as a fraction.
    pub drift: f64,
    /// The raw clock when the map was last stepped rather than slewed, ns. It is 0 in the files of
    /// older builds.
    #[serde(default)]
    pub set_raw_ns: i64,
    /// The committed clock epoch that the map belongs to, or 0 for none.
    pub epoch: u64,
    /// The error bound relative to the leader of `term`, ns.
    pub error_bound_ns: i64,
    /// How fast the error bound grows, in parts per billion.
    pub drift_bound_ppb: i64,
    /// The term of the leader that the error bound refers to, or 0 for none.
    pub term: u64,
    /// The succession up to that leader, as far as it was known.
    pub reference: Leaders,
    /// The same as `epoch`, except that it keeps its value when the map can no longer be continued.
    #[serde(default)]
    pub last_epoch: u64,
}

/// The last instant at which rooms are known to have played under a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LastLed {
    pub epoch: u64,
    /// Flicks of shared time.
    pub shared: i64,
    /// The wall clock in ms since 1970, which is the only evidence of how long a reboot took.
    /// `None` if an older release saved the clock.
    pub wall_ms: Option<i64>,
}

/// The contents of a file. Older releases ignore the fields that they do not know.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Contents {
    #[serde(flatten)]
    pub clock: Saved,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_led: Option<LastLed>,
}

impl From<&Saved> for Contents {
    fn from(saved: &Saved) -> Self {
        Self { clock: saved.clone(), last_led: None }
    }
}

impl Contents {
    fn to_text(&self) -> io::Result<Vec<u8>> {
        self.to_padded_text(0)
    }

    /// Adds spaces to a body that has fewer than `body_bytes`.
    fn to_padded_text(&self, body_bytes: usize) -> io::Result<Vec<u8>> {
        let mut body = serde_json::to_vec(self)?;
        body.resize(body.len().max(body_bytes), b' ');
        let mut text = serde_json::to_vec(&Header { format: FORMAT, checksum: checksum(&body) })?;
        text.push(b'\n');
        text.extend(body);
        Ok(text)
    }

    /// Combines a file's validated `clock` with the remaining fields in its `bytes`.
    fn of_file(clock: Saved, bytes: &[u8]) -> Self {
        let body = bytes.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
        let last_led = serde_json::from_slice::<Self>(body).ok().and_then(|it| it.last_led);
        let is_valid = |last: &LastLed| convert::instant("saved shared time", last.shared).is_ok();
        Self { clock, last_led: last_led.filter(is_valid) }
    }
}

/// The unsynced file always has a body of this size, so that it can be overwritten in place.
const PADDED_BODY_BYTES: usize = 900;

/// The first line of a file.
#[derive(Serialize, Deserialize)]
struct Header {
    format: u32,
    /// BLAKE3 of what follows the first line, in hexadecimal.
    #[serde(default)]
    checksum: String,
}

/// Why a file can't be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unusable {
    /// The file has no valid header. It is damaged, or the first release wrote it.
    #[error("it has no header that can be read")]
    Headless,
    /// A newer jamd wrote it.
    #[error("a newer jamd wrote it, in format {0}")]
    Newer(u32),
    /// The checksum does not match, or the contents cannot be parsed.
    #[error("it is damaged: its checksum is wrong")]
    Damaged,
    /// The values are out of range for a clock.
    #[error("its values are out of range")]
    Impossible,
}

/// The stored form of a [`Succession`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leaders {
    epoch: u64,
    term: u64,
    since: i64,
    bound_ns: i64,
    drift_ppb: i64,
}

impl From<Succession> for Leaders {
    fn from(succession: Succession) -> Self {
        let Succession { epoch, term, since, error_bound: ErrorBound { bound_ns, drift_ppb } } =
            succession;
        Self { epoch, term, since: since.0, bound_ns, drift_ppb }
    }
}

impl From<Leaders> for Succession {
    fn from(leaders: Leaders) -> Self {
        let Leaders { epoch, term, since, bound_ns, drift_ppb } = leaders;
        Self {
            epoch,
            term,
            since: SharedTime(since),
            error_bound: ErrorBound::new(bound_ns, drift_ppb),
        }
    }
}

/// 146 years, which exceeds any machine's uptime.
const RAW_NS_MAX: i64 = i64::MAX / 2;
/// Two crystals differ by at most 200 ppm, and noise can make a filter's estimate a few times that.
const DRIFT_MAX: f64 = 0.01;

/// The format that this build writes.
const FORMAT: u32 = 1;

impl Saved {
    /// Parses a file, and validates its checksum and values.
    ///
    /// # Errors
    /// The reason why the file is unusable.
    pub fn parse(bytes: &[u8]) -> Result<Self, Unusable> {
        let newline = bytes.iter().position(|byte| *byte == b'\n').ok_or(Unusable::Headless)?;
        let header = &bytes[..newline];
        let body = &bytes[newline + 1..];
        let header: Header = serde_json::from_slice(header).map_err(|_| Unusable::Headless)?;
        if header.format > FORMAT {
            return Err(Unusable::Newer(header.format));
        }
        if header.format < FORMAT || header.checksum != checksum(body) {
            return Err(Unusable::Damaged);
        }
        Self::parse_body(body)
    }

    /// Parses a file of the first release, which had neither a format number nor a checksum.
    ///
    /// # Errors
    /// The reason why the file is unusable.
    pub fn parse_unchecked(bytes: &[u8]) -> Result<Self, Unusable> {
        Self::parse_body(bytes)
    }

    fn parse_body(body: &[u8]) -> Result<Self, Unusable> {
        let saved: Self = serde_json::from_slice(body).map_err(|_| Unusable::Damaged)?;
        if saved.is_in_range() { Ok(saved) } else { Err(Unusable::Impossible) }
    }

    /// Whether the values are in range. A wild value would make shared time arbitrary.
    fn is_in_range(&self) -> bool {
        (0..=RAW_NS_MAX).contains(&self.raw_ns)
            && convert::instant("saved shared time", self.shared).is_ok()
            && self.drift.abs() <= DRIFT_MAX
    }

    /// Serializes the clock as the contents of a file.
    pub fn to_text(&self) -> io::Result<Vec<u8>> {
        Contents::from(self).to_text()
    }

    /// Returns the sample for suspend detection that was saved with the clock.
    pub fn awake(&self) -> Awake {
        Awake { raw_ns: self.raw_ns, ahead_ns: self.boottime_ahead_ns }
    }
}

fn checksum(body: &[u8]) -> String {
    blake3::hash(body).to_hex().to_string()
}

/// The clock files of a data folder.
#[derive(Clone, Debug)]
pub struct Files {
    data: PathBuf,
    last: PathBuf,
    synced: PathBuf,
}

impl Files {
    /// Returns the paths of the files in the folder `data`.
    pub fn of(data: &Path) -> Self {
        let last = data.join("clock.json");
        let synced = data.join("clock.synced.json");
        Self { data: data.to_owned(), last, synced }
    }

    /// Writes the unsynced file. A power cut may lose or damage it.
    pub fn store(&self, disk: &dyn Disk, saved: &Saved) -> io::Result<()> {
        self.write(disk, &saved.into())
    }

    pub(super) fn write(&self, disk: &dyn Disk, saved: &Contents) -> io::Result<()> {
        let text = saved.to_padded_text(PADDED_BODY_BYTES)?;
        // ext4 flushes a file that replaces another, but writes one that changes in place only
        // twice a minute.
        if disk.look(&self.last).is_ok_and(|meta| meta.len == text.len() as u64) {
            return disk.open(&self.last, Open::Change)?.write_at(&text, 0);
        }
        let new = self.last.with_extension("json.new");
        disk.open(&new, Open::Anew)?.write_at(&text, 0)?;
        disk.rename(&new, &self.last)
    }

    /// Writes the file that survives a power cut. It takes two disk syncs.
    pub fn store_synced(&self, disk: &dyn Disk, saved: &Saved) -> io::Result<()> {
        self.write_synced(disk, &saved.into())
    }

    pub(super) fn write_synced(&self, disk: &dyn Disk, saved: &Contents) -> io::Result<()> {
        let new = self.synced.with_extension("json.new");
        write_and_sync(disk, &new, &saved.to_text()?)?;
        disk.rename(&new, &self.synced)?;
        disk.sync_folder(&self.data)
    }

    /// Reads the later of the usable files. If there is none, it returns `None`, and the node gets
    /// shared time from its leader or the voters, or opens a new epoch. A file of the first
    /// release, which has no checksum, is trusted until this build has written a synced file.
    pub fn load(&self, disk: &dyn Disk) -> io::Result<Option<Saved>> {
        Ok(self.read(disk)?.map(|contents| contents.clock))
    }

    /// Reads both files, and returns the usable one with the later shared time. A file without a
    /// header is accepted only if there is no synced file, as in a folder of the first release.
    pub(super) fn read(&self, disk: &dyn Disk) -> io::Result<Option<Contents>> {
        let last = read(disk, &self.last)?;
        let synced = read(disk, &self.synced)?;
        let is_first_release = synced.is_none();
        let parse = |bytes: Vec<u8>| {
            let parsed = match Saved::parse(&bytes) {
                Err(Unusable::Headless) if is_first_release => Saved::parse_unchecked(&bytes),
                parsed => parsed,
            };
            parsed.map(|clock| Contents::of_file(clock, &bytes))
        };
        let last = last.map(parse);
        let synced = synced.map(parse);
        let usable = |path: &Path, found: Option<Result<Contents, Unusable>>| match found? {
            Ok(saved) => Some(saved),
            Err(why) => {
                let file = path.display();
                tracing::warn!(%file, %why, "a saved clock can't be used; ignoring it");
                None
            }
        };
        let usable = [usable(&self.last, last), usable(&self.synced, synced)];
        Ok(usable.into_iter().flatten().max_by_key(|saved| saved.clock.shared))
    }
}

fn read(disk: &dyn Disk, path: &Path) -> io::Result<Option<Vec<u8>>> {
    match disk.read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn saved() -> Saved {
        Saved {
            boot_id: "b".to_owned(),
            raw_ns: RAW_NS_MAX,
            boottime_ahead_ns: -3,
            shared: -1_234_567_890_123_456,
            drift: -1.234_567_890_123e-5,
            set_raw_ns: 3,
            epoch: 4,
            error_bound_ns: 9,
            drift_bound_ppb: 5,
            term: 3,
            reference: Succession { epoch: 4, term: 3, ..Succession::default() }.into(),
            last_epoch: 4,
        }
    }

    fn folder() -> (tempfile::TempDir, Files, jam_world::World) {
        let folder = tempfile::tempdir().expect("a folder");
        let files = Files::of(folder.path());
        (folder, files, jam_world::World::real())
    }

    #[test]
    fn a_stored_clock_loads_unchanged_and_an_invalid_one_is_ignored() {
        let (_folder, files, world) = folder();
        let disk = world.disk.as_ref();
        assert_eq!(files.load(disk).expect("no file"), None);
        files.store(disk, &saved()).expect("written");
        assert_eq!(files.load(disk).expect("read"), Some(saved()));
        for saved in [
            Saved { drift: 1e300, ..saved() },
            Saved { shared: i64::MIN, ..saved() },
            Saved { raw_ns: -1, ..saved() },
        ] {
            files.store(disk, &saved).expect("written");
            assert_eq!(files.load(disk).expect("an out-of-range file is ignored"), None);
        }
        std::fs::write(&files.last, b"{half").expect("written");
        assert_eq!(files.load(disk).expect("a damaged file is ignored"), None);
    }

    #[cfg(unix)]
    #[test]
    fn a_shorter_clock_overwrites_a_longer_one_in_place() {
        use std::os::unix::fs::MetadataExt;
        let (_folder, files, world) = folder();
        let disk = world.disk.as_ref();
        let inode = || std::fs::metadata(&files.last).expect("a file").ino();
        files.store(disk, &saved()).expect("written");
        let before = inode();
        let shorter = Saved { shared: 1, ..saved() };
        files.store(disk, &shorter).expect("written");
        assert_eq!(files.load(disk).expect("read"), Some(shorter));
        assert_eq!(inode(), before);
    }

    #[test]
    fn any_flipped_bit_is_detected() {
        let text = saved().to_text().expect("it is text");
        assert_eq!(Saved::parse(&text), Ok(saved()));
        for at in 0..text.len() * 8 {
            let mut corrupt = text.clone();
            corrupt[at / 8] ^= 1 << (at % 8);
            let parsed = Saved::parse(&corrupt);
            assert!(parsed.is_err(), "bit {at}: {parsed:?}");
            assert!(Saved::parse_unchecked(&corrupt).is_err(), "bit {at}");
        }
        for length in 0..text.len() {
            assert!(Saved::parse(&text[..length]).is_err(), "cut off at {length}");
        }
    }

    #[test]
    fn a_newer_format_is_named() {
        assert_eq!(Saved::parse(b"{\"format\":7}\nanything"), Err(Unusable::Newer(7)));
    }

    #[test]
    fn the_later_file_wins_and_the_synced_one_is_the_fallback() {
        let (_folder, files, world) = folder();
        let disk = world.disk.as_ref();
        let later = Saved { shared: saved().shared + 7, ..saved() };
        files.store_synced(disk, &saved()).expect("written");
        files.store(disk, &later).expect("written");
        assert_eq!(files.load(disk).expect("read"), Some(later));
        std::fs::write(&files.last, b"").expect("truncated as by a power cut");
        assert_eq!(files.load(disk).expect("read"), Some(saved()));
    }

    #[test]
    fn a_file_of_the_first_release_is_read_until_there_is_one_of_our_own() {
        let (_folder, files, world) = folder();
        let disk = world.disk.as_ref();
        let reference = r#"{"epoch":4,"term":3,"since":0,"bound_ns":0,"drift_ppb":0}"#;
        let old = format!(
            r#"{{"boot_id":"b","raw_ns":5,"boottime_ahead_ns":0,"shared":77,"drift":0.0,"epoch":4,"error_bound_ns":9,"drift_bound_ppb":5,"term":3,"reference":{reference}}}"#
        );
        std::fs::write(&files.last, &old).expect("written");
        let read = files.load(disk).expect("read").expect("it is trusted");
        assert_eq!((read.shared, read.epoch, read.last_epoch), (77, 4, 0));
        files.store_synced(disk, &saved()).expect("written");
        assert_eq!(
            files.load(disk).expect("read"),
            Some(saved()),
            "77 is later, but no longer trusted"
        );
    }
}
