//! Ratings of songs, albums and artists. A rating gives no access to its song, and does not keep it
//! in the library.

use super::{Context, Edit, expect_at_most, invalid};
use crate::author::User;
use crate::command::Rejection;
use crate::library::ItemId;
use crate::playlists::{Mark, Playlists, RATINGS_MAX, Ratings, STARS_MAX, Subject};
use crate::shard::Core;
use crate::shard::features::View;
use crate::wire::log::v1 as log;

impl Playlists {
    /// A person's own and imported ratings, under the current ids of renamed albums and artists.
    /// This looks at each album and artist among them.
    pub fn ratings_of(&self, core: &Core, user: &User) -> Ratings {
        let mut ratings = self.stored_ratings(user);
        ratings.follow_renames(&core.library);
        ratings
    }

    /// Sets the person's own rating of something that they can see. A rating of 0 clears it.
    pub(super) fn rate(
        &mut self,
        cx: &mut dyn Context,
        set: &log::SetRating,
        edit: &Edit,
    ) -> Result<(), Rejection> {
        expect_stars(set.rating)?;
        let subject = parse_subject(&set.id)?.current(&cx.library);
        let mut ratings = self.ratings_for_change(cx, &edit.user, [subject]);

        // Something that has been deleted or restricted since it was rated can still lose its
        // rating.
        if set.rating != 0 || !ratings.has(subject) {
            self.expect_seen(cx.view(self), subject, edit)?;
        }

        // A rating of 0 is stored only to override an imported one.
        if set.rating == 0 && ratings.imported(subject).is_none() {
            ratings.own.remove(&subject);
        } else {
            ratings.own.insert(subject, set.rating);
        }

        expect_at_most(ratings.own.len(), RATINGS_MAX, "ratings")?;
        self.expect_space_for_ratings(&edit.user, &ratings, 0)?;
        self.put_ratings(&edit.user, ratings);
        Ok(())
    }

    /// A copy of a person's ratings for editing. It follows renames only if the change names an
    /// album or an artist, so that a change of songs stays cheap.
    pub(super) fn ratings_for_change(
        &self,
        core: &Core,
        user: &User,
        subjects: impl IntoIterator<Item = Subject>,
    ) -> Ratings {
        let groups = subjects.into_iter().filter(|subject| matches!(subject, Subject::Group(_)));
        let changed: Vec<_> = groups.map(|group| group.current(&core.library)).collect();

        let mut ratings = self.stored_ratings(user);
        if !changed.is_empty() {
            ratings.follow_renames_for_change(&core.library, &changed);
        }
        ratings
    }

    /// Checks that the sender can see a song, an album or an artist.
    pub(super) fn expect_seen(
        &self,
        view: View<'_>,
        subject: Subject,
        edit: &Edit,
    ) -> Result<(), Rejection> {
        match subject {
            Subject::Song(id) => view.item_to_mark(&edit.viewer, id).map(drop),
            Subject::Group(group) => self.expect_markable(view, &Mark::Group(group), edit),
        }
    }

    pub(super) fn expect_space_for_ratings(
        &self,
        user: &User,
        ratings: &Ratings,
        new_likes: usize,
    ) -> Result<(), Rejection> {
        let more = ratings.records().saturating_sub(self.stored_ratings(user).records());
        self.expect_records(more + new_likes, [user])
    }

    /// Moves the ratings of a duplicate item to the item that stays. This must run before their
    /// likes are merged.
    pub(super) fn merge_ratings(&mut self, keep: ItemId, duplicate: ItemId) {
        let kept = Subject::Song(keep);
        let dropped = Subject::Song(duplicate);
        for (user, own) in &self.collections.clone() {
            if !own.ratings.has(dropped) && !own.ratings.has(kept) {
                continue;
            }

            let mut ratings = own.ratings.clone();
            ratings.merge(kept, dropped);
            // If the person has liked either of them in Jam, no import may remove the merged like.
            let is_own_like =
                |id| self.likes(user, id) && !own.ratings.owns_like(Subject::Song(id));
            if is_own_like(keep) || is_own_like(duplicate) {
                ratings.release_like(kept);
            }

            self.revision += 1;
            self.put_ratings(user, ratings);
        }
    }
}

pub(super) fn parse_subject(id: &str) -> Result<Subject, Rejection> {
    Subject::parse(id).ok_or_else(|| {
        invalid("only songs, albums and artists have ratings; `jam search WORDS` shows their ids")
    })
}

pub(super) fn expect_stars(rating: u32) -> Result<(), Rejection> {
    if rating > STARS_MAX {
        return Err(invalid(format!("a rating is 1 to {STARS_MAX} stars, or 0 to remove it")));
    }
    Ok(())
}
