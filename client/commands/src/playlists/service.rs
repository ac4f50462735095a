//! Calls of the `Playlists` service, with retries and paging.

use jam_listener::error::Failure;
use jam_listener::net::connection::{NodeClient, Signed};
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_proto::wire::v1::{self as wire, Playlist, PlaylistEdit, PlaylistEntry, Row};
use tonic::{Response, Status};

use super::args::Page;
use crate::common::catalog::{Catalog, PAGE_ROWS};
use crate::common::once::{self, RequestId};

/// The longest ids fit into one request so many times.
const IDS_MAX: usize = 800;
/// The tags of each row may have 16 KiB.
pub(super) const PAGE_BYTES_MAX: usize = 32 << 20;
/// How often a long playlist is read again because it changed between two pages.
const READS_MAX: usize = 10;

type Client = PlaylistsClient<Signed>;

/// One command's connection. Each call has the whole deadline.
pub(super) struct Service<'a> {
    pub options: &'a Options,
    pub output: Output,
    pub catalog: Catalog,
    pub user: String,
    /// The same in a second run after an unknown outcome, so that run repeats none of the changes.
    pub request: String,
    changes: u32,
}

impl<'a> Service<'a> {
    /// Opens it for one command, which the caller ends by closing the request id.
    ///
    /// `key` tells the command from others. It names the saved id of one whose outcome is unknown,
    /// which a later release must find too. So the keys, and the `Debug` forms in them, stay.
    pub async fn open_once(options: &'a Options, key: &str) -> Result<(Self, RequestId), Failure> {
        let mut service = Self::open(options, options.output()).await?;
        let room = &options.default_room;
        let cluster = &service.catalog.cluster;
        let id = RequestId::open(options, cluster, &format_args!("({key}, {room:?})"))?;
        service.request.clone_from(&id.text);
        Ok((service, id))
    }

    pub async fn open(options: &'a Options, output: Output) -> Result<Self, Failure> {
        let (catalog, user) = (Catalog::open(options).await?, options.user()?);
        Ok(Self { options, output, catalog, user, request: String::new(), changes: 0 })
    }

    /// The same command line with other input is no repeat.
    pub fn depend_on(&mut self, input: &str) {
        self.request.push_str(&blake3::hash(input.as_bytes()).to_hex()[..12]);
    }

    /// Numbers the following changes by their `subject` alone. A second run may then leave out
    /// earlier ones that were made.
    pub fn begin_step(&mut self, command: &str, subject: &str) {
        self.request =
            blake3::hash(format!("{command} {subject}").as_bytes()).to_hex()[..32].to_owned();
        self.changes = 0;
    }

    /// The `request` and the `user` of the next change.
    pub fn sender(&mut self) -> (String, String) {
        self.changes += 1;
        (format!("{}-{}", self.request, self.changes), self.user.clone())
    }

    pub async fn ask<T>(
        &mut self,
        call: impl AsyncFn(Client) -> Result<Response<T>, Status>,
    ) -> Result<T, Failure> {
        self.catalog.cluster.extend(self.options.deadline);
        self.catalog.cluster.ask("the lookup", async |node, _| call(client(&node)).await).await
    }

    pub async fn send<T>(
        &mut self,
        call: impl AsyncFn(Client) -> Result<Response<T>, Status>,
    ) -> Result<T, Failure> {
        once::send(self.options, &mut self.catalog.cluster, "the change", async |node| {
            call(client(&node)).await
        })
        .await
    }

    pub async fn create(
        &mut self,
        asked: wire::CreatePlaylistRequest,
    ) -> Result<Playlist, Failure> {
        Ok(self.create_counted(asked).await?.0)
    }

    /// Also returns how many songs of a room were left out.
    pub async fn create_counted(
        &mut self,
        mut asked: wire::CreatePlaylistRequest,
    ) -> Result<(Playlist, u32), Failure> {
        (asked.request, asked.user) = self.sender();
        let rest = asked.ids.split_off(asked.ids.len().min(IDS_MAX));
        let edit = self.send(async |mut node| node.create(asked.clone()).await).await?;
        let gone = || {
            Failure::refused(
                ErrorCode::ItemUnknown,
                "the playlist was created, and has been deleted since",
            )
        };
        let created = edit.playlist.ok_or_else(gone)?;
        let added = self.add(&row_of(&created).id, &rest, 0).await?;
        Ok((added.playlist.unwrap_or(created), edit.left_out))
    }

