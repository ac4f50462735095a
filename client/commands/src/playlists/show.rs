//! Playlists as text, as JSON and as M3U8.

use std::path::Path;

use jam_listener::error::{Failure, malformed};
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::{rows, text};
use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::library::Selection;
use jam_proto::wire::v1::{Playlist, PlaylistEntry, WatchPlaylistsRequest};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::args::{Page, Which};
use super::rules;
use super::service::{Service, row_of, version};
use crate::common::locations::{self, Song};

const NAME_COLUMNS_MAX: usize = 56;
const ADDRESS_BYTES_MAX: usize = 64 << 10;
const RETRY_AFTER: std::time::Duration = std::time::Duration::from_secs(1);

impl Service<'_> {
    pub(super) async fn print_playlists(
        &mut self,
        public: bool,
        owner: Option<String>,
        page: Page,
    ) -> Result<(), Failure> {
        let lists =
            self.playlists(public || owner.is_some(), owner.as_deref().unwrap_or(""), page).await?;
        let cells = |list: &Playlist| {
            let row = row_of(list);
            vec![row.id.clone(), row.title.clone(), rows::detail(&row), row.artist, kind(list)]
        };
        print_table(
            self.output,
            &lists,
            playlist_json,
            cells,
            "no playlists; `jam playlist create NAME` makes one",
        );
        Ok(())
    }

    pub(super) async fn print_entries(
        &mut self,
        which: &Which,
        page: Page,
        watch: bool,
    ) -> Result<(), Failure> {
        let playlist = row_of(&self.find(which).await?).id;
        let mut asked =
            WatchPlaylistsRequest { playlist, user: self.user.clone(), ..Default::default() };
        let mut shown: Option<(u64, String)> = None;
        loop {
            let (list, entries) = self.entries(&asked.playlist, page).await?;
            let read = version(&list);
            if shown.as_ref().is_none_or(|it| it.0 <= read.0 && *it != read) {
                shown = Some(read);
                if watch || !self.output.is_json() {
                    self.output.show(|| playlist_json(&list), || summary(&list));
                }
                print_table(
                    self.output,
                    &entries,
                    entry_json,
                    if list.smart { song_cells } else { entry_cells },
                    if list.smart {
                        "no songs match its rules"
                    } else {
                        "no songs; `jam playlist add` adds some"
                    },
                );
            }
            if !watch {
                return Ok(());
            }
            asked.revision = self.next_revision(&asked, list.smart).await?;
        }
    }

    /// Outlasts outages. The songs of a smart playlist change without a revision, so for one this
    /// returns after each wait.
    async fn next_revision(
        &mut self,
        asked: &WatchPlaylistsRequest,
        is_smart: bool,
    ) -> Result<u64, Failure> {
        loop {
            match self.ask(async |mut node| node.watch(asked.clone()).await).await {
                Ok(reply) if reply.revision > asked.revision => return Ok(reply.revision),
                Ok(_) if is_smart => return Ok(asked.revision),
                Ok(_) => {}
                Err(failure) if failure.code().kind() == ErrorKind::Retryable => {
                    tokio::time::sleep(RETRY_AFTER).await
                }
                Err(failure) => return Err(failure),
            }
        }
    }

    pub(super) async fn export(&mut self, which: &Which, prefix: &Path) -> Result<(), Failure> {
        let row = row_of(&self.find(which).await?);
        let ((_, entries), base) =
            (self.entries(&row.id, Page::default()).await?, self.base_url().await?);
        let tracks: Vec<Song> = entries.iter().filter_map(track_without_file).collect();
        let cluster = &mut self.catalog.cluster;
        let finding = locations::find(self.options, cluster, &base, &tracks, self.output);
        let mut urls = Box::pin(finding).await?.into_iter();
        let located: Vec<_> = entries
            .iter()
            .filter_map(|entry| match track_without_file(entry) {
                Some(_) => Some((entry, urls.next()?)),
                None => Some((entry, file_location(entry, prefix)?)),
            })
            .collect();
        if !self.output.is_json() {
            self.output.line(format!("#EXTM3U\n#PLAYLIST:{}", text::clean(&row.title)));
        }
        for (entry, location) in &located {
            let (song, mut object) = (entry.song.clone().unwrap_or_default(), entry_json(entry));
            object["location"] = location.as_str().into();
            let name = if song.artist.is_empty() {
                song.title
            } else {
                format!("{} - {}", song.artist, song.title)
            };
            let secs = song.length_ms.saturating_add(500) / 1000;
            self.output
                .show(|| object, || format!("#EXTINF:{secs},{}\n{location}", text::clean(&name)));
        }
        if located.len() < entries.len() {
            self.output.remark(&format!(
                "left out {} that you can't play",
                text::count(entries.len() - located.len(), "song")
            ));
        }
        Ok(())
    }

    /// Where browsers and other players reach the cluster.
    pub(super) async fn base_url(&self) -> Result<String, Failure> {
        let (node, status) = (self.catalog.cluster.door(), self.catalog.cluster.status());
        let told =
            timeout(self.options.deadline, node.page("/web/address", ADDRESS_BYTES_MAX)).await;
        let told: Value =
            told.ok().flatten().and_then(|it| serde_json::from_slice(&it).ok()).unwrap_or_default();
        if let Some(url) = told["public_url"].as_str().filter(|url| !url.is_empty()) {
            return Ok(text::clean(url.trim_end_matches('/')));
        }
        let member = status.nodes.iter().find(|node| node.id == status.answered_by);
        let address = &member.ok_or_else(|| malformed("a node that is not a member"))?.address;
        Ok(format!(
            "{}://{}",
            if self.options.reach()?.tls { "https" } else { "http" },
            text::clean(address)
        ))
    }
}

