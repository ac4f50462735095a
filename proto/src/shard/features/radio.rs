//! Recommendations: radios, autoplay, mixes and audio features.

mod mixes;
mod picks;
