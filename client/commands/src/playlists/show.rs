//! Playlists as text and as JSON.

use jam_listener::error::{Failure, malformed};
use jam_listener::print::output::Output;
use jam_listener::print::{rows, text};
use jam_proto::error_code::ErrorKind;
use jam_proto::wire::v1::{Playlist, PlaylistEntry, WatchPlaylistsRequest};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::args::{Page, Which};
use super::rules;
use super::service::{Service, Version, row_of};

const NAME_COLUMNS_MAX: usize = 56;
const ADDRESS_BYTES_MAX: usize = 64 << 10;
const RETRY_AFTER: std::time::Duration = std::time::Duration::from_secs(1);

impl Service<'_> {
    /// Lists the user's playlists, or the public ones. Naming an `owner` implies `public`.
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

    /// Prints a playlist with its entries. With `watch`, it prints them again after each change.
    pub(super) async fn print_entries(
        &mut self,
        which: &Which,
        page: Page,
        watch: bool,
    ) -> Result<(), Failure> {
        let playlist = row_of(&self.find(which).await?).id;
        let mut request =
            WatchPlaylistsRequest { playlist, user: self.user.clone(), ..Default::default() };

        let mut shown: Option<Version> = None;
        loop {
            let (list, entries) = self.entries(&request.playlist, page).await?;
            let version = Version::of(&list);
            // A version that is older than the one shown is skipped.
            let is_new = shown
                .as_ref()
                .is_none_or(|old| old.revision <= version.revision && *old != version);
            if is_new {
                shown = Some(version);
                if watch || !self.output.is_json() {
                    self.output.show(|| playlist_json(&list), || summary(&list));
                }
                print_songs(self.output, &entries, list.smart);
            }

            if !watch {
                return Ok(());
            }
            request.revision = self.next_revision(&request, list.smart).await?;
        }
    }

    /// Waits for a later revision, and keeps retrying during an outage. The songs of a smart
    /// playlist change without a new revision, so for such a playlist this returns after each wait.
    async fn next_revision(
        &mut self,
        request: &WatchPlaylistsRequest,
        is_smart: bool,
    ) -> Result<u64, Failure> {
        loop {
            match self.ask(async |mut node| node.watch(request.clone()).await).await {
                Ok(reply) if reply.revision > request.revision => return Ok(reply.revision),
                Ok(_) if is_smart => return Ok(request.revision),
                Ok(_) => {}
                Err(failure) if failure.code().kind() == ErrorKind::Retryable => {
                    tokio::time::sleep(RETRY_AFTER).await
                }
                Err(failure) => return Err(failure),
            }
        }
    }

    /// The URL at which browsers and other players reach the cluster.
    pub(super) async fn base_url(&self) -> Result<String, Failure> {
        let node = self.catalog.cluster.client();
        let fetching = node.post("/web/address", ADDRESS_BYTES_MAX);
        let body = timeout(self.options.deadline, fetching).await.ok().flatten();
        if body.is_none() {
            let warning =
                "the node did not say whether it has a public URL, so links use its own address";
            self.options.output().warn(warning);
        }
        if let Some(body) = body
            && let Ok(reply) = serde_json::from_slice::<Value>(&body)
            && let Some(url) = reply["public_url"].as_str()
            && !url.is_empty()
        {
            return Ok(text::clean(url.trim_end_matches('/')));
        }

        // The node has no public URL or did not send it, so its own address is used.
        let status = self.catalog.cluster.status();
        let member = status.nodes.iter().find(|node| node.id == status.answered_by);
        let address = &member.ok_or_else(|| malformed("a node that is not a member"))?.address;
        let scheme = if self.options.reach()?.tls { "https" } else { "http" };
        Ok(format!("{scheme}://{}", text::clean(address)))
    }
}

/// One object with the fields of the playlist and those of its row.
pub(super) fn playlist_json(list: &Playlist) -> Value {
    flattened(json!(list), "row")
}

/// A headline with the main facts, followed by the description and the rules.
pub(super) fn summary(list: &Playlist) -> String {
    let row = row_of(list);
    let mut facts =
        vec![rows::detail(&row), rows::length(&row), kind(list), format!("by {}", row.artist)];
    if list.followers > 0 {
        facts.push(text::count(list.followers as usize, "follower"));
    }
    if !list.editors.is_empty() {
        let editors: Vec<&str> = list.editors.iter().map(|editor| editor.name.as_str()).collect();
        facts.push(format!("editors: {}", editors.join(", ")));
    }

    let mut lines = vec![format!("{}  {}  ({})", row.id, row.title, facts.join(", "))];
    lines.extend(list.description.lines().map(str::to_owned));
    if let Some(smart) = &list.rules {
        lines.push(format!("rules: {}", rules::describe(smart)));
    }
    lines.iter().map(|line| text::clean(line)).collect::<Vec<_>>().join("\n")
}

fn kind(list: &Playlist) -> String {
    if list.smart { format!("{}, smart", list.visibility) } else { list.visibility.clone() }
}

fn print_songs(output: Output, entries: &[PlaylistEntry], is_smart: bool) {
    if is_smart {
        print_table(output, entries, entry_json, song_cells, "no songs match its rules");
    } else {
        let if_empty = "no songs; `jam playlist add` adds some";
        print_table(output, entries, entry_json, entry_cells, if_empty);
    }
}

pub(super) fn entry_json(entry: &PlaylistEntry) -> Value {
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

/// Moves the fields of the object under the key `inner` to the top level. Fields that are there
/// already keep their values.
fn flattened(mut outer: Value, inner: &str) -> Value {
    if let Some(fields) = outer.as_object_mut()
        && let Some(Value::Object(mut lifted)) = fields.remove(inner)
    {
        lifted.append(fields);
        *fields = lifted;
    }
    outer
}

/// Prints one JSON object for each item, or else a table.
pub(super) fn print_table<T>(
    output: Output,
    all: &[T],
    json: fn(&T) -> Value,
    cells: fn(&T) -> Vec<String>,
    if_empty: &str,
) {
    if all.is_empty() {
        output.remark(if_empty);
    } else if output.is_json() {
        for item in all {
            output.show(|| json(item), String::new);
        }
    } else {
        let clean = |row: Vec<String>| {
            row.iter().map(|cell| text::fit(&text::clean(cell), NAME_COLUMNS_MAX)).collect()
        };
        output.line(text::table(&all.iter().map(cells).map(clean).collect::<Vec<_>>()));
    }
}
