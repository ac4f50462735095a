//! The checkers. Each guarantee ("promise") of Jam is checked in a file of its own.
//!
//! The checkers of recorded audio are in [`jam_ear`].
//!
//! The checkers below read a [`crate::history::History`], of either a simulated or a real cluster.
//! [`mod@all`] runs all of them.
//!
//! | promise | file |
//! | --- | --- |
//! | the nodes agree on the log, the rooms and the leaders, and lose nothing | [`mod@agreement`] |
//! | acknowledged requests are applied once, and refused ones never | [`mod@acknowledged`] |
//! | each room is linearizable, in the order of its log | [`mod@order`] |
//! | each room is linearizable, by a search that ignores the log's order | [`mod@linearizable`] |
//! | watchers get each event once and in order | [`mod@streams`] |
//! | shared time behaves as a single clock | [`mod@shared_time`] |
//! | listeners play what their room plays, without gaps and in phase | [`mod@hearing`] |
//! | a listener with live time is never far behind | [`mod@freshness`] |
//! | a healthy majority makes progress, and all nodes converge | [`mod@progress`] |
//! | nodes recover from faults | [`mod@standing`] |
//! | every node id has a voter again in the end | [`mod@voting`] |
//! | queued songs are on a majority of the voters | `copies` |
//! | stored songs can be fetched | [`mod@songs`] |
//! | no item is lost, and no refill is doubled | `library` |
//! | a room plays the same songs as the reference player | `play_order` |
//! | each edit of a playlist is applied once | `playlists` |
//! | a restored cluster has what was acknowledged before its backup | [`mod@backups`] |
//! | a process on a copied or replaced data folder exits by itself | [`mod@impostors`] |
//! | a batch of runs reached the situations that it is meant to test | [`mod@sometimes`] |
//!
//! The checkers build on [`mod@replay`], which reconstructs the committed log and the rooms that
//! result from it. By convention, a checker's entry point is `check`, which returns a
//! [`verdict::Verdict`]. An optional checker also has `is_recorded`, which says whether the history
//! contains anything for it to check.

pub mod acknowledged;
pub mod agreement;
pub mod all;
pub mod backups;
pub(crate) mod copies;
pub(crate) mod fades;
pub(crate) mod failovers;
pub mod freshness;
pub mod hearing;
pub mod impostors;
pub(crate) mod library;
pub mod linearizable;
mod listening;
pub(crate) mod live_sound;
pub mod logins;
mod operations;
pub mod order;
pub(crate) mod outages;
mod page_rooms;
pub(crate) mod play_order;
pub(crate) mod playlists;
pub mod progress;
pub mod replay;
pub mod rules;
pub(crate) mod schedules;
pub mod shared_time;
pub(crate) mod silences;
pub mod sometimes;
pub mod songs;
pub mod stalls;
pub mod standing;
#[cfg(test)]
pub(crate) mod story;
pub mod streams;
pub mod verdict;
pub mod voting;

pub use jam_ear::{phase, report, skew, sound, trace};
