//! Finds the files that `jam add` uploads, and their order.
//!
//! Files are taken as they are named, and the songs of a playlist or cue sheet as they are listed.
//! A folder is taken with all that is in it, album by album in the order of their paths, and within
//! an album by disc, track number and file name. Files that are not songs, and those that Jam
//! itself wrote, are left out with a note. The node decides whether a song can be played.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use jam_files::convert::{Convertible, Ffmpeg};
use jam_files::layout::Implied;
use jam_files::{cue, names, own};
use jam_media::{Details, Limits, Tags};
use jam_proto::error_code::ErrorCode;
use jam_world::system;

use super::playlist::{self, Listed};
use super::sheets;
use crate::error::Failure;
use crate::print::text;

/// The files to add, in order, and those that were left out.
#[derive(Debug, Default)]
pub struct Plan {
    /// The files to add. A song that a node serves already is listed by its URL.
    pub files: Vec<PathBuf>,
    /// The titles that a playlist gives some of the files, by their index.
    pub titles: BTreeMap<usize, String>,
    /// The names that apply to some of the files if their own tags lack them.
    pub supplied: BTreeMap<PathBuf, Tags>,
    /// The cue track to cut from each file that is a disc image, by the file's index.
    pub tracks: BTreeMap<usize, cue::Track>,
    /// Cue sheets in a folder that can't be used.
    pub bad_sheets: Vec<BadSheet>,
    /// Files in a folder that are not songs, or are Jam's own.
    pub skipped: Vec<PathBuf>,
    /// The folders within a named one that can't be read.
    pub unread: Vec<Unread>,
}

/// A cue sheet that can't be used.
#[derive(Debug)]
pub struct BadSheet {
    /// The cue sheet.
    pub path: PathBuf,
    /// The reason.
    pub why: String,
}

/// A folder that can't be read.
#[derive(Debug)]
pub struct Unread {
    /// The folder.
    pub folder: PathBuf,
    /// The reason.
    pub why: String,
}

/// A song in a folder, with the tags that it is sorted by.
struct TaggedSong {
    path: PathBuf,
    tags: Tags,
}

impl Plan {
    /// Expands the files, folders, playlists and cue sheets that the command line names.
    pub fn of(named: &[PathBuf]) -> Result<Self, Failure> {
        let mut plan = Self::default();
        for path in named {
            plan.add_named(path)?;
        }

        if plan.files.is_empty() {
            let mut message =
                "there are no songs in that folder or playlist; name another one".to_owned();
            if let Some(Unread { folder, why }) = plan.unread.first() {
                message += &format!(" (skipped {}: {why})", text::path(folder));
            }
            return Err(Failure::refused(ErrorCode::NoSongs, message));
        }
        Ok(plan)
    }

    /// Adds what one argument names: a web address, a folder, a playlist, a cue sheet or a file.
    fn add_named(&mut self, path: &Path) -> Result<(), Failure> {
        if path.to_str().is_some_and(jam_files::location::is_web_address) {
            self.files.push(path.to_owned());
            return Ok(());
        }

        let kind = fs::metadata(path).map_err(|error| {
            let mut what = format!("can't read {}", text::path(path));
            if error.kind() == io::ErrorKind::NotFound && is_pattern(path) {
                what += " (no file matches the pattern, or it is quoted)";
            }
            Failure::local(what, error)
        })?;

        if kind.is_dir() {
            self.add_folder(path).map_err(|error| {
                Failure::local(format!("can't read the folder {}", text::path(path)), error)
            })
        } else if kind.is_file() && playlist::is_list(path) {
            self.add_list(path).map_err(|error| {
                Failure::local(format!("can't use the playlist {}", text::path(path)), error)
            })
        } else if kind.is_file() && names::is_cue_sheet(path.as_os_str()) {
            self.add_sheet(path).map_err(|error| {
                Failure::local(format!("can't use the cue sheet {}", text::path(path)), error)
            })
        } else if kind.is_file() {
            self.files.push(path.to_owned());
            Ok(())
        } else {
            Err(Failure::Usage(format!(
                "{} is not a regular file; name a song or a folder of songs",
                text::path(path)
            )))
        }
    }

