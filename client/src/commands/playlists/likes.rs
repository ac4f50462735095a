//! `jam like`, `unlike`, `likes`, `follow` and `unfollow`.

use jam_proto::error_code::ErrorCode;
use jam_proto::playlists::User;
use jam_proto::wire::v1::Row;

use super::names::{id_in, is_named, only, phrases};
use super::service::{Service, row_of};
use crate::common::catalog::is_id;
use crate::error::Failure;
use crate::options::{FollowArgs, LIKED_TYPES, LikeArgs, Page, Which};
use crate::print::output::UNCHANGED;
use crate::print::rows;

const NONE: &str = "none yet; `jam like` and `jam follow` add some";

impl Service<'_> {
    pub(super) async fn like(&mut self, args: &LikeArgs, undo: bool) -> Result<(), Failure> {
        let mut found = Vec::new();
        if args.ids.is_empty() {
            found.push(self.current(&args.kind).await?);
        }
        for phrase in phrases(&args.ids) {
            found.push(match undo {
                true => self.among_own(&phrase, &[&args.kind]).await?,
                false => self.catalog.resolve(&phrase, &args.kind).await?,
            });
        }
        self.mark(&found, undo).await
    }

    pub(super) async fn follow(&mut self, args: &FollowArgs, undo: bool) -> Result<(), Failure> {
        let (name, kind) = (args.name.join(" "), args.kind.as_deref());
        let (name, kinds) = (
            id_in(&name).unwrap_or(&name),
            kind.map_or(vec!["person", "artist"], |kind| vec![kind]),
        );
        if name.is_empty() {
            return self.print_likes(&kinds, Page::default()).await;
        }
        if undo {
            let row = self.among_own(name, &kinds).await?;
            return self.mark(&[row], true).await;
        }
        let is_person = kind == Some("person") || User::parse(name).is_some();
        // Without logins every name is a person's, so there an artist comes first.
        if is_person || kind.is_none() && !is_id(name) && self.options.login.is_some() {
            let id =
                User::parse(name).map_or_else(|| format!("user-{name}"), |user| user.to_string());
            let person =
                Row { r#type: "person".to_owned(), id, title: name.to_owned(), ..Row::default() };
            match self.mark(&[person], false).await {
                Err(failure) if !is_person && failure.code() == ErrorCode::PersonUnknown => {}
                outcome => return outcome,
            }
        }
        match self.catalog.resolve(name, "artist").await {
            Ok(row) => self.mark(&[row], false).await,
            Err(Failure::Refused { code: code @ ErrorCode::ItemUnknown, message })
                if kind.is_none() =>
            {
                Err(Failure::refused(
                    code,
                    format!("{message}, or follow a person with --type person"),
                ))
            }
            Err(failure) => Err(failure),
        }
    }

    pub(super) async fn follow_playlist(
        &mut self,
        which: &Which,
        undo: bool,
    ) -> Result<(), Failure> {
        let row = row_of(&self.find(which).await?);
        self.mark(&[row], undo).await
    }

    pub(super) async fn print_likes(&mut self, kinds: &[&str], page: Page) -> Result<(), Failure> {
        rows::show(self.output, &self.likes(kinds, page).await?, NONE);
        Ok(())
    }

    /// Those of every type, newest first.
    pub(super) async fn print_all_likes(&mut self, page: Page) -> Result<(), Failure> {
        let end = page.limit.map(|limit| limit.saturating_add(page.offset));
        let mut all = self.likes(&LIKED_TYPES, Page { limit: end, offset: 0 }).await?;
        all.sort_by_key(|row| std::cmp::Reverse(row.added_unix));
        all.truncate(end.map_or(usize::MAX, |end| end as usize));
        rows::show(self.output, all.get(page.offset as usize..).unwrap_or_default(), NONE);
        Ok(())
    }

    /// The current song, its album or its artist.
    async fn current(&mut self, kind: &str) -> Result<Row, Failure> {
        let song = self.current_song().await?;
        let id = match kind {
            "album" => song.album_id,
            "artist" => song.artists.into_iter().next().unwrap_or_default().id,
            _ => return Ok(song),
        };
        if id.is_empty() {
            return Err(Failure::refused(
                ErrorCode::ItemUnknown,
                format!("the current song has no {kind} in the library; name one"),
            ));
        }
        self.catalog.resolve(&id, kind).await
    }

    /// An id also works for what the caller can no longer see.
    async fn among_own(&mut self, text: &str, kinds: &[&str]) -> Result<Row, Failure> {
        if is_id(text) || User::parse(text).is_some() {
            let known = if is_id(text) { self.catalog.resolve(text, "").await.ok() } else { None };
            let kind =
                if is_id(text) { text.split('-').next().unwrap_or_default() } else { "person" };
            let (r#type, id, title) = (kind.to_owned(), text.to_owned(), text.to_owned());
            return Ok(known.unwrap_or(Row { r#type, id, title, ..Row::default() }));
        }
        let mut own = self.likes(kinds, Page::default()).await?;
        own.retain(|row| is_named(row, text));
        only(own, text, |row| format!("{} ({})", row.id, rows::name(row)))
    }

    async fn mark(&mut self, found: &[Row], undo: bool) -> Result<(), Failure> {
        let ids: Vec<String> = found.iter().map(|row| row.id.clone()).collect();
        let changed = self.set_likes(&ids, undo).await? as usize;
        let already = if changed == 0 { UNCHANGED } else { "" };
        for row in found {
            let verb = match (matches!(row.r#type.as_str(), "song" | "album"), undo) {
                (true, false) => "liked",
                (true, true) => "unliked",
                (false, false) => "following",
                (false, true) => "no longer following",
            };
            let mut object = rows::json(row);
            object["liked"] = (!undo).into();
            self.output.show(|| object, || format!("{already}{verb} {}", rows::name(row)));
        }
        if (1..found.len()).contains(&changed) {
            let verb = if undo { "unliked" } else { "liked" };
            self.output.remark(&format!("{UNCHANGED}{verb}: {} of these", found.len() - changed));
        }
        Ok(())
    }
}
