//! The rules of `docs/reference/rules.md` as a player that holds whole lists, and random controls
//! for it.
//!
//! It knows nothing of copies, queue entries or excerpts, and shares no code with Jam. The tests of
//! `jam-proto` and the simulator send the same [`Control`]s to a [`Player`] and to a room, and
//! compare the two.

mod list;
mod player;
mod random;

pub use player::{Player, Row};
pub use random::Random;

/// A song's number, which is also its key in a list that is not [`Source::Chosen`].
pub type Song = u32;
/// A person's name.
pub type Person = &'static str;

/// The people who may use every control. The first one owns the room.
pub const DJS: [Person; 2] = ["ann", "bob"];
/// The people who may only request and vote. The limit on waiting songs applies to them.
pub const GUESTS: [Person; 3] = ["cat", "dan", "eve"];

/// Where the songs of a list come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// All songs. It never ends, since a scan may find more.
    Library,
    /// One album.
    Album,
    /// Any songs, possibly repeated. Their keys are their positions, from 1.
    Chosen,
}

/// The repeat mode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Repeat {
    /// Nothing.
    #[default]
    Off,
    /// The list, or else the requests.
    All,
    /// The current song, until it is skipped.
    One,
}

/// What can happen to a player. A `usize` that names a row is its index in [`Player::upcoming`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Control {
    /// Replaces the list or radio.
    Start {
        /// Where `songs` come from.
        source: Source,
        /// In list order.
        songs: Vec<Song>,
        /// The index of the song to begin with.
        first: usize,
        /// The seed of the shuffle, or 0 for list order.
        seed: u64,
        /// Whether it interrupts the current song.
        now: bool,
    },
    /// Replaces the list or radio by a radio with this first pick; `true` plays that at once.
    Radio(Song, bool),
    /// Requests one song, or several as a group; `true` puts them next.
    Request(Vec<Song>, bool),
    /// A scan finds songs while the library is the list.
    Scan(Vec<Song>),
    /// The current song reaches its end.
    End,
    /// Ends the current song early.
    Skip,
    /// Takes the current song out.
    RemoveCurrent,
    /// Goes back one song.
    Previous,
    /// Shuffles with a new seed, or turns the shuffle off with 0.
    Shuffle(u64),
    /// Sets the repeat mode.
    Repeat(Repeat),
    /// Plays a row now.
    Play(usize),
    /// Takes a row out.
    Remove(usize),
    /// Takes out a row and all that were requested with it.
    RemoveGroup(usize),
    /// Moves a row ahead of another, or to the end of its section.
    Move(usize, Option<usize>),
    /// Upvotes a row; `false` withdraws the upvote.
    Upvote(usize, bool),
    /// A vote to skip, among two to four listeners; `false` withdraws it.
    Vote(bool),
    /// Takes out all that follows.
    Clear,
    /// Restores what the last clear removed.
    UndoClear,
    /// Sets whether people take turns.
    FairTurns(bool),
    /// Sets how many songs a guest may have waiting.
    Limit(Option<u16>),
}

/// SplitMix64 (Steele, Lea and Flood, 2014): output number `index` of the sequence that starts at
/// `seed`.
fn split_mix(seed: u64, index: u64) -> u64 {
    let mut bits = seed.wrapping_add(index.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    for (shift, factor) in [(30, 0xbf58_476d_1ce4_e5b9), (27, 0x94d0_49bb_1331_11eb), (31, 1)] {
        bits = (bits ^ (bits >> shift)).wrapping_mul(factor);
    }
    bits
}