    /// Adds the songs of a playlist. A missing song is reported when its turn comes.
    fn add_list(&mut self, path: &Path) -> io::Result<()> {
        for Listed { path, title } in playlist::read(path)? {
            if let Some(title) = title {
                self.titles.insert(self.files.len(), title);
            }
            self.files.push(path);
        }
        Ok(())
    }

    fn add_sheet(&mut self, sheet: &Path) -> io::Result<()> {
        let files = sheets::read(sheet)?;
        let has_image = sheets::has_image(&files);
        for (path, file) in files {
            self.add_described(path, file, has_image);
        }
        Ok(())
    }

    /// Adds the tracks that a cue sheet describes for one file. Without an image, a sheet is only a
    /// playlist.
    fn add_described(&mut self, path: PathBuf, file: cue::File, sheet_has_image: bool) {
        let has_album_tag = || tags_of(&path).is_some_and(|tags| tags.album.is_some());
        let is_cut = sheet_has_image && (file.is_image() || file.names_its_songs(has_album_tag()));
        for track in file.tracks {
            if is_cut {
                self.tracks.insert(self.files.len(), track);
            } else {
                self.titles.insert(self.files.len(), track.details.title);
            }
            self.files.push(path.clone());
        }
    }

    /// Adds the songs in a folder and its subfolders, ordered by their tags. A disc image with a
    /// cue sheet is added as its tracks.
    fn add_folder(&mut self, folder: &Path) -> io::Result<()> {
        let mut found = Vec::new();
        walk(folder, &mut found, &mut self.unread)?;

        let mut songs = Vec::new();
        let mut described = Vec::<(PathBuf, cue::File)>::new();
        for path in found {
            if names::is_cue_sheet(path.as_os_str()) {
                match sheets::read(&path) {
                    Ok(files) if sheets::has_image(&files) => described.extend(files),
                    Ok(_) => {}
                    Err(error) => self.bad_sheets.push(BadSheet { path, why: error.to_string() }),
                }
            } else if let Some(tags) = tags_of(&path) {
                songs.push(TaggedSong { path, tags });
            } else {
                self.skipped.push(path);
            }
        }

        described.sort_by_key(|(path, file)| file.rank_for(path.file_name().unwrap_or_default()));
        let mut best = BTreeMap::new();
        for (path, file) in described {
            best.entry(path).or_insert(file);
        }

        for path in in_tag_order(songs) {
            match best.remove(&path) {
                Some(file) => self.add_described(path, file, true),
                None => self.files.push(path),
            }
        }
        Ok(())
    }

    /// The size of the file at `index`; 0 for a cue track, whose size is known once it is cut.
    pub fn bytes(&self, index: usize) -> u64 {
        if self.tracks.contains_key(&index) {
            return 0;
        }
        fs::metadata(&self.files[index]).map_or(0, |file| file.len())
    }
}

/// Whether a file is part of a backup, a data folder or a cache. What is wrong with one that can't
/// be read is reported when its turn comes.
fn is_own(path: &Path) -> bool {
    let Ok(real) = system::real_path(path) else { return false };
    let name = real.file_name().unwrap_or_default();
    let has_own_contents =
        || fs::File::open(&real).and_then(|file| own::has_own_contents(name, file));
    own::is_own_path(&real)
        || (own::may_have_own_contents(name) && has_own_contents().unwrap_or(false))
}

