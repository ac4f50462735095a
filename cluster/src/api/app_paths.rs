//! The URLs of the web app's views. All of them serve the same public document, whose script reads the path.

/// The first segment of each view's path.
pub const APP_SECTIONS: [&str; 15] = [
    "account", "album", "artist", "genre", "history", "j", "library", "login", "playlist",
    "register", "reset", "search", "server", "song", "stats",
];

pub fn is_app_path(path: &str) -> bool {
    path.split('/').nth(1).is_some_and(|section| APP_SECTIONS.contains(&section))
}
