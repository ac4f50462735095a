//! The features whose changes travel in a `LibraryChange`, besides the library itself.

mod cursors;
mod deferred;
mod episodes;
pub(super) mod evenings;
pub(super) mod lyrics;
pub(super) mod orders;
pub(super) mod parties;
mod positions;
mod radio;
mod regions;
pub(super) mod wishes;
