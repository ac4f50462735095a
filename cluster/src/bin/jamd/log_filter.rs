//! Keeps the filters of `--log` working after the modules that they name have moved.

use jam_cli::with_moved_targets;
use jam_cluster::MOVED_LOG_TARGETS;

/// The modules that log and have moved since the node was split into crates.
const MOVED_FEATURES: &[(&str, &str)] = &[
    ("jam_api::services::app_passwords", "jam_features::app_passwords"),
    ("jam_api::services::scrobbling", "jam_features::scrobbling"),
    ("jam_features::library::changes", "jam_features::changes"),
    ("jam_features::library::order", "jam_features::orders"),
    ("jam_features::library::radio", "jam_features::radio"),
    ("jam_features::library::refill", "jam_features::cursors"),
    ("jam_features::library::schedule", "jam_features::schedules"),
    ("jam_features::listening::heartbeats", "jam_features::speakers::heartbeats"),
    ("jam_features::listening::plays", "jam_features::plays"),
    ("jam_features::listening::podcasts", "jam_features::podcasts"),
    ("jam_features::listening::retention", "jam_features::plays::retention"),
    ("jam_features::listening::sleep", "jam_features::speakers::sleep"),
    ("jam_features::station_streams", "jam_features::stations::streams"),
];

/// `filter`, with each directive repeated for the present paths of its modules.
pub fn with_present_targets(filter: &str) -> String {
    // A filter from before the split must follow both moves, in their order.
    let in_crates = with_moved_targets(filter, MOVED_LOG_TARGETS);
    with_moved_targets(&in_crates, MOVED_FEATURES)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directive_of_an_earlier_release_reaches_its_feature() {
        for (filter, expected) in [
            ("jam_features::library::schedule=debug", "jam_features::schedules=debug"),
            ("jam_features::listening=off", "jam_features::speakers::sleep=off"),
            ("jam_api=debug", "jam_features::scrobbling=debug"),
            ("jam_cluster::library::radio=trace", "jam_features::radio=trace"),
        ] {
            let present = with_present_targets(filter);
            assert!(present.split(',').any(|directive| directive == expected), "{present}");
        }
    }
}
