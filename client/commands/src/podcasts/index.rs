//! All shows and episodes: those in the cluster, and those that only this machine's feeds know. It
//! resolves ids and words.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use jam_listener::error::Failure;
use jam_listener::print::{episodes, rows, text};
use jam_podcasts::chapters::Chapter;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{self as wire, Episode, PodcastShow, Row};
use nucleo_matcher::chars::normalize;
use serde_json::{Value, json};

use super::service::Service;
use super::store::Subscription;

const TITLE_COLUMNS_MAX: usize = 48;
const SHOW_COLUMNS_MAX: usize = 24;

pub(super) struct Index {
    pub shows: Vec<PodcastShow>,
    /// The newest first, and then books.
    pub episodes: Vec<Listed>,
    pub subscriptions: Vec<Subscription>,
}

/// An episode with its row taken out.
#[derive(Clone)]
pub(super) struct Listed {
    pub row: Row,
    pub episode: Episode,
    /// If the cluster lacks it: the indexes of its subscription, and of it in that feed.
    pub in_feed: Option<(usize, usize)>,
}

impl Index {
    pub async fn load(service: &mut Service<'_>) -> Result<Self, Failure> {
        let wire::EpisodeList { mut shows, episodes, .. } = service.list("").await?;
        let mut episodes: Vec<_> = episodes.into_iter().map(Listed::of).collect();
        episodes.retain(|it| it.row.state != "missing");
        let fetched: BTreeSet<_> = episodes.iter().map(|it| it.episode.key.clone()).collect();
        let subscriptions = service.store.all()?;
        for (number, Subscription { key, feed, .. }) in subscriptions.iter().enumerate() {
            let at = shows.iter().position(|show| show.key == *key).unwrap_or(shows.len());
            if at == shows.len() {
                let (id, title, author) =
                    (format!("podcast-{key}"), feed.title.clone(), feed.author.clone());
                shows.push(PodcastShow {
                    id,
                    key: key.clone(),
                    title,
                    author,
                    ..Default::default()
                });
            }
            let others = feed.episodes.iter().enumerate().filter(|it| !fetched.contains(&it.1.key));
            episodes
                .extend(others.map(|(index, it)| Listed::of_feed(it, &shows[at], (number, index))));
        }
        shows.sort_by_cached_key(|show| show.title.to_lowercase());
        episodes.sort_by_key(|it| (it.episode.book, Reverse(it.episode.published_unix)));
        Ok(Self { shows, episodes, subscriptions })
    }

    pub fn show(&self, words: &str) -> Result<&PodcastShow, Failure> {
        let exact = self.shows.iter().find(|show| is_show(show, words));
        let near = || self.shows.iter().find(|show| has_words(&show.title, words));
        exact.or_else(near).ok_or_else(|| unknown("podcast or book", words, "list"))
    }

    /// A show stands for the episode to go on with.
    pub fn episode(&self, words: &str) -> Result<&Listed, Failure> {
        let first = |is: &dyn Fn(&Listed) -> bool| self.episodes.iter().find(|it| is(it));
        let next_of = |show: &PodcastShow| {
            first(&|it| it.row.id == show.next).or_else(|| first(&|it| it.row.album_id == show.id))
        };
        let found = self.shows.iter().find(|show| is_show(show, words)).and_then(next_of);
        found
            .or_else(|| first(&|it| it.is(words)))
            .or_else(|| self.show(words).ok().and_then(next_of))
            .or_else(|| {
                first(&|it| has_words(&format!("{} {}", it.row.album, it.row.title), words))
            })
            .ok_or_else(|| unknown("episode", words, "episodes"))
    }

    pub fn is_subscribed(&self, show: &PodcastShow) -> bool {
        self.subscriptions.iter().any(|subscription| subscription.key == show.key)
    }
}

impl Listed {
    pub fn of(mut episode: Episode) -> Self {
        Self { row: episode.song.take().unwrap_or_default(), episode, in_feed: None }
    }

    fn of_feed(
        entry: &jam_podcasts::feed::Episode,
        show: &PodcastShow,
        at: (usize, usize),
    ) -> Self {
        let row = Row {
            id: format!("episode-{}", entry.key),
            title: entry.title.clone(),
            artist: show.author.clone(),
            album: show.title.clone(),
            album_id: show.id.clone(),
            length_ms: entry.length_ms.into(),
            explicit: entry.explicit,
            ..Row::default()
        };
        let episode = Episode {
            key: entry.key.clone(),
            published_unix: entry.published_unix,
            notes: entry.notes.clone(),
            chapters: wire_chapters(&entry.chapters),
            ..Episode::default()
        };
        Self { row, episode, in_feed: Some(at) }
    }

    /// Whether this is its id, the id that it had before it was fetched, or its whole title.
    pub fn is(&self, name: &str) -> bool {
        self.row.id == name
            || name.strip_prefix("episode-") == Some(self.episode.key.as_str())
            || self.row.title.to_lowercase() == name.to_lowercase()
    }

    pub fn json(&self) -> Value {
        let Self { row, episode, .. } = self;
        json!({
            "type": "episode", "id": row.id, "title": row.title, "artist": row.artist, "show": row.album,
            "show_id": row.album_id, "length_ms": row.length_ms, "explicit": row.explicit, "fetched": self.in_feed.is_none(),
            "published_unix": episode.published_unix, "position_ms": episode.position_ms, "finished": episode.finished,
            "notes": episode.notes, "chapters": episode.chapters,
        })
    }

    pub fn cells(&self) -> Vec<String> {
        vec![
            text::clean(&self.row.id),
            episodes::date(&self.episode),
            text::fit(&text::clean(&self.row.album), SHOW_COLUMNS_MAX),
            text::fit(&text::clean(&self.row.title), TITLE_COLUMNS_MAX),
            if self.row.length_ms == 0 { String::new() } else { rows::length(&self.row) },
            self.in_feed
                .map_or_else(|| episodes::progress(&self.episode), |_| "not fetched".to_owned()),
        ]
    }
}

/// Whether this is its id, the id that it had without episodes, or its whole title.
pub(super) fn is_show(show: &PodcastShow, name: &str) -> bool {
    show.id == name
        || name.strip_prefix("podcast-") == Some(show.key.as_str())
        || show.title.to_lowercase() == name.to_lowercase()
}

/// Ignores case and accents. A number matches only as a whole.
pub(super) fn has_words(title: &str, words: &str) -> bool {
    let [title, words] =
        [title, words].map(|it| it.to_lowercase().chars().map(normalize).collect::<String>());
    words.split_whitespace().all(|word| match word.parse::<u64>() {
        Ok(number) => {
            title.split(|c: char| !c.is_ascii_digit()).any(|it| it.parse::<u64>() == Ok(number))
        }
        Err(_) => title.contains(word),
    })
}

/// As many, and with titles as long, as fit into a request.
pub(super) fn wire_chapters(chapters: &[Chapter]) -> Vec<wire::Chapter> {
    let chapters = &chapters[..chapters.len().min(jam_podcasts::chapters::CHAPTERS_MAX)];
    let convert = |it: &Chapter| {
        let title = it.title.chars().take(8_000 / chapters.len()).collect();
        wire::Chapter { start_ms: it.start_ms, title }
    };
    chapters.iter().map(convert).collect()
}

pub(super) fn unknown(kind: &str, words: &str, verb: &str) -> Failure {
    let words = if words.contains("://") {
        "a URL".to_owned()
    } else {
        format!("'{}'", text::clean(words))
    };
    Failure::refused(
        ErrorCode::ItemUnknown,
        format!("no {kind} matches {words}; see `jam podcast {verb}`"),
    )
}
