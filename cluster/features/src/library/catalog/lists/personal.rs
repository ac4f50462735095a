//! A person's own likes, ratings and plays, as far as a query needs them.

use std::collections::BTreeMap;

use jam_proto::author::Author;
use jam_proto::library::{ItemId, Library};
use jam_proto::playlists::{Mark, Subject, User};
use jam_proto::plays::Play;
use jam_proto::shard::Shard;

use super::query::{Order, Query};

#[derive(Clone, Copy, Default)]
pub(super) struct Record {
    /// Higher for a later like.
    pub liked: Option<i64>,
    pub rating: u32,
    pub plays: u32,
    pub played_unix: u32,
}

pub(super) struct Personal<'a> {
    library: &'a Library,
    /// The encodings of a song share one.
    records: BTreeMap<Subject, Record>,
}

impl<'a> Personal<'a> {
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

    /// All that is known of a person, with their plays before an instant.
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
        let likes = state.playlists().likes_of(user).into_iter().flat_map(|it| it.entries.iter());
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

    /// Imported plays are stored with the ratings.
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

    fn key(&self, subject: Subject) -> Subject {
        match subject {
            Subject::Song(id) => Subject::Song(ItemId(self.library.song_key(id))),
            other => other,
        }
    }
}

/// A person's plays that count, before an instant.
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
