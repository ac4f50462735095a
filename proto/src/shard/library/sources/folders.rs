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
    /// Applies a change that concerns a source's folder or its copies, and encodes the answer.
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
                self.verify_copy(verified, times)?;
                Ok(Answer::default())
            }
            Kind::SettleProvisional(settle) => {
                self.settle_provisional(settle, times, applied)?;
                Ok(Answer::default())
            }
            Kind::MergeUpload(merge) => {
                self.merge_upload(merge)?;
                Ok(Answer::default())
            }
            Kind::WithdrawItems(withdraw) => {
                self.withdraw_items(withdraw)?;
                Ok(Answer::default())
            }
            Kind::DefaultBudget(bytes) => {
                self.core.library.copy_budget_bytes.get_or_insert(*bytes);
                Ok(Answer::default())
            }
            Kind::SetUnreachable(set) => {
                self.set_unreachable(set)?;
                Ok(Answer::default())
            }

            // Only operators may make the remaining changes.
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

    /// Marks items as unreachable or reachable. Items that are not in the given source are ignored.
    fn set_unreachable(&mut self, set: &log::SetUnreachable) -> Result<(), Rejection> {
        let (source, _) = self.core.expect_source(set.source)?;
        for id in set.items.iter().copied().map(ItemId) {
            let item = self.core.library.item(id).filter(|item| item.source == Some(source));
            // The id in the change may be an alias, so the item's own id is used.
            if let Some(own_id) = item.map(|item| item.id) {
                self.core.library.set_unreachable(own_id, set.unreachable);
            }
        }
        Ok(())
    }

    fn set_and_read_source(
        &mut self,
        set: &log::SetSource,
    ) -> Result<(SourceId, Source), Rejection> {
        let id = self.set_source(set)?;
        self.core.expect_source(id.0)
    }

    /// Records that a node reads a folder. If the folder was another source or a part of it, it
    /// takes over that source's settings.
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
    pub(in crate::shard) fn arrivals_from_copied(&self, batch: &log::IndexFiles) -> usize {
        let merged = batch.merges.iter().chain(&batch.doubles).map(|merge| merge.keep);
        let ids = batch.files.iter().map(|file| file.item).chain(merged);
        ids.filter_map(|id| self.core.library.item(ItemId(id)))
            .filter(|item| item.source != Some(SourceId(batch.source)))
            .filter(|item| {
                self.core.library.source_of(item).is_some_and(|source| source.copies_all)
            })
            .count()
    }

    /// Marks a source to be copied as a whole if its folder was split off a source that is.
    /// `arrivals` is the result of [`Self::arrivals_from_copied`]. A few songs that move to another
    /// source change nothing.
    pub(super) fn keep_copying(&mut self, id: SourceId, arrivals: usize) {
        if arrivals == 0 {
            return;
        }
        let Some(source) = self.core.library.source(id).cloned() else { return };

        let songs = self.core.library.items().filter(|item| item.source == Some(id)).count();
        let is_majority = 2 * arrivals > songs;
        if arrivals >= SPLIT_SONGS || is_majority {
            self.core.put_source(id, Source { copies_all: true, ..source });
        }
    }

    /// Lifts the restrictions that the songs of a source have from other sources. Answers with the
    /// number of those songs.
    fn unrestrict_moved(&mut self, source: SourceId) -> Count {
        let items = self.core.library.items().filter(|item| item.source == Some(source));
        let moved: Vec<_> =
            items.filter(|item| !item.restricted_by().is_empty()).map(|item| item.id).collect();
        for id in &moved {
            self.core.edit_item(*id, |item| {
                let derived = item.derived_restrictions.iter().flatten();
                let exempt = BTreeSet::from_iter(derived.chain(&item.exempt_from).copied());
                item.exempt_from = exempt.into_iter().collect();
                item.earlier_sources = Box::default();
            });
        }
        Count::of(moved.len())
    }

    /// Forgets a source. Its restriction stays, and so do the items that are limited or that
    /// somebody refers to. Those items count as missing until a scan finds them again.
    pub(in crate::shard) fn forget_source(&mut self, id: SourceId, source: Source) {
        self.playlists.drop_mirrors(&mut CoreEditor(self.core), id);

        let before = self.core.library.clone();
        let referenced = self.referenced_items();
        for item in before.items().filter(|item| item.source == Some(id)) {
            let is_kept = referenced.contains(&item.id)
                || before.is_limited(item)
                || !item.regions.is_empty();
            if is_kept {
                self.core.edit_item(item.id, |item| {
                    item.is_missing = true;
                    item.track = None;
                });
                self.core.library.set_unreachable(item.id, false);
            } else {
                self.core.delete_item(item.id);
            }
        }

        let forgotten = Source { is_forgotten: true, is_dropped: true, node: 0, ..source };
        self.core.put_source(id, forgotten);
    }

    /// The items that were played or rated, have a saved position, or are held by playlists or
    /// likes.
    pub(in crate::shard::library) fn referenced_items(&self) -> BTreeSet<ItemId> {
        let histories = self.plays.rooms().flat_map(|(_, room)| room.histories());
        let played = histories.flat_map(|history| history.iter().map(|play| play.item));
        let rated = self.playlists.collections.values().flat_map(|own| own.ratings.subjects());
        let rated = rated
            .filter_map(|subject| if let Subject::Song(id) = subject { Some(id) } else { None });

        let ids = played.chain(rated).chain(self.core.library.positions.items());
        let items = ids.filter_map(|id| self.core.library.item(id)).chain(self.core.library.held());
        items.map(|item| item.id).collect()
    }
}
