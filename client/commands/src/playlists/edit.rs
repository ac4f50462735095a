//! The commands that change or play a playlist.

use std::path::Path;

use jam_listener::error::Failure;
use jam_listener::options::target::Target;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::playlists::BATCH_MAX;
use jam_proto::wire::v1::{self as wire, ChangePlaylistRequest, Playlist, PlaylistEdit};

use super::args::{Page, PlayListArgs, ShareArgs, Which};
use super::names::id_in;
use super::service::{Service, row_of};
use super::show::{playlist_json, summary};
use crate::common::order::show::report_wait;
use crate::common::room_library;

impl Service<'_> {
    pub(super) async fn create_and_print(
        &mut self,
        name: String,
        words: &[String],
    ) -> Result<(), Failure> {
        let is_bare = |word: &String| !word.contains(' ') && id_in(word).is_none();
        let is_searched = |word: &String| is_bare(word) && !Path::new(word).exists();
        if is_bare(&name) && !words.is_empty() && words.iter().all(is_searched) {
            self.output.remark(&text::clean(&format!(
                "the name is '{name}', and the rest is searched for; put a longer name in quotes: \"{name} {}\"",
                words.join(" ")
            )));
        }
        let ids = self.ids(words).await?;
        let list =
            self.create(wire::CreatePlaylistRequest { name, ids, ..Default::default() }).await?;
        self.output.show(|| playlist_json(&list), || summary(&list));
        Ok(())
    }

    pub(super) async fn save(
        &mut self,
        name: String,
        room: Option<&str>,
        evening: bool,
    ) -> Result<(), Failure> {
        let mut target = Target::find(self.options, room).await?;
        let room = target.room.to_string();
        let asked = wire::CreatePlaylistRequest { name, room, evening, ..Default::default() };
        let (list, left_out) = self.create_counted(asked).await?;
        let mut object = playlist_json(&list);
        object["left_out"] = left_out.into();
        self.output.show(|| object, || summary(&list));
        if left_out > 0 {
            let songs = text::count(left_out as usize, "song");
            self.output.warn(&format!("left out {songs}: a saved queue has up to {BATCH_MAX}, and only those that you may see"));
        }
        if !evening {
            room_library::warn_of_unqueued(&mut target, self.output).await;
        }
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
        if words.is_empty() {
            let usage =
                "say which entries to remove; `jam playlist delete` removes a whole playlist";
            return Err(Failure::Usage(usage.to_owned()));
        }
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
        after: Option<String>,
    ) -> Result<(), Failure> {
        if before.as_deref() == Some("0") {
            return Err(Failure::Usage(
                "--before takes an entry number from `jam playlist show`, not a position"
                    .to_owned(),
            ));
        }
        let list = self.find(which).await?;
        let (playlist, (request, user)) = (row_of(&list).id, self.sender());
        let entries = self.entry_numbers(&playlist, words).await?;
        let before = match after {
            Some(after) => self.entry_after(&playlist, after, &entries).await?,
            None => self.entry_numbers(&playlist, before.as_slice()).await?.first().copied(),
        };
        let before = before.unwrap_or(0);
        let asked = wire::MoveInPlaylistRequest { playlist, entries, before, request, user };
        let edit = self.send(async |mut node| node.r#move(asked.clone()).await).await?;
        self.print_edit(("moved", "in"), edit, list);
        Ok(())
    }

    /// The first entry behind the named one that is not being moved.
    async fn entry_after(
        &mut self,
        playlist: &str,
        word: String,
        moved: &[u32],
    ) -> Result<Option<u32>, Failure> {
        let after = self.entry_numbers(playlist, &[word]).await?.pop().unwrap_or(0);
        let (_, all) = self.entries(playlist, Page::default()).await?;
        let mut rest = all.iter().map(|it| it.entry).skip_while(|entry| *entry != after);
        rest.next().ok_or_else(|| {
            let message = format!("the playlist has no entry {after}; see `jam playlist show`");
            Failure::refused(ErrorCode::EntryUnknown, message)
        })?;
        Ok(rest.find(|entry| !moved.contains(entry)))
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

    pub(super) async fn play(&mut self, args: &PlayListArgs) -> Result<(), Failure> {
        let named = match args.words.last() {
            Some(word) => Target::find_if_room(self.options, word, args.words.len() == 1).await?,
            None => None,
        };
        let rest = &args.words[..args.words.len() - usize::from(named.is_some())];
        let playlist = [std::slice::from_ref(&args.which.playlist), rest].concat().join(" ");
        let list = self.find(&Which { playlist }).await?;
        let wire::Row { id, title, songs, .. } = row_of(&list);
        if songs == 0 {
            let advice = if list.smart { "none matches its rules" } else { "add some first" };
            let message = format!("'{}' has no songs yet; {advice}", text::clean(&title));
            return Err(Failure::refused(ErrorCode::NoSongs, message));
        }
        let mut target = match named {
            Some(target) => target,
            None => Target::find_to_play(self.options).await?,
        };
        self.depend_on(target.room.as_str());
        let when = match (args.next, args.queue) {
            (true, _) => "next",
            (_, true) => "end",
            _ => "now",
        };
        let (shuffle, (request, _)) = (args.shuffle, self.sender());
        let asked = wire::QueueRequest {
            id,
            when: when.to_owned(),
            shuffle,
            request,
            ..Default::default()
        };
        let reply = room_library::queue(self.options, &mut target, asked).await?;
        room_library::show_queued(&reply, self.output);
        if when != "now" {
            report_wait(self.options, &mut target, reply.entry, self.output).await;
        }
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
