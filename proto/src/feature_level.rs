//! The list of feature levels. It is apart from [`crate::level`], which depends on the state
//! machine that uses this list.

use std::fmt;

/// A set of operations, fields and rules. Each level includes those below it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FeatureLevel(pub u32);

impl FeatureLevel {
    /// Of the first release, which stated no level.
    pub const FIRST: Self = Self(0);
    /// Guards against strangers, lost disks and cut lines: checked clock epochs, time marks,
    /// origins of sessions, the latest holder of a place, holders of a track, lost tracks.
    pub const GUARDED: Self = Self(1);
    /// Bounds on what clients make the state hold: the weight of all rooms, the length of tags;
    /// snapshots that hold a track's tags once.
    pub const BOUNDED: Self = Self(2);
    /// Nodes have a door of their own: the membership has two addresses of a node, and they may
    /// change.
    pub const DOORS: Self = Self(2);
    /// A command is about what its sender heard, also where it takes effect later: a pause stops
    /// whatever plays by then, and a skip of what was skipped says so.
    pub const HEARD: Self = Self(3);
    /// What songs are called: the artist of an album, which tells albums of one name apart, and a
    /// title that is given with an entry.
    pub const NAMED: Self = Self(4);
    /// The order of a queue: it may repeat, be shuffled, and be left for an entry further on.
    pub const ORDERED: Self = Self(5);
    /// Accounts, guests, devices and invites.
    pub const PEOPLE: Self = Self(6);
    /// Rooms have members, settings, votes and notes, and they end. People have quotas.
    pub const RULES: Self = Self(7);
    /// Nodes can be added to a cluster, and removed from it.
    pub const MEMBERS: Self = Self(8);
    /// An operator can hold the level where it is.
    pub const HOLD: Self = Self(9);
    /// The id of a new node tells its place.
    pub const PLACED: Self = Self(9);
    /// Guests can register and can be evicted when idle. Invites have a wall-clock end, and end
    /// with any ban or when an unverified maker may no longer invite. A room counts as used when
    /// somebody joins it or it stops being personal.
    pub const GUESTS: Self = Self(10);
    /// The library and the cursors of rooms; playlists, likes, plays and the devices that sound.
    pub const LIBRARY: Self = Self(11);
    /// Rooms play requests and then a whole list; upvotes; a skip by vote needs two votes among
    /// several people.
    pub const LISTS: Self = Self(12);
    /// Machines that come and go, folders that move, limits on what guests see; regrouped albums,
    /// ratings and imported counts.
    pub const HOUSEHOLD: Self = Self(12);
    /// Followers and inboxes; wish lists, the last song and recaps; approved devices and OpenID
    /// Connect identities.
    pub const DAILY: Self = Self(13);
    /// Rooms resume where an outage stopped them. Requests outlast their authors, and their removal
    /// can be undone. Spoken songs start at their saved position however they become current.
    pub const RESUME: Self = Self(14);
    /// A reset or the removal of a machine ends the account's inbox invitations. A song that nobody
    /// chose is withheld from guests also once its list or radio has ended. A guest's recap has no
    /// song that stopped early before they came.
    pub const TRUST: Self = Self(15);
    /// An album keeps one gain from its first note: each of its entries has that as its own gain,
    /// which is estimated while songs are not measured, and `Enqueue` may state it. Reaching this
    /// level drops the renditions of MP3s, to be made again.
    pub const MASTERED: Self = Self(16);
    /// Votes order one person's own songs, and Previous and Undo reach further.
    pub const CONTROLS: Self = Self(16);
    /// Speakers that a household shares, schedules and announcements.
    pub const HOUSE: Self = Self(17);
    /// Live sound and saved stations.
    pub const LIVE: Self = Self(17);
    /// Scrobbling, smart playlists and the details of artists.
    pub const COLLECTION: Self = Self(17);
    /// The last song follows an announcement that is playing, and the events of a weekly time name
    /// the schedule. A time may start a station or a daily mix, and one that closes a room takes
    /// effect however late.
    pub const SCHEDULED: Self = Self(18);
    /// A start counts as fired once somebody hears it, and a schedule loses no request. Live
    /// sound pauses as a song does.
    pub const ALARMS: Self = Self(19);
    /// A deleted playlist is kept for 30 days.
    pub const TRASH: Self = Self(19);
    /// The highest that this build knows.
    pub const CURRENT: Self = Self(19);
}

impl fmt::Display for FeatureLevel {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}
