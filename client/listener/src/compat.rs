//! The log targets that filters written for earlier releases may name. They are in this crate
//! because the simulator translates its filter with them.

/// Each released log target, and the module that logs in its place.
pub const MOVED_LOG_TARGETS: &[(&str, &str)] = &[
    ("jam_client::audio", "jam_audio"),
    ("jam_client::calibrate", "jam_client::commands::calibrate"),
    ("jam_client::call_error", "jam_client::error::call_error"),
    ("jam_client::cli", "jam_client::options"),
    ("jam_client::clock", "jam_client::listener::clock"),
    ("jam_client::colour", "jam_client::print::colour"),
    ("jam_client::commands::rooms::live", "jam_client::commands::rooms::status::live"),
    ("jam_client::connection", "jam_client::net::connection"),
    ("jam_client::fields", "jam_client::print::fields"),
    ("jam_client::follow", "jam_client::listener::follow"),
    ("jam_client::invite_link", "jam_client::net::invite_link"),
    ("jam_client::known_rooms", "jam_client::options::known_rooms"),
    ("jam_client::log", "jam_client::print::log"),
    ("jam_client::login", "jam_client::net::login"),
    ("jam_client::met_by_tls", "jam_client::net::met_by_tls"),
    ("jam_client::news", "jam_client::net::news"),
    ("jam_client::nodes", "jam_client::net::connection::nodes"),
    ("jam_client::output", "jam_client::print::output"),
    ("jam_client::reaction", "jam_client::listener::reaction"),
    ("jam_client::session", "jam_client::net::session"),
    ("jam_client::signals", "jam_client::join::signals"),
    ("jam_client::target", "jam_client::options::target"),
    ("jam_client::template", "jam_client::print::template"),
    ("jam_client::text", "jam_client::print::text"),
    // The modules that have moved into the internal crates.
    ("jam_client", "jam_listener"),
    ("jam_client::commands", "jam_commands"),
    ("jam_client::commands", "jam_hosting"),
    ("jam_client::common", "jam_commands::common"),
    ("jam_client::join", "jam_screen"),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_filter_selects_the_modules_that_have_moved() {
        let moves = [
            ("jam_client", "jam_listener"),
            ("jam_client", "jam_screen"),
            ("jam_client", "jam_commands"),
            ("jam_client", "jam_hosting"),
            ("jam_client::clock", "jam_listener::listener::clock"),
            ("jam_client::net::session", "jam_listener::net::session"),
            ("jam_client::signals", "jam_screen::signals"),
            ("jam_client::calibrate", "jam_commands::calibrate"),
            ("jam_client::commands::host", "jam_hosting::host"),
        ];
        for (released, current) in moves {
            let asked = format!("{released}=debug");
            let filter = jam_cli::with_moved_targets(&asked, MOVED_LOG_TARGETS);

            let expected = format!("{current}=debug");
            assert!(filter.split(',').any(|directive| directive == expected), "{filter}");
        }
    }
}
