//! What the words of a command stand for: playlists, songs and entries.

use std::path::{Path, PathBuf};

use jam_listener::error::Failure;
use jam_listener::options::Entries;
use jam_listener::options::target::Target;
use jam_listener::print::{rows, text};
use jam_listener::songs::order::Plan;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::library::Selection;
use jam_proto::playing::Ability;
use jam_proto::playlists::{LIKES, User};
use jam_proto::wire::v1::{ListedSong, Playlist, PlaylistEntry, Row};

use super::args::{Page, Which};
use super::service::{Service, row_of};
use crate::common::catalog::is_id;
use crate::common::file_failures::report_skipped;
use crate::common::hosted;
use crate::common::hosted::folders::MusicFolders;
use crate::common::view::View;

/// An error names so many candidates.
const NAMED_MAX: usize = 5;

impl Service<'_> {
    /// The playlist with this id, link or name, or the only one whose name has these words.
    pub(super) async fn find(&mut self, which: &Which) -> Result<Playlist, Failure> {
        let typed = which.playlist.trim().to_lowercase();
        if let Some(id) = id_in(&which.playlist) {
            return Ok(self.entries(id, Page { limit: Some(0), offset: 0 }).await?.0);
        }
        // The caller's own come first, so that nobody can capture a name with a public playlist.
        let rank = |list: &Playlist| {
            let name = row_of(list).title.to_lowercase();
            let fits =
                !typed.is_empty() && typed.split_whitespace().all(|word| name.contains(word));
            fits.then_some((name != typed, list.role != "owner" && name == typed))
        };
        for public in [false, true] {
            let mut lists = self.playlists(public, "", Page::default()).await?;
            let Some(best) = lists.iter().filter_map(rank).min() else { continue };
            lists.retain(|list| rank(list) == Some(best));
            return only(lists, &which.playlist, |list| {
                format!("{} ({})", row_of(list).id, rows::name(&row_of(list)))
            });
        }
        Err(unknown(format!(
            "you see no playlist called '{}'; `jam playlist list --public` lists them",
            which.playlist
        )))
    }

    /// For what can't be undone: a part of the name is not enough.
    pub(super) async fn find_exactly(&mut self, which: &Which) -> Result<Playlist, Failure> {
        let list = self.find(which).await?;
        let row = row_of(&list);
        if id_in(&which.playlist).is_none() && !is_named(&row, &which.playlist) {
            return Err(Failure::Usage(text::clean(&format!(
                "give the playlist's whole name, '{}', or its id: {}",
                row.title, row.id
            ))));
        }
        Ok(list)
    }

    /// The ids of what is to be added. Says what words were taken for.
    pub(super) async fn ids(&mut self, words: &[String]) -> Result<Vec<String>, Failure> {
        let mut ids = Vec::new();
        let folders = MusicFolders::find(self.options);
        for phrase in phrases(words) {
            if is_file(&phrase) || is_folder(&phrase, &folders) {
                ids.extend(self.ids_at(phrase.into()).await?);
                continue;
            }
            if let Some(id) = id_in(&phrase) {
                ids.push(id.to_owned());
                continue;
            }
            // A playlist is often named after one of its songs, so it is added by id only.
            let found = self
                .catalog
                .search_widely(&phrase, "", &["genre"], 0, 20)
                .await?
                .rows
                .into_iter()
                .find(|row| row.r#type != "playlist");
            let row = found.ok_or_else(|| {
                unknown(format!(
                    "no song, album or artist matches '{phrase}'; look for it with `jam search`, and name a playlist by its id"
                ))
            })?;
            let row = self.catalog.accept(row, &phrase)?;
            self.output.remark(&format!(
                "found the {} {}",
                text::clean(&row.r#type),
                rows::name(&row)
            ));
            ids.push(row.id);
        }
        Ok(ids)
    }

    /// The songs of a file, a folder, a list or a cue sheet. Those outside the music folders are
    /// identified as an import does.
    async fn ids_at(&mut self, path: PathBuf) -> Result<Vec<String>, Failure> {
        let mut plan = Plan::of(std::slice::from_ref(&path))?;
        report_skipped(self.options, &plan, self.output);
        let hosted =
            hosted::resolve(self.options, &mut self.catalog.cluster, &mut plan, true).await?;
        let others = (0..plan.files.len()).filter(|index| !hosted.contains_key(index));
        let others: Vec<ListedSong> = others.map(|index| planned_song(&plan, index)).collect();
        let mut others = self.find_songs(&others, Path::new("")).await?.into_iter();
        let id =
            |index: usize| hosted.get(&index).map(|it| it.id.clone()).or_else(|| others.next());
        let ids: Vec<String> =
            (0..plan.files.len()).filter_map(id).filter(|id| !id.is_empty()).collect();
        let advice = "`jam library add PATH` uploads music";
        let path = text::path(&path);
        if ids.is_empty() {
            return Err(unknown(format!("{path} is not in the library; {advice}")));
        }
        if ids.len() < plan.files.len() {
            let songs = text::count(plan.files.len() - ids.len(), "song");
            self.output
                .warn(&format!("left out {songs} of {path} that the library lacks; {advice}"));
        }
        Ok(ids)
    }

    pub(super) async fn current_song(&mut self) -> Result<Row, Failure> {
        let view = View::of(&mut Target::find(self.options, None).await?).await?;
        let entry = view.song_for(Ability::Like)?.entry;
        let entry = entry.ok_or_else(|| {
            Failure::refused(ErrorCode::NoSongs, "the room has no current song; name one")
        })?;
        let id = Selection::Track(entry.track).to_string();
        self.depend_on(&id);
        self.catalog.resolve(&id, "song").await
    }

    /// Entry numbers for numbers, ranges, ids and whole titles.
    pub(super) async fn entry_numbers(
        &mut self,
        playlist: &str,
        words: &[String],
    ) -> Result<Vec<u32>, Failure> {
        if let Ok(numbers) = words.iter().map(|word| word.parse::<u32>()).collect() {
            return Ok(numbers);
        }
        let (_, entries) = self.entries(playlist, Page::default()).await?;
        let select = |is_meant: &dyn Fn(&PlaylistEntry) -> bool| -> Vec<u32> {
            entries.iter().filter(|it| is_meant(it)).map(|it| it.entry).collect()
        };
        let mut numbers = Vec::new();
        for word in words {
            let named = select(&|it| it.song.as_ref().is_some_and(|song| is_named(song, word)));
            let range = Entries::parse(word).ok();
            let within =
                select(&|it| range.is_some_and(|range| range.contains(EntryId(it.entry.into()))));
            match word.parse() {
                Ok(number) => numbers.push(number),
                Err(_) if named.is_empty() && !within.is_empty() => numbers.extend(within),
                Err(_) => numbers.push(only(named, word, u32::to_string)?),
            }
        }
        Ok(numbers)
    }
}

/// An id, or the id at the end of a link.
pub(super) fn id_in(text: &str) -> Option<&str> {
    let last = text.split(['?', '#']).next()?.trim_end_matches('/').rsplit('/').next()?;
    (text == LIKES || is_id(last)).then_some(last)
}

/// Whether a text is an id or a link. `likes` is also a plain word, so it does not count.
pub(super) fn is_id_or_link(text: &str) -> bool {
    id_in(text.trim()).is_some_and(|id| id != LIKES)
}

/// Joins single words that follow each other. Ids and quoted phrases stand alone.
pub(super) fn phrases(words: &[String]) -> Vec<String> {
    let is_word = |word: &str| {
        !word.contains([' ', '/']) && !is_id(word) && User::parse(word).is_none() && !is_file(word)
    };
    words.chunk_by(|one, next| is_word(one) && is_word(next)).map(|run| run.join(" ")).collect()
}

fn is_file(word: &str) -> bool {
    let path = Path::new(word);
    path.extension().is_some() && path.is_file()
}

/// A bare word may be the name of any folder by chance, so it counts only within the music.
fn is_folder(word: &str, music: &MusicFolders) -> bool {
    let path = Path::new(word);
    let is_spelled_as_path = word == "." || word.contains(std::path::is_separator);
    path.is_dir() && (is_spelled_as_path || music.source_of(path).is_some())
}

fn planned_song(plan: &Plan, index: usize) -> ListedSong {
    match plan.tracks.get(&index) {
        Some(track) => ListedSong {
            title: track.details.title.clone(),
            artist: track.details.artist.clone(),
            album: track.details.album.clone(),
            ..ListedSong::default()
        },
        None => ListedSong {
            path: plan.files[index].to_string_lossy().into_owned(),
            title: plan.titles.get(&index).cloned().unwrap_or_default(),
            ..ListedSong::default()
        },
    }
}

/// Whether a text is a row's id or its whole name.
pub(super) fn is_named(row: &Row, text: &str) -> bool {
    let text = text.trim().to_lowercase();
    [&row.id, &row.title, &rows::name(row), &format!("track-{}", row.track)]
        .iter()
        .any(|name| name.to_lowercase() == text)
}

pub(super) fn only<T>(
    mut found: Vec<T>,
    typed: &str,
    name: impl Fn(&T) -> String,
) -> Result<T, Failure> {
    if found.len() > 1 {
        let named = found.iter().take(NAMED_MAX).map(name).collect::<Vec<_>>().join(", ");
        return Err(Failure::Usage(text::clean(&format!(
            "'{typed}' is ambiguous; give one of {named}"
        ))));
    }
    found.pop().ok_or_else(|| {
        unknown(format!("'{typed}' is not in that list; give an id or a whole name"))
    })
}

fn unknown(message: String) -> Failure {
    Failure::refused(ErrorCode::ItemUnknown, text::clean(&message))
}
