//! The classes of documents, by which a search decides what a viewer finds and how it ranks.
//!
//! A bias is added to the cost of a match, so a higher one ranks lower.

use std::collections::BTreeSet;

use jam_proto::library::{GroupKind, Item, Library, Regions, SourceId, Viewer};
use jam_search::{Closeness, Rule};

/// A song ranks above the single or the album that is named after it.
const ALBUM_BIAS: u8 = 30;
/// Of two equal songs, the one that can be played ranks higher.
const OFFLINE_BIAS: u8 = 1;
/// A song ranks above the genre of the same name.
const GENRE_BIAS: u8 = 2;
/// Words beyond the name of an artist or an album usually mean a song.
const CLOSE_GROUP_BIAS: u8 = 60;

/// The two classes in an index of extras.
const EXTRA_OTHER_CLASS: u32 = 0;
const EXTRA_SONG_CLASS: u32 = 1;

/// The properties of an item that decide who sees it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Access {
    source: Option<SourceId>,
    regions: Regions,
    /// The other sources whose restrictions apply.
    restricted_by: Vec<SourceId>,
}

/// Documents that every search treats alike. Access is checked once for each class.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Class {
    /// `None` for songs.
    pub group: Option<GroupKind>,
    /// A viewer finds the documents if one of these admits them.
    pub sources: BTreeSet<Access>,
    /// For songs without a copy, the source that must be online to play them.
    pub needed_source: Option<SourceId>,
    /// Whether these are songs with several encodings, of which each viewer finds one.
    pub has_encodings: bool,
}

impl Access {
    pub fn of(item: &Item) -> Self {
        Self {
            source: item.source,
            regions: item.regions.clone(),
            restricted_by: item.restricted_by().to_vec(),
        }
    }

    fn admits(&self, viewer: &Viewer) -> bool {
        viewer.sees_source(self.source)
            && viewer.is_in(&self.regions)
            && viewer.passes(&self.restricted_by)
    }
}

impl Class {
    /// How a search for these types treats the class, or `None` if it leaves the class out.
    pub fn rule(
        &self,
        library: &Library,
        viewer: &Viewer,
        types: &[&str],
        closeness: Closeness,
    ) -> Option<Rule> {
        let is_wanted = types.contains(&self.group.map_or("song", GroupKind::as_str));
        let is_visible = self.sources.iter().any(|access| access.admits(viewer));
        if !is_wanted || !is_visible {
            return None;
        }

        let needed_source = self.needed_source.and_then(|id| library.source(id));
        let is_offline = needed_source.is_some_and(|source| !source.is_online);
        let bias = match self.group {
            Some(GroupKind::Album) => ALBUM_BIAS,
            Some(GroupKind::Genre) => GENRE_BIAS,
            _ if is_offline => OFFLINE_BIAS,
            _ => 0,
        };

        let mut rule = biased_rule(bias, self.group.is_none(), closeness);
        rule.is_filtered = self.has_encodings;
        Some(rule)
    }
}

/// The class of an extra row of this type.
pub(super) fn extra_class(row_type: &str) -> u32 {
    if row_type == "song" { EXTRA_SONG_CLASS } else { EXTRA_OTHER_CLASS }
}

/// The rules for an index of extras, by class.
pub(super) fn extra_rules(closeness: Closeness) -> [Option<Rule>; 2] {
    [EXTRA_OTHER_CLASS, EXTRA_SONG_CLASS]
        .map(|class| Some(biased_rule(0, class == EXTRA_SONG_CLASS, closeness)))
}

/// Only songs are listed as close matches below the full ones, because every search for an artist's
/// song is also close to that artist.
fn biased_rule(bias: u8, is_song: bool, closeness: Closeness) -> Rule {
    let close_bias = if is_song {
        Some(bias)
    } else {
        (closeness == Closeness::Loose).then_some(bias + CLOSE_GROUP_BIAS)
    };
    Rule { bias, close_bias, ..Rule::default() }
}
