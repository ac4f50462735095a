//! Judges the first bytes of a station. Unlike a decoder this needs no thread, so the result does
//! not depend on how busy the machine is.

use std::num::NonZeroUsize;

use jam_files::convert::Ffmpeg;
use jam_media::stream::{Content, sniff};

use crate::error::SourceError;
use crate::icy::BLOCK_BYTES;

/// Whether a response that starts with these bytes has sound. After `false`, more bytes may show
/// some. `title_interval` is the value of its `icy-metaint` header.
///
/// # Errors
/// If it has sound that this machine can't play.
pub fn has_sound(start: &[u8], title_interval: Option<NonZeroUsize>) -> Result<bool, SourceError> {
    let content = match title_interval {
        Some(interval) => sniff(&without_titles(start, interval)),
        None => sniff(start),
    };

    match content {
        Content::Sound => Ok(true),
        Content::ForeignSound if Ffmpeg::find(&std::env::temp_dir()).is_some() => Ok(true),
        Content::ForeignSound => Err(SourceError::NeedsFfmpeg),
        Content::Unsupported(name) => Err(SourceError::Container(name)),
        Content::Unknown => Ok(false),
    }
}

/// Unlike [`Icy`](crate::Icy), this spends no time on decoding the titles.
fn without_titles(mut stream: &[u8], interval: NonZeroUsize) -> Vec<u8> {
    let mut sound = Vec::new();
    while let Some((piece, [blocks, rest @ ..])) = stream.split_at_checked(interval.get()) {
        sound.extend_from_slice(piece);
        stream = rest.get(BLOCK_BYTES * usize::from(*blocks)..).unwrap_or_default();
    }
    sound.extend_from_slice(stream);
    sound
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;
    use crate::icy::tests::interleave;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

        #[test]
        fn frames_are_found_from_any_byte_and_between_titles(at in 0..144usize, interval in 1..999usize) {
            let frames = [&[0xff_u8, 0xfb, 0x18, 0xc0][..], &[0; 140]].concat().repeat(12);
            let texts: [&[u8]; 1] = [b"StreamTitle='Blue';"];
            let stream = interleave(&frames[at..], interval, &texts);
            let found = has_sound(&stream, NonZeroUsize::new(interval));
            prop_assert!(found.is_ok_and(|has_sound| has_sound));
        }
    }
}
