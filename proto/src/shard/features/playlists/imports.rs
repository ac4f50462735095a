//! Imports a person's stars, ratings and play counts from another player.
//!
//! An import is too large for one log entry. Each batch takes effect at once and stamps its records
//! with the run's number, and the last one removes the records of earlier runs. An interrupted
//! import therefore loses nothing, and the next one completes it.

use std::collections::{BTreeMap, BTreeSet};

use super::entries::Song;
use super::likes::Star;
use super::ratings::{expect_stars, parse_subject};
use super::{Context, Edit, Holds, expect_at_most, invalid};
use crate::answer::Count;
use crate::author::User;
use crate::command::Rejection;
use crate::library::{Group, ItemId};
use crate::playlists::{
    IMPORT_BATCH_MAX, Imported, MARKS_MAX, Mark, Marked, Playlists, RATINGS_MAX, Ratings, Subject,
};
use crate::reject;
use crate::shard::Core;
use crate::wire::log::v1 as log;
use crate::wire::v1::{ImportRatingsRequest, ImportedRecord};

/// The likes that a batch adds.
#[derive(Default)]
struct Stars {
    songs: Vec<Star<Song>>,
    groups: Vec<Star<Group>>,
    /// When each song was starred, also if it is liked already.
    dates: BTreeMap<Song, i64>,
}

/// A record whose subject the sender can see, or has imported before.
struct KnownRecord<'a> {
    subject: Subject,
    record: &'a ImportedRecord,
    is_seen: bool,
}

impl Playlists {
    /// Applies one batch. Returns the number of records that name nothing that the sender can see.
    pub(super) fn import_ratings(
        &mut self,
        cx: &mut dyn Context,
        batch: &ImportRatingsRequest,
        edit: &Edit,
    ) -> Result<Count, Rejection> {
        expect_at_most(batch.records.len(), IMPORT_BATCH_MAX, "records in a batch")?;
        let known = self.known_records(cx, &batch.records, edit)?;
        let unknown = Count::of(batch.records.len() - known.len());

        // This works on a copy of the ratings, which is stored only after all checks.
        let subjects = known.iter().map(|record| record.subject);
        let mut ratings = self.ratings_for_change(cx, &edit.user, subjects);
        let Some(run) = advance(ratings.run, batch)? else { return Ok(unknown) };
        ratings.run = run;
        let stars = self.add_records(cx, &mut ratings, &known, edit);

        let what = "records of interrupted imports (undo the import first)";
        expect_at_most(ratings.imported.len(), 2 * RATINGS_MAX, what)?;
        let new_likes = stars.songs.len() + stars.groups.len();
        self.expect_space_for_ratings(&edit.user, &ratings, new_likes)?;

        self.like_stars(cx, stars, edit)?;
        if batch.last {
            self.remove_earlier_runs(cx, &mut ratings, edit);
        }
        self.put_ratings(&edit.user, ratings);
        Ok(unknown)
    }

