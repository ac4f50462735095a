//! The documented limits. A refusal names the limit that was reached.
//!
//! Those that have a [`Cap`](crate::settings::Cap) are defaults, which operators can change.

/// Bytes in a room's name.
pub const ROOM_NAME_BYTES_MAX: usize = 256;
/// Bytes in a user's name.
pub const USER_NAME_BYTES_MAX: usize = 64;
/// Bytes of a title, artist or album; longer tags are cut at a character.
pub const TAG_BYTES_MAX: usize = 300;
/// Bytes of a codec's name.
pub const CODEC_BYTES_MAX: usize = 64;
/// Entries in a queue, the current one included.
pub const QUEUE_ENTRIES_MAX: usize = 10_000;
/// The shortest length of a song in a queue that repeats, in seconds. Each repetition is work for
/// every node and listener.
pub const REPEATED_SECS_MIN: i64 = 1;
/// Played entries that a room remembers.
pub const HISTORY_ENTRIES_MAX: usize = 100;
/// Bytes that all rooms and their entries may hold together, by the weights of
/// [`crate::shard::weight`]: two million entries.
pub const ROOMS_BYTES_MAX: u64 = 512 << 20;
/// Bytes of one room in a message: a full queue with the longest tags.
pub const ROOM_MESSAGE_BYTES_MAX: usize = 16 << 20;
/// Bytes of a snapshot of the whole state. With the default caps, all other limits together stay
/// below it.
pub const SNAPSHOT_BYTES_MAX: u64 = 6 << 30;
/// Bytes of a snapshot that a node accepts. It allows for raised caps, which the node learns only
/// from the snapshot.
pub const SNAPSHOT_BYTES_CEILING: u64 = 32 << 30;
/// Rooms in a cluster.
pub const ROOMS_MAX: usize = 100_000;
/// Open sessions. At this limit, opening another session either closes an old one or is refused.
pub const SESSIONS_MAX: usize = 100_000;
/// Bytes of a key that a client may give instead of a session's id.
pub const SESSION_KEY_BYTES_MAX: usize = 64;
/// Seconds of shared time after which an unused session expires.
pub const SESSION_IDLE_SECS_MAX: i64 = 7 * 24 * 3600;
/// Seconds of shared time after its last use in which a session is not evicted for a new one.
pub const SESSION_PROTECTED_SECS: i64 = 10 * 60;
/// Tracks in a cluster.
pub const TRACKS_MAX: usize = 1_000_000;
/// Files derived from one track: its cover, its waveform, and renditions.
pub const DERIVED_MAX: usize = 16;
/// Bytes of the name of a derived file.
pub const DERIVED_NAME_BYTES_MAX: usize = 32;
/// Bytes of one song's file.
pub const SONG_BYTES_MAX: u64 = 2 << 30;
/// Seconds of one song.
pub const SONG_SECS_MAX: u64 = 6 * 3600;
/// Bytes of one request other than an upload.
pub const REQUEST_BYTES_MAX: usize = 64 << 10;
/// Bytes of one operation in the log. No request makes a larger one, and a track with all its
/// derived files takes about 4 KiB.
pub const OPERATION_BYTES_MAX: usize = REQUEST_BYTES_MAX;
/// Bytes of one chunk of an upload or fetch.
pub const CHUNK_BYTES_MAX: usize = 256 << 10;
/// Seconds that a past piece of a timeline is kept.
pub const PIECE_KEPT_SECS: i64 = 10;
/// Pieces of a timeline before its last one. People never reach this limit. A program that seeks
/// continuously does, and then a piece lasts a twenty-fifth of a second on average.
pub const PIECES_MAX: usize = 256;
/// The most pieces of a timeline that keep their fade, and the most that keep their fade-out. A
/// piece ends the fades before it, so older ones are over.
pub const FADES_MAX: usize = 4;
/// How many of the parts that fades have left out a room remembers. A fade has up to two. Eight
/// songs take longer than a player waits with its report.
pub const LEFT_OUT_MAX: usize = 16;
/// The highest node id (the `--id` of a jamd). Higher Raft ids are assigned to
/// replacement nodes, each only once.
pub const NODE_ID_MAX: u64 = 99;
/// Accounts in a cluster.
pub const ACCOUNTS_MAX: usize = 20_000;
/// Guests in a cluster.
pub const GUESTS_MAX: usize = 20_000;
/// Devices of one person. A further login ends the least recently seen one.
pub const DEVICES_MAX: usize = 16;
/// Seconds of shared time after which a device that got no token is logged out.
pub const DEVICE_IDLE_SECS_MAX: i64 = 90 * 24 * 3600;
/// Rooms that one guest is invited to.
pub const GUEST_ROOMS_MAX: usize = 32;
/// Bytes of the folded form of a name, of one of its skeletons, and of a password's hash.
pub const DERIVED_TEXT_BYTES_MAX: usize = 256;
/// Invites in a cluster. Half of them are kept for operators.
pub const INVITES_MAX: usize = 10_000;
/// Invites of one person who is not an operator.
pub const OWN_INVITES_MAX: usize = 100;
/// How often one invite may be used.
pub const INVITE_USES_MAX: u32 = 1_000;
/// Seconds of shared time that an invite may last.
pub const INVITE_SECS_MAX: u32 = 90 * 24 * 3600;
/// Pairs of a track and a person who uploaded it.
pub const UPLOADS_MAX: usize = TRACKS_MAX;
/// Rooms whose invites one account has followed.
pub const ACCOUNT_ROOMS_MAX: usize = 200;
/// Members of a room. The same limit applies to the people who are banned from it.
pub const MEMBERS_MAX: usize = 2_000;
/// Invites to one room. Above this limit, only accounts may make more.
pub const ROOM_INVITES_MAX: usize = 50;
/// Entries in a queue with fair turns or a limit of waiting songs. Each edit of such a queue looks
/// at all of it.
pub const COUNTED_ENTRIES_MAX: usize = 1_000;
/// Characters in a note.
pub const NOTE_CHARS_MAX: usize = 140;
/// Notes in a queue.
pub const NOTES_MAX: usize = 500;
/// Closed rooms whose codes are remembered.
pub const CLOSED_ROOMS_MAX: usize = ROOMS_MAX;

/// Limits on how much one person may store in the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quota {
    /// Rooms that they made, and that are not closed.
    pub rooms: usize,
    /// Entries that they added, in all queues and histories.
    pub entries: usize,
    /// Songs that they uploaded, and that the cluster still has.
    pub uploads: usize,
    /// GiB of these songs.
    pub upload_gib: usize,
}

/// The quota of a guest.
pub const GUEST_QUOTA: Quota = Quota { rooms: 0, entries: 1_000, uploads: 200, upload_gib: 4 };
/// The quota of an account that is not an operator.
pub const ACCOUNT_QUOTA: Quota =
    Quota { rooms: 100, entries: 50_000, uploads: 10_000, upload_gib: 100 };
