//! Which list is asked for, and in which order.

use std::ops::RangeInclusive;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_proto::library::{Group, GroupKind, Selection};
use jam_proto::playlists::STARS_MAX;
use jam_proto::wire::log::v1::ListPlan;
use jam_proto::wire::v1::{Arrangement, ListRequest};
use jam_search::fold;

pub(super) const DAY_SECS: i64 = 86_400;
const WORDS_MAX: usize = 16;
const WORDS_BYTES_MAX: usize = 200;
/// The orders of `Catalog.List`.
const BASIC_ORDERS: [&str; 5] = ["", "name", "added", "year", "random"];

/// A validated request for a list.
#[derive(Clone, PartialEq)]
pub struct Query {
    pub(super) contents: Contents,
    pub(super) order: Order,
    pub(super) is_reversed: bool,
    pub(super) filter: Filter,
    /// Matters only within a smart playlist.
    pub(super) moment: Moment,
}

/// When the rules of a smart playlist are evaluated.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Moment {
    /// Days since 1970, in UTC.
    pub day: i64,
    /// Later plays do not count.
    pub plays_before_unix: i64,
}

impl Moment {
    /// The present. All plays count, including those that a node with a faster clock has dated in
    /// the future.
    pub fn current(now_unix: i64) -> Self {
        Self { day: now_unix.div_euclid(DAY_SECS), plays_before_unix: i64::MAX }
    }

    /// A fixed instant, whose results do not change with later plays.
    pub fn frozen(at_unix: i64) -> Self {
        Self { plays_before_unix: at_unix, ..Self::current(at_unix) }
    }

    pub fn is_frozen(self) -> bool {
        self.plays_before_unix != i64::MAX
    }
}

/// What a list contains before it is filtered.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Contents {
    /// `None` for a list of songs.
    pub kind: Option<GroupKind>,
    pub within: Selection,
    /// `Some(true)` lists only album artists, or an artist's own albums. `Some(false)` lists only
    /// the others.
    pub is_main: Option<bool>,
    /// Whether the songs have to be in the order of their selection.
    pub is_ordered: bool,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Order {
    /// The order of the songs in their album or playlist.
    Position,
    Name,
    Artist,
    Album,
    Added,
    Year,
    Length,
    Songs,
    Plays,
    Played,
    Rating,
    Random(u32),
}

#[derive(Clone, Default, PartialEq)]
pub(super) struct Filter {
    /// The words that a row must contain, folded.
    pub words: Vec<String>,
    pub is_liked: bool,
    pub rating_min: u32,
    pub years: Option<RangeInclusive<u32>>,
    pub genre: Option<Group>,
}

impl Query {
    /// Parses a request for a list, and refuses parts that do not go together. Songs within a group
    /// or a playlist keep their own order by default.
    pub fn parse(
        kind: &str,
        within: &str,
        role: &str,
        arrangement: &Arrangement,
    ) -> Result<Self, ApiError> {
        let is_songs = kind == "song";
        let kind = GroupKind::parse(kind);
        if kind.is_none() && !is_songs {
            return invalid("the type must be song, album, artist or genre");
        }

        let within = match Selection::parse(within) {
            None if within.is_empty() => Selection::Library,
            Some(selection @ (Selection::Library | Selection::Group(_))) => selection,
            Some(selection @ Selection::Playlist(_)) if is_songs => selection,
            _ => {
                return invalid(
                    "a list can be within an album, an artist or a genre, and a list of songs also within a playlist",
                );
            }
        };

        let order = match arrangement.order.as_str() {
            "" if is_songs && within != Selection::Library => Order::Position,
            name => Order::parse(name, arrangement.seed)?,
        };

        let is_within_artist =
            matches!(within, Selection::Group(Group { kind: GroupKind::Artist, .. }));
        let has_roles =
            kind == Some(GroupKind::Artist) || (kind == Some(GroupKind::Album) && is_within_artist);
        let is_main = match role {
            "" => None,
            "main" | "guest" if has_roles => Some(role == "main"),
            _ => {
                return invalid(
                    "the role must be main or guest, in a list of artists or of one artist's albums",
                );
            }
        };

        let contents = Contents { kind, within, is_main, is_ordered: order == Order::Position };
        let filter = Filter::parse(arrangement)?;
        Ok(Self {
            contents,
            order,
            is_reversed: arrangement.reverse,
            filter,
            moment: Moment::default(),
        })
    }

    /// Sets the current time, for a list that may be within a smart playlist.
    #[must_use]
    pub fn at(self, now_unix: i64) -> Self {
        Self { moment: Moment::current(now_unix), ..self }
    }

