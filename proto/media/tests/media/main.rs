//! Ingest, decoding, segments and renditions, on files that real encoders wrote.

mod anything;
mod common;
mod containers;
mod early;
mod exact;
mod forge;
mod golden;
mod headers;
mod hostile;
mod itunes;
mod lossless;
mod loud;
mod old_files;
mod pictures;
mod pieces;
mod refused;
mod renditions;
mod segments;
mod segments_edges;
mod tagged;
mod tones;
