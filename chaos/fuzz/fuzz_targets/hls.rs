//! What an HLS station sends: playlists, and segments in MPEG-TS, fragmented MP4 or bare.
#![no_main]

use jam_sender::hls::{self, Demuxer, Playlist, Position};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    if let Ok(Playlist::Media(media)) = hls::parse(bytes) {
        let mut position = Position::default();
        let mut previous = None;
        while let Some(segment) = position.advance(&media) {
            assert!(previous < Some(segment.sequence));
            previous = Some(segment.sequence);
        }
    }

    // The second round starts with the state that the first has left.
    let mut demuxer = Demuxer::default();
    for _ in 0..2 {
        assert!(demuxer.read(bytes).unwrap_or_default().len() <= 8 * bytes.len());
    }
});
