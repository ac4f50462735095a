//! `jam podcast`. Subscriptions and their URLs stay on this machine; the cluster gets audio,
//! titles, notes and chapters.

pub mod args;
mod backup;
mod books;
mod elsewhere;
mod feeds;
mod index;
mod play;
mod reading;
mod search;
mod service;
mod show;
mod store;
mod transfer;

use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_screen::commands::JobKind;
use serde_json::{Value, json};

use self::args::{PodcastArgs, PodcastVerb};
pub use self::backup::Subscriptions;
pub use self::feeds::keep_refreshing;
pub(crate) use self::search::Episodes;
use self::service::Service;
pub(crate) use self::store::Store;
use crate::common::run::{Context, Run};

impl Run for PodcastArgs {
    async fn run(self, context: Context<'_>) -> Result<(), Failure> {
        let options = &context.logged_in();

        let verb = self.verb.unwrap_or(PodcastVerb::List { limit: None });
        let open =
            || Service::open(options, options.output(), self.allow_host.clone()).boxed_local();

        match verb {
            PodcastVerb::Export => {
                show::opml(options)?;
                elsewhere::after_export(options).await;
                Ok(())
            }
            PodcastVerb::Subscribe { url, latest } => {
                let wanted = feeds::named_by(&url)?;
                feeds::subscribe(&mut open().await?, wanted, latest.count).await
            }
            PodcastVerb::Import { file, latest } => {
                let wanted = feeds::listed_in(&file)?;
                feeds::subscribe(&mut open().await?, wanted, latest.count).await
            }
            PodcastVerb::Refresh { show, latest } => {
                feeds::refresh(&mut open().await?, &show.join(" "), latest.count).await
            }
            PodcastVerb::Add { paths, title } => {
                books::add(&mut open().await?, &paths, title).await
            }

            PodcastVerb::List { limit } => show::shows(&mut open().await?, limit).await,
            PodcastVerb::Episodes { show, limit } => {
                show::episodes(&mut open().await?, &show.join(" "), limit).await
            }
            PodcastVerb::Show { episode } => {
                show::notes(&mut open().await?, &episode.join(" ")).await
            }

            PodcastVerb::Play(args) => play::play(&mut open().await?, &args).await,
            PodcastVerb::Chapter { chapter } => {
                play::chapter(&mut open().await?, &chapter.join(" ")).await
            }
            PodcastVerb::Mark { state, episode } => {
                play::mark(&mut open().await?, &episode.join(" "), &state).await
            }
            PodcastVerb::Remove { name } => {
                feeds::remove(&mut open().await?, &name.join(" ")).await
            }
        }
    }

    fn changes_something(&self) -> bool {
        use PodcastVerb::{Chapter, Episodes, Export, List, Show};
        match &self.verb {
            None | Some(Export | List { .. } | Episodes { .. } | Show { .. }) => false,
            Some(Chapter { chapter }) => !chapter.is_empty(),
            Some(_) => true,
        }
    }

    fn on_screen(&self) -> Option<JobKind> {
        let reads_stdin =
            matches!(&self.verb, Some(PodcastVerb::Subscribe { url, .. }) if url == "-");
        (!reads_stdin).then_some(JobKind::Other)
    }
}

/// Adds the user's episodes and positions to `jam me export`. Older nodes have neither.
pub(crate) async fn add_to_export(options: &Options, all: &mut Value) -> Result<(), Failure> {
    let mut service = Service::open(options, options.output(), Vec::new()).await?;
    if service.cluster.status().level >= jam_proto::level::FeatureLevel::LIBRARY.0 {
        let mut episodes = service.list("").await?.episodes;
        episodes.retain(|episode| !episode.key.is_empty());
        let positions = service.list("positions").await?.episodes;
        all["episodes"] = json!(episodes);
        all["positions"] = json!(positions);
    }
    Ok(())
}
