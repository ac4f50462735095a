//! The steps of a story, and how a seed draws them.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::changes::{Change, Destination, Edit, Layout, Retag, Selection};
use super::discs::{CASTS, DISCS, ENCODINGS, Recording};
use super::group_marks::GroupMarkKind;
use super::song_marks::SongMarkKind;
use super::world::{Disk, MountPoint};

const STEPS: usize = 36;
/// A story begins with this many marks, so that its changes put something at risk.
const FIRST_MARKS: usize = 5;

#[derive(Clone, Debug)]
pub enum Step {
    /// Changes between two scans.
    Change(Vec<Change>, Moment),
    /// Puts all files and disks back as they were this many changes ago.
    Undo(usize, Moment),
    MarkSong(SongMarkKind, Song),
    UnmarkSong(SongMarkKind, Recording),
    /// Marks the album or the artist of a song.
    MarkGroup(GroupMarkKind, Song),
    Hide(Song),
    UnhideAll,
    /// Adds a recording to the library of another player, and imports all of that.
    Import(Recording),
    /// From now on, the node copies the songs of playlists and likes.
    KeepCopies,
    BackUp,
    /// Replaces the node's data by the last backup. The files stay as they are.
    Restore,
}

/// When files change.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Moment {
    /// Just before a scan of everything.
    BeforeScan,
    /// So early that the node first scans what the system reports.
    Watched,
    NodeDown,
}

/// One of the rows that the library lists for a recording. The index wraps around.
#[derive(Clone, Copy, Debug)]
pub struct Song {
    pub recording: Recording,
    pub index: usize,
}

struct Dice {
    random: StdRng,
    cast: &'static [usize],
}

pub fn draw(seed: u64) -> Vec<Step> {
    let mut random = StdRng::seed_from_u64(seed);
    let cast = CASTS[random.random_range(0..CASTS.len())];
    let mut dice = Dice { random, cast };

    // The other discs arrive later.
    let first_discs = &cast[..dice.random.random_range(1..=cast.len())];
    let adds = first_discs.iter().map(|disc| Change::Add { disc: *disc, disk: dice.disk() });
    let mut steps = vec![Step::Change(adds.collect(), Moment::BeforeScan)];
    // A copy plays whatever happens to its file, which would hide most faults.
    if dice.one_in(5) {
        steps.push(Step::KeepCopies);
    }

    steps.extend((0..FIRST_MARKS).map(|_| dice.mark()));
    steps.extend((steps.len()..STEPS).map(|_| dice.step()));
    steps
}

impl Dice {
    fn step(&mut self) -> Step {
        match self.random.random_range(0..100) {
            0..56 => {
                let count = self.pick(&[1, 1, 1, 1, 2, 2, 3, 4]);
                Step::Change((0..count).map(|_| self.change()).collect(), self.moment())
            }
            56..67 => Step::Undo(self.pick(&[1, 1, 2, 2, 3, 5, 8]), self.moment()),
            67..85 => self.mark(),
            85..89 => Step::UnmarkSong(self.song_mark_kind(), self.recording()),
            89..93 => Step::Hide(self.song()),
            93..95 => Step::UnhideAll,
            95..97 => Step::Import(self.recording()),
            97..99 => Step::BackUp,
            _ => Step::Restore,
        }
    }

    fn mark(&mut self) -> Step {
        use GroupMarkKind::{AlbumRating, Follow, SavedAlbum};
        if self.one_in(3) {
            Step::MarkGroup(self.pick(&[SavedAlbum, AlbumRating, Follow]), self.song())
        } else {
            Step::MarkSong(self.song_mark_kind(), self.song())
        }
    }

    fn song_mark_kind(&mut self) -> SongMarkKind {
        use SongMarkKind::{Entry, Like, Play, Rating};
        self.pick(&[Entry, Entry, Entry, Like, Like, Rating, Play])
    }

    fn moment(&mut self) -> Moment {
        match self.random.random_range(0..20) {
            0 => Moment::NodeDown,
            1..3 => Moment::Watched,
            _ => Moment::BeforeScan,
        }
    }

    fn change(&mut self) -> Change {
        let removable = self.pick(&[Disk::Usb, Disk::Attic]);
        match self.random.random_range(0..100) {
            0..12 => Change::Add { disc: self.pick(self.cast), disk: self.disk() },
            12..18 => Change::Undelete,
            18..25 => {
                let left = self.pick(&[MountPoint::Empty, MountPoint::WithStrayFolder]);
                Change::Unmount(removable, left)
            }
            25..35 => Change::Mount(removable),
            _ => Change::Edit(self.selection(), self.edit()),
        }
    }

    fn selection(&mut self) -> Selection {
        let file = self.one_in(3).then(|| self.index());
        Selection { disc: self.pick(self.cast), folder: self.index(), file }
    }

    fn edit(&mut self) -> Edit {
        use Retag::{Album, AlbumAndArtist, AllTrue, Artist, Number, Title};
        let encoding = self.pick(&ENCODINGS);
        match self.random.random_range(0..100) {
            0..10 => Edit::Copy(self.destination()),
            10..15 => Edit::CopyToCompilation(self.disk()),
            15..30 => Edit::Move(self.destination()),
            30..40 => Edit::Transcode(encoding, Some(self.destination())),
            40..45 => Edit::Transcode(encoding, None),
            45..53 => Edit::Convert(encoding),
            53..80 => {
                Edit::Retag(self.pick(&[Album, Artist, AlbumAndArtist, Title, Number, AllTrue]))
            }
            _ => Edit::Delete,
        }
    }

    fn destination(&mut self) -> Destination {
        let layouts = [Layout::Unchanged, Layout::ByTags, Layout::Suffixed, Layout::Inbox];
        Destination { disk: self.disk(), layout: self.pick(&layouts) }
    }

    fn disk(&mut self) -> Disk {
        self.pick(&[Disk::Internal, Disk::Internal, Disk::Usb, Disk::Attic])
    }

    fn song(&mut self) -> Song {
        Song { recording: self.recording(), index: self.index() }
    }

    /// First tracks are the most alike, so they come up most often.
    fn recording(&mut self) -> Recording {
        let disc = self.pick(self.cast);
        Recording { disc, track: self.pick(&[0, 0, 1, 2]) % DISCS[disc].titles.len() }
    }

    fn index(&mut self) -> usize {
        self.random.random_range(0..12)
    }

    fn one_in(&mut self, count: u32) -> bool {
        self.random.random_ratio(1, count)
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.random_range(0..choices.len())]
    }
}
