//! The shelves that are open in the Library view: a stack, on top of the menu and the songs of the
//! user's rooms.
//!
//! A shelf is shown once its first page has arrived. Until then, and if no node answers, a search
//! filters the songs of the user's rooms.

use jam_proto::library::{ItemId, Selection};
use jam_proto::order::List;
use jam_proto::wire::v1::{QueueRequest, Row};

use super::{Content, Item, Library, Opening, PagedItems, Picker};
use crate::tui::collection::{Collection, Line, MenuItem, ShelfPage};
use crate::tui::shelf::{PAGE_ROWS, PageRequest, Shelf};

/// An open shelf.
pub(super) struct Level {
    shelf: Shelf,
    title: String,
    pub picker: Picker,
    /// The offsets of the pages that have arrived or have failed.
    fetched_offsets: Vec<usize>,
}

impl Library {
    /// The titles of the open shelves, or `None` at the menu.
    pub fn path(&self) -> Option<String> {
        let titles: Vec<_> = self.levels.iter().map(|level| level.title.as_str()).collect();
        (!titles.is_empty()).then(|| titles.join(" › "))
    }

    /// Whether other rows are about to replace those on the screen.
    pub fn is_opening(&self) -> bool {
        self.opening.is_some() && !self.shows_files
    }

    /// The list that is shown, if it is one of the user's own.
    pub fn collection(&self) -> Option<&Collection> {
        let Shelf::Own(own) = &self.levels.last()?.shelf else { return None };
        (!self.shows_files).then_some(own)
    }

    /// Marks the user's own lists to be fetched again. Their rows stay until the new pages arrive.
    pub fn outdate(&mut self) {
        self.round += 1;
        for level in self.levels.iter_mut().filter(|level| matches!(level.shelf, Shelf::Own(_))) {
            level.fetched_offsets.clear();
        }
    }

    /// Whether one of the user's own lists is shown, and its rows are about to change.
    pub fn is_outdated(&self) -> bool {
        self.collection().is_some() && (self.is_editing || self.wanted().is_some())
    }

    /// Opens a shelf on top of the others.
    pub fn open_shelf(&mut self, title: &str, shelf: Shelf) {
        self.shows_files = false;
        let is_open = self.levels.last().is_some_and(|level| level.shelf == shelf);
        self.opening = (!is_open).then(|| Opening { title: title.to_owned(), shelf });
    }

    /// Opens the selected row. Returns false if it is not a shelf.
    pub fn open_selected(&mut self) -> bool {
        let Some(item) = self.picker().row(self.picker().cursor.at()) else { return false };
        self.opening = match &item.content {
            Content::Shelf(shelf) => {
                let title = item.name.trim_end_matches('/').to_owned();
                Some(Opening { title, shelf: shelf.clone() })
            }
            Content::Row(row) => {
                Shelf::inside(row).map(|shelf| Opening { title: row.title.clone(), shelf })
            }
            _ => None,
        };
        self.opening.is_some()
    }

    /// Whether the open shelf can be played from the selected row on. Episodes are added one at a
    /// time.
    pub fn is_on_listed_song(&self) -> bool {
        let picker = self.picker();
        let is_song =
            picker.selected().is_some_and(|row| row.entry().is_some() || song_id(row).is_some());
        is_song
            && picker.marked.is_empty()
            && !matches!(self.collection(), Some(Collection::Podcasts(_)))
    }

