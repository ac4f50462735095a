//! The errors that clients see, over gRPC and HTTP.

pub mod api_error;
pub mod http_error;
pub mod phrase;
