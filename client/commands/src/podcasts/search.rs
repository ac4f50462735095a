//! Episodes for `jam search`, `jam play` and `jam add`. The library's search has none, and only
//! this machine knows those that are not fetched.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::rows;
use jam_proto::wire::v1::Row;

use super::args::PlayEpisodeArgs;
use super::index::{Index, Listed, has_words, is_show};
use super::play::play_in;
use super::service::Service;
use crate::common::add_items::AddItems;

/// The user's own podcasts and books.
pub(crate) struct Episodes<'a> {
    service: Service<'a>,
    index: Index,
}

impl<'a> Episodes<'a> {
    pub async fn load(options: &'a Options, output: Output) -> Result<Self, Failure> {
        let mut service = Service::open(options, output, Vec::new()).await?;
        let mut index = Index::load(&mut service).await?;
        // Those of music folders have no key, and are songs and albums of the library.
        index.episodes.retain(|it| !it.episode.key.is_empty());
        index.shows.retain(|show| !show.key.is_empty());
        Ok(Self { service, index })
    }

    /// Exact titles come first. The name of a show alone finds none of its episodes.
    pub fn matching(&self, words: &str) -> Vec<Row> {
        let is_match = |listed: &&Listed| {
            let Row { title, album, .. } = &listed.row;
            has_words(title, words)
                || !has_words(album, words) && has_words(&format!("{album} {title}"), words)
        };
        let mut found: Vec<&Listed> = self.index.episodes.iter().filter(is_match).collect();
        found.retain(|_| !words.trim().is_empty());
        found.sort_by_key(|listed| !listed.is(words));
        found.into_iter().map(row_of).collect()
    }

    /// Whether the words are the id or the whole title of an episode or a show.
    pub fn has_name(&self, words: &str) -> bool {
        self.index.episodes.iter().any(|listed| listed.is(words))
            || self.index.shows.iter().any(|show| is_show(show, words))
    }

    pub fn has_match(&self, words: &str) -> bool {
        self.index.episode(words).is_ok()
    }

    /// As `jam podcast play`, with the flags of `jam add`.
    pub async fn add(
        mut self,
        target: Target,
        words: &str,
        args: &AddItems,
    ) -> Result<(), Failure> {
        let row = row_of(self.index.episode(words)?);
        if args.dry_run {
            rows::show(self.service.output, &[row], "");
            return Ok(());
        }
        let asked = PlayEpisodeArgs {
            episode: vec![row.id],
            alone: false,
            queue: !args.flags.now && !args.next,
            next: args.next,
        };
        play_in(&mut self.service, target, &asked).await
    }
}

fn row_of(listed: &Listed) -> Row {
    Row { r#type: "episode".to_owned(), ..listed.row.clone() }
}
