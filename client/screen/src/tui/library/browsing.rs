//! The shelves that are open in the Library view: a stack, on top of the menu and the songs of the
//! user's rooms.
//!
//! A shelf is shown once its first page has come. Until then, and if no node answers, a search
//! filters the songs that are here.

use jam_proto::library::{ItemId, Selection};
use jam_proto::order::List;
use jam_proto::wire::v1::{QueueRequest, Row};

use super::{Content, Item, Library, Picker};
use crate::tui::collection::{Collection, Line};
use crate::tui::shelf::{PAGE_ROWS, PageRequest, Shelf, ShelfPage};

/// An open shelf.
pub(super) struct Level {
    shelf: Shelf,
    title: String,
    pub picker: Picker,
    /// The offsets of the pages that have come, or have failed.
    asked: Vec<usize>,
}

impl Library {
    /// The names of the open shelves. `None` at the menu.
    pub fn path(&self) -> Option<String> {
        let titles: Vec<_> = self.levels.iter().map(|level| level.title.as_str()).collect();
        (!titles.is_empty()).then(|| titles.join(" › "))
    }

    /// Whether other rows are about to replace those on the screen.
    pub fn is_opening(&self) -> bool {
        self.opening.is_some() && !self.shows_files
    }

    /// The user's own list that is shown.
    pub fn collection(&self) -> Option<&Collection> {
        let Shelf::Own(own) = &self.levels.last()?.shelf else { return None };
        (!self.shows_files).then_some(own)
    }

    /// Has the pages of the user's own lists fetched again. Their rows stay until then.
    pub fn outdate(&mut self) {
        self.round += 1;
        for level in self.levels.iter_mut().filter(|level| matches!(level.shelf, Shelf::Own(_))) {
            level.asked.clear();
        }
    }

    /// Whether the rows of such a list are about to change.
    pub fn is_outdated(&self) -> bool {
        self.collection().is_some() && (self.is_editing || self.wanted().is_some())
    }

    /// Opens a shelf on top of the others.
    pub fn open_shelf(&mut self, title: &str, shelf: Shelf) {
        self.shows_files = false;
        let is_open = self.levels.last().is_some_and(|level| level.shelf == shelf);
        self.opening = (!is_open).then(|| (title.to_owned(), shelf));
    }

    /// Opens the selected row. False if it is no shelf.
    pub fn open_selected(&mut self) -> bool {
        let Some(item) = self.picker().row(self.picker().cursor.at()) else { return false };
        self.opening = match &item.content {
            Content::Shelf(shelf) => {
                Some((item.name.trim_end_matches('/').to_owned(), shelf.clone()))
            }
            Content::Row(row) => Shelf::inside(row).map(|shelf| (row.title.clone(), shelf)),
            _ => None,
        };
        self.opening.is_some()
    }

    /// Whether the open shelf can be played from the selected row on. Episodes are added one at a
    /// time.
    pub fn is_on_listed_song(&self) -> bool {
        let picker = self.picker();
        let is_song =
            picker.selected().is_some_and(|it| it.entry().is_some() || song_id(it).is_some());
        is_song
            && picker.marked.is_empty()
            && !matches!(self.collection(), Some(Collection::Podcasts(_)))
    }

    /// The name of the selected song, and the open shelf as a list that starts with it.
    pub fn list_from_selected(&self) -> Option<(String, QueueRequest)> {
        let Level { shelf, title, picker, .. } = self.levels.last()?;
        let (at, mut list) = (picker.cursor.at(), QueueRequest::default());
        let selected = picker.row(at)?;
        match shelf {
            Shelf::List { within, order, .. } => {
                list.id =
                    if within.is_empty() { Selection::Library.to_string() } else { within.clone() };
                (list.order, list.first) = ((*order).to_owned(), song_id(&selected.content)?);
            }
            Shelf::Own(Collection::Playlist(id)) => {
                (list.id, list.first_entry) = (id.clone(), selected.content.entry()?);
            }
            // No id stands for these lists, so the songs that have been read are named one by one.
            _ => {
                let from = at.saturating_sub(List::CHOSEN_MAX / 2);
                let id = |row| song_id(&picker.row(row)?.content);
                list.ids = (from..from + List::CHOSEN_MAX).filter_map(id).collect();
                list.first_entry = (from..=at).filter_map(id).count() as u32;
                list.title = if self.shows_search() { "Search results" } else { title }.to_owned();
            }
        }
        Some((selected.name.clone(), list))
    }

    /// Searches the folder, or the whole library. An empty query ends the search.
    pub fn search(&mut self, query: &str) {
        if self.shows_files {
            return self.files.search(query);
        }
        let is_empty = query.trim().is_empty();
        if is_empty && self.shows_search() {
            self.back();
        }
        if self.levels.is_empty() {
            self.songs.search(query);
        }
        self.opening = (!is_empty).then(|| ("search".to_owned(), Shelf::Search(query.to_owned())));
    }

