//! Ranked, typo-tolerant search over short names, in memory.
