//! `jam playlist smart`, and the import of Navidrome's smart playlists.

use jam_files::nsp;
use jam_import::lists::name_for;
use jam_import::smart;
use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{Playlist, SaveSmartPlaylistRequest, SmartRule};

use super::args::{ImportArgs, SmartArgs, Which};
use super::import::read_file;
use super::names::is_id_or_link;
use super::rules;
use super::service::{Service, row_of};
use super::show::{playlist_json, summary};

impl Service<'_> {
    /// Creates a smart playlist, or changes the one that `args` names.
    pub(super) async fn define_smart(&mut self, args: SmartArgs) -> Result<(), Failure> {
        let typed =
            args.rules.iter().map(|rule| rules::parse(rule)).collect::<Result<Vec<_>, _>>()?;

        // An id never names a new playlist. The node decides whether the caller may change it.
        let earlier = if is_id_or_link(&args.name) {
            Some(self.find(&Which { playlist: args.name.trim().to_owned() }).await?)
        } else {
            self.find_own_smart(&args.name).await?
        };

        // The arguments replace only their own parts of the earlier definition.
        let mut definition =
            earlier.as_ref().and_then(|list| list.rules.clone()).unwrap_or_default();
        if !typed.is_empty() {
            definition.rules = typed;
        }
        definition.any = args.any || (definition.any && !args.match_all);
        if let Some(order) = &args.order {
            definition.order = rules::parse_order(order);
        }
        definition.limit = args.limit.unwrap_or(definition.limit);

        let name = earlier.is_none().then_some(args.name);
        let request =
            SaveSmartPlaylistRequest { name, rules: Some(definition), ..Default::default() };
        self.save_smart(earlier, request).await
    }

    /// Imports a smart playlist from Navidrome's `.nsp` file. It replaces the rules of the user's
    /// smart playlist of the same name.
    pub(super) async fn import_nsp(&mut self, args: &ImportArgs) -> Result<(), Failure> {
        if args.likes {
            let usage = "a smart playlist has rules and no songs to like; leave out --likes";
            return Err(Failure::Usage(usage.to_owned()));
        }

        let content = read_file(&args.file)?;
        let list = nsp::parse(&content).map_err(|why| {
            let path = text::clean(&args.file.to_string_lossy());
            Failure::refused(ErrorCode::Invalid, format!("can't import {path}: {why}"))
        })?;
        self.depend_on(&content);
        if !list.unknown_keys.is_empty() {
            let keys = list.unknown_keys.join(", ");
            self.output.warn(&format!("these keys have no effect, in Navidrome or in Jam: {keys}"));
        }

        let name = args.name.clone().unwrap_or_else(|| name_for(&list.name, &args.file));
        let earlier = self.find_own_smart(&name).await?;
        let request = smart::request(list, name, earlier.is_none());
        self.save_smart(earlier, request).await
    }

    /// Finds a smart playlist of the user by its whole name. It warns if a new one would share its
    /// name with another playlist.
    async fn find_own_smart(&mut self, name: &str) -> Result<Option<Playlist>, Failure> {
        let mut lists = self.own_playlists().await?;
        lists.retain(|list| smart::is_same_name(&row_of(list).title, name));
        if !lists.is_empty() && lists.iter().all(|list| list.rules.is_none()) {
            self.output.warn(&format!(
                "'{}' is not a smart playlist of yours, so it stays, and this makes a second playlist of that name; `jam playlist rename ID NAME` renames one",
                text::clean(name)
            ));
        }

        lists.retain(|list| list.rules.is_some());
        if lists.len() > 1 {
            return Err(Failure::Usage(format!(
                "you have several smart playlists called '{}'; rename one with `jam playlist rename ID NAME`",
                text::clean(name)
            )));
        }
        Ok(lists.pop())
    }

    /// Saves a smart playlist over `earlier`, or as a new one, and prints it. Rules that were
    /// replaced are printed too.
    async fn save_smart(
        &mut self,
        earlier: Option<Playlist>,
        mut request: SaveSmartPlaylistRequest,
    ) -> Result<(), Failure> {
        request.playlist = earlier.as_ref().map(|list| row_of(list).id).unwrap_or_default();
        request.request = self.next_request_id();
        request.user = self.user.clone();
        let edit = self.send(async |mut node| node.save_smart(request.clone()).await).await?;
        let gone = || {
            Failure::refused(
                ErrorCode::ItemUnknown,
                "the playlist was saved, and has been deleted since",
            )
        };
        let list = edit.playlist.ok_or_else(gone)?;

        if let Some(old) = earlier.and_then(|playlist| playlist.rules)
            && Some(&old) != list.rules.as_ref()
        {
            self.output.remark(&text::clean(&format!(
                "its earlier rules were: {}",
                rules::describe(&old)
            )));
        }
        if list.rules.as_ref().is_some_and(|definition| uses_tempo(&definition.rules)) {
            self.output.warn("a song without a BPM tag has no tempo until it has been queued and Jam has measured it");
        }

        self.output.show(|| playlist_json(&list), || summary(&list));
        if row_of(&list).songs == 0 {
            self.output.remark(
                "no song matches yet; a rule has one value, so for alternatives give several rules and --any",
            );
        }
        Ok(())
    }
}

fn uses_tempo(rules: &[SmartRule]) -> bool {
    rules.iter().any(|rule| rule.field == "tempo" || uses_tempo(&rule.rules))
}
