//! What can be added: songs that the cluster has, and files of this machine. Each source fills a
//! [`Picker`].

mod browsing;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use jam_listener::print::{rows, text};
use jam_proto::event::Song;
use jam_proto::wire::v1::Row;
use nucleo_matcher::pattern::{CaseMatching, Normalization, Pattern};
use nucleo_matcher::{Matcher, Utf32Str};

use super::action::Motion;
use super::cursor::Cursor;
use super::shelf::Shelf;

/// The sources, and which of them is shown.
pub(super) struct Library {
    pub shows_files: bool,
    pub songs: Picker,
    pub files: Picker,
    /// Whose files these are.
    pub folder: PathBuf,
    levels: Vec<browsing::Level>,
    /// The shelf whose first page is on its way, with its title.
    opening: Option<(String, Shelf)>,
    /// A key's edit of a playlist or of the likes is under way.
    pub is_editing: bool,
    /// The commands that take that edit back. They hold until a key does something else.
    pub undo: Vec<String>,
    round: u64,
}

impl Library {
    pub fn new(folder: PathBuf) -> Self {
        let (songs, files, levels, opening) = Default::default();
        Self {
            shows_files: false,
            songs,
            files,
            folder,
            levels,
            opening,
            is_editing: false,
            undo: Vec::new(),
            round: 0,
        }
    }

    pub fn picker(&self) -> &Picker {
        let cluster = self.levels.last().map_or(&self.songs, |level| &level.picker);
        if self.shows_files { &self.files } else { cluster }
    }

    pub fn picker_mut(&mut self) -> &mut Picker {
        if self.shows_files { &mut self.files } else { self.cluster_picker() }
    }

    /// Shows the files of a folder. On the way up, the cursor is on the folder that was left.
    pub fn enter(&mut self, folder: PathBuf, items: Vec<Item>) {
        if folder != self.folder {
            self.files = Picker::default();
        }
        self.files.fill(items);
        let left = Content::Folder(std::mem::replace(&mut self.folder, folder));
        self.files.select(&left);
    }
}

/// What a row of a picker stands for.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Content {
    Song(Arc<Song>),
    /// A song, or a set of songs, of the library.
    Row(Arc<Row>),
    /// A song of the open playlist, with its entry number.
    Entry(u32, Arc<Row>),
    Shelf(Shelf),
    File(PathBuf),
    Folder(PathBuf),
}

impl Content {
    pub fn entry(&self) -> Option<u32> {
        if let Self::Entry(entry, _) = self { Some(*entry) } else { None }
    }
}

/// A row of a picker.
#[derive(Clone, Debug)]
pub(super) struct Item {
    pub content: Content,
    pub name: String,
    /// Of a song; else empty.
    pub album: String,
    /// A song's length, or a file's bytes.
    pub size: String,
}

impl Item {
    pub fn song(song: Arc<Song>) -> Self {
        let (name, album) = (text::song(&song.title, &song.artist), text::clean(&song.album));
        Self { name, album, size: text::clock(song.length()), content: Content::Song(song) }
    }

