//! Ranked, typo-tolerant search over short names, in memory.

mod fold;

pub use fold::fold;
