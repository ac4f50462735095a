//! Stores the lists of an imported file. A list that was imported before updates its playlist
//! instead of making another.

mod record;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jam_import::lists::{List, found_ids};
use jam_import::plan::{Candidate, Likeness, Plan, Record};
use jam_listener::error::Failure;
use jam_listener::print::{rows, text};
use jam_proto::playlists::LIKES;
use jam_proto::wire::v1::{self as wire, Playlist};
use jam_world::system;

use self::record::Records;
use super::args::{Page, Which};
use super::service::{AT_END, Like, Service, row_of};
use super::trash::deleted_row;

/// The import of one file.
pub(super) struct Import {
    file: String,
    records: Records,
    /// The user's playlists that no list of the file has taken yet.
    owned: Vec<OwnedPlaylist>,
    /// The request id of the whole command.
    request_id: String,
    /// How many lists of the file were begun.
    lists: usize,
}

struct OwnedPlaylist {
    list: Playlist,
    /// The record of its last import on this machine, if there was one.
    record: Option<Record>,
}

/// A playlist that may be the earlier import of a list.
struct Match {
    likeness: Likeness,
    /// Its index in [`Import::owned`].
    index: usize,
    candidate: Candidate,
}

impl Service<'_> {
    /// Likes the songs of one list, except those that the user has unliked.
    pub(super) async fn import_likes(
        &mut self,
        import: &Import,
        list: &List,
        song_ids: &[String],
    ) -> Result<Playlist, Failure> {
        let compared = self.compare(LIKES, &found_ids(&list.songs, song_ids)).await?;

        let mut ids = Vec::new();
        let mut dates = Vec::new();
        let mut unliked = BTreeSet::new();
        for (position, id) in list.songs.iter().map(|index| &song_ids[*index]).enumerate() {
            if compared.get(id).is_some_and(|song| song.was_removed) {
                unliked.insert(id);
            } else if !id.is_empty() {
                ids.push(id.clone());
                dates.extend(list.added_unix.get(position).copied());
            }
        }

        self.begin_step(&import.request_id, &ids.join(" "));
        let liked = self.set_dated_likes(&ids, &dates, Like::Set).await?;

        let mut summary = format!("liked {}", text::count(liked as usize, "new song"));
        if !unliked.is_empty() {
            summary = format!("{summary}, and left out {} that you had unliked", unliked.len());
        }
        self.output.remark(&summary);
        if list.unread_dates > 0 {
            self.output.warn(&format!(
                "can't read {} of the file, which counts as today; write dates as 2024-12-31",
                text::count(list.unread_dates, "date")
            ));
        }
        self.find(&Which { playlist: LIKES.to_owned() }).await
    }

    pub(super) async fn begin_import(&mut self, file: &Path) -> Result<Import, Failure> {
        let records = Records::of(self.options)?;
        let mut owned = Vec::new();
        for list in self.own_playlists().await? {
            if list.role == "owner" && !list.smart {
                let record = records.read(&row_of(&list).id);
                owned.push(OwnedPlaylist { list, record });
            }
        }

        let file = system::real_path(file).unwrap_or_else(|_| file.to_owned());
        let file = file.to_string_lossy().into_owned();
        Ok(Import { file, records, owned, request_id: self.request_id.clone(), lists: 0 })
    }

    /// Those of a file's lists that the user has deleted while keeping others. If none is left, the
    /// user is starting again, and gets them all.
    pub(super) async fn deleted_lists(
        &mut self,
        import: &Import,
        mut names: BTreeSet<String>,
    ) -> Result<BTreeSet<String>, Failure> {
        let listed = names.len();
        for OwnedPlaylist { list, record } in &import.owned {
            names.remove(&row_of(list).title);
            if let Some(record) = record {
                names.remove(&record.name);
            }
        }
        if names.is_empty() || names.len() == listed {
            return Ok(BTreeSet::new());
        }

        let deleted = self.deleted(Page::default()).await?;
        let titles = deleted.iter().map(|list| deleted_row(list).title);
        Ok(titles.filter(|title| names.contains(title)).collect())
    }

    /// Stores one list of the file, in a new playlist or in that of an earlier import.
    /// `keys` has the row of each id, and `is_complete` says that every song was found.
    pub(super) async fn import_list(
        &mut self,
        import: &mut Import,
        name: String,
        ids: Vec<String>,
        keys: &[u64],
        is_complete: bool,
    ) -> Result<Playlist, Failure> {
        import.lists += 1;
        let file = import.file.clone();
        let mut record = Record { file, name, songs: ids, rows: BTreeMap::new() };

        let list = match self.take_earlier(import, &record).await? {
            Some(earlier) => {
                let state = format!("{} {}", row_of(&earlier.list).id, earlier.list.revision);
                self.begin_step(&import.request_id, &state);
                earlier.keep_rows(&mut record, keys);
                self.update_playlist(earlier, &mut record, is_complete).await?
            }
            None => {
                self.begin_step(&import.request_id, &import.lists.to_string());
                record.rows = keys.iter().copied().zip(record.songs.clone()).collect();
                let name = record.name.clone();
                let ids = record.songs.clone();
                self.create(wire::CreatePlaylistRequest { name, ids, ..Default::default() }).await?
            }
        };

        if let Err(error) = import.records.write(&row_of(&list).id, &record) {
            self.output.warn(&format!(
                "can't note what was imported ({error}); another import may add songs that you have removed"
            ));
        }
        Ok(list)
    }

    /// Updates the playlist of an earlier import, and changes `record` into the record to store for
    /// it.
    async fn update_playlist(
        &mut self,
        earlier: Candidate,
        record: &mut Record,
        is_complete: bool,
    ) -> Result<Playlist, Failure> {
        let plan = Plan::new(&earlier, record, is_complete);
        let list = self.apply_plan(&earlier, &plan).await?;

        let removed = earlier.entries.iter().filter(|entry| plan.remove.contains(&entry.entry));
        for song in removed.filter_map(|entry| entry.song.as_ref()) {
            self.output.remark(&format!("removed: {}", rows::name(song)));
        }
        self.output.remark(&describe(&plan));

        let is_other_file = earlier.record.as_ref().is_some_and(|old| old.file != record.file);
        if is_other_file && plan.imported != earlier.as_shown(&record.songs) {
            // The playlist now has the songs of two files, so neither file may remove any.
            record.file.clear();
        }
        record.songs = plan.imported;
        Ok(list)
    }

    /// Finds the playlist that an earlier import of this list has made. No other list of the file
    /// can take it afterwards.
    async fn take_earlier(
        &mut self,
        import: &mut Import,
        new: &Record,
    ) -> Result<Option<Candidate>, Failure> {
        let mut matches = Vec::new();
        for (index, OwnedPlaylist { list, record }) in import.owned.iter().enumerate() {
            let row = row_of(list);
            let had_name = record.as_ref().is_some_and(|old| old.name == new.name);
            if row.title == new.name || had_name {
                let (list, entries) = self.entries(&row.id, Page::default()).await?;
                let compared = self.compare(&row.id, &new.songs).await?;
                let candidate = Candidate { list, entries, record: record.clone(), compared };
                if let Some(likeness) = candidate.likeness(new) {
                    matches.push(Match { likeness, index, candidate });
                }
            }
        }

        let Some(best) = matches.into_iter().max_by_key(|found| found.likeness) else {
            return Ok(None);
        };
        import.owned.remove(best.index);
        Ok(Some(best.candidate))
    }

    /// Updates an earlier import: it removes and adds the plan's songs, and then restores the order
    /// if that is needed.
    async fn apply_plan(&mut self, earlier: &Candidate, plan: &Plan) -> Result<Playlist, Failure> {
        let playlist = row_of(&earlier.list).id;
        if !plan.remove.is_empty() {
            let request = wire::RemoveFromPlaylistRequest {
                playlist: playlist.clone(),
                entries: plan.remove.clone(),
                request: self.next_request_id(),
                user: self.user.clone(),
                is_import: true,
            };
            self.send(async |mut node| node.remove(request.clone()).await).await?;
        }
        self.add(&playlist, &plan.add, AT_END).await?;

        let (list, entries) = self.entries(&playlist, Page::default()).await?;
        match plan.order(&entries) {
            Some(order) => Ok(self.put_in_order(playlist, order).await?.unwrap_or(list)),
            None => Ok(list),
        }
    }

    async fn put_in_order(
        &mut self,
        playlist: String,
        entries: Vec<u32>,
    ) -> Result<Option<Playlist>, Failure> {
        let request = wire::MoveInPlaylistRequest {
            playlist,
            entries,
            before: AT_END,
            request: self.next_request_id(),
            user: self.user.clone(),
        };
        let edit = self.send(async |mut node| node.r#move(request.clone()).await).await?;
        Ok(edit.playlist)
    }
}

fn describe(plan: &Plan) -> String {
    let added = text::count(plan.add.len(), "song");
    let mut what = match (plan.add.len(), plan.remove.len()) {
        (0, 0) => "it lacks no new song".to_owned(),
        (_, 0) => format!("added {added}"),
        (_, removed) => format!("added {added}, and removed {removed} that the file no longer has"),
    };
    if plan.left_out > 0 {
        let left_out = text::count(plan.left_out, "song");
        what = format!("{what}, and left out {left_out} that you had removed");
    }
    format!("you have this playlist already: {what}; --name makes another")
}