    pub fn row(row: Row) -> Self {
        let opens = !matches!(row.r#type.as_str(), "song" | "station");
        let name = rows::name(&row) + if opens { "/" } else { "" };
        let album = rows::detail(&row);
        Self { name, album, size: rows::length(&row), content: Content::Row(Arc::new(row)) }
    }

    pub fn shelf((name, shelf): (&str, Shelf)) -> Self {
        let (album, size) = Default::default();
        Self { name: format!("{name}/"), album, size, content: Content::Shelf(shelf) }
    }

    /// The folders, songs and playlists in a folder that are not hidden, folders first. Blocks.
    pub fn all_in(folder: &Path) -> io::Result<Vec<Self>> {
        let item = |entry: fs::DirEntry| {
            let (path, name) = (entry.path(), text::clean(&entry.file_name().to_string_lossy()));
            let kind = fs::metadata(&path).ok().filter(|_| !name.starts_with('.'))?;
            let (content, name, size) = match kind.is_dir() {
                true => (Content::Folder(path), name + "/", String::new()),
                false if !kind.is_file() || !is_music(&path) => return None,
                false => (Content::File(path), name, text::bytes(kind.len())),
            };
            Some(Self { content, name, album: String::new(), size })
        };
        let mut items: Vec<Self> = fs::read_dir(folder)?.flatten().filter_map(item).collect();
        items.sort_by_cached_key(|it| {
            (matches!(it.content, Content::File(_)), it.name.to_lowercase())
        });
        Ok(items)
    }
}

/// By its extension, or else by its first bytes. Blocks.
fn is_music(file: &Path) -> bool {
    const EXTENSIONS: &str = "aac aif aifc aiff ape caf cue dsf flac m3u m3u8 m4a m4b mka mp2 mp3 oga ogg opus pls wav webm wma wv xspf";
    const SIGNATURES: [&[u8]; 3] = [b"ID3", b"OggS", b"fLaC"];
    let (extension, mut head) = (file.extension().unwrap_or_default(), [0; 4]);
    EXTENSIONS.split(' ').any(|known| extension.eq_ignore_ascii_case(known))
        || fs::File::open(file).and_then(|mut file| file.read_exact(&mut head)).is_ok()
            && SIGNATURES.iter().any(|signature| head.starts_with(signature))
}

/// A list with a fuzzy search and marks.
#[derive(Default)]
pub(super) struct Picker {
    /// `None`: they are on their way.
    items: Option<Vec<Item>>,
    /// The items that the search finds, the best first.
    rows: Vec<usize>,
    /// Instead of those, for a shelf: how many rows it has, and those that have come.
    paged: Option<(usize, BTreeMap<usize, Item>)>,
    query: String,
    /// In the order in which they were marked.
    marked: Vec<Content>,
    pub cursor: Cursor,
}

impl Picker {
    /// Takes new items. The search, the marks and the selected item stay.
    pub fn fill(&mut self, items: Vec<Item>) {
        let selected = self.selected().cloned();
        self.items = Some(items);
        self.find_rows();
        self.cursor.go_to(self.cursor.at(), self.rows.len());
        selected.inspect(|selected| self.select(selected));
    }

    pub fn search(&mut self, query: &str) {
        query.clone_into(&mut self.query);
        self.find_rows();
        self.cursor.go(Motion::First, 0);
    }

    pub fn query(&self) -> &str {
        &self.query
    }

    pub fn is_filled(&self) -> bool {
        self.items.is_some() || self.paged.is_some()
    }

    /// How many rows there are.
    pub fn len(&self) -> usize {
        self.paged.as_ref().map_or(self.rows.len(), |(len, _)| *len)
    }

    pub fn row(&self, row: usize) -> Option<&Item> {
        match &self.paged {
            Some((_, items)) => items.get(&row),
            None => self.items.as_ref()?.get(*self.rows.get(row)?),
        }
    }

    pub fn selected(&self) -> Option<&Content> {
        self.row(self.cursor.at()).map(|item| &item.content)
    }

    pub fn marked(&self) -> &[Content] {
        &self.marked
    }

    /// Marks the selected item or takes its mark away, and goes on to the next one.
    pub fn mark(&mut self) {
        let Some(selected) = self.selected().cloned() else { return };
        match self.marked.iter().position(|marked| *marked == selected) {
            Some(place) => drop(self.marked.remove(place)),
            None => self.marked.push(selected),
        }
        self.cursor.go(Motion::Down, self.len());
    }

    /// The marked items, which lose their marks, or else the selected one.
    pub fn take_chosen(&mut self) -> Vec<Content> {
        match std::mem::take(&mut self.marked) {
            marked if marked.is_empty() => self.selected().cloned().into_iter().collect(),
            marked => marked,
        }
    }

    fn select(&mut self, content: &Content) {
        let is_it = |row: &usize| self.row(*row).is_some_and(|item| item.content == *content);
        if let Some(row) = (0..self.rows.len()).find(is_it) {
            self.cursor.go_to(row, self.rows.len());
        }
    }

    fn find_rows(&mut self) {
        let pattern = Pattern::parse(&self.query, CaseMatching::Smart, Normalization::Smart);
        let (mut matcher, mut chars) = (Matcher::default(), Vec::new());
        let scored = self.items.iter().flatten().enumerate().filter_map(|(place, item)| {
            let text = format!("{} {}", item.name, item.album);
            Some((Reverse(pattern.score(Utf32Str::new(&text, &mut chars), &mut matcher)?), place))
        });
        self.rows = scored.collect::<BTreeSet<_>>().into_iter().map(|(_, place)| place).collect();
    }
}
