//! An index of all shows and episodes: those in the cluster, and those that are only in this
//! machine's feeds. It resolves ids and words.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use jam_listener::error::Failure;
use jam_listener::print::{episodes, rows, text};
use jam_podcasts::chapters::Chapter;
use jam_podcasts::subscription::Subscription;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{self as wire, Episode, PodcastShow, Row};
use nucleo_matcher::chars::normalize;
use serde_json::{Value, json};

use super::service::Service;

const TITLE_COLUMNS_MAX: usize = 48;
const SHOW_COLUMNS_MAX: usize = 24;
/// How many characters the titles of an episode's chapters may have together.
const CHAPTER_TITLES_CHARS_MAX: usize = 8_000;

pub(super) struct Index {
    pub shows: Vec<PodcastShow>,
    /// The episodes of podcasts, newest first, and then the files of books.
    pub episodes: Vec<Listed>,
    pub subscriptions: Vec<Subscription>,
}

/// An episode, with its row moved out of `episode.song`.
#[derive(Clone)]
pub(super) struct Listed {
    pub row: Row,
    pub episode: Episode,
    /// Its position in this machine's feeds, if the cluster lacks it.
    pub in_feed: Option<FeedPosition>,
}

#[derive(Clone, Copy)]
pub(super) struct FeedPosition {
    /// An index into [`Index::subscriptions`].
    pub subscription: usize,
    /// An index into the episodes of that subscription's feed.
    pub episode: usize,
}

impl Index {
    /// Merges the cluster's shows and episodes with those of the local feeds. Shows are sorted by
    /// title. Episodes are sorted newest first, with those of books last.
    pub async fn load(service: &mut Service<'_>) -> Result<Self, Failure> {
        let wire::EpisodeList { mut shows, episodes, .. } = service.list("").await?;
        let mut episodes: Vec<_> = episodes.into_iter().map(Listed::of).collect();
        episodes.retain(|listed| listed.row.state != "missing");
        let fetched: BTreeSet<_> =
            episodes.iter().map(|listed| listed.episode.key.clone()).collect();

        // Add the shows and episodes that the cluster lacks.
        let mut subscriptions = service.store.all()?;
        subscriptions.retain(|show| show.moved_to.is_empty() || service.is_remote(show));
        for (subscription, Subscription { key, feed, .. }) in subscriptions.iter().enumerate() {
            let show_index = shows.iter().position(|show| show.key == *key).unwrap_or(shows.len());
            if show_index == shows.len() {
                shows.push(PodcastShow {
                    id: format!("podcast-{key}"),
                    key: key.clone(),
                    title: feed.title.clone(),
                    author: feed.author.clone(),
                    ..Default::default()
                });
            }

            for (episode, entry) in feed.episodes.iter().enumerate() {
                if !fetched.contains(&entry.key) {
                    let position = FeedPosition { subscription, episode };
                    episodes.push(Listed::of_feed(entry, &shows[show_index], position));
                }
            }
        }

        shows.sort_by_cached_key(|show| show.title.to_lowercase());
        episodes
            .sort_by_key(|listed| (listed.episode.book, Reverse(listed.episode.published_unix)));
        Ok(Self { shows, episodes, subscriptions })
    }

    /// Finds a show by its id or whole title, or else by words of its title.
    pub fn show(&self, words: &str) -> Result<&PodcastShow, Failure> {
        let exact = self.shows.iter().find(|show| is_show(show, words));
        let near = || self.shows.iter().find(|show| has_words(&show.title, words));
        exact.or_else(near).ok_or_else(|| unknown("podcast or book", words, "list"))
    }

    /// Finds an episode. The name of a show stands for the episode to continue with. Ids and whole
    /// titles take precedence over words of a title.
    pub fn episode(&self, words: &str) -> Result<&Listed, Failure> {
        let exact_show = self.shows.iter().find(|show| is_show(show, words));
        let has_all_words = |listed: &&Listed| {
            has_words(&format!("{} {}", listed.row.album, listed.row.title), words)
        };

        exact_show
            .and_then(|show| self.next_episode(show))
            .or_else(|| self.episodes.iter().find(|listed| listed.is_named(words)))
            .or_else(|| self.next_episode(self.show(words).ok()?))
            .or_else(|| self.episodes.iter().find(has_all_words))
            .ok_or_else(|| unknown("episode", words, "episodes"))
    }

    /// The episode of a show to continue with, or else the first that is listed.
    fn next_episode(&self, show: &PodcastShow) -> Option<&Listed> {
        let next = self.episodes.iter().find(|listed| listed.row.id == show.next);
        next.or_else(|| self.episodes.iter().find(|listed| listed.row.album_id == show.id))
    }

    pub fn is_subscribed(&self, show: &PodcastShow) -> bool {
        self.subscriptions.iter().any(|subscription| subscription.key == show.key)
    }
}

impl Listed {
    pub fn of(mut episode: Episode) -> Self {
        Self { row: episode.song.take().unwrap_or_default(), episode, in_feed: None }
    }

    /// An episode that only a local feed has, since it has not been fetched.
    fn of_feed(
        entry: &jam_podcasts::feed::Episode,
        show: &PodcastShow,
        position: FeedPosition,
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
        Self { row, episode, in_feed: Some(position) }
    }

    /// Whether `name` is its id, the id that it had before it was fetched, or its whole title.
    pub fn is_named(&self, name: &str) -> bool {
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
            if self.in_feed.is_some() {
                "not fetched".to_owned()
            } else {
                episodes::progress(&self.episode)
            },
        ]
    }
}

/// Whether `name` is the show's id, the id that it had without episodes, or its whole title.
pub(super) fn is_show(show: &PodcastShow, name: &str) -> bool {
    show.id == name
        || name.strip_prefix("podcast-") == Some(show.key.as_str())
        || show.title.to_lowercase() == name.to_lowercase()
}

/// Whether a title contains all of the words, ignoring case and accents. A number matches only as a
/// whole.
pub(super) fn has_words(title: &str, words: &str) -> bool {
    let fold = |text: &str| text.to_lowercase().chars().map(normalize).collect::<String>();
    let title = fold(title);
    let words = fold(words);

    words.split_whitespace().all(|word| match word.parse::<u64>() {
        Ok(number) => title
            .split(|letter: char| !letter.is_ascii_digit())
            .any(|digits| digits.parse::<u64>() == Ok(number)),
        Err(_) => title.contains(word),
    })
}

/// Converts chapters, limiting their number and their titles to what fits into a request.
pub(super) fn wire_chapters(chapters: &[Chapter]) -> Vec<wire::Chapter> {
    let chapters = &chapters[..chapters.len().min(jam_podcasts::chapters::CHAPTERS_MAX)];
    let convert = |chapter: &Chapter| {
        let title = chapter.title.chars().take(CHAPTER_TITLES_CHARS_MAX / chapters.len()).collect();
        wire::Chapter { start_ms: chapter.start_ms, title }
    };
    chapters.iter().map(convert).collect()
}

/// The error for words that match nothing. It suggests `jam podcast VERB`, and never quotes a URL,
/// which may contain a secret.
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
