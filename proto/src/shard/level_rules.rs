//! Names for the feature levels at which a rule of several modules has changed.

use super::Core;
use crate::level::FeatureLevel;

impl Core {
    /// Whether rooms have members, settings, votes and notes, and can be closed.
    pub(super) fn has_rules(&self) -> bool {
        self.level >= FeatureLevel::RULES
    }

    /// Whether rooms play requests and then a list.
    pub(super) fn has_lists(&self) -> bool {
        self.level >= FeatureLevel::LISTS
    }

    /// Whether machines may come and go, and what guests see is limited.
    pub(super) fn has_household_rules(&self) -> bool {
        self.level >= FeatureLevel::HOUSEHOLD
    }

    /// Whether copies may be deferred. They may not if a song store is the primary storage, because
    /// that must have all songs.
    pub(super) fn defers_copies(&self) -> bool {
        self.level >= FeatureLevel::HOUSEHOLD && !self.settings.is_store_primary()
    }

    /// Whether a request belongs to its room, and no longer depends on its author.
    pub(super) fn owns_requests(&self) -> bool {
        self.level >= FeatureLevel::RESUME
    }

    /// Whether votes order a person's own songs, and Previous and Undo reach further back.
    pub(super) fn has_controls(&self) -> bool {
        self.level >= FeatureLevel::CONTROLS
    }

    /// Whether a radio keeps what it replaces, so that its start can be undone.
    pub(super) fn has_radio_undo(&self) -> bool {
        self.level >= FeatureLevel::RADIO_UNDO
    }
}
