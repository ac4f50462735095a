//! The report of a run: a page for people, JSON for scripts, JUnit for CI systems.
//!
//! | Part | Module |
//! | --- | --- |
//! | Facts about a run that are not in its history | [`facts`] |
//! | The page: verdict, promises, lanes, findings, tables | [`html`], [`explain`], [`tables`] |
//! | The page's picture of all events along one time axis | [`lanes`] |
//! | `result.json` | [`result`](mod@result) |
//! | JUnit | [`junit`](mod@junit) |
//!
//! All text in a history is untrusted, and must pass through [`text::escape`] to get into a page.

mod explain;
mod facts;
mod html;
mod junit;
mod lanes;
mod outcome;
mod requests;
mod result;
mod summary;
mod tables;
#[cfg(test)]
mod tests;
mod text;
mod words;

pub use facts::{Facts, Figure, Link};
pub use html::html;
pub use junit::junit;
pub use outcome::Outcome;
pub use result::result;
