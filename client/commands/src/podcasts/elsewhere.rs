//! Podcasts that the person subscribed to on another machine, which alone has their addresses.

use std::time::Duration;

use futures_util::FutureExt;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::wire::v1::PodcastShow;

use super::service::Service;

/// An export needs no cluster, so it does not wait long for one.
const EXPORT_WAIT: Duration = Duration::from_secs(5);

/// Where to run `jam podcast VERB` for a show without a subscription here. `None`: it has no feed.
pub(super) fn advice(show: &PodcastShow, verb: &str) -> Option<String> {
    Some(format!(
        "{}; run `jam podcast {verb}` there. If that machine is gone, run `jam podcast subscribe URL` here",
        location(show)?
    ))
}

/// It names the show by its key, which is valid without any episodes in the cluster.
pub(super) fn how_to_unsubscribe(show: &PodcastShow) -> Option<String> {
    Some(format!(
        "{}, which goes on fetching new episodes until you run `jam podcast unsubscribe podcast-{}` there. \
         If that machine is gone, there is nothing more to do",
        location(show)?,
        text::clean(&show.key)
    ))
}

fn location(show: &PodcastShow) -> Option<String> {
    let machine = match show.subscribed_on.as_str() {
        _ if show.book || show.key.is_empty() => return None,
        "" => "another machine".to_owned(),
        name => format!("the machine '{}'", text::clean(name)),
    };
    let title = text::clean(&show.title);
    Some(format!("the subscription to {title} is on {machine}"))
}

/// The [`advice`] for every such show.
pub(super) async fn all(service: &mut Service<'_>, verb: &str) -> Result<Vec<String>, Failure> {
    let (here, shows) = (service.store.keys()?, service.page("", 0).await?.shows);
    let others = shows.iter().filter(|show| !here.contains(&show.key));
    Ok(others.filter_map(|show| advice(show, verb)).collect())
}

/// Says what an export has left out, if the cluster answers.
pub(super) async fn after_export(options: &Options) {
    let quiet = Options { quiet: true, ..options.clone() };
    let asking = async {
        all(&mut Service::open(&quiet, Output::silent(), Vec::new()).await?, "export").await
    };
    if let Ok(Ok(lines)) = tokio::time::timeout(EXPORT_WAIT, asking.boxed_local()).await {
        lines.iter().for_each(|line| options.output().warn(line));
    }
}
