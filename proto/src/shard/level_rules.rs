//! Names for the feature levels at which a rule of several modules has changed.

use super::Core;
use crate::level::FeatureLevel;

impl Core {
    pub(super) fn has_rules(&self) -> bool {
        self.level >= FeatureLevel::RULES
    }

    pub(super) fn has_lists(&self) -> bool {
        self.level >= FeatureLevel::LISTS
    }

    pub(super) fn has_household_rules(&self) -> bool {
        self.level >= FeatureLevel::HOUSEHOLD
    }

    /// Whether copies may be deferred. A song store that is the home of songs has them all.
    pub(super) fn defers_copies(&self) -> bool {
        self.level >= FeatureLevel::HOUSEHOLD && !self.settings.is_store_primary()
    }

    /// Whether a request belongs to its room, and no longer depends on its author.
    pub(super) fn owns_requests(&self) -> bool {
        self.level >= FeatureLevel::RESUME
    }

    pub(super) fn has_controls(&self) -> bool {
        self.level >= FeatureLevel::CONTROLS
    }
}