/// The tags that a file is sorted by; `None` if it is not a song. What is wrong with a song is
/// reported when its turn comes.
fn tags_of(path: &Path) -> Option<Tags> {
    if names::is_companion(path.as_os_str()) || !path.exists() || is_own(path) {
        return None;
    }

    let limits = Limits { secs_max: u64::MAX };
    let converted = |refusal: jam_media::Refusal| {
        let format = Convertible::of(&refusal)?;
        Ffmpeg::find(&std::env::temp_dir())?.header(path, format, limits).ok()
    };
    let header = match jam_media::file(path).map(|file| jam_media::read_header(file, limits)) {
        Ok(Ok(header)) => Some(header),
        Ok(Err(refusal)) if refusal.is_not_a_song() => return None,
        Ok(Err(refusal)) => converted(refusal),
        Err(_) => None,
    };

    let Details { artist, album, album_artist, disc, number, .. } =
        header.unwrap_or_default().details;
    let mut tags = Tags::default();
    tags.artist = (!artist.is_empty()).then_some(artist);
    tags.album = (!album.is_empty()).then_some(album);
    tags.album_artist = (!album_artist.is_empty()).then_some(album_artist);
    tags.disc_number = (disc > 0).then_some(disc);
    tags.track_number = (number > 0).then_some(number);
    Some(tags)
}

/// Collects every regular file below `folder`, sorted by path. Hidden files are skipped, and so are
/// links to folders, which could form a cycle. A subfolder that can't be read goes to `unread`.
fn walk(folder: &Path, found: &mut Vec<PathBuf>, unread: &mut Vec<Unread>) -> io::Result<()> {
    let mut entries: Vec<_> = fs::read_dir(folder)?.collect::<Result<_, _>>()?;
    entries.sort_by(|a, b| names::natural_order(&a.file_name(), &b.file_name()));

    for entry in entries {
        if names::is_litter(&entry.file_name()) {
            continue;
        }
        let path = entry.path();
        if entry.file_type()?.is_dir() {
            if let Err(error) = walk(&path, found, unread) {
                unread.push(Unread { folder: path, why: error.to_string() });
            }
        } else if fs::metadata(&path).is_ok_and(|kind| kind.is_file()) {
            found.push(path);
        } else if path.is_dir() {
            let why = "it is a link, which is not followed; name it to add its songs".to_owned();
            unread.push(Unread { folder: path, why });
        } else if !path.exists() {
            // A broken link is reported with the files that are not songs.
            found.push(path);
        }
    }
    Ok(())
}

/// Sorts songs by album, disc and track. `songs` must be sorted by path, which breaks ties. Albums
/// of the same name are distinguished by their artist. A song without an album artist belongs to
/// the album of that name in its folder.
///
/// An album may span folders, unless they repeat a position: then they are two editions, or discs
/// without numbers.
fn in_tag_order(songs: Vec<TaggedSong>) -> Vec<PathBuf> {
    let position = |index: usize| {
        let TaggedSong { path, tags } = &songs[index];
        let in_name =
            || Some(Implied::by(path.file_name()?.as_ref()).disc).filter(|disc| *disc > 0);
        let disc = tags
            .disc_number
            .or_else(|| names::disc_number(path.parent()?.file_name()?))
            .or_else(in_name);
        // A disc without a number is the only one; a track without one comes after those that have
        // one.
        (disc.unwrap_or(1), tags.track_number.unwrap_or(u32::MAX))
    };

    // For each album: its rank, which is the index of its first song, and the positions that are
    // taken.
    let mut albums = BTreeMap::<_, (usize, BTreeSet<(u32, u32)>)>::new();
    let mut keyed = Vec::new();
    for (members, artist) in album_parts(&songs) {
        let first = members[0];
        let album = songs[first].tags.album.as_deref();
        let positions: BTreeSet<_> = members.iter().map(|index| position(*index)).collect();
        let (rank, taken) = albums.entry((album, artist)).or_insert((first, BTreeSet::new()));
        if album.is_none() || !taken.is_disjoint(&positions) {
            *rank = first;
            taken.clear();
        }
        taken.extend(positions);
        keyed.extend(members.into_iter().map(|index| (*rank, position(index), index)));
    }

    keyed.sort_unstable();
    keyed.into_iter().map(|(_, _, index)| songs[index].path.clone()).collect()
}

