//! Has symphonia detect a file's container format.

use symphonia::core::errors::Error;
use symphonia::core::formats::probe::Hint;
use symphonia::core::formats::{FormatOptions, FormatReader};
use symphonia::core::io::MediaSourceStream;
use symphonia::core::meta::MetadataOptions;

use crate::Refusal;
use crate::allowance::{ALLOWANCE_MIB, Allowance};
use crate::refusal::unreadable;

/// Opens a container, unless its headers exceed the allowance.
pub(crate) fn probe_within(
    allowance: &Allowance,
    stream: MediaSourceStream<'static>,
) -> Result<Box<dyn FormatReader>, Refusal> {
    allowance.within(|| probe(stream)).unwrap_or_else(|| {
        Err(Refusal::OutOfBounds(format!("more than {ALLOWANCE_MIB} MiB of headers and tags")))
    })
}

fn probe(stream: MediaSourceStream<'static>) -> Result<Box<dyn FormatReader>, Refusal> {
    symphonia::default::get_probe()
        .probe(&Hint::new(), stream, FormatOptions::default(), MetadataOptions::default())
        .map_err(|error| match error {
            Error::IoError(error) if error.kind() != std::io::ErrorKind::UnexpectedEof => {
                unreadable(error)
            }
            _ => Refusal::NotAudio,
        })
}

/// Whether a WAV or AIFF header declares more than the file's `length`. Depending on where such a
/// file was truncated, it may not open at all.
pub(crate) fn declares_more_than(head: &[u8; 12], length: u64) -> bool {
    let size = [head[4], head[5], head[6], head[7]];
    let declared = match (&head[..4], &head[8..]) {
        (b"RIFF", b"WAVE") => u32::from_le_bytes(size),
        (b"FORM", b"AIFF" | b"AIFC") => u32::from_be_bytes(size),
        _ => return false,
    };

    // All ones is a placeholder. The size excludes the first 8 bytes of the file.
    declared != u32::MAX && u64::from(declared) + 8 > length
}
