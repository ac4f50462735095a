//! Decides which files form a book, in which order, and whether they belong to a book that the user
//! already has.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use jam_files::layout::{self, Implied};
use jam_files::names;
use jam_media::{Details, Header};
use jam_podcasts::key;
use jam_podcasts::split::Part;
use jam_proto::wire::v1::{EpisodeList, NewEpisode, PodcastShow};

/// How many episode numbers are reserved for the parts of one file. A part lasts at least an hour.
const PARTS_MAX: u32 = 128;
/// This limit and the next keep an episode's number within 32 bits.
const FILES_PER_DISC: u32 = 5_000;
const DISCS_MAX: u32 = 6_000;
/// How many disc numbers are reserved for a folder such as `Part 2` that contains disc folders.
const DISCS_PER_PART: u32 = 100;

pub(super) struct BookFile {
    pub path: PathBuf,
    pub parts: Vec<Part>,
    /// Its tags, whose title is never empty.
    tags: Details,
    fingerprint: u64,
    /// The title of its book.
    book: String,
    /// The name of the book that goes into its key: the album tag, or the name of the file or of
    /// its folder.
    label: String,
    /// The folder of its book.
    folder: PathBuf,
    /// Its disc number, counted from 1.
    disc: u32,
}

impl BookFile {
    /// `is_only_argument` says that the command names just this file. It blocks.
    pub fn new(path: PathBuf, header: Header, parts: Vec<Part>, is_only_argument: bool) -> Self {
        let mut tags = header.details;
        if tags.title.is_empty() {
            tags.title = jam_media::title_from_file_name(&name(&path));
        }

        // The file was just read, so its path resolves unless it has been removed since.
        let real = path.canonicalize().unwrap_or_default();
        let (folder, disc_in_folder) = book_folder(real.parent().unwrap_or(&real));
        let is_whole_book = is_only_argument
            || real.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("m4b"));

        let (album_without_disc, disc_in_album) = match layout::split_disc(&tags.album) {
            Some((album, disc)) if !album.is_empty() => (album, disc),
            _ => (tags.album.as_str(), 0),
        };
        let (book, label) = match tags.album.as_str() {
            "" if is_whole_book => (tags.title.clone(), tags.title.clone()),
            "" => (name(&folder), name(names::album_folder(&real))),
            album => (album_without_disc.to_owned(), album.to_owned()),
        };

        // The disc number is the first of these that is above 1.
        let disc_in_name = Implied::by(Path::new(&name(&path))).disc;
        let discs = [disc_in_folder, tags.disc, disc_in_album, disc_in_name];
        let disc = discs.into_iter().find(|disc| *disc > 1).unwrap_or(1).min(DISCS_MAX);
        Self { path, parts, tags, fingerprint: header.fingerprint, book, label, folder, disc }
    }

    fn author(&self) -> &str {
        if self.tags.album_artist.is_empty() { &self.tags.artist } else { &self.tags.album_artist }
    }

    /// The key of its episode. A file that is added again is recognised by it, so the formula must
    /// not change.
    fn key(&self, title: Option<&str>) -> String {
        let artist = if title.is_some() { "" } else { &self.tags.album_artist };
        let book = key(&["book", title.unwrap_or(&self.label), artist]);
        key(&[&book, &self.tags.title, &self.fingerprint.to_string()])
    }

    /// The key under which the cluster has the file, or its first part, if it was added without
    /// `--title`.
    fn first_key(&self) -> String {
        match self.parts.len() {
            1 => self.key(None),
            count => part_key(&self.key(None), &part_title(&self.tags.title, 0, count)),
        }
    }

    /// Its disc and track number.
    fn position(&self) -> (u32, u32) {
        (self.disc, self.tags.number)
    }

    /// Whether its numbers show that it is not the first file of its book.
    fn continues(&self) -> bool {
        self.disc > 1 || self.tags.number > 1
    }
}

/// The title of one of the parts in which a long file is uploaded.
pub(super) fn part_title(title: &str, index: usize, count: usize) -> String {
    format!("{title}, part {} of {count}", index + 1)
}

pub(super) fn part_key(file_key: &str, part_title: &str) -> String {
    key(&[file_key, part_title])
}

