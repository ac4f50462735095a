//! The Subsonic protocol: its requests, its answers in XML and JSON, and a client.

mod answer;
pub mod client;
mod error;
mod parameters;
#[cfg(test)]
mod tests;

pub use answer::{Element, Format};
pub use error::{Code, Error};
pub use parameters::{Login, Parameters, REQUEST_BYTES_MAX};
