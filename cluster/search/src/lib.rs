//! Ranked, typo-tolerant search over short names, in memory.
//!
//! An [`Index`] maps each folded word to its positions in documents. A [`Query`] finds the
//! documents that have all its words, and gives each a cost. The cost depends on that document
//! alone, so the hits of several indexes can be merged, and hidden documents do not affect the
//! order. On request, close matches follow: see [`Closeness`]. There are no threads, clocks or
//! random numbers.
//!
//! ```
//! use jam_search::{Document, Id, Index, Query};
//!
//! let mut index = Index::default();
//! let id = Id { kind: 0, key: 7 };
//! index.put(id, &Document { title: "Jóga", artist: "Björk", album: "Homogenic", class: 0 });
//! let found = index.search(&Query::new("bjrok jo"), &[Some(0)], 10);
//! assert_eq!(found.hits[0].id, id);
//! ```

mod close;
mod dictionary;
mod fold;
mod index;
mod numbers;
mod posting;
mod query;
mod rank;
mod slots;
#[cfg(test)]
mod tests;
mod words;

pub use close::Closeness;
pub use fold::fold;
pub use index::{Document, Found, Hit, Id, Index, Options, Rule};
pub use numbers::{decade, number};
pub use query::Query;
