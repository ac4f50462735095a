//! Building blocks for asynchronous work: CPU accounting, batching, fairness and request ids.

pub(crate) mod abort;
pub(crate) mod batches;
pub(crate) mod bucket;
pub(crate) mod cpu_share;
pub(crate) mod fair;
pub(crate) mod on_runtime;
pub(crate) mod opaque;
pub(crate) mod poll;
pub(crate) mod request;
pub(crate) mod single_flight;
