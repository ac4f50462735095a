//! The files that may belong to a known song. They are indexed last, since matching needs all files
//! at once.

use std::collections::BTreeSet;
use std::mem::take;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::ItemId;
use jam_proto::wire::log::v1::ItemDetails;
use prost::Message;

use super::Scan;
use crate::library::sources::arrivals::Subfolders;
use crate::library::sources::batch::ScannedSong;
use crate::library::sources::identity::Keys;

/// A song of a deferred file. A whole library may have moved, so its details are kept encoded.
pub(super) struct Deferred {
    keys: Keys,
    details: Vec<u8>,
}

impl Deferred {
    pub fn new(keys: Keys, details: &ItemDetails) -> Self {
        Self { keys, details: details.encode_to_vec() }
    }

    fn details(&self) -> ItemDetails {
        ItemDetails::decode(&self.details[..]).expect("`new` has encoded them")
    }
}

impl Scan<'_> {
    /// Matches the deferred songs with this source's candidates first, and then with those of other
    /// sources. The rest are new.
    pub(super) async fn match_deferred(&mut self) -> Result<(), ApiError> {
        let keys: Vec<_> = self.deferred.iter().flatten().map(|song| song.keys).collect();
        let mut own = take(&mut self.candidates);
        let files = keys.clone();
        let (items, own) = self.changes.compute(move || (own.assign(&files), own)).await?;
        self.candidates = own;
        self.has_moves |= items.iter().any(Option::is_some);

        let unmatched = keys.into_iter().zip(&items).filter(|(_, item)| item.is_none());
        let files: Vec<_> = unmatched.map(|(keys, _)| keys).collect();
        self.arrivals.exclude_present(self.sources, &self.library, &files).await;
        let mut others = take(&mut self.arrivals.candidates);
        let arrived = self.changes.compute(move || others.assign(&files)).await?;
        self.has_arrivals |= arrived.iter().any(Option::is_some);

        // `items` has one entry for each song, and `arrived` one for each song without an item.
        let mut items = items.into_iter();
        let mut arrived = arrived.into_iter();
        let mut new = Vec::new();
        for file in take(&mut self.deferred) {
            let mut next = || items.next()?.or_else(|| arrived.next()?);
            let ids: Vec<Option<ItemId>> = file.iter().map(|_| next()).collect();
            if ids.iter().any(Option::is_some) {
                let songs: Vec<_> = ids
                    .into_iter()
                    .zip(&file)
                    .map(|(item, song)| ScannedSong { item, details: song.details() })
                    .collect();
                let earlier = self.arrivals.restricting_image(&songs, self.source);
                self.batch.restrict_by(&Vec::from_iter(earlier)).await?;
                self.index(songs).await?;
            } else {
                new.push(file);
            }
        }
        self.batch.restrict_by(&[]).await?;

        self.index_new(new).await
    }

    /// Indexes the new songs. This runs after the moved ones, which may have made a subfolder
    /// restricted.
    async fn index_new(&mut self, files: Vec<Vec<Deferred>>) -> Result<(), ApiError> {
        if files.is_empty() {
            return Ok(());
        }

        self.batch.commit().await?;
        let library = self.changes.group.read(|state| state.library().clone());
        let source = self.source;
        let subfolders = self.changes.compute(move || Subfolders::of(&library, source)).await?;

        for file in files {
            let songs = Vec::from_iter(
                file.iter().map(|song| ScannedSong { item: None, details: song.details() }),
            );
            let Some(first) = songs.first() else { continue };
            let mut earlier: BTreeSet<_> = self.arrivals.restricting(&first.details).collect();
            earlier.extend(subfolders.restricting(&first.details).iter().copied());
            earlier.extend(self.arrivals.restricting_image(&songs, source));
            self.batch.restrict_by(&Vec::from_iter(earlier)).await?;
            self.index(songs).await?;
        }
        self.batch.restrict_by(&[]).await
    }
}
