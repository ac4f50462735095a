//! Sources whose folders are dropped, renamed or forgotten.

use std::collections::BTreeSet;

use crate::answer::Count;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::RoomCode;
use crate::library::{ItemId, Source, SourceId};
use crate::playlists::Subject;
use crate::shard::answers::{Answer, IntoAnswer as _, Sender};
use crate::shard::contexts::CoreEditor;
use crate::shard::library::Catalog;
use crate::shard::{Applied, Times};
use crate::wire::log::v1 as log;
use log::folder_change::Kind;

/// If this many songs move at once, they count as part of a collection, whatever the size of their
/// new source.
const SPLIT_SONGS: usize = 100;

impl Catalog<'_> {
    pub(in crate::shard::library) fn change_folder(
        &mut self,
        change: &log::FolderChange,
        sender: &Sender,
        times: Times,
        applied: &mut Applied,
    ) -> Result<Answer, Rejection> {
        match change.kind.as_ref().ok_or(Malformed::Missing("the change"))? {
            Kind::Claim(claim) => self.claim_source(claim).map(SourceId::into_answer),
            Kind::Drop(set) => {
                let (id, source) = self.set_and_read_source(set)?;
                self.core.put_source(id, Source { is_dropped: true, ..source });
                Ok(id.into_answer())
            }
            Kind::Retire(source) => {
                let (id, source) = self.core.expect_source(*source)?;
                if self.core.library.is_vacated(id) {
                    self.forget_source(id, source);
                }
                Ok(Answer::default())
            }
            Kind::VerifyCopy(verified) => {
                self.verify_copy(verified, times).map(|()| Answer::default())
            }
            Kind::MergeUpload(merge) => self.merge_upload(merge).map(|()| Answer::default()),
            Kind::DefaultBudget(bytes) => {
                self.core.library.copy_budget_bytes.get_or_insert(*bytes);
                Ok(Answer::default())
            }
            Kind::SetUnreachable(set) => {
                let (source, _) = self.core.expect_source(set.source)?;
                for id in set.items.iter().copied().map(ItemId) {
                    let item =
                        self.core.library.item(id).filter(|item| item.source == Some(source));
                    if let Some(id) = item.map(|item| item.id) {
                        self.core.library.set_unreachable(id, set.unreachable);
                    }
                }
                Ok(Answer::default())
            }
            _ if !sender.operates => Err(Denial::NeedsOperator.into()),
            Kind::UnrestrictMoved(source) => {
                Ok(self.unrestrict_moved(SourceId(*source)).into_answer())
            }
            Kind::ClearDropped(room) => {
                let code = RoomCode::parse(room).map_err(Malformed::from)?;
                self.room_editor()
                    .with_orders(|orders, cx| orders.clear_dropped(cx, &code, times, applied))?;
                Ok(Answer::default())
            }
        }
    }

    fn set_and_read_source(
        &mut self,
        set: &log::SetSource,
    ) -> Result<(SourceId, Source), Rejection> {
        let id = self.set_source(set)?;
        self.core.expect_source(id.0)
    }

    fn claim_source(&mut self, claim: &log::ClaimSource) -> Result<SourceId, Rejection> {
        let set = claim.set.as_ref().ok_or(Malformed::Missing("the source"))?;
        let (id, mut source) = self.set_and_read_source(set)?;
        source.location = claim.location;
        source.is_dropped = false;
        let predecessor = SourceId(claim.predecessor);
        if predecessor != id
            && let Some(old) = self.core.library.source(predecessor)
        {
            source.predecessor = Some(predecessor);
            source.copies_all = old.copies_all;
            if !source.is_limited() {
                source.accounts = old.accounts.clone();
                source.regions = old.regions.clone();
                self.guest_access.open_like(id, predecessor);
            }
        }
        self.core.put_source(id, source);
        Ok(id)
    }

    /// How many songs a batch takes from other sources that are copied as a whole.
    pub(super) fn arrivals_from_copied(&self, batch: &log::IndexFiles) -> usize {
        let merged = batch.merges.iter().chain(&batch.doubles).map(|merge| merge.keep);
        let ids = batch.files.iter().map(|file| file.item).chain(merged);
        ids.filter_map(|id| self.core.library.item(ItemId(id)))
            .filter(|item| item.source != Some(SourceId(batch.source)))
            .filter(|item| self.core.library.source_of(item).is_some_and(|it| it.copies_all))
            .count()
    }

    /// A folder that was split off such a source is copied as a whole too. A few songs that move
    /// into another change nothing.
    pub(super) fn keep_copying(&mut self, id: SourceId, arrivals: usize) {
        if arrivals == 0 {
            return;
        }
        let Some(source) = self.core.library.source(id).cloned() else { return };
        let songs = self.core.library.items().filter(|item| item.source == Some(id)).count();
        if arrivals >= SPLIT_SONGS || 2 * arrivals > songs {
            self.core.put_source(id, Source { copies_all: true, ..source });
        }
    }

    /// Answers with the number of songs.
    fn unrestrict_moved(&mut self, source: SourceId) -> Count {
        let items = self.core.library.items().filter(|item| item.source == Some(source));
        let moved: Vec<_> =
            items.filter(|it| !it.restricted_by().is_empty()).map(|it| it.id).collect();
        moved
            .iter()
            .for_each(|id| self.core.edit_item(*id, |it| it.restricted_by = Box::default()));
        Count::of(moved.len())
    }

    /// Its restriction stays, and so do the entries of the songs that are limited or that somebody
    /// refers to. Those are missing until a scan finds them again.
    pub(super) fn forget_source(&mut self, id: SourceId, source: Source) {
        self.playlists.drop_mirrors(&mut CoreEditor(self.core), id);
        let before = self.core.library.clone();
        let referenced = self.referenced_items();
        for item in before.items().filter(|item| item.source == Some(id)) {
            if referenced.contains(&item.id) || before.is_limited(item) || !item.regions.is_empty()
            {
                self.core.edit_item(item.id, |item| (item.is_missing, item.track) = (true, None));
                self.core.library.set_unreachable(item.id, false);
            } else {
                self.core.delete_item(item.id);
            }
        }
        self.core
            .put_source(id, Source { is_forgotten: true, is_dropped: true, node: 0, ..source });
    }

    fn referenced_items(&self) -> BTreeSet<ItemId> {
        let histories = self.plays.rooms().flat_map(|(_, room)| room.histories());
        let played = histories.flat_map(|history| history.iter().map(|play| play.item));
        let rated = self.playlists.collections.values().flat_map(|own| own.ratings.subjects());
        let rated = rated.filter_map(|it| if let Subject::Song(id) = it { Some(id) } else { None });
        let ids = played.chain(rated).chain(self.core.library.positions.items());
        let items = ids.filter_map(|id| self.core.library.item(id)).chain(self.core.library.held());
        items.map(|item| item.id).collect()
    }
}
