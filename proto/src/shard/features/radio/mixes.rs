//! Stores what nodes have computed for recommendations: mixes and audio features.

use super::Context;
use crate::author::User;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::ids::{TrackId, check_user_name};
use crate::library::radio::{MIX_SONGS_MAX, Radio};
use crate::library::{ItemId, ItemState, Member, Viewer};
use crate::shard::answers::Sender;
use crate::shard::features::View;
use crate::wire::log::v1 as log;

const KINDS: [&str; 3] = ["daily", "weekly", "new"];
const MIXES_OF_A_KIND_MAX: usize = 6;

impl Radio {
    /// Stores the sender's mixes of one kind. If two nodes compute the mixes of a period at once,
    /// the first to store them wins, and both answer with those.
    pub(in crate::shard) fn store_mixes(
        &mut self,
        store: &log::StoreMixes,
        sender: &Sender,
    ) -> Result<(), Rejection> {
        check_user_name(&sender.author).map_err(Malformed::from)?;
        let set = store.set.as_ref().ok_or(Malformed::Missing("the mixes"))?;
        if !KINDS.contains(&set.kind.as_str())
            || set.mixes.len() > MIXES_OF_A_KIND_MAX
            || set.mixes.iter().any(|mix| mix.items.len() > MIX_SONGS_MAX)
        {
            return Err(Malformed::Contradiction("mixes beyond their limits").into());
        }

        let user = User::of(&sender.author);
        if self.mixes(&user, &set.kind).map_or(0, |old| old.until_unix) == store.replaces_unix {
            let sets = &mut self.profile_mut(user)?.sets;
            sets.retain(|old| old.kind != set.kind);
            sets.push(set.clone());
        }
        Ok(())
    }

    /// The songs of one of a viewer's mixes that they can still play.
    pub(in crate::shard) fn mix_members<'a>(
        &self,
        view: View<'a>,
        viewer: &Viewer,
        id: u64,
    ) -> Vec<Member<'a>> {
        let ids = self.mix(viewer, id).into_iter().flat_map(|mix| &mix.items);
        ids.filter_map(|id| view.item_for(viewer, ItemId(*id)).ok())
            .filter(|item| view.state_of(item) != ItemState::Missing)
            .map(|item| Member { key: item.id.0.into(), item })
            .collect()
    }
}

/// Stores the audio features of a track. They belong to its items, so they outlast the copy.
pub(in crate::shard) fn set_audio_features(
    cx: &mut dyn Context,
    set: &log::SetFeatures,
) -> Result<(), Rejection> {
    let track = TrackId::from_wire(&set.track).map_err(Malformed::from)?;
    let items: Vec<ItemId> = cx.library.items_of(track).map(|item| item.id).collect();
    for id in items {
        cx.radio_mut().features.insert(id, set.features);
    }
    Ok(())
}
