//! The URLs of the web app's views. All of them serve the same public document, whose script reads the path.

/// For operators. These two are below `/web/session`, so that browsers send the login's cookie.
pub const BACKUP_PATH: &str = "/web/session/backup";
pub const JOIN_TOKEN_PATH: &str = "/web/session/join-token";

/// The first segment of each view's path.
pub const APP_SECTIONS: [&str; 27] = [
    "account",
    "album",
    "artist",
    "downloads",
    "episode",
    "genre",
    "history",
    "inbox",
    "j",
    "library",
    "link",
    "login",
    "lyrics",
    "mix",
    "people",
    "playlist",
    "podcasts",
    "recap",
    "register",
    "reset",
    "search",
    "server",
    "similar",
    "song",
    "stats",
    "tv",
    "wishes",
];

pub fn is_app_path(path: &str) -> bool {
    path.split('/').nth(1).is_some_and(|section| APP_SECTIONS.contains(&section))
}
