//! Advice on podcasts that the user has subscribed to on another machine. Only that machine has
//! their URLs.

use jam_listener::error::Failure;
use jam_listener::print::text;
use jam_proto::wire::v1::PodcastShow;

use super::service::Service;

/// Says where to run `jam podcast VERB` for a show that has no subscription on this machine. It is
/// `None` if the show has no feed.
pub(super) fn advice(show: &PodcastShow, verb: &str) -> Option<String> {
    Some(format!(
        "{}; run `jam podcast {verb}` there. If that machine is gone, run `jam podcast subscribe URL` here",
        location(show)?
    ))
}

/// Says how to end the subscription on the other machine. The command names the show by its key,
/// which stays valid without any episodes in the cluster.
pub(super) fn how_to_unsubscribe(show: &PodcastShow) -> Option<String> {
    Some(format!(
        "{}, which goes on fetching new episodes until you run `jam podcast unsubscribe podcast-{}` there. \
         If that machine is gone, there is nothing more to do",
        location(show)?,
        text::clean(&show.key)
    ))
}

fn location(show: &PodcastShow) -> Option<String> {
    // Books and shows of the shared library have no feed.
    if show.book || show.key.is_empty() {
        return None;
    }

    let machine = match show.subscribed_on.as_str() {
        "" => "another machine".to_owned(),
        name => format!("the machine '{}'", text::clean(name)),
    };
    let title = text::clean(&show.title);
    Some(format!("the subscription to {title} is on {machine}"))
}

/// The [`advice`] for every show whose subscription is on another machine.
pub(super) async fn advice_for_all(
    service: &mut Service<'_>,
    verb: &str,
) -> Result<Vec<String>, Failure> {
    let mut known_keys = service.store.keys()?;
    known_keys.extend(service.remote.iter().map(|kept| kept.key.clone()));
    let shows = service.page("", 0).await?.shows;
    let others = shows.iter().filter(|show| !known_keys.contains(&show.key));
    Ok(others.filter_map(|show| advice(show, verb)).collect())
}
