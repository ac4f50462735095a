//! The data exports of Spotify and of Jam, in any encoding.
#![no_main]

use jam_import::json;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    match json::parse(&jam_files::decode_text(bytes)) {
        Ok(json::Collection { lists, marks }) => {
            let mut indexes = lists.lists.iter().flat_map(|list| &list.songs);
            assert!(indexes.all(|index| *index < lists.songs.len()));
            let mut songs = lists.songs.iter().chain(&marks.songs);
            assert!(songs.all(|song| !song.title.contains(char::is_control)));
        }
        Err(why) => assert!(!why.contains(char::is_control)),
    }
});