/// Adds playlists, likes and follows to the object of `jam me export`.
pub(crate) async fn add_to_export(options: &Options, all: &mut Value) -> Result<(), Failure> {
    let (mut service, whole) = (Service::open(options, Output::silent()).await?, Page::default());
    let lists = match service.playlists(false, "", whole).await {
        // A node of an earlier release stores none.
        Err(failure) if failure.code() == ErrorCode::Unimplemented => return Ok(()),
        lists => lists?,
    };
    let mut exported = Vec::new();
    for list in lists.iter().filter(|list| !list.role.is_empty()) {
        let (list, entries) = service.entries(&row_of(list).id, whole).await?;
        let mut object = playlist_json(&list);
        object["entries"] = entries.iter().map(entry_json).collect();
        exported.push(object);
    }
    all["playlists"] = exported.into();
    all["likes"] = json!(service.likes(&["song", "album"], whole).await?);
    all["follows"] = json!(service.likes(&["artist", "playlist", "person"], whole).await?);
    Ok(())
}

/// The fields of its row, and its own.
pub(super) fn playlist_json(list: &Playlist) -> Value {
    flattened(json!(list), "row")
}

pub(super) fn summary(list: &Playlist) -> String {
    let row = row_of(list);
    let mut facts =
        vec![rows::detail(&row), rows::length(&row), kind(list), format!("by {}", row.artist)];
    if list.followers > 0 {
        facts.push(text::count(list.followers as usize, "follower"));
    }
    if !list.editors.is_empty() {
        facts.push(format!(
            "editors: {}",
            list.editors.iter().map(|it| it.name.as_str()).collect::<Vec<_>>().join(", ")
        ));
    }
    let head = format!("{}  {}  ({})", row.id, row.title, facts.join(", "));
    let rules = list.rules.as_ref().map(|it| format!("rules: {}", rules::describe(it)));
    [head.as_str()]
        .into_iter()
        .chain(list.description.lines())
        .chain(rules.as_deref())
        .map(text::clean)
        .collect::<Vec<_>>()
        .join("\n")
}

fn kind(list: &Playlist) -> String {
    if list.smart { format!("{}, smart", list.visibility) } else { list.visibility.clone() }
}

fn entry_json(entry: &PlaylistEntry) -> Value {
    flattened(json!(entry), "song")
}

fn entry_cells(entry: &PlaylistEntry) -> Vec<String> {
    let song = entry.song.clone().unwrap_or_default();
    vec![
        format!("{:>4}", entry.entry),
        rows::name(&song),
        rows::length(&song),
        entry.added_by.clone(),
    ]
}

/// No command takes the entry numbers of a smart playlist, so its rows begin with the song's id.
fn song_cells(entry: &PlaylistEntry) -> Vec<String> {
    let song = entry.song.clone().unwrap_or_default();
    vec![song.id.clone(), rows::name(&song), rows::length(&song)]
}

/// Lifts the fields of an inner object. The outer ones win.
fn flattened(mut outer: Value, inner: &str) -> Value {
    if let Some(fields) = outer.as_object_mut()
        && let Some(Value::Object(mut lifted)) = fields.remove(inner)
    {
        lifted.append(fields);
        *fields = lifted;
    }
    outer
}

pub(super) fn print_table<T>(
    output: Output,
    all: &[T],
    json: fn(&T) -> Value,
    cells: fn(&T) -> Vec<String>,
    none: &str,
) {
    if all.is_empty() {
        output.remark(none);
    } else if output.is_json() {
        all.iter().for_each(|one| output.show(|| json(one), String::new));
    } else {
        let clean = |row: Vec<String>| {
            row.iter().map(|cell| text::fit(&text::clean(cell), NAME_COLUMNS_MAX)).collect()
        };
        output.line(text::table(&all.iter().map(cells).map(clean).collect::<Vec<_>>()));
    }
}

/// It is named by its track, which an import recognizes.
fn track_without_file(entry: &PlaylistEntry) -> Option<Song> {
    let song = entry.song.as_ref().filter(|_| entry.path.is_empty())?;
    match Selection::parse(&format!("track-{}", song.track))? {
        Selection::Track(track) => Some(Song::Track(track, None)),
        _ => None,
    }
}

/// A line of M3U.
fn file_location(entry: &PlaylistEntry, prefix: &Path) -> Option<String> {
    if entry.path.is_empty() {
        return None;
    }
    let path = prefix.join(&entry.path).to_string_lossy().replace(char::is_control, "?");
    // Players would take it for a comment, or trim it.
    Some(if path.starts_with(['#', ' ']) { format!("./{path}") } else { path })
}
