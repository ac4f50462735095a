//! Ingest, decoding, segments and renditions, on files that real encoders wrote.

mod mutations;
mod common;
mod containers;
mod early;
mod exact;
mod crafted;
mod golden;
mod headers;
mod hostile;
mod itunes;
mod lossless;
mod loudness;
mod old_files;
mod pictures;
mod segmented;
mod refusals;
mod renditions;
mod segments;
mod segments_edges;
mod tags;
mod tones;