    /// The query of a `Catalog.List` request.
    pub fn of_request(request: &ListRequest) -> Result<Self, ApiError> {
        if Group::parse(&request.within).is_none() && !request.within.is_empty() {
            return invalid("`within` must be the id of an album, an artist or a genre");
        }
        if !BASIC_ORDERS.contains(&request.order.as_str()) {
            return invalid("the order must be name, added, year or random");
        }

        let arrangement = Arrangement {
            order: request.order.clone(),
            seed: request.seed,
            ..Arrangement::default()
        };
        Self::parse(&request.r#type, &request.within, &request.role, &arrangement)
    }

    /// The query for the songs of a room's list; `None` if it is neither sorted nor filtered.
    pub fn of_plan(plan: &ListPlan) -> Result<Option<Self>, ApiError> {
        if let Some(arrangement) = &plan.arrangement {
            let query = Self::parse("song", &plan.selection, "", arrangement)?;
            if query.order.is_personal() {
                return invalid(
                    "an order by plays or rating changes while it plays; name its songs in `ids`",
                );
            }
            return Ok(Some(Self { moment: Moment::frozen(plan.started_unix.into()), ..query }));
        }

        if plan.sort.is_empty() {
            return Ok(None);
        }

        let is_library = Selection::parse(&plan.selection) == Some(Selection::Library);
        let request = ListRequest {
            r#type: "song".to_owned(),
            within: if is_library { String::new() } else { plan.selection.clone() },
            order: plan.sort.clone(),
            seed: plan.sort_seed,
            ..ListRequest::default()
        };

        // The errors of `of_request` name fields that a request to queue songs does not have.
        let message = "`order` takes name, added, year or random, for the library, an album, an artist or a genre";
        Self::of_request(&request).map(Some).or_else(|_| invalid(message))
    }

    /// Whether two people who see the same songs may get different lists.
    pub(super) fn is_personal(&self) -> bool {
        self.order.is_personal() || self.filter.is_liked || self.filter.rating_min > 0
    }
}

impl Order {
    fn parse(name: &str, seed: u32) -> Result<Self, ApiError> {
        Ok(match name {
            "" | "name" => Self::Name,
            "artist" => Self::Artist,
            "album" => Self::Album,
            "added" => Self::Added,
            "year" => Self::Year,
            "length" => Self::Length,
            "songs" => Self::Songs,
            "plays" => Self::Plays,
            "played" => Self::Played,
            "rating" => Self::Rating,
            "random" => Self::Random(seed),
            _ => {
                return invalid(
                    "the order must be name, artist, album, added, year, length, songs, plays, played, rating or random",
                );
            }
        })
    }

    pub fn is_personal(self) -> bool {
        matches!(self, Self::Plays | Self::Played | Self::Rating)
    }
}

impl Filter {
    /// Parses and validates the filter of a list: its words, rating, genre and years.
    fn parse(arrangement: &Arrangement) -> Result<Self, ApiError> {
        let too_long = || {
            Err(refuse!(
                Invalid::long_search,
                "a filter may have {WORDS_MAX} words and {WORDS_BYTES_MAX} bytes; use fewer words"
            ))
        };
        if arrangement.words.len() > WORDS_BYTES_MAX {
            return too_long();
        }
        let words = Vec::from_iter(fold(&arrangement.words).split_whitespace().map(str::to_owned));
        if words.len() > WORDS_MAX {
            return too_long();
        }

        if arrangement.rating_min > STARS_MAX {
            return invalid("`rating_min` must be 0 to 5");
        }

        let genre = Group::parse(&arrangement.genre).filter(|group| group.kind == GroupKind::Genre);
        if genre.is_none() && !arrangement.genre.is_empty() {
            return invalid("`genre` must be the id of a genre");
        }

        // A bound of 0 is open. A song without a year has the year 0, which no range includes.
        let years = match (arrangement.year_min, arrangement.year_max) {
            (0, 0) => None,
            (min, 0) => Some(min..=u32::MAX),
            (min, max) if min <= max => Some(min.max(1)..=max),
            _ => {
                return Err(refuse!(
                    Invalid::year_order,
                    "the first year must not be after the last"
                ));
            }
        };
        Ok(Self {
            words,
            is_liked: arrangement.liked,
            rating_min: arrangement.rating_min,
            years,
            genre,
        })
    }
}

fn invalid<T>(message: &str) -> Result<T, ApiError> {
    Err(ApiError::bad_request(message))
}

#[cfg(test)]
mod tests;