    /// Checks the records of a batch, and returns those that take effect. An earlier record counts
    /// even while its song is hidden or restricted, since the import would otherwise remove it.
    fn known_records<'a>(
        &self,
        cx: &dyn Context,
        records: &'a [ImportedRecord],
        edit: &Edit,
    ) -> Result<Vec<KnownRecord<'a>>, Rejection> {
        let mut all = Vec::new();
        for record in records {
            expect_stars(record.rating)?;
            let subject = parse_subject(&record.id)?.current(&cx.library);
            let is_seen = self.expect_seen(cx.view(self), subject, edit).is_ok();
            all.push(KnownRecord { subject, record, is_seen });
        }

        let unseen = all.iter().filter(|known| !known.is_seen).map(|known| known.subject);
        let earlier = self.ratings_for_change(cx, &edit.user, unseen);
        all.retain(|known| {
            known.is_seen || cx.rules.playlists.was_imported(&earlier, known.subject)
        });
        Ok(all)
    }

    /// Records that the person has liked or unliked these songs and marks in Jam, so that no import
    /// removes them.
    pub(super) fn release_likes(
        &mut self,
        core: &Core,
        user: &User,
        songs: &[u32],
        marks: &BTreeSet<Mark>,
    ) {
        if self.stored_ratings(user).imported.is_empty() {
            return;
        }

        let groups = marks.iter().filter_map(Mark::group).map(Subject::Group);
        let mut ratings = self.ratings_for_change(core, user, groups.clone());
        for subject in songs.iter().map(|id| Subject::Song(ItemId(*id))).chain(groups) {
            ratings.release_like(subject.current(&core.library));
        }
        self.put_ratings(user, ratings);
    }

    /// Adds a batch's records to `ratings`, and returns the likes to add. A star that an earlier
    /// run brought is not liked again, because the person may have unliked it since.
    fn add_records(
        &self,
        core: &Core,
        ratings: &mut Ratings,
        records: &[KnownRecord<'_>],
        edit: &Edit,
    ) -> Stars {
        let run = ratings.run.number;
        let mut stars = Stars::default();
        // This is built only if the batch has a starred album or artist.
        let mut saved = None;

        for &KnownRecord { subject, record, is_seen } in records {
            let stored = ratings.imported.entry(subject).or_default();
            let mut is_liked = || match subject {
                Subject::Song(id) => self.likes(&edit.user, id),
                Subject::Group(group) => saved
                    .get_or_insert_with(|| self.saved_groups(core, &edit.user))
                    .contains_key(&group),
            };
            // A song that the sender can't see now keeps its star, but gains none.
            let is_starred = record.starred && (is_seen || stored.is_starred());
            let owns_like = is_starred
                && !stored.is_starred()
                && !is_liked()
                && !self.has_unliked_recording(core, &edit.user, subject);
            if owns_like {
                let date = record.starred_unix;
                match subject {
                    Subject::Song(id) => stars.songs.push(Star::new(Song::Item(id), date, edit)),
                    Subject::Group(group) => stars.groups.push(Star::new(group, date, edit)),
                }
            }

            if is_starred && let Subject::Song(id) = subject {
                stars.dates.insert(Song::Item(id), record.starred_unix);
            }

            let is_first_in_run = stored.run != run;
            *stored = stored.with(Imported {
                rating: record.rating,
                plays: if matches!(subject, Subject::Song(_)) { record.plays } else { 0 },
                played_unix: record.played_unix.min(edit.now_unix).try_into().unwrap_or(0),
                run,
                starred_in: if is_starred { run } else { 0 },
                owns_like,
            });

            if is_first_in_run {
                ratings.origins.remove(&subject);
            }
            core.rules.playlists.add_origins(ratings, subject, record);
        }
        stars
    }

    fn has_unliked_recording(&self, core: &Core, user: &User, subject: Subject) -> bool {
        let Subject::Song(id) = subject else { return false };
        let library = &core.library;
        let relatives = library.item(id).into_iter().flat_map(|item| library.relatives(item));
        let mut files = library.encodings_of(id).chain([id]).chain(relatives.map(|item| item.id));
        files.any(|file| self.has_unliked(user, file))
    }

    /// Adds a batch's likes. Each song goes where its date belongs among the existing likes. A
    /// refusal changes nothing.
    fn like_stars(
        &mut self,
        cx: &mut dyn Context,
        stars: Stars,
        edit: &Edit,
    ) -> Result<(), Rejection> {
        let marked = self.collections.get(&edit.user).map_or(0, |own| own.marks.len());
        expect_at_most(marked + stars.groups.len(), MARKS_MAX, "saved albums and follows")?;

        if !stars.songs.is_empty() {
            let id = self.likes_with_space(stars.songs.len(), edit)?;
            self.insert_by_date(cx, id, stars.songs, edit)?;
        }
        cx.rules.playlists.backdate_likes(self, &stars.dates, edit);

        for Star { liked: group, added_unix } in stars.groups {
            let marked = Marked { revision: self.revision, added_unix };
            self.mark(&edit.user, &Mark::Group(group), marked);
        }
        Ok(())
    }

    /// Completes an import. It removes the records and stars that only earlier runs had, and the
    /// likes that those stars had added.
    fn remove_earlier_runs(&mut self, cx: &mut dyn Holds, ratings: &mut Ratings, edit: &Edit) {
        ratings.follow_renames_for_change(&cx.library, &[]);
        let run = ratings.run.number;
        let saved = self.saved_groups(cx, &edit.user);

        let mut songs = Vec::new();
        for (&subject, record) in ratings.imported.clone().iter() {
            let has_lost_star = record.is_starred() && record.starred_in != run;
            if record.run != run {
                ratings.imported.remove(&subject);
                ratings.origins.remove(&subject);
            } else if has_lost_star {
                let unstarred = Imported { starred_in: 0, owns_like: false, ..*record };
                ratings.imported.insert(subject, unstarred);
            }

            if !has_lost_star || !record.owns_like {
                continue;
            }
            match subject {
                Subject::Song(id) => songs.push(id.0),
                // If renames have joined several marks, one of them may be the person's own.
                Subject::Group(group) => {
                    let group = cx.library.resolve(group);
                    if let Some([only]) = saved.get(&group).map(Vec::as_slice) {
                        self.unmark(&edit.user, &Mark::Group(*only));
                    }
                }
            }
        }

        let likes = self.likes_of(&edit.user).map(|likes| likes.id);
        if let Some(likes) = likes
            && !songs.is_empty()
        {
            self.take_entries(cx, likes, &songs, edit.now_unix);
        }
    }

    /// The albums and artists that a person has marked, by their current ids.
    fn saved_groups(&self, core: &Core, user: &User) -> BTreeMap<Group, Vec<Group>> {
        let mut all = BTreeMap::<_, Vec<_>>::new();
        for group in self.marks_of(user).filter_map(|(mark, _)| mark.group()) {
            all.entry(core.library.resolve(group)).or_default().push(group);
        }
        all
    }
}

/// Counts a batch in its run, or begins a new run with it. Returns `None` if the batch was already
/// applied.
fn advance(
    mut run: log::ImportRun,
    batch: &ImportRatingsRequest,
) -> Result<Option<log::ImportRun>, Rejection> {
    if batch.run == 0 {
        return Err(invalid("an import needs a random `run` other than 0"));
    }

    if batch.run != run.id && batch.batch == 0 {
        let number = run.number.saturating_add(1);
        run = log::ImportRun { id: batch.run, number, ..log::ImportRun::default() };
    }
    if batch.run != run.id {
        return Err(reject!(
            Changed::other_import,
            "another import of yours has begun meanwhile; let it end, or import again"
        ));
    }

    if batch.batch < run.batches {
        return Ok(None);
    }
    if batch.batch > run.batches {
        return Err(invalid(format!("batch {} of this import must come next", run.batches)));
    }

    run.batches = run.batches.saturating_add(1);
    run.records = run.records.saturating_add(batch.records.len() as u32);
    expect_at_most(run.records as usize, RATINGS_MAX, "records in an import")?;
    Ok(Some(run))
}

pub(in crate::shard) fn was_imported(earlier: &Ratings, subject: Subject) -> bool {
    earlier.imported(subject).is_some()
}