/// The indices of the songs of each album in each folder, with the album's artist, in the order of
/// their first songs.
fn album_parts(songs: &[TaggedSong]) -> Vec<(Vec<usize>, Option<&str>)> {
    let mut folders = BTreeMap::<_, Vec<(usize, &Tags)>>::new();
    for (index, TaggedSong { path, tags }) in songs.iter().enumerate() {
        folders.entry((path.parent(), &tags.album)).or_default().push((index, tags));
    }

    let mut parts = Vec::new();
    for members in folders.into_values() {
        let (_, first) = members[0];
        let is_solo = members.iter().all(|(_, tags)| tags.artist == first.artist);
        let solo_artist = if is_solo { first.artist.as_deref() } else { None };
        let named = members.iter().find_map(|&(_, tags)| tags.album_artist.as_deref());
        let usual = named.or(solo_artist);

        let mut by_artist = BTreeMap::<_, Vec<usize>>::new();
        for (index, tags) in members {
            by_artist.entry(tags.album_artist.as_deref().or(usual)).or_default().push(index);
        }
        parts.extend(by_artist.into_iter().map(|(artist, indices)| (indices, artist)));
    }
    parts.sort();
    parts
}

/// Whether a path has wildcards that a shell would have expanded.
fn is_pattern(path: &Path) -> bool {
    path.to_string_lossy().contains(['*', '?', '['])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn song(path: &str, album: Option<&str>, disc: Option<u32>, track: Option<u32>) -> TaggedSong {
        let mut tags = Tags::default();
        tags.album = album.map(str::to_owned);
        tags.disc_number = disc;
        tags.track_number = track;
        TaggedSong { path: path.into(), tags }
    }

    fn ordered(songs: Vec<TaggedSong>) -> Vec<String> {
        in_tag_order(songs).into_iter().map(|path| path.display().to_string()).collect()
    }

    #[test]
    fn songs_are_sorted_by_disc_then_track_then_name() {
        let songs = vec![
            song("x/a.mp3", Some("A"), Some(2), Some(1)),
            song("x/b.mp3", Some("A"), None, Some(10)),
            song("x/c.mp3", Some("A"), Some(1), Some(9)),
            song("x/d.mp3", Some("A"), Some(1), None),
            song("x/e.mp3", Some("A"), Some(1), None),
        ];
        assert_eq!(ordered(songs), ["x/c.mp3", "x/b.mp3", "x/d.mp3", "x/e.mp3", "x/a.mp3"]);
    }

    #[test]
    fn albums_stay_together_also_across_folders() {
        let songs = vec![
            song("m/cd1/02.mp3", Some("B"), Some(1), Some(2)),
            song("m/cd2/01.mp3", Some("B"), Some(2), Some(1)),
            song("m/other/01.mp3", Some("A"), None, Some(1)),
            song("m/z/01.mp3", Some("B"), Some(1), Some(1)),
            song("untagged/b.mp3", None, None, None),
        ];
        let want =
            ["m/z/01.mp3", "m/cd1/02.mp3", "m/cd2/01.mp3", "m/other/01.mp3", "untagged/b.mp3"];
        assert_eq!(ordered(songs), want);
    }

    #[test]
    fn albums_of_one_name_are_told_apart_by_their_artist() {
        let by = |artist: Option<&str>, path: &str, track: u32| {
            let mut tagged = song(path, Some("Greatest Hits"), None, Some(track));
            tagged.tags.album_artist = artist.map(str::to_owned);
            tagged
        };
        let songs = vec![
            by(Some("Ann"), "a/1.mp3", 2),
            by(None, "a/2.mp3", 1),
            by(Some("Ben"), "b/1.mp3", 1),
            by(Some("Ann"), "b/2.mp3", 3),
        ];
        assert_eq!(ordered(songs), ["a/2.mp3", "a/1.mp3", "b/2.mp3", "b/1.mp3"]);
    }

    #[test]
    fn the_songs_of_a_backup_are_left_out_of_a_folder_unless_they_are_named() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let songs = folder.path().join("shared.uploads/songs/ab");
        let upload = songs.join("ab".repeat(32));
        let album_song = songs.join("01.wav");
        fs::create_dir_all(&songs).expect("made");
        fs::write(&upload, wav(1000)).expect("written");
        fs::write(&album_song, wav(1000)).expect("written");
        std::os::unix::fs::symlink(&upload, songs.join("02.wav")).expect("a link");

        let plan = Plan::of(&[folder.path().to_owned()]).expect("readable");
        assert_eq!(plan.files, [album_song]);
        assert_eq!(plan.skipped.len(), 2);
        assert_eq!(Plan::of(std::slice::from_ref(&upload)).expect("readable").files, [upload]);
    }

    #[test]
    fn files_in_a_folder_that_are_not_songs_are_skipped() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::write(folder.path().join("cover.txt"), "no song").expect("written");
        fs::write(folder.path().join(".hidden"), "no song").expect("written");
        fs::create_dir(folder.path().join("sub")).expect("made");
        fs::write(folder.path().join("sub/silence.wav"), wav(1000)).expect("written");

        let plan = Plan::of(&[folder.path().to_owned()]).expect("readable");
        assert_eq!(plan.files, [folder.path().join("sub/silence.wav")]);
        assert_eq!(plan.skipped, [folder.path().join("cover.txt")]);
        assert!(Plan::of(&[folder.path().join("nowhere")]).is_err());

        let socket = folder.path().join("socket");
        let _listener = std::os::unix::net::UnixListener::bind(&socket).expect("a socket");
        let refused = Plan::of(&[socket]).expect_err("no file").to_string();
        assert!(refused.contains("not a regular file"), "{refused}");
    }

    #[test]
    fn an_unreadable_folder_is_reported_and_the_rest_is_added() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        fs::write(folder.path().join("silence.wav"), wav(1000)).expect("written");
        // Permissions do not stop root, so the folder is nested until its path is too long for any
        // call.
        let name = "d".repeat(60);
        let mode = rustix::fs::Mode::RWXU;
        let mut at = rustix::fd::OwnedFd::from(fs::File::open(folder.path()).expect("a folder"));
        for _ in 0..80 {
            rustix::fs::mkdirat(&at, &name, mode).expect("made");
            let flags = rustix::fs::OFlags::DIRECTORY;
            at = rustix::fs::openat(&at, &name, flags, mode).expect("open");
        }

        let plan = Plan::of(&[folder.path().to_owned()]).expect("readable");
        assert_eq!(plan.files, [folder.path().join("silence.wav")]);
        assert_eq!(plan.unread.len(), 1);
        assert!(!plan.unread[0].why.is_empty());
    }

    #[test]
    fn a_list_is_taken_in_its_order_with_its_titles() {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let list = folder.path().join("list.m3u8");
        let song = folder.path().join("own.wav");
        fs::write(&list, "#EXTM3U\n2.mp3\n#EXTINF:5,Ann - First\n1.mp3\n").expect("written");
        fs::write(&song, wav(10)).expect("written");

        let plan = Plan::of(&[song.clone(), list.clone()]).expect("readable");
        assert_eq!(plan.files, [song, folder.path().join("2.mp3"), folder.path().join("1.mp3")]);
        assert_eq!(plan.titles, BTreeMap::from([(2, "Ann - First".to_owned())]));

        fs::write(&list, "#EXTM3U\n#EXT-X-VERSION:3\npart1.ts\n").expect("written");
        let refused = Plan::of(&[list]).expect_err("no songs").to_string();
        assert!(refused.contains("parts of a stream"), "{refused}");
    }

    fn wav(frames: u32) -> Vec<u8> {
        let mut bytes = std::io::Cursor::new(Vec::new());
        let spec = hound::WavSpec {
            channels: 1,
            sample_rate: 8000,
            bits_per_sample: 16,
            sample_format: hound::SampleFormat::Int,
        };
        let mut writer = hound::WavWriter::new(&mut bytes, spec).expect("a cursor takes all");
        for frame in 0..frames {
            writer.write_sample((frame % 100) as i16).expect("a cursor takes all");
        }
        writer.finalize().expect("a cursor takes all");
        bytes.into_inner()
    }
}