/// Returns each file with its episode. With a `title`, all files are one book. `known` lists what
/// the user already has.
pub(super) fn episodes(
    files: Vec<BookFile>,
    title: Option<&str>,
    known: &EpisodeList,
) -> Vec<(BookFile, NewEpisode)> {
    let mut episodes = Vec::new();
    // Only one of the new books may join each known book.
    let mut joined_keys = BTreeSet::new();
    for book in group_into_books(files, title.is_some()) {
        let show = title.unwrap_or(&book[0].book).to_owned();
        let show_key = if let Some(title) = title {
            key(&["book", title, ""])
        } else if let Some(existing) = known_key(&book, known)
            && joined_keys.insert(existing.clone())
        {
            existing
        } else {
            new_key(&book[0])
        };

        let numbers = episode_numbers(&book, title.is_some());
        for (file, number) in book.into_iter().zip(numbers) {
            let episode = NewEpisode {
                key: file.key(title),
                show_key: show_key.clone(),
                show: show.clone(),
                author: file.author().to_owned(),
                title: file.tags.title.clone(),
                book: true,
                number,
                ..NewEpisode::default()
            };
            episodes.push((file, episode));
        }
    }
    episodes
}

/// Returns the files of each book. No book is empty.
fn group_into_books(files: Vec<BookFile>, is_one_book: bool) -> Vec<Vec<BookFile>> {
    let mut books: Vec<Vec<BookFile>> = Vec::new();
    for file in files {
        let fitting = books.iter_mut().filter(|book| is_one_book || may_belong_to(book, &file));
        // A book of the same author is preferred, and then one in the same folder.
        let best = fitting
            .max_by_key(|book| (book[0].author() == file.author(), book[0].folder == file.folder));
        match best {
            Some(book) => book.push(file),
            None => books.push(vec![file]),
        }
    }
    books
}

/// Whether a file may be a part of a book. A file with another artist may be a chapter with another
/// narrator, unless the track numbers start over.
fn may_belong_to(book: &[BookFile], file: &BookFile) -> bool {
    let first = &book[0];
    let has_other_album_artist = first.tags.album_artist != file.tags.album_artist
        && !first.tags.album_artist.is_empty()
        && !file.tags.album_artist.is_empty();
    if first.book != file.book || has_other_album_artist {
        return false;
    }

    let is_same_folder = first.folder == file.folder;
    let is_same_author = first.author() == file.author();
    let repeats_number = || book.iter().any(|other| other.position() == file.position());
    match (is_same_folder, is_same_author) {
        (true, true) => true,
        (true, false) => file.tags.number == 0 || !repeats_number(),
        (false, true) => !file.tags.album.is_empty(),
        (false, false) => !file.tags.album.is_empty() && file.continues() && !repeats_number(),
    }
}

/// The key for a new book. Untagged books of the same name are distinguished by their folders.
fn new_key(file: &BookFile) -> String {
    let is_tagged = !file.tags.album.is_empty() && !file.author().is_empty();
    let folder = if is_tagged { Path::new("") } else { file.folder.as_path() };
    key(&["book", &file.book, file.author(), &folder.to_string_lossy()])
}

/// The key of the known book that already has these files, or that they continue.
fn known_key(book: &[BookFile], known: &EpisodeList) -> Option<String> {
    let file_keys: BTreeSet<String> = book.iter().map(BookFile::first_key).collect();
    let same_title = known
        .shows
        .iter()
        .filter(|show| show.book && !show.key.is_empty() && show.title == book[0].book);

    let rank = |show: &PodcastShow| Evidence::of(book, &file_keys, show, known);
    let (evidence, key) = same_title.map(|show| (rank(show), &show.key)).max()?;
    (evidence != Evidence::default()).then(|| key.clone())
}

/// The signs that new files belong to a known book of the same title. The fields are compared in
/// this order, so the strongest comes first.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Evidence {
    /// The book has their author, and already contains one of the files.
    has_same_file: bool,
    /// The book has the key that a new one would get.
    has_same_key: bool,
    has_same_author: bool,
    /// Their numbers show that they continue a book, and no tag contradicts that it is this one.
    is_continuation: bool,
}

