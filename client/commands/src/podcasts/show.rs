//! The podcast commands that only print.

use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::{episodes, text};
use jam_podcasts::opml::{self, Outline};
use jam_proto::time::Flicks;
use jam_proto::wire::v1::{Chapter, PodcastShow};
use serde_json::{Value, json};

use super::index::{Index, Listed};
use super::service::Service;
use super::store::Store;

const NAME_COLUMNS_MAX: usize = 56;
const NOTHING_YET: &str =
    "nothing here yet; try `jam podcast subscribe URL` or `jam podcast add FILE`";

pub(super) fn opml(options: &Options) -> Result<(), Failure> {
    let all = Store::of(options)?.all()?.into_iter();
    let mut feeds: Vec<_> = all.map(|it| Outline { title: it.feed.title, url: it.url }).collect();
    feeds.sort_by_cached_key(|feed| feed.title.to_lowercase());
    let file = opml::write(&feeds);
    options.output().show(|| json!({"opml": file}), || file.clone());
    Ok(())
}

pub(super) async fn shows(service: &mut Service<'_>, limit: Option<usize>) -> Result<(), Failure> {
    let index = Index::load(service).await?;
    let line = |show: &PodcastShow| {
        let (kind, mut object) = (if show.book { "book" } else { "podcast" }, json!(show));
        object["type"] = kind.into();
        object["subscribed"] = index.is_subscribed(show).into();
        let name = text::fit(&text::song(&show.title, &show.author), NAME_COLUMNS_MAX);
        (object, vec![text::clean(&show.id), kind.to_owned(), name, episodes::contents(show)])
    };
    let lines = index.shows.iter().take(limit.unwrap_or(usize::MAX)).map(line);
    print(service.output, lines.collect(), NOTHING_YET);
    Ok(())
}

pub(super) async fn episodes(
    service: &mut Service<'_>,
    words: &str,
    limit: usize,
) -> Result<(), Failure> {
    let index = Index::load(service).await?;
    let show = (!words.is_empty()).then(|| index.show(words)).transpose()?;
    let mut all =
        index.episodes.iter().filter(|it| show.is_none_or(|show| show.id == it.row.album_id));
    let lines = all.by_ref().take(limit).map(|it| (it.json(), it.cells())).collect();
    print(service.output, lines, NOTHING_YET);
    if let more @ 1.. = all.count() {
        service.output.remark(&format!("{more} more; raise --limit to see them"));
    }
    Ok(())
}

pub(super) async fn notes(service: &mut Service<'_>, words: &str) -> Result<(), Failure> {
    let listed = match words {
        "" => Listed::of(service.playing().await?.1),
        _ => Index::load(service).await?.episode(words)?.clone(),
    };
    let notes: Vec<String> = listed.episode.notes.lines().map(text::clean).collect();
    let chapters = chapter_lines(&listed.episode.chapters, None).into_iter().map(|line| line.1);
    let mut blocks = vec![
        text::table(&[listed.cells()]),
        notes.join("\n"),
        text::table(&chapters.collect::<Vec<_>>()),
    ];
    blocks.retain(|block| !block.is_empty());
    service.output.show(|| listed.json(), || blocks.join("\n\n"));
    Ok(())
}

pub(super) fn chapter_lines(
    chapters: &[Chapter],
    current: Option<usize>,
) -> Vec<(Value, Vec<String>)> {
    let line = |(index, Chapter { start_ms, title }): (usize, &Chapter)| {
        let (id, is_current) = ((index + 1).to_string(), current == Some(index));
        let number = format!("{} {id:>2}", if is_current { '>' } else { ' ' });
        let start = text::clock(Flicks::from_millis((*start_ms).into()));
        let object = json!({"type": "chapter", "id": id, "title": title, "start_ms": start_ms, "current": is_current});
        (object, vec![number, start, text::clean(title)])
    };
    chapters.iter().enumerate().map(line).collect()
}

/// One object or one table row for each line, or the remark `none`.
pub(super) fn print(output: Output, lines: Vec<(Value, Vec<String>)>, none: &str) {
    let (objects, rows): (Vec<_>, Vec<_>) = lines.into_iter().unzip();
    if rows.is_empty() {
        output.remark(none);
    } else if output.is_json() {
        objects.into_iter().for_each(|object| output.show(|| object, String::new));
    } else {
        output.line(text::table(&rows));
    }
}
