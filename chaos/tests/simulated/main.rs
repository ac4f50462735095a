//! Clusters, the player and the page's modules in simulated time.

mod changes;
mod cut_off;
mod departures;
mod distant;
mod earlier_history;
mod paced;
mod plans;
mod web_core;
