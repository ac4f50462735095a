//! The steps of a story, and how a seed draws them.

use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::changes::{Change, Destination, Edit, Layout, Retag, Selection};
use super::discs::{CASTS, DISCS, Encoding, Form, Recording};
use super::group_marks::GroupMarkKind;
use super::song_marks::SongMarkKind;
use super::world::{Disk, MountPoint, Setup};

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
    /// Also leaves the backup in a music folder, under the name of a song.
    BackUp,
    /// Replaces the data of a single node by the last backup. The files stay as they are.
    Restore,
}

/// When files change.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Moment {
    /// Just before a scan of everything.
    BeforeScan,
    /// So early that the node first scans what the system reports.
    Watched,
    /// So late that a scan waits for the new files to be complete. A scan that finds only deletions
    /// overtakes it.
    JustWritten,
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
    setup: Setup,
}

pub fn draw(seed: u64) -> Vec<Step> {
    let cast = CASTS[seed as usize % CASTS.len()];
    let mut dice = Dice { random: StdRng::seed_from_u64(seed), cast, setup: Setup::of(seed) };

    // The other discs arrive later.
    let first_discs = &cast[..dice.random.random_range(1..=cast.len())];
    let adds = first_discs.iter().map(|disc| dice.first_add(*disc));
    let adds = Vec::from_iter(adds);
    let rework = first_rework(adds[0], dice.setup);
    let mut steps = vec![Step::Change(adds, Moment::BeforeScan)];
    // A copy plays whatever happens to its file, which would hide most faults. The test does not
    // know the bytes of a cue track's copy, and singles have too few stories to spare one.
    let keeps_copies = dice.one_in(5) && cast.iter().all(|disc| DISCS[*disc].form == Form::Album);
    if keeps_copies {
        steps.push(Step::KeepCopies);
    }

    steps.extend((0..FIRST_MARKS).map(|_| dice.mark()));
    if keeps_copies {
        steps.push(Step::BackUp);
    }
    steps.extend(rework);
    steps.extend((steps.len()..STEPS).map(|_| dice.step()));
    steps
}

/// A library recognizes a reworked cue track or single only if it has never had another file, which
/// is rare later in a story.
fn first_rework(add: Change, setup: Setup) -> Option<Step> {
    let Change::Add { disc, disk } = add else { return None };
    let destination = match DISCS[disc].form {
        Form::Album => return None,
        Form::Image if setup.is_restricted => {
            Some(Destination { disk: Disk::Internal, layout: Layout::Unchanged })
        }
        Form::Image => None,
        Form::Singles => Some(Destination { disk, layout: Layout::Suffixed }),
    };
    let edit = Change::Edit(Selection { disc, folder: 0, file: None }, Edit::Rework(destination));
    Some(Step::Change(vec![edit], Moment::BeforeScan))
}

impl Dice {
    fn first_add(&mut self, disc: usize) -> Change {
        let is_private = self.setup.is_restricted && disc == self.cast[0];
        Change::Add { disc, disk: if is_private { Disk::Attic } else { self.disk() } }
    }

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
        let song = self.song();
        if !self.one_in(3) {
            return Step::MarkSong(self.song_mark_kind(), song);
        }

        // The album of a single is named after its folder, which the test does not follow.
        let kind = match song.recording.form() {
            Form::Singles => Follow,
            Form::Album | Form::Image => self.pick(&[SavedAlbum, AlbumRating, Follow]),
        };
        Step::MarkGroup(kind, song)
    }

    fn song_mark_kind(&mut self) -> SongMarkKind {
        use SongMarkKind::{Entry, Like, Play, Rating};
        self.pick(&[Entry, Entry, Entry, Like, Like, Rating, Play])
    }

    fn moment(&mut self) -> Moment {
        match self.random.random_range(0..20) {
            0 => Moment::NodeDown,
            1..3 => Moment::Watched,
            3..5 => Moment::JustWritten,
            5..10 if self.setup.has_own_node => Moment::JustWritten,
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
            _ => {
                let selection = self.selection();
                Change::Edit(selection, self.edit(selection.disc))
            }
        }
    }

    fn selection(&mut self) -> Selection {
        let file = self.one_in(3).then(|| self.index());
        Selection { disc: self.pick(self.cast), folder: self.index(), file }
    }

    fn edit(&mut self, disc: usize) -> Edit {
        use Retag::{Album, AlbumAndArtist, AllTrue, Artist, Number, Title};
        let form = DISCS[disc].form;
        if form == Form::Singles && self.one_in(3) {
            return Edit::Rework(Some(self.destination()));
        }
        // Private songs are at risk when they leave their source.
        if self.setup.is_restricted && self.one_in(5) {
            let to = self.destination();
            let changes_sheet = form == Form::Image && self.one_in(2);
            return if changes_sheet { Edit::Rework(Some(to)) } else { Edit::Move(to) };
        }

        let encoding = self.pick(&[Encoding::Wav, Encoding::FineWav, Encoding::Mp3]);
        match self.random.random_range(0..100) {
            30..53 if form == Form::Image => Edit::Rework(None),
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
