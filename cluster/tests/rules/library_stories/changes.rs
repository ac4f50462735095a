//! What a person does to files and disks.
//!
//! A change makes sense in any world, or else does nothing. So any part of a story is a story.

use std::collections::BTreeSet;

use super::discs::{Audio, DISCS, Encoding, Form, Recording, Tags, UNKNOWN_ALBUM};
use super::world::{Disk, File, FileId, Files, Folder, Location, MountPoint, World};

#[derive(Clone, Copy, Debug)]
pub enum Change {
    Add {
        disc: usize,
        disk: Disk,
    },
    Edit(Selection, Edit),
    /// Puts back the files that were deleted last.
    Undelete,
    Unmount(Disk, MountPoint),
    Mount(Disk),
}

/// Files of one disc in one folder. Each number wraps around.
#[derive(Clone, Copy, Debug)]
pub struct Selection {
    pub disc: usize,
    pub folder: usize,
    /// `None`: all of them. An image is always selected whole.
    pub file: Option<usize>,
}

#[derive(Clone, Copy, Debug)]
pub enum Edit {
    Copy(Destination),
    CopyToCompilation(Disk),
    Move(Destination),
    /// Keeps the original, unless the new file has its path.
    Transcode(Encoding, Option<Destination>),
    /// Deletes the original.
    Convert(Encoding),
    /// Changes the audio, and keeps the file's name and length. In a cue sheet, it corrects the
    /// bounds and the numbers.
    Rework(Option<Destination>),
    Retag(Retag),
    Delete,
}

#[derive(Clone, Copy, Debug)]
pub struct Destination {
    pub disk: Disk,
    pub layout: Layout,
}

#[derive(Clone, Copy, Debug)]
pub enum Layout {
    Unchanged,
    /// `Artist/Album/01 Title`
    ByTags,
    /// `Artist/Album (copy)`
    Suffixed,
    /// `Inbox/Album`, where albums of the same title meet.
    Inbox,
}

/// Most of them switch between the true value and another one.
#[derive(Clone, Copy, Debug)]
pub enum Retag {
    Album,
    Artist,
    AlbumAndArtist,
    Title,
    Number,
    AllTrue,
}

/// The owner of the files.
#[derive(Default)]
pub struct Collector {
    pub world: World,
    trash: Vec<Files>,
    files_made: u32,
}

impl Collector {
    /// Returns what has happened, in words.
    pub fn apply(&mut self, change: Change) -> Option<String> {
        match change {
            Change::Add { disc, disk } => Some(self.add(disc, disk)),
            Change::Edit(selection, edit) => self.edit(self.select(selection)?, edit),
            Change::Undelete => self.undelete(),
            Change::Unmount(disk, left) => {
                let is_new = self.world.unmounted.insert(disk, left) != Some(left);
                let rest = if left == MountPoint::Empty { "" } else { ", leaving a stray folder" };
                is_new.then(|| format!("unmount {}{rest}", disk.mount_point()))
            }
            Change::Mount(disk) => {
                self.world.unmounted.remove(&disk).map(|_| format!("mount {}", disk.mount_point()))
            }
        }
    }

    fn add(&mut self, disc: usize, disk: Disk) -> String {
        let mut added = Files::new();
        for recording in Recording::all_of(disc) {
            let encoding =
                if recording.form() == Form::Image { Encoding::Cue } else { Encoding::Wav };
            let audio = Audio { recording, encoding };
            let file = File { id: self.new_id(), audio, tags: recording.first_tags() };
            added.insert(by_tags(disk, &file), file);
        }

        let line =
            format!("add {} by {} as {}", DISCS[disc].album, DISCS[disc].artist, list(&added));
        self.world.files.extend(added);
        line
    }

    fn select(&self, selection: Selection) -> Option<Files> {
        let of_disc = || {
            self.world.files.iter().filter(|(_, file)| file.audio.recording.disc == selection.disc)
        };
        let folders = BTreeSet::from_iter(of_disc().map(|(at, _)| &at.folder));
        let folder = *folders.iter().cycle().nth(selection.folder)?;

        let mut files = Vec::from_iter(of_disc().filter(|(at, _)| at.folder == *folder));
        if let Some(index) = selection.file
            && DISCS[selection.disc].form != Form::Image
        {
            files = vec![files[index % files.len()]];
        }
        Some(files.into_iter().map(|(at, file)| (at.clone(), file.clone())).collect())
    }

    fn edit(&mut self, selected: Files, edit: Edit) -> Option<String> {
        let is_image = selected.keys().any(|at| at.track.is_some());
        if is_image && matches!(edit, Edit::Transcode(..) | Edit::Convert(_)) {
            return None;
        }

        let before = self.world.files.clone();
        if matches!(edit, Edit::Move(_) | Edit::Convert(_) | Edit::Rework(_) | Edit::Delete) {
            self.world.files.retain(|at, _| !selected.contains_key(at));
        }
        let made: Files =
            selected.iter().filter_map(|(at, file)| self.edited(at, file, edit)).collect();
        self.world.files.extend(made.clone());
        if self.world.files == before {
            return None;
        }

        let from = list(&selected);
        Some(match edit {
            Edit::Copy(_) => format!("copy {from} to {}", list(&made)),
            Edit::CopyToCompilation(_) => format!("copy and retag {from} to {}", list(&made)),
            Edit::Move(_) => format!("move {from} to {}", list(&made)),
            Edit::Transcode(to, _) => format!("transcode {from} to {} ({to:?})", list(&made)),
            Edit::Convert(to) => format!("replace {from} by a transcode ({to:?})"),
            Edit::Rework(_) => format!("rework {from} into {}", list(&made)),
            Edit::Retag(_) => format!("retag {from} as {}", list_tags(&made)),
            Edit::Delete => {
                self.trash.push(selected);
                format!("delete {from}")
            }
        })
    }

