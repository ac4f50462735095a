//! Stores the rules of smart playlists. Evaluating them needs Unicode tables and a date, so that is
//! left to the node.

use std::sync::Arc;

use prost::Message;

use super::{Context, Edit, expect_at_most, invalid};
use crate::author::User;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::playlists::{Playlist, Playlists};
use crate::reject;
use crate::wire::log::v1 as log;

/// The maximum encoded size of one playlist's rules. This is enough for 200 rules on artists.
const RULES_BYTES_MAX: usize = 8 << 10;
/// The most smart playlists of one person. Listing their playlists may evaluate each of these.
pub(super) const OWN_SMART_MAX: usize = 100;
/// The most smart playlists in the cluster, which bounds the rules in the state to 80 MiB.
pub(super) const SMART_MAX: usize = 10_000;

impl Playlists {
    /// Creates a smart playlist, or replaces the settings and rules of one. An ordinary playlist
    /// can't become smart.
    pub(super) fn save_smart_playlist(
        &mut self,
        cx: &mut dyn Context,
        save: &log::SaveSmartPlaylist,
        edit: &Edit,
    ) -> Result<(), Rejection> {
        let rules = save.rules.as_ref().ok_or(Malformed::Missing("the rules"))?;
        if rules.encoded_len() > RULES_BYTES_MAX {
            return Err(reject!(
                Limit::too_many_rules,
                "the rules of a playlist may have {RULES_BYTES_MAX} bytes; use fewer or shorter ones"
            ));
        }

        let settings = save.settings.clone().unwrap_or_default();
        if save.is_new {
            self.expect_space_for_rules(&edit.user)?;
            let create = log::CreatePlaylist { settings: Some(settings), songs: None };
            self.create_playlist(cx, &create, edit)?;
        } else if self.expect_owner(cx.view(self), edit)?.rules.is_some() {
            self.configure_playlist(cx, &settings, edit)?;
        } else {
            return Err(invalid(
                "this playlist has its own songs and no rules; make a new smart playlist",
            ));
        }

        self.list_mut(edit.id).rules = Some(Arc::new(rules.clone()));
        Ok(())
    }

    pub(super) fn smart_playlists(&self) -> impl Iterator<Item = &Arc<Playlist>> {
        self.iter().filter(|list| list.rules.is_some())
    }

    fn expect_space_for_rules(&self, owner: &User) -> Result<(), Rejection> {
        let owned = self.smart_playlists().filter(|list| list.owner == *owner).count();
        expect_at_most(owned + 1, OWN_SMART_MAX, "smart playlists of one person")?;

        let total = self.smart_playlists().count();
        expect_at_most(total + 1, SMART_MAX, "smart playlists in the cluster")
    }
}

/// Returns the playlist, unless it is a smart one, which can have neither entries nor editors.
pub(super) fn expect_not_smart(list: &Playlist) -> Result<&Playlist, Rejection> {
    if list.rules.is_none() {
        return Ok(list);
    }
    Err(reject!(
        Forbidden::smart_playlist,
        "a smart playlist gets its songs from its rules, and has no editors; change the rules in Jam, or add its songs to an ordinary playlist"
    ))
}
