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
        // The key without a name holds the plays of all deleted accounts.
        if matches!(query.order, Order::Plays | Order::Played) && *person != Author::default() {
            for (_, history) in state.plays().of(person) {
                for play in history.iter().filter(Play::counts) {
                    all.entry(Subject::Song(play.item)).add_plays(play.listeners, play.at_unix);
                }
            }
        }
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

    /// Imported plays are stored with the ratings.
    fn add_ratings(&mut self, state: &Shard, user: &User) {
        let ratings = state.ratings_of(user);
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

impl Record {
    fn add_plays(&mut self, count: u32, last_unix: u32) {
        self.plays = self.plays.saturating_add(count);
        self.played_unix = self.played_unix.max(last_unix);
    }
}
