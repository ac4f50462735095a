//! The released items that `jam-listener` defines, under their released paths.
//!
//! Items are listed by name, because the internal modules have further public items that only Jam's
//! other crates may use.
#![allow(missing_docs, reason = "each module has the name of the internal one that it mirrors")]

pub mod error {
    pub use jam_listener::error::{Failure, malformed};
}

pub mod listener {
    pub use jam_listener::listener::{Listener, ListenerConfig, ListenerSnapshot};
    pub mod clock {
        pub use jam_listener::listener::clock::{BEHIND_MAX, Clock, ClockConfig, Commits};
    }
    pub mod follow {
        pub use jam_listener::listener::follow::{FollowConfig, Followed, Follower, Way};
    }
    pub mod plays {
        pub use jam_listener::listener::plays::PlayReporter;
    }
    pub mod speaker {
        pub use jam_listener::listener::speaker::{Speaker, Start};
    }
}

pub mod net {
    pub mod connection {
        pub use jam_listener::net::connection::{
            ClusterConnection, Credential, Dialer, NodeClient, Settles, Signed, ask_as_stranger,
            each_once, known_addresses,
        };
        pub mod nodes {
            pub use jam_listener::net::connection::nodes::NodeDirectory;
        }
    }
    pub mod invite_link {
        pub use jam_listener::net::invite_link::{InviteLink, NoInvite, is_link, write};
    }
    pub mod login {
        pub use jam_listener::net::login::{Login, Reach, Saved};
    }
    pub mod news {
        pub use jam_listener::net::news::{News, Outdated, Reporter, Unheard};
    }
    pub mod session {
        pub use jam_listener::net::session::{Asked, Session, Settled, slot_path};
    }
}

pub mod print {
    pub mod fields {
        pub use jam_listener::print::fields::{EntryField, StatusField, repeat_name};
    }
    pub mod template {
        pub use jam_listener::print::template::{Field, Template};
    }
    pub mod text {
        pub use jam_listener::print::text::{
            bytes, clean, clock, configured, count, entry_song, error, error_bound, expiry,
            expiry_line, fit, gaps, id, late, member_changed, noted, pad, ppm, queue, repeated,
            repeating, role, signed, silence, song, span, table, tally, turn, whom_to_ask, wrap,
        };
    }
}

pub mod songs {
    pub use jam_listener::songs::{hash, title, title_of};
    pub mod cache {
        pub use jam_listener::songs::cache::SongCache;
    }
    pub mod disk {
        pub use jam_listener::songs::disk::DiskCache;
    }
    pub mod plan {
        pub use jam_listener::songs::plan::{FetchJob, JOBS_MAX, TrackState, WantedTrack, plan};
    }
    pub mod playlist {
        pub use jam_listener::songs::playlist::{
            Listed, address_of, gone, is_list, read, title_without, track_at, write,
        };
    }
    pub mod quality {
        pub use jam_listener::songs::quality::{
            BitrateSelector, MEASURED_BYTES_MIN, Offer, QualityLimit,
        };
    }
}
