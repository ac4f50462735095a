//! What a pipe or a radio station sends: WAV headers, ICY titles, MP3 and ADTS frames, and chains
//! of Ogg streams.
#![no_main]

use std::io::{Cursor, Read};
use std::num::NonZeroUsize;

use jam_media::stream::{self, Opened};
use jam_sender::{Icy, Pcm};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let piece = NonZeroUsize::MIN.saturating_add(bytes.last().copied().unwrap_or(0).into());

    for format in ["", "48000:24:2", "48000:24in32:1"] {
        let mut pcm = Pcm::new(format.parse().ok());
        let blocks = bytes.chunks(piece.get()).map_while(|piece| pcm.push(piece).ok()).flatten();
        assert!(blocks.map(|block| block.stereo.len()).sum::<usize>() <= 2 * bytes.len());
    }

    let mut sound = Vec::new();
    Icy::new(bytes, piece, |_: &str| {}).read_to_end(&mut sound).expect("a slice can be read");
    assert!(sound.len() <= bytes.len());

    stream::sniff(bytes);
    if let Ok(Opened::Decoder(mut decoder)) = stream::open(Box::new(Cursor::new(bytes.to_vec()))) {
        let mut stereo = Vec::new();
        while let Ok(Some(_)) = decoder.read(&mut stereo) {
            assert!(stereo.len() % 2 == 0);
        }
    }
});