    /// The file that an edit makes of one file.
    fn edited(&mut self, at: &Location, file: &File, edit: Edit) -> Option<(Location, File)> {
        let mut at = at.clone();
        let mut file = file.clone();
        if !matches!(edit, Edit::Move(_) | Edit::Retag(_)) {
            file.id = self.new_id();
        }

        match edit {
            Edit::Copy(to) | Edit::Move(to) | Edit::Transcode(_, Some(to)) => {
                at = to.locate(&at, &file);
            }
            Edit::CopyToCompilation(disk) => {
                file.tags.album = "Summer Mix".to_owned();
                file.tags.album_artist = "Various Artists".to_owned();
                file.tags.number = 10 + file.audio.recording.serial();
                at = by_tags(disk, &file);
            }
            Edit::Rework(to) => {
                rework(&mut file);
                if let Some(to) = to {
                    at.folder = to.locate(&at, &file).folder;
                }
            }
            Edit::Retag(retag) => retag.apply(&mut file),
            Edit::Delete => return None,
            Edit::Transcode(_, None) | Edit::Convert(_) => {}
        }

        if let Edit::Transcode(encoding, _) | Edit::Convert(encoding) = edit {
            file.audio.encoding = encoding;
            at.extension = encoding.extension();
        }
        Some((at, file))
    }

    fn undelete(&mut self) -> Option<String> {
        let mut files = self.trash.pop()?;
        // An undo may have brought them back already.
        files.retain(|_, file| self.world.files.values().all(|other| other.id != file.id));
        let line = (!files.is_empty()).then(|| format!("put back {}", list(&files)));
        self.world.files.extend(files);
        line
    }

    fn new_id(&mut self) -> FileId {
        self.files_made += 1;
        FileId(self.files_made)
    }
}

impl Destination {
    fn locate(self, from: &Location, file: &File) -> Location {
        let name = match self.layout {
            Layout::Unchanged => from.folder.name.clone(),
            Layout::ByTags => return by_tags(self.disk, file),
            Layout::Suffixed => format!("{}/{} (copy)", file.tags.album_artist, album_folder(file)),
            Layout::Inbox => format!("Inbox/{}", album_folder(file)),
        };
        Location { folder: Folder { disk: self.disk, name }, ..from.clone() }
    }
}

/// A second time, it brings the first audio back.
fn rework(file: &mut File) {
    file.audio.encoding = match file.audio.encoding {
        Encoding::Wav => Encoding::FineWav,
        Encoding::FineWav => Encoding::Wav,
        Encoding::Mp3 => Encoding::Mp3,
        Encoding::Cue => Encoding::CorrectedCue,
        Encoding::CorrectedCue => Encoding::Cue,
    };
    if file.audio.recording.form() == Form::Image {
        Retag::Number.apply(file);
    }
}

fn by_tags(disk: Disk, file: &File) -> Location {
    let Audio { recording, encoding } = file.audio;
    let name = format!("{}/{}", file.tags.album_artist, album_folder(file));
    let stem = match recording.form() {
        Form::Album => format!("{:02} {}", file.tags.number, file.tags.title),
        Form::Image => "Image".to_owned(),
        Form::Singles => file.tags.title.clone(),
    };
    let track = (recording.form() == Form::Image).then_some(recording.track);
    Location { folder: Folder { disk, name }, stem, extension: encoding.extension(), track }
}

fn album_folder(file: &File) -> &str {
    match DISCS[file.audio.recording.disc].rip_folder {
        Some(folder) if file.tags.album == UNKNOWN_ALBUM => folder,
        _ if file.tags.album.is_empty() => "Demos",
        _ => &file.tags.album,
    }
}

impl Retag {
    fn apply(self, file: &mut File) {
        let truth = file.audio.recording.true_tags();
        let tags = &mut file.tags;
        let switch = |tag: &mut String, truth: &str, suffix: &str| {
            let other = format!("{truth} {suffix}");
            *tag = if tag == truth { other.trim().to_owned() } else { truth.to_owned() };
        };

        if matches!(self, Self::Album | Self::AlbumAndArtist) {
            switch(&mut tags.album, &truth.album, "Revisited");
        }
        if matches!(self, Self::Artist | Self::AlbumAndArtist) {
            let is_own_album = tags.album_artist == tags.artist;
            switch(&mut tags.artist, &truth.artist, "Trio");
            if is_own_album {
                tags.album_artist.clone_from(&tags.artist);
            }
        }

        match self {
            Self::Title => switch(&mut tags.title, &truth.title, "Song"),
            Self::Number if tags.number == truth.number => tags.number += 5,
            Self::Number => tags.number = truth.number,
            Self::AllTrue => *tags = truth,
            Self::Album | Self::Artist | Self::AlbumAndArtist => {}
        }
    }
}

/// As in `Music/Fir/Cones/{01 Needle.wav, 02 Resin.wav}`.
fn list(files: &Files) -> String {
    let folders = BTreeSet::from_iter(files.keys().map(|at| &at.folder));
    let in_folder = |folder: &Folder| {
        let own = files.keys().filter(|at| at.folder == *folder);
        let mut names = Vec::from_iter(own.map(|at| format!("{}.{}", at.stem, at.extension)));
        names.dedup();
        format!("{folder}/{{{}}}", names.join(", "))
    };
    Vec::from_iter(folders.into_iter().map(in_folder)).join(" and ")
}

fn list_tags(files: &Files) -> String {
    let describe = |file: &File| {
        let Tags { artist, album, number, title, .. } = &file.tags;
        format!("{artist}|{album}|{number}|{title}")
    };
    Vec::from_iter(files.values().map(describe)).join(", ")
}
