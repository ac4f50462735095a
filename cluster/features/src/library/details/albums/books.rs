//! Repairs the audiobooks that people added with older releases, which went by the title alone and
//! numbered each command from 1.
//!
//! Items keep their ids, and so their positions.

use std::collections::BTreeSet;
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_files::layout;
use jam_proto::author::Author;
use jam_proto::ids::TrackId;
use jam_proto::level::FeatureLevel;
use jam_proto::library::Item;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::{Grouping, ItemDetails, RegroupedItem};

use super::parts::divided;
use super::{commit, rewrite};
use crate::changes::Changes;
use crate::library::details::{hash, spoken};

/// `jam podcast add` leaves so many numbers for the parts of one file.
const NUMBERS_PER_FILE: u32 = 128;
/// The entry is from before, and has been repaired.
const REPAIRED: Grouping = Grouping { title_key: 0, album_key: 1, disc: 0, location: None };

struct File<'a> {
    item: &'a Item,
    entry: ItemDetails,
    tags: &'a ItemDetails,
}

/// Whether an entry is part of a person's own book.
pub(super) fn is_own(details: &ItemDetails) -> bool {
    details.spoken.as_ref().is_some_and(|it| it.book && it.key != 0)
}

/// Prepares the entry of an episode that is being added. If an older release put that file into
/// another book, its item moves to this one.
pub(crate) async fn adopt(
    changes: &Changes,
    owner: &Author,
    track: TrackId,
    mut new: ItemDetails,
) -> Result<ItemDetails, ApiError> {
    let state = changes.group.read(Shard::clone);
    if !is_own(&new) || state.level() < FeatureLevel::HOUSEHOLD {
        return Ok(new);
    }
    new.grouping = Some(Grouping::default());
    let key = |details: &ItemDetails| details.spoken.as_ref().map(|it| it.key);
    let old = state.library().items_of(track).find(|item| {
        let old = item.details();
        item.is_episode_of(owner) && old.grouping != new.grouping && key(&old) == key(&new)
    });
    let moved = Vec::from_iter(old.map(|item| rewrite(item, new.clone())));
    commit(changes, moved).await?;
    Ok(new)
}

/// `files` are the old items by id, each with the tags of its file.
pub(super) fn repair(files: &[(Arc<Item>, ItemDetails)]) -> Vec<RegroupedItem> {
    let files = files.iter().filter(|(item, _)| item.episode_owner().is_some());
    let files = files.map(|(item, tags)| File { item, entry: item.details(), tags }).collect();
    let mut repaired = Vec::new();
    for own in divided(files, |file: &File| file.item.episode_owner().cloned()) {
        let mut books: Vec<Vec<&File>> = Vec::new();
        for run in own.chunk_by(|one, next| one.is_followed_by(next)) {
            let fitting = books.iter_mut().filter(|book| takes(book, run));
            match fitting.max_by_key(|book| book[0].entry.artist == run[0].entry.artist) {
                Some(book) => book.extend(run),
                None => books.push(run.iter().collect()),
            }
        }
        let mut taken = BTreeSet::new();
        for book in books {
            let is_first = taken.insert(book[0].entry.album_key);
            repaired.extend(entries(book, is_first));
        }
    }
    repaired
}

/// Whether the files of one command belong to an earlier book.
fn takes(book: &[&File], run: &[File]) -> bool {
    let (first, new) = (book[0], &run[0]);
    let same_author = book.iter().any(|it| it.entry.artist == new.entry.artist);
    let is_new_disc = new.disc() > 0 && book.iter().all(|it| it.disc() != new.disc());
    if book.iter().all(|it| it.entry.album_key != new.entry.album_key) {
        return !new.title().is_empty()
            && first.title() == new.title()
            && same_author
            && is_new_disc;
    }
    let repeats =
        book.iter().any(|it| (it.disc(), it.tags.number) == (new.disc(), new.tags.number));
    !new.title().is_empty() && (same_author || !repeats)
}

/// The first book of an old key keeps it.
fn entries(mut book: Vec<&File>, keeps_key: bool) -> Vec<RegroupedItem> {
    let first = book[0];
    let old_key = first.entry.spoken.as_ref().map_or(0, |it| it.show_key);
    let show_key = if keeps_key {
        old_key
    } else {
        hash(&[&old_key.to_le_bytes(), &first.item.id.0.to_le_bytes()])
    };
    let Some(owner) = first.item.episode_owner() else { return Vec::new() };
    let is_joined = book.iter().any(|it| it.entry.album != first.entry.album);
    let title = match first.title() {
        // The name of the book's folder was never sent.
        "" if is_joined => layout::split_number(&first.entry.title).map_or("", |it| it.0),
        title if is_joined => title,
        _ => "",
    };
    let title = if title.is_empty() { first.entry.album.as_str() } else { title };
    let repeats = BTreeSet::from_iter(book.iter().map(|it| it.entry.number)).len() < book.len();
    book.sort_by_key(|file| (file.disc().max(1), file.item.id));
    let entry = |(index, file): (u32, &File)| {
        let mut new =
            ItemDetails { album: title.to_owned(), grouping: Some(REPAIRED), ..file.entry.clone() };
        if repeats {
            new.number = index * NUMBERS_PER_FILE + 1;
        }
        new.album_key = spoken::album_key(owner, show_key);
        new.spoken.iter_mut().for_each(|spoken| spoken.show_key = show_key);
        rewrite(file.item, new)
    };
    (0..).zip(book).map(entry).collect()
}

impl File<'_> {
    /// The title of its book without the disc, and that disc. The title is empty for a folder such
    /// as `Part 2`.
    fn split(&self) -> (&str, u32) {
        let title = self.entry.album.as_str();
        let part = layout::split_number(title)
            .filter(|it| self.tags.album.is_empty() && !it.0.contains(' '));
        layout::split_disc(title).or(part.map(|it| ("", it.1))).unwrap_or((title, self.tags.disc))
    }

    fn title(&self) -> &str {
        self.split().0
    }

    fn disc(&self) -> u32 {
        self.split().1
    }

    /// Whether one command added both to what is one book.
    fn is_followed_by(&self, next: &Self) -> bool {
        let (one, two) = (&self.entry, &next.entry);
        let starts_over =
            one.artist != two.artist && next.tags.number == 1 && next.disc() <= self.disc();
        let stem = |it: &ItemDetails| layout::split_number(&it.album).map(|it| it.0.to_owned());
        let is_next_part =
            stem(one) == stem(two) && self.title() == next.title() && self.disc() < next.disc();
        one.number < two.number && !starts_over && (one.album_key == two.album_key || is_next_part)
    }
}
