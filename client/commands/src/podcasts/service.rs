//! The state that the podcast commands share: the cluster, the subscriptions, and the failures so
//! far.

use std::collections::BTreeSet;

use jam_listener::error::Failure;
use jam_listener::net::connection::ClusterConnection;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_podcasts::subscription::Subscription;
use jam_proto::error_code::ErrorCode;
use jam_proto::library::Selection;
use jam_proto::time::Flicks;
use jam_proto::wire::v1::podcasts_client::PodcastsClient;
use jam_proto::wire::v1::{self as wire, Episode, EpisodeList};
use serde_json::json;

use super::store::Store;
use crate::common::file_failures::ends_command;
use crate::common::once;
use crate::common::view::View;

const PAGE_EPISODES: u32 = 100;

pub(super) struct Service<'a> {
    pub options: &'a Options,
    pub output: Output,
    pub cluster: ClusterConnection,
    pub store: Store,
    /// The private hosts that this command allows.
    pub allowed: Vec<String>,
    /// The keys of episodes whose audio was refused. `jam host` does not download them every hour.
    pub unplayable: BTreeSet<String>,
    /// The subscriptions that the cluster keeps, once they have been listed.
    pub remote: Vec<wire::Subscription>,
    failures: Vec<Failure>,
}

/// The outcome of one refresh.
pub(super) struct Summary<'a> {
    pub key: &'a str,
    pub title: &'a str,
    /// How many entries the feed has.
    pub total: usize,
    pub fetched: usize,
    pub removed: usize,
}

/// The episode that the default room is playing.
pub(super) struct NowPlaying {
    pub target: Target,
    pub episode: Episode,
    pub position: Flicks,
}

impl<'a> Service<'a> {
    pub async fn open(
        options: &'a Options,
        output: Output,
        allowed: Vec<String>,
    ) -> Result<Self, Failure> {
        let mut cluster = options.find().await?;
        let store = Store::of(options)?;
        cluster.allow_slow_answers();
        Ok(Self {
            options,
            output,
            cluster,
            store,
            allowed,
            unplayable: BTreeSet::new(),
            remote: Vec::new(),
            failures: Vec::new(),
        })
    }

    /// In hex, as subscriptions store it.
    pub fn cluster_id(&self) -> String {
        hex::encode(self.cluster.id())
    }

    /// Whether this cluster keeps the subscription.
    pub fn is_remote(&self, show: &Subscription) -> bool {
        !show.moved_to.is_empty() && show.moved_to == self.cluster_id()
    }

    /// Reads all pages of a listing. `id` selects it, as in [`wire::ListEpisodesRequest`]; an empty
    /// one lists everything.
    pub async fn list(&mut self, id: &str) -> Result<EpisodeList, Failure> {
        let mut all = EpisodeList::default();
        loop {
            let page = self.page(id, all.episodes.len() as u32).await?;
            let is_last = page.episodes.len() < PAGE_EPISODES as usize;
            all.shows.extend(page.shows);
            all.episodes.extend(page.episodes);
            if is_last {
                return Ok(all);
            }
        }
    }

    pub async fn page(&mut self, id: &str, offset: u32) -> Result<EpisodeList, Failure> {
        let user = self.options.user()?;
        let request =
            wire::ListEpisodesRequest { id: id.to_owned(), offset, limit: PAGE_EPISODES, user };
        self.cluster.extend(self.options.deadline);
        let asking = self.cluster.ask("the episodes", async |node, _| {
            node.service(PodcastsClient::new).list(request.clone()).await
        });
        asking.await
    }

    /// Keeps an upload as an episode, and removes the episodes or shows with the given ids.
    pub async fn change(
        &mut self,
        keep: Option<wire::NewEpisode>,
        remove: Vec<String>,
    ) -> Result<wire::ChangeEpisodesReply, Failure> {
        let request = wire::ChangeEpisodesRequest { keep, remove, user: self.options.user()? };
        let sending =
            once::send(self.options, &mut self.cluster, "the change of episodes", async |node| {
                node.service(PodcastsClient::new).change(request.clone()).await
            });
        sending.await
    }

    pub async fn playing(&mut self) -> Result<NowPlaying, Failure> {
        let mut target = Target::find(self.options, None).await?;
        let view = View::of(&mut target).await?;
        let sounding = view.room.at(view.settled());

        let not_playing = || {
            let why =
                "the room is not playing an episode or a book; start one with `jam podcast play`";
            Failure::refused(ErrorCode::ItemUnknown, why)
        };
        let entry = sounding.entry.ok_or_else(not_playing)?;
        let id = Selection::Track(entry.track).to_string();
        let mut page = self.page(&id, 0).await?;
        let episode = page.episodes.pop().ok_or_else(not_playing)?;
        Ok(NowPlaying { target, episode, position: sounding.position })
    }

    /// Records the failure of one feed or file, so that the command can go on. A failure that the
    /// others would have too is returned instead.
    pub fn skip(&mut self, name: &str, failure: Failure) -> Result<(), Failure> {
        if ends_command(&failure) {
            return Err(failure);
        }
        self.failures.push(match name {
            "" => failure,
            _ => Failure::refused(failure.code(), format!("{}: {failure}", text::clean(name))),
        });
        Ok(())
    }

    /// Prints all recorded failures but the last, which it returns as the command's error.
    pub fn outcome(&mut self) -> Result<(), Failure> {
        let last = self.failures.pop();
        for failure in self.failures.drain(..) {
            if self.output.is_json() {
                self.output.fail(&failure);
            } else {
                self.output.remark(&failure.to_string());
            }
        }
        last.map_or(Ok(()), Err)
    }
}

impl Summary<'_> {
    /// `verb` begins the line.
    pub fn print(&self, output: Output, verb: &str) {
        let Self { key, title, total, fetched, removed } = *self;
        output.show(
            || json!({"type": "podcast", "id": format!("podcast-{key}"), "title": title, "in_feed": total, "fetched": fetched, "removed": removed}),
            || format!("{verb} {}: {}, {fetched} fetched, {removed} removed", text::clean(title), text::count(total, "episode")),
        );
    }
}

pub(super) fn failure(error: jam_podcasts::Error) -> Failure {
    use jam_podcasts::Error;
    let code = match error {
        Error::Private(_) => ErrorCode::PrivateHost,
        Error::Fetch(_) => ErrorCode::FetchFailed,
        Error::Limit(_) => ErrorCode::Limit,
        Error::Io(_) => ErrorCode::Local,
        Error::NotHttp | Error::Invalid(_) => ErrorCode::Invalid,
    };
    Failure::refused(code, error.to_string())
}

/// Runs work that may take seconds on another thread, because `jam host` refreshes feeds on the
/// task that also plays.
pub(super) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<T, Failure> {
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|error| Failure::local("can't read the file", error.into()))?
}
