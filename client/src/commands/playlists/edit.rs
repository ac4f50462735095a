//! The commands that change or play a playlist.

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::{self as wire, ChangePlaylistRequest, Playlist, PlaylistEdit};

use super::service::{Service, row_of};
use super::show::{playlist_json, summary};
use crate::cli::target::Target;
use crate::cli::{PlayListArgs, ShareArgs, Which};
use crate::commands::library::room::show_queued;
use crate::commands::once;
use crate::error::Failure;
use crate::print::text;

impl Service<'_> {
    pub(super) async fn create_and_print(
        &mut self,
        asked: wire::CreatePlaylistRequest,
    ) -> Result<(), Failure> {
        let list = self.create(asked).await?;
        self.output.show(|| playlist_json(&list), || summary(&list));
        Ok(())
    }

    pub(super) async fn add_and_print(
        &mut self,
        which: &Which,
        words: &[String],
        before: u32,
    ) -> Result<(), Failure> {
        let list = self.find(which).await?;
        let ids = if words.is_empty() {
            vec![self.current_song().await?.id]
        } else {
            self.ids(words).await?
        };
        let edit = self.add(&row_of(&list).id, &ids, before).await?;
        self.print_edit(("added", "to"), edit, list);
        Ok(())
    }

    pub(super) async fn remove(&mut self, which: &Which, words: &[String]) -> Result<(), Failure> {
        let list = self.find_exactly(which).await?;
        let (playlist, (request, user)) = (row_of(&list).id, self.sender());
        let entries = self.entry_numbers(&playlist, words).await?;
        let asked = wire::RemoveFromPlaylistRequest { playlist, entries, request, user };
        let edit = self.send(async |mut node| node.remove(asked.clone()).await).await?;
        self.print_edit(("removed", "from"), edit, list);
        Ok(())
    }

    pub(super) async fn reorder(
        &mut self,
        which: &Which,
        words: &[String],
        before: Option<String>,
    ) -> Result<(), Failure> {
        if before.as_deref() == Some("0") {
            return Err(Failure::Usage(
                "--before takes an entry number from `jam playlist show`, not a position"
                    .to_owned(),
            ));
        }
        let list = self.find(which).await?;
        let (playlist, (request, user)) = (row_of(&list).id, self.sender());
        let mut entries =
            self.entry_numbers(&playlist, &[words, before.as_slice()].concat()).await?;
        let before = before.and_then(|_| entries.pop()).unwrap_or(0);
        let asked = wire::MoveInPlaylistRequest { playlist, entries, before, request, user };
        let edit = self.send(async |mut node| node.r#move(asked.clone()).await).await?;
        self.print_edit(("moved", "in"), edit, list);
        Ok(())
    }

    pub(super) async fn describe(
        &mut self,
        which: &Which,
        asked: ChangePlaylistRequest,
    ) -> Result<(), Failure> {
        let list = self.find(which).await?;
        let list = self.change(&list, asked).await?.unwrap_or(list);
        self.output.show(|| playlist_json(&list), || summary(&list));
        Ok(())
    }

    pub(super) async fn share(&mut self, args: ShareArgs) -> Result<(), Failure> {
        let ShareArgs { which, visibility, editor: add_editors, remove_editor: remove_editors } =
            args;
        let mut list = self.find(&which).await?;
        let mut asked =
            ChangePlaylistRequest { visibility, add_editors, remove_editors, ..Default::default() };
        if asked == ChangePlaylistRequest::default() && list.visibility == "private" {
            asked.visibility = Some("link".to_owned());
        }
        if asked != ChangePlaylistRequest::default() {
            let Some(changed) = self.change(&list, asked).await? else {
                let left = Playlist { row: list.row, ..Playlist::default() };
                self.output.show(
                    || playlist_json(&left),
                    || format!("left {}", text::clean(&row_of(&left).title)),
                );
                return Ok(());
            };
            list = changed;
        }
        let link =
            format!("{}/playlist/{}", self.base_url().await?, text::clean(&row_of(&list).id));
        let mut object = playlist_json(&list);
        object["link"] = link.as_str().into();
        self.output.remark(&summary(&list));
        self.output.show(|| object, || link);
        Ok(())
    }

    pub(super) async fn delete(&mut self, which: &Which) -> Result<(), Failure> {
        let (list, (request, user)) = (self.find_exactly(which).await?, self.sender());
        let asked = wire::DeletePlaylistRequest { playlist: row_of(&list).id, request, user };
        self.send(async |mut node| node.delete(asked.clone()).await).await?;
        self.output.show(
            || playlist_json(&list),
            || format!("deleted {}", text::clean(&row_of(&list).title)),
        );
        Ok(())
    }

    pub(super) async fn play(&mut self, args: &PlayListArgs) -> Result<(), Failure> {
        let wire::Row { id, title, songs, .. } = row_of(&self.find(&args.which).await?);
        if songs == 0 {
            let message = format!("'{}' has no songs yet; add some first", text::clean(&title));
            return Err(Failure::refused(ErrorCode::NoSongs, message));
        }
        let mut target = Target::find(self.options, args.room.word()).await?;
        self.depend_on(target.room.as_str());
        let when = match (args.next, args.queue) {
            (true, _) => "next",
            (_, true) => "end",
            _ => "now",
        };
        let (room, when, (request, user)) =
            (target.room.to_string(), when.to_owned(), self.sender());
        let asked = wire::QueueRequest {
            room,
            id,
            when,
            shuffle: args.shuffle,
            request,
            user,
            ..Default::default()
        };
        let queued =
            once::send(self.options, &mut target.cluster, "playing the playlist", async |node| {
                node.service(LibraryClient::new).queue(asked.clone()).await
            });
        show_queued(queued.await?, self.output);
        target.used(None);
        Ok(())
    }

    /// `None`: the caller no longer sees the playlist.
    async fn change(
        &mut self,
        list: &Playlist,
        mut asked: ChangePlaylistRequest,
    ) -> Result<Option<Playlist>, Failure> {
        (asked.playlist, (asked.request, asked.user)) = (row_of(list).id, self.sender());
        Ok(self.send(async |mut node| node.change(asked.clone()).await).await?.playlist)
    }

    fn print_edit(&self, (verb, preposition): (&str, &str), edit: PlaylistEdit, before: Playlist) {
        let list = edit.playlist.unwrap_or(before);
        let mut object = playlist_json(&list);
        object[verb] = edit.count.into();
        if edit.first_entry != 0 {
            object["first_entry"] = edit.first_entry.into();
        }
        let (songs, name) =
            (text::count(edit.count as usize, "song"), text::clean(&row_of(&list).title));
        self.output.show(|| object, || format!("{verb} {songs} {preposition} {name}"));
    }
}