impl Evidence {
    /// Compares the files of a book, of which there is at least one, with an existing show.
    fn of(
        book: &[BookFile],
        file_keys: &BTreeSet<String>,
        show: &PodcastShow,
        known: &EpisodeList,
    ) -> Self {
        let first = &book[0];
        let mut episodes = known
            .episodes
            .iter()
            .filter_map(|episode| Some((episode, episode.song.as_ref()?)))
            .filter(|(_, song)| song.album_id == show.id);

        let has_author = book.iter().any(|file| file.author() == show.author);
        let may_have_author = has_author || first.tags.album_artist.is_empty();
        let numbers_of_disc = episode_number(first, 0)..=episode_number(first, FILES_PER_DISC);
        let has_disc = episodes.clone().any(|(_, song)| numbers_of_disc.contains(&song.number));
        let continues =
            book.iter().all(BookFile::continues) && (first.tags.number > 1 || !has_disc);

        Self {
            has_same_file: has_author
                && episodes.any(|(episode, _)| file_keys.contains(&episode.key)),
            has_same_key: show.key == new_key(first),
            has_same_author: has_author && !show.author.is_empty(),
            is_continuation: may_have_author && continues,
        }
    }
}

/// The episode number of each file. The numbers come from disc and track where those are distinct,
/// so that files can be added in any order.
fn episode_numbers(book: &[BookFile], has_typed_title: bool) -> Vec<u32> {
    let positions: Vec<_> = book.iter().map(BookFile::position).collect();
    if has_typed_title && !positions.is_sorted() {
        // The user has listed the files in an order of their own.
        return (0..book.len() as u32).map(|index| episode_number(&book[0], index)).collect();
    }

    let are_distinct = BTreeSet::from_iter(&positions).len() == book.len();
    let is_numbered = are_distinct && book.iter().all(|file| file.tags.number > 0);

    let mut files_by_disc = BTreeMap::<u32, u32>::new();
    let mut numbers = Vec::new();
    for file in book {
        let count = files_by_disc.entry(file.disc).or_default();
        *count += 1;
        let track = if is_numbered { file.tags.number } else { *count };
        numbers.push(episode_number(file, track - 1));
    }
    numbers
}

/// The episode number of the file at `index` on the same disc as `file`.
fn episode_number(file: &BookFile, index: u32) -> u32 {
    ((file.disc - 1) * FILES_PER_DISC + index.min(FILES_PER_DISC - 1)) * PARTS_MAX + 1
}

/// Returns the folder of a book, which may not exist, and the number of the disc that `folder`
/// holds. The number is 0 if `folder` is the book's own folder. It blocks.
fn book_folder(folder: &Path) -> (PathBuf, u32) {
    let Some((above, disc)) = as_part(folder) else { return (folder.to_owned(), 0) };
    match as_part(&above) {
        Some((book, part)) => (book, (part - 1) * DISCS_PER_PART + disc),
        None => (above, disc),
    }
}

/// If a folder holds one disc or part of a book, returns the book's folder and that number.
///
/// `Part 2` is distinguished from `Catch 22` by the folders beside it: parts count up from 1, and
/// make up most of their book's folders.
fn as_part(folder: &Path) -> Option<(PathBuf, u32)> {
    let own_name = name(folder);
    let parent = folder.parent()?;
    if let Some((title, disc)) = layout::split_disc(&own_name) {
        let is_inside = title.is_empty() || layout::is_named_after(parent, title);
        let book = if is_inside { parent.to_owned() } else { parent.join(title) };
        return Some((book, disc));
    }

    let (stem, part) = layout::split_number(&own_name)?;
    let siblings = subfolder_names(parent)?;
    let has_same_stem =
        |sibling: &&String| layout::split_number(sibling).is_some_and(|(other, _)| other == stem);
    let parts = siblings.iter().filter(has_same_stem).count();

    let is_title = stem.contains(' ') && !layout::is_named_after(folder, &name(parent));
    let is_part = part as usize <= parts + 1
        && parts * 2 > siblings.len()
        && !is_title
        && !layout::is_container(&name(parent));
    is_part.then(|| (parent.to_owned(), part))
}

/// The names of the folders in a folder, without hidden and system ones. They only feed a guess, so
/// what can't be read is left out.
fn subfolder_names(folder: &Path) -> Option<Vec<String>> {
    let paths = std::fs::read_dir(folder).ok()?.flatten().map(|entry| entry.path());
    let subfolders = paths.filter(|path| path.is_dir()).map(|path| name(&path));
    Some(subfolders.filter(|subfolder| !names::is_litter(subfolder.as_ref())).collect())
}

fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
