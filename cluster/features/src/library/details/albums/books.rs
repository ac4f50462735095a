//! Repairs the audiobooks that people added with older releases. Those identified a book by its
//! title alone, and numbered the files of each `jam podcast add` command from 1.
//!
//! Items keep their ids, and so their listening positions.

use std::collections::BTreeSet;
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_files::layout;
use jam_proto::author::Author;
use jam_proto::ids::TrackId;
use jam_proto::library::Item;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Grouping, ItemDetails, RegroupedItem};

use super::parts::group_by;
use super::{commit, rewrite};
use crate::changes::Changes;
use crate::library::details::{hash, spoken};

/// `jam podcast add` reserves this many numbers for the parts of one file.
const NUMBERS_PER_FILE: u32 = 128;
/// Marks an entry of an older release as repaired.
const REPAIRED: Grouping = Grouping { title_key: 0, album_key: 1, disc: 0, location: None };

/// An item that an older release has added, with the tags of its file.
pub(super) struct OldItem {
    pub item: Arc<Item>,
    pub tags: ItemDetails,
}

/// An [`OldItem`] with its stored entry decoded.
struct File<'a> {
    item: &'a Item,
    entry: ItemDetails,
    tags: &'a ItemDetails,
}

/// Whether an entry is part of a person's own book.
pub(super) fn is_own(details: &ItemDetails) -> bool {
    details.spoken.as_ref().is_some_and(|spoken| spoken.book && spoken.key != 0)
}

/// Prepares the entry of an episode that is being added. If an older release put that file into
/// another book, its item moves to this one.
pub(crate) async fn adopt(
    changes: &Changes,
    owner: &Author,
    track: TrackId,
    mut new: ItemDetails,
) -> Result<ItemDetails, ApiError> {
    if !is_own(&new) {
        return Ok(new);
    }

    let state = changes.group.read(Shard::clone);

    // This release gives a book an empty grouping. An older entry has none, or `REPAIRED`.
    new.grouping = Some(Grouping::default());
    let key = |details: &ItemDetails| details.spoken.as_ref().map(|spoken| spoken.key);
    let old = state.library().items_of(track).find(|item| {
        let old = item.details();
        item.is_episode_of(owner) && old.grouping != new.grouping && key(&old) == key(&new)
    });

    let moved = Vec::from_iter(old.map(|item| rewrite(item, new.clone())));
    commit(changes, moved).await?;
    Ok(new)
}

/// Sorts each person's old items into books, and returns their new entries. `items` is sorted by
/// id.
pub(super) fn repair(items: &[OldItem]) -> Vec<RegroupedItem> {
    let owned = items.iter().filter(|old| old.item.episode_owner().is_some());
    let files = owned
        .map(|old| File { item: &old.item, entry: old.item.details(), tags: &old.tags })
        .collect();

    let mut repaired = Vec::new();
    for of_one_owner in group_by(files, |file: &File| file.item.episode_owner().cloned()) {
        // A run has the files that one command added to one book.
        let mut books: Vec<Vec<&File>> = Vec::new();
        for run in of_one_owner.chunk_by(|file, next| file.is_followed_by(next)) {
            let fitting = books.iter_mut().filter(|book| continues_book(book, run));
            // A book by the same author is preferred.
            match fitting.max_by_key(|book| book[0].entry.artist == run[0].entry.artist) {
                Some(book) => book.extend(run),
                None => books.push(run.iter().collect()),
            }
        }

        // Of the books that shared a key, the first keeps it.
        let mut taken_keys = BTreeSet::new();
        for book in books {
            let keeps_key = taken_keys.insert(book[0].entry.album_key);
            repaired.extend(entries(book, keeps_key));
        }
    }
    repaired
}

