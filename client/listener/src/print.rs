//! What `jam` prints: text, JSON, templates and its log.

pub(crate) mod colour;
pub(crate) mod dates;
pub(crate) mod episodes;
pub mod fields;
pub(crate) mod live;
pub(crate) mod log;
pub(crate) mod lyrics;
pub(crate) mod output;
pub(crate) mod playing;
pub(crate) mod rows;
pub(crate) mod schedule;
pub(crate) mod speakers;
pub mod template;
pub mod text;
