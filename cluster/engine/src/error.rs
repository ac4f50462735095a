//! The errors that clients see.

pub mod api_error;
