//! Which files form a book, in which order, and whether they belong to one that the person has
//! already.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use jam_files::layout::{self, Implied};
use jam_files::names;
use jam_media::{Details, Header};
use jam_podcasts::key;
use jam_podcasts::split::Part;
use jam_proto::wire::v1::{EpisodeList, NewEpisode, PodcastShow};

/// The numbers that one file's parts may take. A part lasts an hour at least.
const PARTS_MAX: u32 = 128;
/// These keep an episode's number within 32 bits.
const FILES_PER_DISC: u32 = 5_000;
const DISCS_MAX: u32 = 6_000;
/// For discs within parts.
const DISCS_PER_PART: u32 = 100;

pub(super) struct BookFile {
    pub path: PathBuf,
    pub parts: Vec<Part>,
    /// The title is never empty.
    tags: Details,
    fingerprint: u64,
    /// The title of its book.
    book: String,
    /// What its key is made of: its album tag, or the name of the file or of its folder.
    label: String,
    /// Of its book.
    folder: PathBuf,
    /// From 1.
    disc: u32,
}

impl BookFile {
    /// `is_alone`: the command names just this file. Blocks.
    pub fn new(path: PathBuf, header: Header, parts: Vec<Part>, is_alone: bool) -> Self {
        let (mut tags, real) = (header.details, path.canonicalize().unwrap_or_default());
        if tags.title.is_empty() {
            tags.title = jam_media::title_from_file_name(&name(&path));
        }
        let (folder, in_folder) = book_folder(real.parent().unwrap_or(&real));
        let is_whole =
            is_alone || real.extension().is_some_and(|it| it.eq_ignore_ascii_case("m4b"));
        let in_album = layout::split_disc(&tags.album).filter(|it| !it.0.is_empty());
        let (book, label) = match tags.album.as_str() {
            "" if is_whole => (tags.title.clone(), tags.title.clone()),
            "" => (name(&folder), name(names::album_folder(&real))),
            album => (in_album.map_or(album, |it| it.0).to_owned(), album.to_owned()),
        };
        let in_name = Implied::by(Path::new(&name(&path))).disc;
        let discs = [in_folder, tags.disc, in_album.map_or(0, |it| it.1), in_name];
        let disc = discs.into_iter().find(|disc| *disc > 1).unwrap_or(1).min(DISCS_MAX);
        Self { path, parts, tags, fingerprint: header.fingerprint, book, label, folder, disc }
    }

    fn author(&self) -> &str {
        if self.tags.album_artist.is_empty() { &self.tags.artist } else { &self.tags.album_artist }
    }

    /// A file that is added again is recognised by this, so it must not change.
    fn key(&self, title: Option<&str>) -> String {
        let artist = if title.is_some() { "" } else { &self.tags.album_artist };
        let book = key(&["book", title.unwrap_or(&self.label), artist]);
        key(&[&book, &self.tags.title, &self.fingerprint.to_string()])
    }

    /// Whether a book begins before it.
    fn continues(&self) -> bool {
        self.disc > 1 || self.tags.number > 1
    }
}

/// The title and the key of one of the parts in which a long file is uploaded.
pub(super) fn part(title: &str, file_key: &str, index: usize, count: usize) -> (String, String) {
    let title = format!("{title}, part {} of {count}", index + 1);
    let key = key(&[file_key, &title]);
    (title, key)
}

