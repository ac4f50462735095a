//! What a file holds. In a terminal the command says what to take from it, and here the file does.

use std::path::Path;

use jam_files::lists::{LIST_BYTES_MAX, itunes, read_export};
use jam_files::{location, nsp};
use jam_import::json;
use jam_import::lists::{self, Lists, Wanted};
use jam_import::ratings::{self, Export};
use jam_import::smart::is_nsp;
use jam_proto::phrase::{Phrase, Phrased};
use jam_proto::wire::v1::ListedSong;

/// Each playlist of a file is compared with those of its name, which bounds that work.
const LISTS_MAX: usize = 1_000;
const LIST_MEBIBYTES_MAX: u64 = LIST_BYTES_MAX >> 20;

pub(super) enum Content {
    Smart(nsp::SmartList),
    /// Only an export of iTunes, Spotify or Jam has `marks`, and it may have no `lists`.
    Songs {
        lists: Lists,
        marks: Box<Export>,
    },
}

impl Content {
    /// An error says what is wrong with the file.
    pub fn parse(path: &str, bytes: Vec<u8>) -> Result<Self, Phrased> {
        let path = Path::new(path);
        // Only the size can fail here, and no upload reaches the higher limit of a library.
        let too_large = Phrase::new("list_too_large").with("limit", &LIST_MEBIBYTES_MAX);
        let text = read_export(bytes.as_slice()).map_err(|error| Phrased::new(error, too_large))?;
        drop(bytes);

        if is_nsp(path) {
            return nsp::parse(&text).map(Self::Smart).map_err(Phrased::other);
        }

        let (lists, marks) = if itunes::detect(&text) {
            let library = itunes::parse(&text).map_err(lists::list_problem)?;
            (lists::of_itunes(&library), ratings::of_itunes(library))
        } else if json::detect(path, &text) {
            let json::Collection { lists, marks } = json::parse(&text).map_err(Phrased::other)?;
            // The liked songs are among the lists.
            (lists, if marks.has_more_than_likes() { marks } else { Export::default() })
        } else {
            (lists::parse(path, &text, Wanted::All)?, Export::default())
        };

        let count = lists.lists.len();
        if count > LISTS_MAX {
            let why = format!("it has {count} playlists, and may have {LISTS_MAX}; split it");
            return Err(Phrased::other(why));
        }
        let has_only_marks = count == 0 && !marks.marked.is_empty();
        if !has_only_marks {
            lists::check_lengths(&lists).map_err(Phrased::other)?;
        }
        Ok(Self::Songs { lists, marks: Box::new(marks) })
    }
}

/// The song with its relative path continued from the folder of the list `file`. It is `None` if
/// the path is not relative, or the folder is unknown.
pub(super) fn beside(file: &str, song: ListedSong) -> Option<ListedSong> {
    let (folder, _) = file.rsplit_once('/')?;
    let relative = song.path.replace('\\', "/");
    let has_drive = relative.get(1..3) == Some(":/");
    let is_absolute = relative.starts_with('/') || has_drive || location::is_web_address(&relative);
    if relative.is_empty() || is_absolute {
        return None;
    }

    let mut components = Vec::new();
    for component in folder.split('/').chain(relative.split('/')) {
        match component {
            "" | "." => {}
            ".." => drop(components.pop()),
            name => components.push(name),
        }
    }
    Some(ListedSong { path: components.join("/"), ..song })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn titles(bytes: &[u8]) -> Vec<String> {
        let Ok(Content::Songs { lists, .. }) = Content::parse("mix.csv", bytes.to_vec()) else {
            panic!("not a list of songs");
        };
        lists.songs.into_iter().map(|song| song.title).collect()
    }

    #[test]
    fn a_table_is_read_as_spreadsheets_and_windows_save_it() {
        let text = "\u{feff}Title;Artist\r\nCafé;Ann\r\n";
        let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let code_page = b"sep=;\r\nTitle;Artist\r\nCaf\xe9;Ann\r\n";
        for bytes in [text.as_bytes(), &utf16, code_page] {
            assert_eq!(titles(bytes), ["Café"]);
        }
    }

    #[test]
    fn a_file_with_too_many_playlists_is_refused() {
        let rows: Vec<_> = (0..=LISTS_MAX).map(|list| format!("Song,Ann,{list}")).collect();
        let text = format!("Title,Artist,Playlist\n{}", rows.join("\n"));
        let refusal = Content::parse("all.csv", text.into_bytes()).err().map(|why| why.english);
        assert_eq!(refusal.as_deref(), Some("it has 1001 playlists, and may have 1000; split it"));
    }

    #[test]
    fn only_a_relative_path_continues_from_the_folder_of_its_list() {
        for (file, path, expected) in [
            ("Ann/First/all.m3u", "01.mp3", Some("Ann/First/01.mp3")),
            ("Ann/Lists/all.m3u", "..\\First\\01.mp3", Some("Ann/First/01.mp3")),
            ("all.m3u", "01.mp3", None),
            ("Ann/all.m3u", "/music/01.mp3", None),
            ("Ann/all.m3u", "C:\\01.mp3", None),
            ("Ann/all.m3u", "", None),
        ] {
            let song = ListedSong { path: path.to_owned(), ..ListedSong::default() };
            assert_eq!(beside(file, song).map(|song| song.path).as_deref(), expected, "{path}");
        }
    }
}
