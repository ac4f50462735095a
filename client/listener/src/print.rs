//! What `jam` prints: text, JSON, templates and its log.

pub mod colour;
pub mod dates;
pub mod episodes;
pub mod fields;
pub mod live;
pub mod log;
pub mod lyrics;
pub mod output;
pub mod playing;
pub mod rows;
pub mod schedule;
pub mod speakers;
pub mod template;
pub mod text;
