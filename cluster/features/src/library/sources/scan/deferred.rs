//! The files that may belong to a known song. They are indexed last, since only all files together
//! can tell.

use std::collections::BTreeSet;
use std::mem::take;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::ItemId;
use jam_proto::wire::log::v1::ItemDetails;

use super::Scan;
use crate::library::sources::arrivals::Subfolders;

impl Scan<'_> {
    pub(super) async fn match_deferred(&mut self) -> Result<(), ApiError> {
        let keys: Vec<_> = self.deferred.iter().flatten().map(|(keys, _)| *keys).collect();
        let (mut own, files) = (take(&mut self.candidates), keys.clone());
        let (items, own) = self.changes.compute(move || (own.assign(&files), own)).await?;
        self.candidates = own;
        let unmatched = keys.into_iter().zip(&items).filter(|(_, item)| item.is_none());
        let files: Vec<_> = unmatched.map(|(keys, _)| keys).collect();
        self.arrivals.exclude_present(self.sources, &self.library, &files).await;
        let mut others = take(&mut self.arrivals.candidates);
        let arrived = self.changes.compute(move || others.assign(&files)).await?;
        self.has_arrivals |= arrived.iter().any(Option::is_some);
        let (mut items, mut arrived, mut new) =
            (items.into_iter(), arrived.into_iter(), Vec::new());
        for file in take(&mut self.deferred) {
            let mut next = || items.next()?.or_else(|| arrived.next()?);
            let songs: Vec<_> = file.into_iter().map(|(_, song)| (next(), song)).collect();
            match songs.iter().any(|(item, _)| item.is_some()) {
                true => self.index(songs).await?,
                false => new.push(songs),
            }
        }
        self.index_new(new).await
    }

    /// Comes after the moved songs, which may have made a subfolder a restricted one.
    async fn index_new(
        &mut self,
        files: Vec<Vec<(Option<ItemId>, ItemDetails)>>,
    ) -> Result<(), ApiError> {
        if files.is_empty() {
            return Ok(());
        }
        self.batch.commit().await?;
        let (library, source) = (self.changes.group.read(|it| it.library().clone()), self.source);
        let subfolders = self.changes.compute(move || Subfolders::of(&library, source)).await?;
        for songs in files {
            let Some((_, first)) = songs.first() else { continue };
            let mut earlier: BTreeSet<_> = self.arrivals.restricting(first).collect();
            earlier.extend(subfolders.restricting(first).iter().copied());
            self.batch.restrict_by(&Vec::from_iter(earlier)).await?;
            self.index(songs).await?;
        }
        self.batch.restrict_by(&[]).await
    }
}
