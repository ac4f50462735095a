//! The part of the access check that is about availability: regions and explicit songs.

use std::collections::BTreeMap;

use super::{Item, Regions, SourceId};
use crate::command::Rejection;
use crate::error_code::ErrorCode;
use crate::phrase;

/// The rules that keep a viewer from some songs of the sources that they have access to. The
/// default restricts nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Limits {
    /// The sources that are limited to regions.
    pub sources: BTreeMap<SourceId, Regions>,
    /// The region of the viewer's account.
    pub account: Regions,
    /// The region of the room.
    pub room: Regions,
    /// Whether songs that are limited to regions are refused if neither the account nor the room
    /// has a region.
    pub needs_region: bool,
    pub excludes_explicit: bool,
}

/// Why a song is not available, with the regions that it is limited to.
pub(crate) enum Restriction<'a> {
    Explicit,
    Account { allowed: &'a Regions, region: &'a Regions },
    Room { allowed: &'a Regions, region: &'a Regions },
    NoRegion { allowed: &'a Regions },
}

/// Each method returns the restriction that applies, or `None` if the viewer may hear the song.
impl Limits {
    pub fn on_item<'a>(&'a self, item: &'a Item) -> Option<Restriction<'a>> {
        self.on_source(item.source)
            .or_else(|| item.restricted_by().iter().find_map(|id| self.on_source(Some(*id))))
            .or_else(|| self.on_regions(&item.regions))
            .or_else(|| self.on_explicit(item.is_explicit))
    }

    pub fn on_source(&self, source: Option<SourceId>) -> Option<Restriction<'_>> {
        self.on_regions(self.sources.get(&source?)?)
    }

    pub fn on_regions<'a>(&'a self, allowed: &'a Regions) -> Option<Restriction<'a>> {
        if allowed.is_empty() {
            None
        } else if !allowed.includes(&self.room) {
            Some(Restriction::Room { allowed, region: &self.room })
        } else if !allowed.includes(&self.account) {
            Some(Restriction::Account { allowed, region: &self.account })
        } else {
            let lacks_region = self.needs_region && self.room.is_empty() && self.account.is_empty();
            lacks_region.then_some(Restriction::NoRegion { allowed })
        }
    }

    pub fn on_explicit(&self, is_explicit: bool) -> Option<Restriction<'_>> {
        (is_explicit && self.excludes_explicit).then_some(Restriction::Explicit)
    }
}

impl Restriction<'_> {
    /// The rejection that explains why the song with this title is not available.
    pub fn refuse(&self, title: &str) -> Rejection {
        let reason = match self {
            Self::Explicit => phrase!(
                explicit,
                "'{title}' is tagged explicit, and this room excludes explicit songs; \
                 choose another song, or ask the room's owner"
            ),
            Self::Account { allowed, region } => phrase!(
                own_region,
                "'{title}' is not available in your region ({region}), only in {regions}; choose another song",
                region,
                regions = allowed
            ),
            Self::Room { allowed, region } => phrase!(
                room_region,
                "'{title}' is not available in this room's region ({region}), only in {regions}; choose another song",
                region,
                regions = allowed
            ),
            Self::NoRegion { allowed } => phrase!(
                no_region,
                "'{title}' is available only in {regions}, and you have no region; \
                 an operator can give your account or the room one with `jam region`",
                regions = allowed
            ),
        };

        Rejection::phrased(ErrorCode::Restricted, reason)
    }
}
