//! Test signals, the test sound card, and the alignment of recordings.

pub mod alignment;
pub mod card;
pub mod coded_pcm;
pub mod tagged;
pub(crate) mod tones;
