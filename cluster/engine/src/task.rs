//! Building blocks for asynchronous work: CPU accounting, batching, fairness and request ids.

pub mod abort;
pub mod batches;
pub mod bucket;
pub mod cpu_share;
pub mod fair;
pub mod on_runtime;
pub mod opaque;
pub mod poll;
pub mod request;
pub mod single_flight;