    /// Drops the marks and the search.
    pub fn cancel(&mut self) {
        self.picker_mut().marked.clear();
        self.search("");
    }

    /// Closes the top shelf. Marks stay.
    pub fn back(&mut self) {
        self.opening = None;
        if let Some(level) = self.levels.pop() {
            self.cluster_picker().marked =
                level.picker.marked.into_iter().map(without_entry).collect();
        }
    }

    /// The page that the view needs next.
    pub fn wanted(&self) -> Option<PageRequest> {
        if let Some((_, shelf)) = &self.opening {
            return Some(PageRequest { shelf: shelf.clone(), offset: 0, round: 0 });
        }
        let Level { shelf, picker, asked, .. } = self.levels.last()?;
        let at = picker.cursor.at();
        let near = [at, at + PAGE_ROWS - 1, at.saturating_sub(PAGE_ROWS), 0];
        let mut offsets = near.into_iter().map(|row| row - row % PAGE_ROWS);
        let offset =
            offsets.find(|offset| *offset < picker.len().max(1) && !asked.contains(offset))?;
        Some(PageRequest { shelf: shelf.clone(), offset, round: self.round })
    }

    /// Takes the page that [`Self::wanted`] names. `None`: it could not be fetched.
    pub fn take_page(&mut self, offset: usize, listing: Option<ShelfPage>) {
        if let Some((title, shelf)) = self.opening.take() {
            if listing.is_none() {
                return;
            }
            self.push(title, shelf);
        }
        let Some(level) = self.levels.last_mut() else { return };
        level.asked.push(offset);
        let Some((total, lines)) = listing else { return };
        let selected = level.picker.selected().and_then(Content::entry);
        let moved = lines
            .iter()
            .position(|it| matches!(it, Line::Entry(entry, _) if Some(*entry) == selected));
        let first = level.shelf.first_row().map(Item::shelf);
        let above = usize::from(first.is_some());
        let (len, items) = level.picker.paged.get_or_insert_default();
        *len = above + total as usize;
        items.extend(first.map(|item| (0, item)));
        items
            .extend((above + offset..).zip(lines.into_iter().map(|it| line_item(it, &self.songs))));
        items.retain(|row, _| *row < *len);
        let at = moved.map_or(level.picker.cursor.at(), |row| above + offset + row);
        level.picker.cursor.go_to(at, *len);
    }

    pub(super) fn cluster_picker(&mut self) -> &mut Picker {
        self.levels.last_mut().map_or(&mut self.songs, |level| &mut level.picker)
    }

    fn shows_search(&self) -> bool {
        self.levels.last().is_some_and(|level| matches!(level.shelf, Shelf::Search(_)))
    }

    fn push(&mut self, title: String, shelf: Shelf) {
        let mut picker = Picker::default();
        if let Shelf::Search(words) = &shelf {
            picker.query.clone_from(words);
            self.songs.search("");
            if self.shows_search() {
                self.back();
            }
        }
        picker.marked = self.cluster_picker().marked.drain(..).map(without_entry).collect();
        self.levels.push(Level { shelf, title, picker, asked: Vec::new() });
    }
}

/// The id of a song of the library.
fn song_id(content: &Content) -> Option<String> {
    let Content::Row(row) = content else { return None };
    ItemId::parse(&row.id).map(|_| row.id.clone())
}

/// An entry number means nothing outside its playlist.
fn without_entry(content: Content) -> Content {
    match content {
        Content::Entry(_, row) => Content::Row(row),
        other => other,
    }
}

fn line_item(line: Line, songs: &Picker) -> Item {
    match line {
        Line::Row(row) => item_of(row, songs),
        Line::Entry(entry, row) => {
            Item { content: Content::Entry(entry, row.clone().into()), ..Item::row(row) }
        }
        Line::Noted(row, album) => Item { album, ..Item::row(row) },
        Line::Guests(artist) if artist.is_empty() => {
            Item::shelf(("Other artists", Shelf::Guests(artist)))
        }
        Line::Guests(artist) => Item::shelf(("Appears on", Shelf::Guests(artist))),
        Line::Link(name, own) => Item::shelf((name, Shelf::Own(own))),
    }
}

/// An upload that is in one of the user's rooms is added by an edit, which shows at once and can be
/// undone.
fn item_of(row: Row, songs: &Picker) -> Item {
    let known = match Selection::parse(&row.id) {
        Some(Selection::Track(track)) => {
            let mut items = songs.items.iter().flatten();
            items.find(|item| matches!(&item.content, Content::Song(song) if song.track == track && !song.titled))
        }
        _ => None,
    };
    known.cloned().unwrap_or_else(|| Item::row(row))
}
