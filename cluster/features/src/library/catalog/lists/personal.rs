//! A person's own likes, ratings and plays, as far as a query needs them.

use std::collections::BTreeMap;

use jam_proto::author::Author;
use jam_proto::library::{ItemId, Library};
use jam_proto::playlists::{Mark, Subject, User};
use jam_proto::plays::Play;
use jam_proto::shard::Shard;

use super::query::{Order, Query};
use crate::library::encodings::listed_id;

/// One person's like, rating and plays of a song or a group.
#[derive(Clone, Copy, Default)]
pub(super) struct Record {
    /// `None` if it is not liked. The value is higher for a later like.
    pub liked: Option<i64>,
    pub rating: u32,
    pub plays: u32,
    /// The last play. One that has become a monthly count has the first of its month.
    pub played_unix: u32,
}

pub(super) struct Personal<'a> {
    library: &'a Library,
    /// The encodings of a song share one record.
    records: BTreeMap<Subject, Record>,
}

impl<'a> Personal<'a> {
    /// Loads only what the query sorts or filters by.
    pub fn new(state: &'a Shard, person: &Author, query: &Query) -> Self {
        let mut all = Self { library: state.library(), records: BTreeMap::new() };
        let user = User::of(person);

        if query.filter.is_liked {
            all.add_likes(state, &user);
        }
        if query.order.is_personal() || query.filter.rating_min > 0 {
            all.add_ratings(state, &user);
        }
        if matches!(query.order, Order::Plays | Order::Played) {
            all.add_plays(state, person, i64::MAX);
        }
        all
    }

    /// Loads all of a person's likes and ratings, and their plays before `before_unix`.
    pub fn until(state: &'a Shard, person: &Author, before_unix: i64) -> Self {
        let mut all = Self { library: state.library(), records: BTreeMap::new() };
        let user = User::of(person);
        all.add_likes(state, &user);
        all.add_ratings(state, &user);
        all.add_plays(state, person, before_unix);
        all
    }

    pub fn of(&self, subject: Subject) -> Record {
        self.records.get(&self.key(subject)).copied().unwrap_or_default()
    }

    fn add_likes(&mut self, state: &Shard, user: &User) {
        let playlist = state.playlists().likes_of(user);
        let likes = playlist.into_iter().flat_map(|playlist| playlist.entries.iter());
        for (age, like) in (0_i64..).zip(likes) {
            self.entry(Subject::Song(like.item)).liked = Some(-age);
        }

        for (mark, marked) in state.playlists().marks_of(user) {
            if let Mark::Group(group) = mark {
                self.entry(Subject::Group(*group)).liked = Some(marked.revision as i64);
            }
        }
    }

    fn add_plays(&mut self, state: &Shard, person: &Author, before_unix: i64) {
        for play in plays_of(state, person, before_unix) {
            self.entry(Subject::Song(play.item)).add_plays(play.listeners, play.at_unix);
        }
    }

    /// Also adds the imported plays, which are stored with the ratings.
    fn add_ratings(&mut self, state: &Shard, user: &User) {
        let ratings = state.playlists().ratings_of(state.core(), user);
        for subject in ratings.subjects() {
            let record = self.entry(subject);
            // The oldest encoding that has a rating decides.
            if record.rating == 0 {
                record.rating = ratings.rating(subject);
            }
            if let Some(imported) = ratings.imported(subject) {
                record.add_plays(imported.plays, imported.played_unix);
            }
        }
    }

    fn entry(&mut self, stored: Subject) -> &mut Record {
        let key = self.key(stored.current(self.library));
        self.records.entry(key).or_default()
    }

    /// Maps all encodings of a song, and the items that they have replaced, to the same key.
    fn key(&self, subject: Subject) -> Subject {
        match subject {
            Subject::Song(id) => {
                Subject::Song(ItemId(self.library.song_key(listed_id(self.library, id))))
            }
            other => other,
        }
    }
}

/// A person's plays before `before_unix`, without those that do not count.
pub(super) fn plays_of<'a>(
    state: &'a Shard,
    person: &Author,
    before_unix: i64,
) -> impl Iterator<Item = Play> + use<'a> {
    // The key without a name holds the plays of all deleted accounts.
    let rooms = if *person == Author::default() { Vec::new() } else { state.plays().of(person) };
    let plays = rooms.into_iter().flat_map(|(_, history)| history.iter());
    plays.filter(move |play| play.counts() && i64::from(play.at_unix) < before_unix)
}

impl Record {
    fn add_plays(&mut self, count: u32, last_unix: u32) {
        self.plays = self.plays.saturating_add(count);
        self.played_unix = self.played_unix.max(last_unix);
    }
}