/// The episode of each file. With a `title`, all are one book.
pub(super) fn episodes(
    files: Vec<BookFile>,
    title: Option<&str>,
    known: &EpisodeList,
) -> Vec<(BookFile, NewEpisode)> {
    let mut books: Vec<Vec<BookFile>> = Vec::new();
    for file in files {
        let fitting = books.iter_mut().filter(|book| title.is_some() || takes(book, &file));
        match fitting
            .max_by_key(|book| (book[0].author() == file.author(), book[0].folder == file.folder))
        {
            Some(book) => book.push(file),
            None => books.push(vec![file]),
        }
    }
    let (mut episodes, mut taken) = (Vec::new(), BTreeSet::new());
    for book in books {
        let show = title.unwrap_or(&book[0].book).to_owned();
        let show_key = match title {
            Some(title) => key(&["book", title, ""]),
            None => known_key(&book, known)
                .filter(|it| taken.insert(it.clone()))
                .unwrap_or_else(|| new_key(&book[0])),
        };
        let numbers = numbers(&book, title.is_some());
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

/// Another artist may be the narrator of a chapter, unless the numbers start over.
fn takes(book: &[BookFile], file: &BookFile) -> bool {
    let first = &book[0];
    let repeats =
        || book.iter().any(|it| (it.disc, it.tags.number) == (file.disc, file.tags.number));
    let authors = [&first.tags.album_artist, &file.tags.album_artist];
    if first.book != file.book
        || authors[0] != authors[1] && !authors.iter().any(|it| it.is_empty())
    {
        return false;
    }
    match (first.folder == file.folder, first.author() == file.author()) {
        (true, true) => true,
        (true, false) => file.tags.number == 0 || !repeats(),
        (false, true) => !file.tags.album.is_empty(),
        (false, false) => !file.tags.album.is_empty() && file.continues() && !repeats(),
    }
}

/// Untagged books of one name are told apart by their folders.
fn new_key(file: &BookFile) -> String {
    let is_tagged = !file.tags.album.is_empty() && !file.author().is_empty();
    let folder = if is_tagged { Path::new("") } else { file.folder.as_path() };
    key(&["book", &file.book, file.author(), &folder.to_string_lossy()])
}

/// The key of the book that has these files already, or that they continue.
fn known_key(book: &[BookFile], known: &EpisodeList) -> Option<String> {
    let (first, own_key) = (&book[0], new_key(&book[0]));
    let stored_key = |file: &BookFile| match file.parts.len() {
        1 => file.key(None),
        count => part(&file.tags.title, &file.key(None), 0, count).1,
    };
    let keys: BTreeSet<_> = book.iter().map(stored_key).collect();
    let evidence = |show: &PodcastShow| {
        let mut episodes = known
            .episodes
            .iter()
            .filter_map(|it| Some((it, it.song.as_ref()?)))
            .filter(|it| it.1.album_id == show.id);
        let has_author = book.iter().any(|file| file.author() == show.author);
        let (lowest, highest) = (number(first, 0), number(first, FILES_PER_DISC));
        let has_disc = episodes.clone().any(|it| (lowest..=highest).contains(&it.1.number));
        let is_open = has_author || first.tags.album_artist.is_empty();
        [
            has_author && episodes.any(|it| keys.contains(&it.0.key)),
            show.key == own_key,
            has_author && !show.author.is_empty(),
            is_open && book.iter().all(BookFile::continues) && (first.tags.number > 1 || !has_disc),
        ]
    };
    let titled =
        known.shows.iter().filter(|it| it.book && !it.key.is_empty() && it.title == first.book);
    let (evidence, key) = titled.map(|show| (evidence(show), &show.key)).max()?;
    evidence.contains(&true).then(|| key.clone())
}

/// They come from disc and track where those are distinct, so that files can be added in any order.
fn numbers(book: &[BookFile], is_named: bool) -> Vec<u32> {
    let positions: Vec<_> = book.iter().map(|it| (it.disc, it.tags.number)).collect();
    let is_numbered =
        positions.iter().all(|it| it.1 > 0) && BTreeSet::from_iter(&positions).len() == book.len();
    let mut counts = BTreeMap::<u32, u32>::new();
    if is_named && !positions.is_sorted() {
        // The person has put the files in order.
        return (0..book.len() as u32).map(|index| number(&book[0], index)).collect();
    }
    let next = |file: &BookFile| {
        let count = counts.entry(file.disc).or_default();
        *count += 1;
        number(file, if is_numbered { file.tags.number } else { *count } - 1)
    };
    book.iter().map(next).collect()
}

/// Of the file at `index` on the disc of this one.
fn number(file: &BookFile, index: u32) -> u32 {
    ((file.disc - 1) * FILES_PER_DISC + index.min(FILES_PER_DISC - 1)) * PARTS_MAX + 1
}

/// The folder of a book, which may not exist, and the disc that `folder` holds of it; 0: it is that
/// folder. Blocks.
fn book_folder(folder: &Path) -> (PathBuf, u32) {
    match as_part(folder) {
        Some((above, disc)) => match as_part(&above) {
            Some((book, part)) => (book, (part - 1) * DISCS_PER_PART + disc),
            None => (above, disc),
        },
        None => (folder.to_owned(), 0),
    }
}

/// `Part 2` is told from `Catch 22` by its neighbours: parts count up from 1, and are most of their
/// book's folders.
fn as_part(folder: &Path) -> Option<(PathBuf, u32)> {
    let (own, parent) = (name(folder), folder.parent()?);
    if let Some((title, disc)) = layout::split_disc(&own) {
        let is_inside = title.is_empty() || layout::is_named_after(parent, title);
        return Some((if is_inside { parent.to_owned() } else { parent.join(title) }, disc));
    }
    let (stem, part) = layout::split_number(&own)?;
    let beside =
        std::fs::read_dir(parent).ok()?.flatten().map(|it| it.path()).filter(|it| it.is_dir());
    let beside: Vec<_> =
        beside.map(|it| name(&it)).filter(|it| !names::is_litter(it.as_ref())).collect();
    let parts =
        beside.iter().filter(|it| layout::split_number(it).is_some_and(|it| it.0 == stem)).count();
    let is_title = stem.contains(' ') && !layout::is_named_after(folder, &name(parent));
    let is_part = part as usize <= parts + 1
        && parts * 2 > beside.len()
        && !is_title
        && !layout::is_container(&name(parent));
    is_part.then(|| (parent.to_owned(), part))
}

fn name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