/// Whether the files of one command belong to an earlier book.
fn continues_book(book: &[&File], run: &[File]) -> bool {
    let new = &run[0];
    if new.title().is_empty() {
        return false;
    }

    let same_author = book.iter().any(|file| file.entry.artist == new.entry.artist);
    // Under another key, only a further disc of the same title and author continues the book.
    if book.iter().all(|file| file.entry.album_key != new.entry.album_key) {
        let is_new_disc = new.disc() > 0 && book.iter().all(|file| file.disc() != new.disc());
        return book[0].title() == new.title() && same_author && is_new_disc;
    }

    // The key came from the title alone. Another author with a number that is taken means another
    // book of that title.
    let repeats_number =
        book.iter().any(|file| file.disc() == new.disc() && file.tags.number == new.tags.number);
    same_author || !repeats_number
}

/// The repaired entries of one book. Unless it `keeps_key`, the book gets a new key.
fn entries(mut book: Vec<&File>, keeps_key: bool) -> Vec<RegroupedItem> {
    let first = book[0];
    let old_key = first.entry.spoken.as_ref().map_or(0, |spoken| spoken.show_key);
    let show_key = if keeps_key {
        old_key
    } else {
        hash(&[&old_key.to_le_bytes(), &first.item.id.0.to_le_bytes()])
    };
    let Some(owner) = first.item.episode_owner() else { return Vec::new() };

    // A book that is joined from several titles needs one without the disc.
    let is_joined = book.iter().any(|file| file.entry.album != first.entry.album);
    let title = match first.title() {
        // The name of the book's folder was never sent.
        "" if is_joined => layout::split_number(&first.entry.title).map_or("", |(stem, _)| stem),
        title if is_joined => title,
        _ => "",
    };
    let title = if title.is_empty() { first.entry.album.as_str() } else { title };

    let numbers = BTreeSet::from_iter(book.iter().map(|file| file.entry.number));
    let repeats_numbers = numbers.len() < book.len();
    book.sort_by_key(|file| (file.disc().max(1), file.item.id));

    let mut entries = Vec::new();
    for (index, file) in (0_u32..).zip(book) {
        let mut new =
            ItemDetails { album: title.to_owned(), grouping: Some(REPAIRED), ..file.entry.clone() };
        if repeats_numbers {
            new.number = index * NUMBERS_PER_FILE + 1;
        }
        new.album_key = spoken::album_key(owner, show_key);
        if let Some(spoken) = &mut new.spoken {
            spoken.show_key = show_key;
        }
        entries.push(rewrite(file.item, new));
    }
    entries
}

impl File<'_> {
    /// The title of its book without the disc, and that disc. The title is empty for a folder such
    /// as `Part 2`.
    fn title_and_disc(&self) -> (&str, u32) {
        let title = self.entry.album.as_str();
        if let Some(title_and_disc) = layout::split_disc(title) {
            return title_and_disc;
        }

        // Without an album tag, the title is the folder's name. One word and a number name a part,
        // not a book.
        match layout::split_number(title) {
            Some((stem, number)) if self.tags.album.is_empty() && !stem.contains(' ') => {
                ("", number)
            }
            _ => (title, self.tags.disc),
        }
    }

    fn title(&self) -> &str {
        self.title_and_disc().0
    }

    fn disc(&self) -> u32 {
        self.title_and_disc().1
    }

    /// Whether one command added this file and `next`, and both belong to the same book.
    fn is_followed_by(&self, next: &Self) -> bool {
        let starts_over = self.entry.artist != next.entry.artist
            && next.tags.number == 1
            && next.disc() <= self.disc();

        let stem = |entry: &ItemDetails| {
            layout::split_number(&entry.album).map(|(stem, _)| stem.to_owned())
        };
        let is_next_part = stem(&self.entry) == stem(&next.entry)
            && self.title() == next.title()
            && self.disc() < next.disc();
        let is_same_book = self.entry.album_key == next.entry.album_key || is_next_part;

        self.entry.number < next.entry.number && !starts_over && is_same_book
    }
}
