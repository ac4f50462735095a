//! A person's mixes. The first request of a period commits them, so later plays change nothing and
//! all nodes agree.

use std::collections::BTreeSet;

use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::author::Author;
use jam_proto::ids::check_user_name;
use jam_proto::library::radio::MIX_SONGS_MAX;
use jam_proto::library::{GroupKind, ItemId, Selection, Viewer};
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_proto::playlists::{Mark, User};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::{MixSet, StoreMixes, StoredMix};
use jam_proto::wire::v1::{Mix, MixList, MixesRequest, Row};
use jam_recommend::{Model, Pick};

use super::{Recommender, is_candidate, tastes};
use crate::changes::{operation, viewer};
use crate::library::details::hash;
use crate::library::rows;

const KINDS: [&str; 3] = ["daily", "weekly", "new"];
const DAY_SECS: i64 = 86_400;
/// 5 January 1970.
const FIRST_MONDAY_UNIX: i64 = 4 * DAY_SECS;
/// How long a song counts as a new arrival.
const NEW_SECS: i64 = 30 * DAY_SECS;
/// A node whose clock is behind by less than this accepts the mixes of the next period.
const SKEW_SECS: i64 = DAY_SECS;
/// The lifetime of a mix that is made while a scan adds songs.
const PROVISIONAL_SECS: i64 = 60;
/// A scan counts as adding songs if the library has one of at most this age.
const GROWING_SECS: i64 = 600;

/// Specifies the mixes of one person, kind and period.
struct MixSpec {
    person: Author,
    viewer: Viewer,
    kind: &'static str,
    until_unix: i64,
}

impl Recommender {
    /// Lists a person's mixes, after making and storing those whose period has ended. An export
    /// makes none.
    pub(super) async fn mixes_for(
        &self,
        who: &Requester,
        asked: MixesRequest,
    ) -> Result<MixList, ApiError> {
        let kinds: Vec<&'static str> =
            KINDS.into_iter().filter(|kind| asked.kind.is_empty() || asked.kind == *kind).collect();
        if kinds.is_empty() {
            return Err(ApiError::bad_request("the kind must be daily, weekly or new"));
        }
        if who.person().is_none() {
            check_user_name(&asked.user)?;
        }

        let changes = &self.queueing.changes;
        let person = Author::new(who.person(), &asked.user);
        let state = changes.read().await;
        let user = User::of(&person);
        let viewer = viewer(&state, who, "")?;
        let now_unix = changes.people.now_unix();

        // This is looked up at most once, and only if a mix has to be made.
        let mut is_growing = None;
        for &kind in &kinds {
            let stored = state.library().radio().mixes(&user, kind);
            let is_valid = stored.is_some_and(|set| is_current(kind, set.until_unix, now_unix));
            if is_valid || asked.export {
                continue;
            }

            let until_unix = period_end(kind, now_unix);
            let spec = MixSpec { person: person.clone(), viewer: viewer.clone(), kind, until_unix };
            if is_growing.is_none() {
                is_growing = Some(self.is_library_growing(&state, now_unix).await);
            }
            let mut set = self.with_model(move |model, state| spec.make(model, state)).await?;
            if is_growing == Some(true) {
                set.until_unix = set.until_unix.min(now_unix + PROVISIONAL_SECS);
            }

            // Having no mix is not worth a log entry, unless that ends an old one.
            if !set.mixes.is_empty() || stored.is_some_and(|old| !old.mixes.is_empty()) {
                let replaces_unix = stored.map_or(0, |old| old.until_unix);
                let store = Kind::StoreMixes(StoreMixes { set: Some(set), replaces_unix });
                let caller = changes.caller(who, &asked.user, "")?;
                changes.commit(operation(Some(caller), store)).await?;
            }
        }

        Ok(list(&changes.group.read(Shard::clone), &viewer, &user, &kinds, asked.export))
    }

    /// The first of a person's daily mixes. If they have not asked for one today, it is made but
    /// not stored.
    pub(crate) async fn daily_mix(&self, person: &Author) -> Result<Option<StoredMix>, ApiError> {
        let changes = &self.queueing.changes;
        let state = changes.group.read(Shard::clone);
        let now_unix = changes.people.now_unix();
        let kind = "daily";
        let stored = state.library().radio().mixes(&User::of(person), kind);
        if let Some(set) = stored.filter(|set| is_current(kind, set.until_unix, now_unix)) {
            return Ok(set.mixes.first().cloned());
        }

        let viewer = state.view().personal_viewer(person.id(), None);
        let until_unix = period_end(kind, now_unix);
        let spec = MixSpec { person: person.clone(), viewer, kind, until_unix };
        let set = self.with_model(move |model, state| spec.make(model, state)).await?;
        Ok(set.mixes.into_iter().next())
    }

    /// Whether a scan is adding songs. A routine scan that finds nothing does not count.
    async fn is_library_growing(&self, state: &Shard, now_unix: i64) -> bool {
        let newest = state.library().items().next_back().map(|item| item.added_unix);
        newest.is_none_or(|added| now_unix - added <= GROWING_SECS)
            && self.queueing.sources.has_running_scan(state).await
    }
}

