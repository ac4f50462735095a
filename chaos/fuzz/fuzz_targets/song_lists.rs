//! A playlist, iTunes export or cue sheet of any bytes: refused, or with printable titles and
//! tracks that leave no gap.
#![no_main]

use jam_files::lists::{self, Format, itunes};
use jam_files::{cue, decode_text, location};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let text = decode_text(bytes);
    // The prefixes take the fuzzer past the start of each format.
    let sheet = format!("FILE a WAVE\nTRACK 1\nINDEX 1 0:0:0\n{text}");
    let xml =
        format!("<playlist><trackList><track><title>{text}</title></track></trackList></playlist>");
    let detected = Format::detect(&text).unwrap_or(Format::M3u);
    for (format, text) in
        [(detected, &text), (Format::Pls, &text), (Format::Xspf, &xml), (Format::Cue, &sheet)]
    {
        for entry in lists::parse(format, text).unwrap_or_default().entries {
            assert!(!entry.title.contains(char::is_control));
            assert!(!location::spellings(&entry.location).is_empty());
        }
    }
    let plist = format!(
        "<plist><dict><key>Tracks</key><dict><key>1</key><dict><key>Name</key><string>{text}</string></dict></dict>\
         <key>Playlists</key><array><dict><key>Playlist Items</key><array><dict>\
         <key>Track ID</key><integer>{text}</integer></dict></array></dict></array></dict></plist>"
    );
    for library in [&text, &plist].into_iter().flat_map(|xml| itunes::parse(xml)) {
        assert!(
            library.playlists.iter().flat_map(|it| &it.tracks).all(|at| *at < library.tracks.len())
        );
        for track in library.tracks {
            assert!(track.opinion.stars <= 5 && !track.entry.title.contains(char::is_control));
        }
    }
    for file in cue::parse(&sheet).unwrap_or_default().files {
        assert!(
            file.tracks
                .windows(2)
                .all(|pair| pair[0].start < pair[0].end && pair[0].end == pair[1].start)
        );
    }
});