    /// The name of the selected song, and the open shelf as a list that starts with it.
    pub fn list_from_selected(&self) -> Option<(String, QueueRequest)> {
        let Level { shelf, title, picker, .. } = self.levels.last()?;
        let at = picker.cursor.at();
        let selected = picker.row(at)?;

        let mut list = QueueRequest::default();
        match shelf {
            Shelf::List { within, order, .. } => {
                list.id =
                    if within.is_empty() { Selection::Library.to_string() } else { within.clone() };
                list.order = (*order).to_owned();
                list.first = song_id(&selected.content)?;
            }
            Shelf::Own(Collection::Playlist(id)) => {
                list.id = id.clone();
                list.first_entry = selected.content.entry()?;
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
        self.opening = if is_empty {
            None
        } else {
            Some(Opening { title: "search".to_owned(), shelf: Shelf::Search(query.to_owned()) })
        };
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
        if let Some(Opening { shelf, .. }) = &self.opening {
            return Some(PageRequest { shelf: shelf.clone(), offset: 0, round: 0 });
        }

        // The cursor's page comes first, then its neighbours, and then the first page.
        let Level { shelf, picker, fetched_offsets, .. } = self.levels.last()?;
        let at = picker.cursor.at();
        let rows = [at, at + PAGE_ROWS - 1, at.saturating_sub(PAGE_ROWS), 0];
        let mut offsets = rows.into_iter().map(|row| row - row % PAGE_ROWS);
        let offset = offsets
            .find(|offset| *offset < picker.len().max(1) && !fetched_offsets.contains(offset))?;
        Some(PageRequest { shelf: shelf.clone(), offset, round: self.round })
    }

    /// Takes the page that [`Self::wanted`] names. `listing` is `None` if it could not be fetched.
    pub fn take_page(&mut self, offset: usize, listing: Option<ShelfPage>) {
        if let Some(Opening { title, shelf }) = self.opening.take() {
            if listing.is_none() {
                return;
            }
            self.push(title, shelf);
        }

        let Some(level) = self.levels.last_mut() else { return };
        level.fetched_offsets.push(offset);
        let Some(ShelfPage { total, lines }) = listing else { return };

        // The cursor follows the selected playlist entry, which may have moved.
        let selected = level.picker.selected().and_then(Content::entry);
        let is_selected =
            |line: &Line| matches!(line, Line::Entry(entry, _) if Some(*entry) == selected);
        let selected_index = lines.iter().position(is_selected);

        let PagedItems { len, items } = level.picker.paged.get_or_insert_default();
        let mut rows_above = 0;
        if let Some(link) = level.shelf.first_row() {
            items.insert(0, Item::shelf(link));
            rows_above = 1;
        }
        let first_row = rows_above + offset;
        for (index, line) in lines.into_iter().enumerate() {
            items.insert(first_row + index, line_item(line, &self.songs));
        }
        *len = rows_above + total as usize;
        items.retain(|row, _| *row < *len);

        let at = selected_index.map_or(level.picker.cursor.at(), |index| first_row + index);
        level.picker.cursor.go_to(at, *len);
    }

    pub(super) fn cluster_picker(&mut self) -> &mut Picker {
        self.levels.last_mut().map_or(&mut self.songs, |level| &mut level.picker)
    }

    fn shows_search(&self) -> bool {
        self.levels.last().is_some_and(|level| matches!(level.shelf, Shelf::Search(_)))
    }

    /// Shows a shelf on top of the stack, and passes the marks on to it. A search replaces the
    /// previous search.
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
        self.levels.push(Level { shelf, title, picker, fetched_offsets: Vec::new() });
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
        Line::Guests(artist) => {
            let name = if artist.is_empty() { "Other artists" } else { "Appears on" };
            Item::shelf(MenuItem::new(name, Shelf::Guests(artist)))
        }
        Line::Link(link) => Item::shelf(link.map(Shelf::Own)),
    }
}

/// Prefers the item in `songs` for an upload that is already in one of the user's rooms. Such an
/// item is added by an edit, which shows at once and can be undone.
fn item_of(row: Row, songs: &Picker) -> Item {
    let known = match Selection::parse(&row.id) {
        Some(Selection::Track(track)) => {
            let is_track = |item: &&Item| match &item.content {
                Content::Song(song) => song.track == track && !song.titled,
                _ => false,
            };
            songs.items.iter().flatten().find(is_track)
        }
        _ => None,
    };
    known.cloned().unwrap_or_else(|| Item::row(row))
}
