//! The released items that the internal crates define, under their released paths.
//!
//! Items are listed by name, because the internal modules have further public items that only the
//! node's other crates may use.
#![allow(missing_docs, reason = "each module has the name of the internal one that it mirrors")]

pub mod api {
    pub mod http {
        pub use jam_api::services::http::{
            Pages, Range, parse_range, parse_track, router, unknown_path,
        };
    }

    pub mod songs {
        pub use jam_api::services::songs::service;
    }
}

pub mod config {
    pub use jam_api::config::{
        Access, AccessFlags, Args, BackupFlags, BackupSchedule, CommandLine, Config, ConfigError,
        ElectionMs, FileFlags, JoinToken, Ladder, LogFormat, NodeTlsFiles, PairFiles, PeerTls,
        Peers, Startup, TlsFiles, TlsFlags, implied_flags, refuse_legacy_mode,
    };
}

pub mod disk {
    pub mod identity {
        pub use jam_engine::disk::identity::{
            FILE, Folder, FolderError, Id, Identity, RAFT, Stage, Step, place_of,
        };
    }

    pub mod space {
        pub use jam_engine::disk::space::{
            DiskRoom, FLOOR_BYTES, Promise, RoomError, advice_if_full, make_room_to_start,
        };
    }
}

pub mod error {
    pub mod api_error {
        pub use jam_engine::error::api_error::{ApiError, WAIT_KEY};
    }
}

pub mod group {
    pub mod formation {
        pub use jam_engine::group::formation::{GroupConfig, HoldsSongs, Local, StartError};
    }

    pub mod forward {
        pub use jam_engine::group::forward::{
            Asked, Forwarder, Leader, LeaderEndpoint, RequestKind,
        };
        pub mod answer {
            pub use jam_engine::group::forward::answer::{from_wire, to_wire};
        }
    }

    pub mod shard {
        pub use jam_engine::group::shard::{
            Group, GroupStatus, Heir, Member, ProposeError, RaiseError, Stamper, TooFewCopies,
            TransferError, raise_when_allowed,
        };
    }

    pub mod unique {
        pub use jam_engine::group::unique::{Asker, Unique};
        pub mod evidence {
            pub use jam_engine::group::unique::evidence::{Evidence, Unfit};
        }
    }
}

pub mod metrics {
    pub use jam_engine::metrics::{Metrics, Page, Pending, counters};
}

pub mod net {
    pub mod responses {
        pub use jam_engine::net::responses::{
            Message, PIECE_BYTES, attach, attach_pieces, cut, framed, framed_all, put_in_place,
        };
    }

    pub mod send_budget {
        pub use jam_engine::net::send_budget::{Line, Lines, Share};
    }
}

pub mod people {
    pub use jam_people::Settings;
    pub mod claim {
        pub use jam_people::claim::{OnClaim, State, advice, propose, state};
    }

    pub mod names {
        pub use jam_people::names::{fold, parse};
    }

    pub mod tokens {
        pub use jam_people::tokens::{
            Grant, LIFETIME_SECS, LastToken, PREFIX, Payload, SigningKey, TokenError, Verified,
            Verifier,
        };
    }
}

pub mod raft {
    pub mod addresses {
        pub use jam_engine::raft::addresses::Addresses;
    }

    pub mod bounds {
        pub use jam_engine::raft::bounds::{
            Bounds, INDEX_MAX, OutOfBounds, TERM_MAX, TERMS_AHEAD_MAX, TellsTerm, term_of,
        };
    }

    pub mod compact {
        pub use jam_engine::raft::compact::compact;
    }

    pub mod fault {
        pub use jam_engine::raft::fault::{Done, Health, StoreFault};
    }

    pub mod format {
        pub use jam_engine::raft::format::{
            EntryRecord, Format, LogIdRecord, MembershipRecord, SnapshotMetaRecord, VoteRecord,
            deserialize, from_bytes, serialize, to_bytes,
        };
    }

    pub mod handle {
        pub use jam_engine::raft::handle::{Handle, Levels, Raft, Timing};
    }

    pub mod incoming_snapshot {
        pub use jam_engine::raft::incoming_snapshot::{
            AT_ONE_TIME_MAX, Incoming, IncomingSnapshots, Part, SNAPSHOT_TIMEOUT, check_content,
        };
    }

    pub mod journal {
        pub use jam_engine::raft::journal::{FILE_BYTES, Found, Journal, JournalError, Step, read};
    }

    pub mod layout {
        pub use jam_engine::raft::layout::{
            COMMITTED, PURGED, SNAPSHOT, VALUE_BYTES_MAX, VOTE, all_chunk_keys, all_keys,
            chunk_generation, chunk_key, damaged, decode_entry, encode_entry, entry_key,
            entry_keys, newer, parse_entry_key,
        };
    }

    pub mod levels {
        pub use jam_engine::raft::levels::{Held, MemberLevel, decide};
    }

    pub mod link {
        pub use jam_engine::raft::link::{
            HEADER_KEY, Link, MESSAGE_BYTES_MAX, RaftChannels, Traffic, check, header,
        };
    }

    pub mod log {
        pub use jam_engine::raft::log::Log;
    }

    pub mod machine {
        pub use jam_engine::raft::machine::{Builder, Machine, SharedState, State};
    }

    pub mod network {
        pub use jam_engine::raft::network::{Network, OwnTerm, Peer, SnapshotHead, decode, encode};
    }

    pub mod observer {
        pub use jam_engine::raft::observer::{AppliedEntry, ApplyObserver, Payload, SongChange};
    }

    pub mod read {
        pub use jam_engine::raft::read::{meta, walk};
    }

    pub mod recover {
        pub use jam_engine::raft::recover::Opened;
    }

    pub mod snapshots {
        pub use jam_engine::raft::snapshots::Snapshots;
    }

    pub mod store {
        pub use jam_engine::raft::store::{Store, StoreError};
    }

    pub mod stored_snapshot {
        pub use jam_engine::raft::stored_snapshot::load_from;
    }

    pub mod types {
        pub use jam_engine::raft::types::{
            Answer, Entry, LogId, PeerNode, Proposal, Snapshot, SnapshotMeta, StoredMembership,
            Types, Vote, after,
        };
    }

    pub mod vote_file {
        pub use jam_engine::raft::vote_file::{Promise, VoteFile, VoteFileError};
    }
}

pub mod server {
    pub use jam_api::server::{
        Answer, Caller, Full, Handler, Proxies, RemoteAddress, Rules, STRANGERS_MAX,
        STRANGERS_PER_ADDRESS, Tasks, Who, reserve_descriptors, serve,
    };
}

pub mod songs {
    pub mod blobs {
        pub use jam_songs::blobs::{
            Added, Blobs, Data, Listing, Mirror, MirrorError, MirrorStore, MirrorTiming, Neighbour,
            NodeContext, ObjectMirror, Origin, Pace, Received, SongError, Store, Stored,
            UNFINISHED_KEPT, peer_service,
        };
    }

    pub mod packs {
        pub use jam_songs::packs::{CutError, Pack, PackStore, Rendition};
    }

    pub mod segments {
        pub use jam_songs::segments::{Receipt, Segments, service};
    }
}

pub mod time {
    pub mod awake {
        pub use jam_engine::time::awake::Awake;
    }

    pub mod clock {
        pub use jam_engine::time::clock::{Learned, NodeClock, SleepWatch};
    }

    pub mod saved {
        pub use jam_engine::time::saved::{Files, Leaders, Saved, Unusable};
    }
}

pub mod web {
    pub use jam_web::Spans;
}
