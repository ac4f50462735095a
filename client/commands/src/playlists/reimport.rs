//! Stores the lists of an imported file. A list that was imported before updates its playlist
//! instead of making another.

mod plan;
mod record;

use std::path::Path;

use jam_listener::error::Failure;
use jam_listener::print::{rows, text};
use jam_proto::wire::v1::{self as wire, Playlist};
use jam_world::system;

use self::plan::{Candidate, Plan};
use self::record::{Record, Records};
use super::args::Page;
use super::service::{Service, row_of};

/// The import of one file.
pub(super) struct Import {
    file: String,
    records: Records,
    /// The user's playlists that no list of the file has taken yet.
    owned: Vec<(Playlist, Option<Record>)>,
    /// The request id of the whole command.
    request: String,
    /// How many lists of the file were begun.
    lists: usize,
}

impl Service<'_> {
    pub(super) async fn begin_import(&mut self, file: &Path) -> Result<Import, Failure> {
        let records = Records::of(self.options)?;
        let mut owned = Vec::new();
        for list in self.playlists(false, "", Page::default()).await? {
            if list.role == "owner" && !list.smart {
                let record = records.read(&row_of(&list).id);
                owned.push((list, record));
            }
        }
        let file = system::real_path(file).unwrap_or_else(|_| file.to_owned());
        let file = file.to_string_lossy().into_owned();
        Ok(Import { file, records, owned, request: self.request.clone(), lists: 0 })
    }

    /// `is_complete`: every song of the list was found.
    pub(super) async fn import_list(
        &mut self,
        import: &mut Import,
        name: String,
        ids: Vec<String>,
        is_complete: bool,
    ) -> Result<Playlist, Failure> {
        import.lists += 1;
        let mut record = Record { file: import.file.clone(), name, songs: ids };
        let list = match self.take_earlier(import, &record).await? {
            Some(earlier) => {
                let state = format!("{} {}", row_of(&earlier.list).id, earlier.list.revision);
                self.begin_step(&import.request, &state);
                let plan = Plan::new(&earlier, &record, is_complete);
                let list = self.follow_plan(&earlier, &plan).await?;
                let removed = earlier.entries.iter().filter(|it| plan.remove.contains(&it.entry));
                for song in removed.filter_map(|entry| entry.song.as_ref()) {
                    self.output.remark(&format!("removed: {}", rows::name(song)));
                }
                self.output.remark(&describe(&plan));
                let is_other_file = earlier.record.is_some_and(|it| it.file != record.file);
                if is_other_file && plan.imported != record.songs {
                    // It has the songs of two files now, so neither may remove any.
                    record.file.clear();
                }
                record.songs = plan.imported;
                list
            }
            None => {
                self.begin_step(&import.request, &import.lists.to_string());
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

    /// The playlist that an earlier import of this list has made.
    async fn take_earlier(
        &mut self,
        import: &mut Import,
        new: &Record,
    ) -> Result<Option<Candidate>, Failure> {
        let mut matching = Vec::new();
        for (index, (list, record)) in import.owned.iter().enumerate() {
            let row = row_of(list);
            if row.title == new.name || record.as_ref().is_some_and(|it| it.name == new.name) {
                let (list, entries) = self.entries(&row.id, Page::default()).await?;
                let candidate = Candidate { list, entries, record: record.clone() };
                matching.extend(candidate.likeness(new).map(|rank| (rank, index, candidate)));
            }
        }
        let best = matching.into_iter().max_by_key(|(rank, ..)| *rank);
        Ok(best.map(|(_, index, candidate)| {
            import.owned.remove(index);
            candidate
        }))
    }

    async fn follow_plan(&mut self, earlier: &Candidate, plan: &Plan) -> Result<Playlist, Failure> {
        let playlist = row_of(&earlier.list).id;
        if !plan.remove.is_empty() {
            let (request, user) = self.sender();
            let asked = wire::RemoveFromPlaylistRequest {
                playlist: playlist.clone(),
                entries: plan.remove.clone(),
                request,
                user,
            };
            self.send(async |mut node| node.remove(asked.clone()).await).await?;
        }
        self.add(&playlist, &plan.add, 0).await?;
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
        let (request, user) = self.sender();
        let asked = wire::MoveInPlaylistRequest { playlist, entries, before: 0, request, user };
        Ok(self.send(async |mut node| node.r#move(asked.clone()).await).await?.playlist)
    }
}

fn describe(plan: &Plan) -> String {
    let added = text::count(plan.add.len(), "song");
    let what = match (plan.add.len(), plan.remove.len()) {
        (0, 0) => "it lacks no new song".to_owned(),
        (_, 0) => format!("added {added}"),
        (_, removed) => format!("added {added}, and removed {removed} that the file no longer has"),
    };
    format!("you have this playlist already: {what}; --name makes another")
}
