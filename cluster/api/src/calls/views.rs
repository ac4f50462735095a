//! The URLs of the web app's views. All of them serve the same public document, whose script reads
//! the path.

/// The first segment of each view's path.
pub const APP_SECTIONS: [&str; 28] = [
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
    "stations",
    "stats",
    "tv",
    "wishes",
];
