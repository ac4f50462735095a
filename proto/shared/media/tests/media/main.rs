//! Ingest, decoding, segments and renditions, on files that real encoders wrote.

mod common;
mod containers;
mod crafted;
mod early;
mod exact;
mod golden;
mod headers;
mod hostile;
mod itunes;
mod lossless;
mod loudness;
mod mutations;
mod old_files;
mod pictures;
mod refusals;
mod renditions;
mod segmented;
mod segments;
mod segments_edges;
mod tags;
mod tones;