    pub async fn add(
        &mut self,
        playlist: &str,
        ids: &[String],
        before: u32,
    ) -> Result<PlaylistEdit, Failure> {
        let mut all = PlaylistEdit::default();
        for ids in ids.chunks(IDS_MAX) {
            let (request, user) = self.sender();
            let asked = wire::AddToPlaylistRequest {
                playlist: playlist.to_owned(),
                ids: ids.to_vec(),
                before,
                request,
                user,
            };
            let added = self.send(async |mut node| node.add(asked.clone()).await).await;
            let added = added.map_err(|failure| partly_done(failure, all.count))?;
            let first_entry = if all.count == 0 { added.first_entry } else { all.first_entry };
            all = PlaylistEdit { count: all.count + added.count, first_entry, ..added };
        }
        Ok(all)
    }

    /// Returns how many changed. The first id ends up as the newest.
    pub async fn set_likes(&mut self, ids: &[String], undo: bool) -> Result<u32, Failure> {
        let mut changed = 0;
        for ids in ids.rchunks(IDS_MAX) {
            let (request, user) = self.sender();
            let asked = wire::LikeRequest { ids: ids.to_vec(), undo, request, user };
            let reply = self.send(async |mut node| node.like(asked.clone()).await).await;
            changed += reply.map_err(|failure| partly_done(failure, changed))?.changed;
        }
        Ok(changed)
    }

    pub async fn playlists(
        &mut self,
        public: bool,
        owner: &str,
        page: Page,
    ) -> Result<Vec<Playlist>, Failure> {
        pages(page, async |offset, limit| {
            let asked = wire::ListPlaylistsRequest {
                public,
                owner: owner.to_owned(),
                offset,
                limit,
                user: self.user.clone(),
            };
            Ok(self.ask(async |mut node| node.list(asked.clone()).await).await?.playlists)
        })
        .await
    }

    pub async fn likes(&mut self, kinds: &[&str], page: Page) -> Result<Vec<Row>, Failure> {
        let mut all = Vec::new();
        for kind in kinds {
            let rows = pages(page, async |offset, limit| {
                let asked = wire::LikesRequest {
                    r#type: (*kind).to_owned(),
                    offset,
                    limit,
                    user: self.user.clone(),
                };
                Ok(self.ask(async |mut node| node.likes(asked.clone()).await).await?.rows)
            });
            all.extend(rows.await?);
        }
        Ok(all)
    }

    /// All pages are of one version, so no entry is left out or listed twice.
    pub async fn entries(
        &mut self,
        id: &str,
        page: Page,
    ) -> Result<(Playlist, Vec<PlaylistEntry>), Failure> {
        for _ in 0..READS_MAX {
            let (mut first, mut is_same) = (None::<Playlist>, true);
            let entries = pages(page, async |offset, limit| {
                let asked = wire::ShowPlaylistRequest {
                    playlist: id.to_owned(),
                    offset,
                    limit,
                    user: self.user.clone(),
                };
                let shown = self.ask(async |mut node| node.show(asked.clone()).await).await?;
                let list = shown.playlist.unwrap_or_default();
                let read = version(&list);
                is_same = version(first.get_or_insert(list)) == read;
                Ok(if is_same { shown.entries } else { Vec::new() })
            })
            .await?;
            if is_same {
                return Ok((first.unwrap_or_default(), entries));
            }
        }
        Err(Failure::refused(
            ErrorCode::Changed,
            "the playlist keeps changing while it is read; try again",
        ))
    }
}

pub(super) fn row_of(list: &Playlist) -> Row {
    list.row.clone().unwrap_or_default()
}

/// Changes with a playlist and with its songs.
pub(super) fn version(list: &Playlist) -> (u64, String) {
    (list.revision, list.digest.clone())
}

fn client(node: &NodeClient) -> Client {
    node.service(PlaylistsClient::new).max_decoding_message_size(PAGE_BYTES_MAX)
}

/// `fetch` gets an offset and a limit, at least once.
pub(super) async fn pages<T>(
    page: Page,
    mut fetch: impl AsyncFnMut(u32, u32) -> Result<Vec<T>, Failure>,
) -> Result<Vec<T>, Failure> {
    let (mut all, wanted) = (Vec::new(), page.limit.unwrap_or(u32::MAX));
    loop {
        let have = all.len() as u32;
        let limit = (wanted - have).clamp(1, PAGE_ROWS);
        all.extend(fetch(page.offset.saturating_add(have), limit).await?);
        if (all.len() as u32) < have + limit || all.len() as u32 >= wanted {
            all.truncate(wanted as usize);
            return Ok(all);
        }
    }
}

fn partly_done(failure: Failure, done: u32) -> Failure {
    match failure {
        Failure::Refused { code, message } if done > 0 => {
            Failure::refused(code, format!("stopped after {done} songs: {message}"))
        }
        other => other,
    }
}
