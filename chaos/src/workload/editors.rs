//! Several people edit one playlist, each from a view that the others have outdated.

use std::time::Duration;

use futures_util::future::join_all;
use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::ids::TrackId;
use jam_proto::library::Selection;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::playlists_client::PlaylistsClient;
use jam_world::World;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;
use tonic::{Response, Status};

use super::{Nodes, WorkloadContext};
use crate::history::seed::Stream;
use crate::promises::playlists::{Edit, Step, TOPIC};

const NAMES: [&str; 3] = ["editor 1", "editor 2", "editor 3"];
const TIMEOUT: Duration = Duration::from_millis(1500);
const RETRY_AFTER: Duration = Duration::from_millis(150);
/// A short playlist makes editors choose the same entries.
const ENTRIES_WANTED: u64 = 8;

struct Editor {
    user: String,
    context: WorkloadContext,
    nodes: Nodes,
    draws: Stream,
}

/// Runs until it is time to rest.
pub(crate) async fn run(world: World, context: WorkloadContext) {
    let mut editors = NAMES.map(|name| {
        let mut draws = Stream::new(context.seed, name);
        Editor {
            user: name.to_owned(),
            nodes: Nodes::of(&world, &context, &mut draws),
            context: context.clone(),
            draws,
        }
    });
    let song = Selection::Track(TrackId(context.concert[0].track)).to_string();
    let left_ns = context.until_ns - context.recorder.now_ns();
    let editing = async {
        // Refused until the song is uploaded, and until the cluster has the feature level.
        let playlist = loop {
            match editors[0].create(&song).await {
                Ok(playlist) => break playlist,
                Err(_) => sleep(TIMEOUT).await,
            }
        };
        join_all(editors.map(|editor| editor.keep_editing(playlist.clone(), song.clone()))).await;
    };
    let _ = timeout(Duration::from_nanos(left_ns.max(0) as u64), editing).await;
}

impl Editor {
    /// The like keeps the song from being collected.
    async fn create(&mut self, song: &str) -> Result<String, Status> {
        let user = self.user.clone();
        let like = wire::LikeRequest {
            ids: vec![song.to_owned()],
            user: user.clone(),
            ..Default::default()
        };
        self.settle(like, |mut node, it| async move { node.like(it).await }).await?;
        let create = wire::CreatePlaylistRequest {
            name: "shared".into(),
            request: "create".into(),
            user: user.clone(),
            ..Default::default()
        };
        let created =
            self.settle(create, |mut node, it| async move { node.create(it).await }).await?;
        let playlist = created.playlist.and_then(|it| it.row).unwrap_or_default().id;
        let add_editors = NAMES.map(String::from).into();
        let share = wire::ChangePlaylistRequest {
            playlist: playlist.clone(),
            add_editors,
            user,
            ..Default::default()
        };
        self.settle(share, |mut node, it| async move { node.change(it).await }).await?;
        Ok(playlist)
    }

    async fn keep_editing(mut self, playlist: String, song: String) {
        for number in 0u64.. {
            let seen = self.read(&playlist).await;
            sleep(Duration::from_millis(self.draws.below(1500))).await;
            let mut pick =
                || seen.get(self.draws.below(seen.len() as u64 + 1) as usize).copied().unwrap_or(0);
            let (entry, before) = (pick(), pick());
            let edit = match self.draws.below(2 * ENTRIES_WANTED) {
                draw if entry == 0 || draw >= ENTRIES_WANTED / 2 + seen.len() as u64 => {
                    Edit::Add { before }
                }
                draw if draw % 2 == 0 => Edit::Remove { entry },
                _ => Edit::Move { entry, before },
            };
            let editor = self.user.clone();
            self.note(&Step::Asked { editor: editor.clone() });
            let step = match self.send(edit, playlist.clone(), &song, number.to_string()).await {
                Ok(done) => Step::Done {
                    editor,
                    edit,
                    first_entry: done.first_entry,
                    revision: done.revision,
                },
                Err(status) => Step::Refused { editor, why: status.message().to_owned() },
            };
            if matches!(step, Step::Done { .. }) {
                self.context.recorder.sometimes("playlist edited");
            }
            self.note(&step);
        }
    }

    /// Empty from a node that is cut off and has not heard of the playlist.
    async fn read(&mut self, playlist: &str) -> Vec<u32> {
        let show = wire::ShowPlaylistRequest {
            playlist: playlist.to_owned(),
            offset: 0,
            limit: 500,
            user: self.user.clone(),
        };
        let Ok(page) = self.settle(show, |mut node, it| async move { node.show(it).await }).await
        else {
            return Vec::new();
        };
        let entries = page.entries.iter().map(|it| (it.entry, it.added_by.clone())).collect();
        self.note(&Step::Read { revision: page.playlist.unwrap_or_default().revision, entries });
        page.entries.iter().map(|it| it.entry).collect()
    }

    async fn send(
        &mut self,
        edit: Edit,
        playlist: String,
        song: &str,
        request: String,
    ) -> Result<wire::PlaylistEdit, Status> {
        let user = self.user.clone();
        match edit {
            Edit::Add { before } => {
                let add = wire::AddToPlaylistRequest {
                    playlist,
                    ids: vec![song.to_owned()],
                    before,
                    request,
                    user,
                };
                self.settle(add, |mut node, it| async move { node.add(it).await }).await
            }
            Edit::Remove { entry } => {
                let remove = wire::RemoveFromPlaylistRequest {
                    playlist,
                    entries: vec![entry],
                    request,
                    user,
                };
                self.settle(remove, |mut node, it| async move { node.remove(it).await }).await
            }
            Edit::Move { entry, before } => {
                let reorder = wire::MoveInPlaylistRequest {
                    playlist,
                    entries: vec![entry],
                    before,
                    request,
                    user,
                };
                self.settle(reorder, |mut node, it| async move { node.r#move(it).await }).await
            }
        }
    }

    /// Repeats a request at one node after the other until it is answered or refused. Some attempts
    /// are abandoned early, as by a client whose connection breaks.
    async fn settle<Asked: Clone, T, Call>(
        &mut self,
        asked: Asked,
        call: fn(PlaylistsClient<Channel>, Asked) -> Call,
    ) -> Result<T, Status>
    where
        Call: Future<Output = Result<Response<T>, Status>>,
    {
        loop {
            self.nodes.go_on();
            let wait = if self.draws.one_in(3) {
                Duration::from_millis(self.draws.below(40))
            } else {
                TIMEOUT
            };
            match timeout(wait, call(PlaylistsClient::new(self.nodes.current()), asked.clone()))
                .await
            {
                Ok(Ok(reply)) => return Ok(reply.into_inner()),
                Ok(Err(status)) if ErrorCode::of(&status).is_some_and(is_final) => {
                    return Err(status);
                }
                Ok(Err(_)) => sleep(RETRY_AFTER).await,
                Err(_) => {}
            }
        }
    }

    fn note(&self, step: &Step) {
        self.context.recorder.note_as(TOPIC, step);
    }
}

/// A full disk is one node's refusal, not the cluster's.
fn is_final(code: ErrorCode) -> bool {
    code.kind() == ErrorKind::Refused && code != ErrorCode::DiskFull
}
