//! Songs and artists like a given song or set of songs.

use std::collections::BTreeSet;
use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_proto::command::Rejection;
use jam_proto::library::{Group, GroupKind, Item, ItemId, Selection, Viewer};
use jam_proto::phrase::Phrased;
use jam_proto::reject;
use jam_proto::shard::Shard;
use jam_recommend::{Model, Taste};

use super::{Recommender, is_candidate, reasons};
use crate::library::catalog::{Sequence, SmartLists};

/// A larger selection is represented by an even sample.
const SEEDS_MAX: usize = 1_000;

/// Similar songs and artists, the best first.
pub struct Similar {
    /// Each song comes with the reason why it was chosen.
    pub songs: Vec<(Arc<Item>, Phrased)>,
    pub artists: Vec<Group>,
}

impl Recommender {
    /// Finds at most `count` songs and `count` artists, among those that the viewer sees.
    pub async fn similar(
        &self,
        viewer: Viewer,
        seed: Selection,
        count: usize,
    ) -> Result<Similar, ApiError> {
        let smart = self.smart.clone();
        self.with_model(move |model, state| find(model, &smart, state, &viewer, seed, count))
            .await?
    }
}

/// The songs that an id stands for. There is at least one.
pub(super) fn seeds(
    smart: &SmartLists,
    state: &Shard,
    viewer: &Viewer,
    seed: Selection,
) -> Result<Vec<Arc<Item>>, ApiError> {
    let mut items: Vec<&Arc<Item>> = match seed {
        Selection::Song(id) => vec![state.view().item_for(viewer, id)?],
        Selection::Track(track) => {
            state.library().items_of(track).filter(|item| state.may_use(viewer, item)).collect()
        }
        _ => smart
            .members(state, viewer, seed, Sequence::Any)
            .into_iter()
            .map(|member| member.item)
            .collect(),
    };

    if items.is_empty() {
        let unknown = || match seed {
            Selection::Track(_) => reject!(
                ItemUnknown::no_recommendations,
                "only songs of the library have recommendations; `jam library share` puts your upload there"
            ),
            _ => Rejection::item_unknown(&format_args!("songs in `{seed}`")),
        };
        return Err(state.view().restriction_in(viewer, seed).unwrap_or_else(unknown).into());
    }

    items.retain(|item| !state.library().is_spoken(item.id));
    if items.is_empty() {
        return Err(refuse!(
            Invalid::spoken_word,
            "episodes and audiobooks have no recommendations; choose some music"
        ));
    }

    let step = items.len().div_ceil(SEEDS_MAX);
    Ok(items.into_iter().step_by(step).cloned().collect())
}

/// Returns up to `count` songs like the seed, each with its reason, and up to `count` similar
/// artists.
fn find(
    model: &Model,
    smart: &SmartLists,
    state: &Shard,
    viewer: &Viewer,
    seed: Selection,
    count: usize,
) -> Result<Similar, ApiError> {
    let seeds = seeds(smart, state, viewer, seed)?;
    let allowed = |id| is_candidate(state, viewer, id);

    let mut songs = Vec::new();
    let taste = Taste::of(seeds.iter().map(|item| item.id.0));
    for pick in model.similar_songs(&taste, count, &allowed) {
        let Some(item) = state.library().item(ItemId(pick.song)) else { continue };
        songs.push((item.clone(), reasons::phrased(item, pick.reason)));
    }

    // The seed's own artists are left out. If it has only one, the model finds artists like that
    // one. Otherwise the artists are those of the similar songs.
    let artists_of = |item: &Arc<Item>| item.details().artists.into_iter().map(|credit| credit.key);
    let mut known: BTreeSet<u64> = match seed {
        Selection::Group(group) if group.kind == GroupKind::Artist => {
            [state.library().resolve(group).key].into()
        }
        _ => seeds.iter().flat_map(artists_of).collect(),
    };
    let mut artists = match known.first() {
        Some(only) if known.len() == 1 => model.similar_artists(*only, count, &allowed),
        _ => songs.iter().flat_map(|(item, _)| artists_of(item)).collect(),
    };
    artists.retain(|key| known.insert(*key));
    let artists = artists.into_iter().take(count).map(|key| Group { kind: GroupKind::Artist, key });
    Ok(Similar { songs, artists: artists.collect() })
}