impl MixSpec {
    /// Makes a person's mixes of one kind. The random draws depend only on the person, the kind and
    /// the period. A set without mixes expires at once.
    fn make(&self, model: &Model, state: &Shard) -> MixSet {
        let user = User::of(&self.person);
        let taste = tastes::of_person(state, &self.person);
        let key = |number: i64| {
            hash(&[user.to_string().as_bytes(), self.kind.as_bytes(), &number.to_le_bytes()])
        };
        let random = key(self.until_unix);
        let allowed = |id| is_candidate(state, &self.viewer, id);
        let ids = |picks: &[Pick]| picks.iter().map(|pick| pick.song).collect::<Vec<u32>>();

        let mut mixes = Vec::new();
        let mut add = |title: Phrased, items: Vec<u32>| {
            if !items.is_empty() {
                let id = key(mixes.len() as i64);
                let title_phrase = title.phrase.to_stored();
                mixes.push(StoredMix { id, title: title.english, title_phrase, items });
            }
        };

        match self.kind {
            "daily" => {
                for (index, mix) in model.daily_mixes(&taste, random, &allowed).iter().enumerate() {
                    let count = index + 1;
                    let title = match genre_name(state, mix) {
                        Some(genre) => {
                            phrase!(daily_mix_genre, "Daily mix {count}: {genre}", count, genre)
                        }
                        None => phrase!(daily_mix_number, "Daily mix {count}", count),
                    };
                    add(title, ids(&mix.songs));
                }
            }
            "weekly" => add(
                phrase!(weekly_mix, "Weekly mix"),
                ids(&model.weekly_mix(&taste, random, &allowed)),
            ),
            _ => add(phrase!(new_arrivals, "New arrivals"), self.arrivals(state, &user)),
        }

        let until_unix = if mixes.is_empty() { 0 } else { self.until_unix };
        MixSet { kind: self.kind.to_owned(), until_unix, mixes }
    }

    /// The newest songs of followed artists. Those of one scan stay in the order of their files.
    fn arrivals(&self, state: &Shard, user: &User) -> Vec<u32> {
        let mut found = BTreeSet::new();
        for (mark, _) in state.playlists().marks_of(user) {
            if let Mark::Group(artist) = mark
                && artist.kind == GroupKind::Artist
            {
                let items = state.library().items_in(*artist);
                found.extend(items.map(|item| (self.until_unix - item.added_unix, item.id.0)));
            }
        }

        let recent = found.into_iter().take_while(|(age, _)| *age <= NEW_SECS).map(|(_, id)| id);
        recent.filter(|id| is_candidate(state, &self.viewer, *id)).take(MIX_SONGS_MAX).collect()
    }
}

fn genre_name(state: &Shard, mix: &jam_recommend::Mix) -> Option<String> {
    let items = mix.songs.iter().filter_map(|pick| state.library().item(ItemId(pick.song)));
    let mut genres = items.flat_map(|item| item.details().genres);
    genres.find(|genre| Some(genre.key) == mix.genre).map(|genre| genre.name)
}

/// The stored mixes, without the songs that the person may no longer see. An export also has their
/// skipped songs.
fn list(state: &Shard, viewer: &Viewer, user: &User, kinds: &[&str], is_export: bool) -> MixList {
    let radio = state.library().radio();
    let row = |id: ItemId| state.item_for(viewer, id).ok().map(|item| rows::song(state, item));

    let mut list = MixList::default();
    for set in kinds.iter().filter_map(|kind| radio.mixes(user, kind)) {
        list.mixes.extend(set.mixes.iter().map(|mix| Mix {
            id: Selection::Mix(mix.id).to_string(),
            kind: set.kind.clone(),
            title: mix.title.clone(),
            title_phrase: mix.title_phrase.clone(),
            until_unix: set.until_unix,
            songs: mix.items.iter().filter_map(|id| row(ItemId(*id))).collect(),
        }));
    }
    list.mixes.retain(|mix| !mix.songs.is_empty());

    if is_export && let Some(profile) = radio.profile(user) {
        let bare = |id: ItemId| Row { id: id.to_string(), ..Row::default() };
        list.skipped =
            profile.skipped.iter().map(|id| row(*id).unwrap_or_else(|| bare(*id))).collect();
    }
    list
}

/// The next midnight in UTC. For the weekly mix, it is the next one that begins a Monday.
fn period_end(kind: &str, now_unix: i64) -> i64 {
    let length = if kind == "weekly" { 7 * DAY_SECS } else { DAY_SECS };
    now_unix - (now_unix - FIRST_MONDAY_UNIX).rem_euclid(length) + length
}

/// Whether stored mixes are still valid. Those from a clock that was far ahead are replaced, like
/// those of a past period.
fn is_current(kind: &str, until_unix: i64, now_unix: i64) -> bool {
    now_unix < until_unix && until_unix <= period_end(kind, now_unix + SKEW_SECS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn periods_end_at_midnight_and_tolerate_a_slow_clock() {
        // 1 January 2024.
        let monday = 1_704_067_200;
        assert_eq!(KINDS.map(|kind| period_end(kind, monday - 1)), [monday; 3]);
        assert_eq!(KINDS.map(|kind| (period_end(kind, monday) - monday) / DAY_SECS), [1, 7, 1]);
        for kind in KINDS {
            assert!(is_current(kind, monday, monday - 1) && !is_current(kind, monday, monday));
            assert!(is_current(kind, period_end(kind, monday), monday - 60));
            assert!(!is_current(kind, monday + 70 * DAY_SECS, monday));
        }
    }
}
