//! Reads the library, and resolves an id or search words to one of its items.

use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::net::connection::{ClusterConnection, NodeClient, Signed};
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::{rows, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::library::Selection;
use jam_proto::wire::v1::browse_client::BrowseClient;
use jam_proto::wire::v1::catalog_client::CatalogClient;
use jam_proto::wire::v1::{
    Arrangement, BrowseRequest, GetRequest, ListRequest, Listing, Row, SearchRequest,
};

/// The most rows that a node returns at once.
pub(crate) const PAGE_ROWS: u32 = 500;
/// The size limit of a reply. The tags of each row may take 16 KiB.
pub(crate) const PAGE_BYTES_MAX: usize = 32 << 20;
/// How many candidates the error for an ambiguous name lists.
const CANDIDATES_MAX: usize = 5;

/// A connection to the library. Each call has the whole deadline.
pub(crate) struct Catalog {
    pub cluster: ClusterConnection,
    /// The code of the room from which the library is seen, or empty for none.
    pub room: String,
    user: String,
    deadline: Duration,
    /// Where close matches are announced. It is `None` if nobody would see that.
    terminal: Option<Output>,
}

impl Catalog {
    /// Connects, and sees the library from the default room if there is one.
    pub async fn open(options: &Options) -> Result<Self, Failure> {
        match options.default_room {
            Some(_) => {
                let target = Target::find(options, None).await?;
                Self::of(options, &target)
            }
            None => Self::new(options, options.find().await?, String::new()),
        }
    }

    /// The library as it is seen from a room.
    pub fn of(options: &Options, target: &Target) -> Result<Self, Failure> {
        Self::new(options, target.cluster.clone(), target.room.to_string())
    }

    pub fn new(
        options: &Options,
        mut cluster: ClusterConnection,
        room: String,
    ) -> Result<Self, Failure> {
        cluster.allow_slow_answers();
        let terminal = (options.may_guess() && !options.quiet).then(|| options.output());
        Ok(Self { cluster, room, user: options.user()?, deadline: options.deadline, terminal })
    }

    /// Finds full matches only. An empty `kind` stands for songs, albums, artists and playlists.
    pub async fn search(
        &mut self,
        words: &str,
        kind: &str,
        offset: u32,
        limit: u32,
    ) -> Result<Listing, Failure> {
        let request = SearchRequest {
            words: words.to_owned(),
            r#type: kind.to_owned(),
            offset,
            limit,
            ..Default::default()
        };
        self.send_search(request).await
    }

    /// Finds full matches, followed by close ones. An empty `kind` also includes the `extra_kinds`.
    pub async fn search_widely(
        &mut self,
        words: &str,
        kind: &str,
        extra_kinds: &[&str],
        offset: u32,
        limit: u32,
    ) -> Result<Listing, Failure> {
        let mut request = SearchRequest {
            words: words.to_owned(),
            r#type: kind.to_owned(),
            offset,
            limit,
            close: Some(true),
            ..Default::default()
        };
        if kind.is_empty() {
            request.also = extra_kinds.iter().map(|extra| (*extra).to_owned()).collect();
        }
        self.send_search(request).await
    }

    async fn send_search(&mut self, request: SearchRequest) -> Result<Listing, Failure> {
        let request = SearchRequest { room: self.room.clone(), user: self.user.clone(), ..request };
        self.cluster.extend(self.deadline);
        self.cluster
            .ask("the search", async |node, _| client(&node).search(request.clone()).await)
            .await
    }

    pub async fn list(&mut self, request: ListRequest) -> Result<Listing, Failure> {
        let request = ListRequest { room: self.room.clone(), ..request };
        self.cluster.extend(self.deadline);
        self.cluster
            .ask("the list", async |node, _| client(&node).list(request.clone()).await)
            .await
    }

    /// As [`Self::list`], but only the rows that pass the filter, if there is one.
    pub async fn list_filtered(
        &mut self,
        request: ListRequest,
        filter: Option<&Arrangement>,
    ) -> Result<Listing, Failure> {
        let Some(filter) = filter else { return self.list(request).await };

        let ListRequest { r#type, within, role, order, seed, offset, limit, .. } = request;
        let request = BrowseRequest {
            r#type,
            within,
            role,
            arrangement: Some(Arrangement { order, seed, ..filter.clone() }),
            offset,
            limit,
            room: self.room.clone(),
            user: self.user.clone(),
        };

        self.cluster.extend(self.deadline);
        let asking = self.cluster.ask("the list", async |node, _| {
            let client = node.service(BrowseClient::new);
            client.max_decoding_message_size(PAGE_BYTES_MAX).page(request.clone()).await
        });
        let page = asking.await?;

        let rows = page.entries.into_iter().filter_map(|entry| entry.row).collect();
        Ok(Listing { rows, total: page.total })
    }

    /// The row of an id, whatever its kind, or the best match of this kind for words.
    pub async fn resolve(&mut self, text: &str, kind: &str) -> Result<Row, Failure> {
        if is_id(text) { self.get(text).await } else { self.best_match(text, kind).await }
    }

    /// The best match for search words. A close match is subject to [`Self::accept`].
    pub async fn best_match(&mut self, words: &str, kind: &str) -> Result<Row, Failure> {
        let best = self.search_widely(words, kind, &["genre"], 0, 1).await?.rows.pop();
        let best = best.ok_or_else(|| unknown(kind, "matches", words))?;
        self.accept(best, words)
    }

    /// Accepts a search result. A close match is a guess, so it is announced at a terminal and
    /// refused in a script.
    pub fn accept(&self, row: Row, words: &str) -> Result<Row, Failure> {
        if !row.close {
            return Ok(row);
        }

        let words = text::clean(words);
        let name = rows::name(&row);
        let Some(terminal) = self.terminal else {
            let id = text::clean(&row.id);
            let message = format!(
                "nothing in the library matches all of '{words}'; for the close match {name}, give its id {id}"
            );
            return Err(Failure::refused(ErrorCode::ItemUnknown, message));
        };
        terminal.remark(&format!("close match for '{words}': {name}"));
        Ok(row)
    }

    /// Accepts only an id, or the whole name of exactly one row. It is meant for changes that can't
    /// be undone.
    pub async fn resolve_exactly(&mut self, text: &str, kind: &str) -> Result<Row, Failure> {
        if is_id(text) {
            return self.get(text).await;
        }

        let mut found = self.search(text, kind, 0, PAGE_ROWS).await?.rows;
        let name = text.to_lowercase();
        found.retain(|row| {
            row.title.to_lowercase() == name || rows::name(row).to_lowercase() == name
        });

        if found.len() > 1 {
            let candidates = found
                .iter()
                .take(CANDIDATES_MAX)
                .map(|row| format!("{} ({})", row.id, rows::name(row)));
            let candidates = candidates.collect::<Vec<_>>().join(", ");
            return Err(Failure::Usage(format!(
                "'{}' is ambiguous; give an id: {candidates}",
                text::clean(text)
            )));
        }
        found.pop().ok_or_else(|| unknown(kind, "has the exact name", text))
    }

    async fn get(&mut self, id: &str) -> Result<Row, Failure> {
        self.rows(vec![id.to_owned()]).await?.pop().ok_or_else(|| unknown("", "has the id", id))
    }

    /// Looks up ids. Those that the caller may not see are left out.
    pub async fn rows(&mut self, ids: Vec<String>) -> Result<Vec<Row>, Failure> {
        let request = GetRequest { ids, room: self.room.clone() };
        self.cluster.extend(self.deadline);
        let asking = self
            .cluster
            .ask("the lookup", async |node, _| client(&node).get(request.clone()).await);
        Ok(asking.await?.rows)
    }
}

/// Whether a text has the form of an id. The selection `library` does not count, since people may
/// search for that word.
pub(crate) fn is_id(text: &str) -> bool {
    text.contains('-') && Selection::parse(text).is_some()
}

fn client(node: &NodeClient) -> CatalogClient<Signed> {
    node.service(CatalogClient::new).max_decoding_message_size(PAGE_BYTES_MAX)
}

/// The error for a lookup that finds nothing. `relation` is the verb of its message, such as
/// "matches".
fn unknown(kind: &str, relation: &str, text: &str) -> Failure {
    let nothing = if kind.is_empty() { "nothing".to_owned() } else { format!("no {kind}") };
    let text = text::clean(text);
    let message =
        format!("{nothing} in the library {relation} '{text}'; look for it with `jam search`");
    Failure::refused(ErrorCode::ItemUnknown, message)
}
