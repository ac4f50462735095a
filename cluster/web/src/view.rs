//! A room as a page sees it: what sounds from when on, the head of the queue, who is here, and what
//! one may do. Pure.

use std::collections::BTreeMap;

use jam_engine::error::phrase::{Kind, Phrase};
use jam_features::library::rows::{list_title, shown_id};
use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::event::{Entry, Repeat};
use jam_proto::ids::{EntryId, TrackId};
use jam_proto::playing::Playing;
use jam_proto::room::{self, LastAction, Room};
use jam_proto::rules::{MemberChange, Role, Settings};
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::peer::v1::RoomListeners;
use jam_songs::blobs::Blobs;
use jam_songs::packs::renditions;
use serde::Serialize;

use super::live::{LiveFailure, LiveView};
use super::messages::Person;

/// The spans that are sent after the last command's. A page plays on by these while it has no node.
const SPANS_AHEAD: usize = 8;
/// Spans begin so long ago, since an output's clock may be behind.
const PAST: Flicks = Flicks::from_millis(500);
/// The most entries, members and voters that a message lists.
const LISTED_MAX: usize = 100;

/// The message `room`.
#[derive(Serialize)]
#[serde(tag = "type", rename = "room")]
pub struct RoomView {
    revision: u64,
    stamp_ns: Option<i64>,
    name: String,
    name_phrase: Option<Phrase>,
    spans: Spans,
    entries: Vec<EntryView>,
    entries_total: usize,
    now_playing: Option<PlayingView>,
    votes: Votes,
    list: Option<ListView>,
    /// The first entry came from a list. That list may have ended, or no longer name the entry.
    from_list: bool,
    repeat: &'static str,
    settings: BTreeMap<&'static str, String>,
    members: Vec<Member>,
    last_action: Option<ActionView>,
    stopped: Option<ActionView>,
    requests_closed: bool,
    recap_unix: Option<i64>,
    live: Option<LiveView>,
    live_failure: Option<LiveFailure>,
}

/// Which of `entries` and `live` is the room's sound, and what that rules out.
#[derive(Serialize)]
struct PlayingView {
    kind: &'static str,
    entry: u64,
    forbids: Vec<&'static str>,
}

impl PlayingView {
    fn of(playing: &Playing) -> Option<Self> {
        let kind = playing.kind()?;
        Some(Self {
            kind: kind.as_str(),
            entry: playing.sound.id()?.0,
            forbids: kind.forbidden().iter().map(|ability| ability.as_str()).collect(),
        })
    }
}

/// What the room plays from. `Order.Show` has its songs.
#[derive(Serialize)]
struct ListView {
    id: String,
    title: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    title_phrase: Option<Phrase>,
    shuffle: bool,
    /// Those of `entries` that are from the list.
    entries: Vec<u64>,
}

impl ListView {
    fn of(shard: &Shard, room: &Room, at: SharedTime, entries: &[Entry]) -> Option<Self> {
        let order = shard
            .orders()
            .stored_order(room.code())
            .and_then(|_| shard.orders().order_at(shard.view(), room.code(), at))?;
        let own =
            entries.iter().filter(|it| order.row_of(it.id).is_some_and(|row| row.key().is_some()));

        let list = order.list()?;
        let title = list_title(shard, room.code(), list);
        Some(Self {
            id: shown_id(&list.plan.selection),
            title_phrase: Phrase::find(Kind::Title, &title),
            title,
            shuffle: list.seed != 0,
            entries: own.map(|entry| entry.id.0).collect(),
        })
    }
}

#[derive(Serialize)]
struct ActionView {
    by: Person,
    what: &'static str,
    at_ns: i64,
}

impl From<&LastAction> for ActionView {
    fn from(action: &LastAction) -> Self {
        Self { by: (&action.by).into(), what: action.what.as_str(), at_ns: action.at.as_nanos() }
    }
}

/// What sounds from a moment ago on.
#[derive(Clone, Default, PartialEq, Serialize)]
pub struct Spans(Vec<Span>);

#[derive(Clone, PartialEq, Serialize)]
struct Span {
    from_ns: i64,
    until_ns: Option<i64>,
    playing: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    interrupted: bool,
    position_ns: i64,
    song: Option<Song>,
    #[serde(skip_serializing_if = "Option::is_none")]
    tail: Option<Tail>,
    /// For how long all its sound fades out before its end.
    #[serde(skip_serializing_if = "Option::is_none")]
    fade_out_ns: Option<i64>,
}

/// The previous song, which fades out from the start of a span: see [`room::Tail`].
#[derive(Clone, PartialEq, Serialize)]
struct Tail {
    song: Song,
    position_ns: i64,
    length_ns: i64,
    outgoing_peak: f64,
    incoming_peak: f64,
}

#[derive(Clone, PartialEq, Serialize)]
struct Song {
    entry: u64,
    #[serde(with = "hex")]
    track: [u8; 32],
    frames: u64,
    sample_rate: u32,
    gain_mb: i32,
    renditions: Vec<u32>,
}

#[derive(Serialize)]
pub(super) struct EntryView {
    entry: u64,
    #[serde(with = "hex")]
    track: [u8; 32],
    title: String,
    artist: String,
    album: String,
    length_ms: i64,
    has_cover: bool,
    added_by: Person,
    note: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    note_phrase: Option<Phrase>,
}

#[derive(Serialize)]
struct Votes {
    by: Vec<Person>,
    needed: u32,
}

#[derive(Serialize)]
struct Member {
    person: Person,
    role: &'static str,
}

impl Spans {
    /// The spans of a room at `now`. The shard says which renditions its songs have.
    pub fn of(shard: &Shard, room: &Room, now: SharedTime) -> Self {
        Self::from(shard, room, now - PAST)
    }

    /// What sounds once all commands are in effect. Without an event it changes only when a song
    /// ends or gets a rendition.
    pub(super) fn settled(shard: &Shard, room: &Room, now: SharedTime) -> Self {
        Self::from(shard, room, now.max(room.last_effective()))
    }

    fn from(shard: &Shard, room: &Room, time: SharedTime) -> Self {
        let commanded = room.spans(time).take_while(|span| span.from < room.last_effective());
        let spans = room.spans(time).take(commanded.count() + SPANS_AHEAD).map(|span| Span {
            // The silence before a room's first piece has no beginning.
            from_ns: span.from.max(SharedTime(0)).as_nanos(),
            until_ns: span.until.map(SharedTime::as_nanos),
            playing: span.playing,
            interrupted: !span.playing && span.entry.is_some() && room.is_interrupted_at(span.from),
            position_ns: span.position.as_nanos(),
            tail: room.tail_of(&span).map(|tail| Tail::of(shard, &tail)),
            fade_out_ns: Some(room.fade_out_of(&span).as_nanos()).filter(|ns| *ns > 0),
            song: span.entry.map(|entry| Song::of(shard, &entry)),
        });
        Self(spans.collect())
    }
}

impl Tail {
    fn of(shard: &Shard, tail: &room::Tail) -> Self {
        Self {
            song: Song::of(shard, &tail.entry),
            position_ns: tail.position.as_nanos(),
            length_ns: tail.length.as_nanos(),
            outgoing_peak: tail.outgoing_peak,
            incoming_peak: tail.incoming_peak,
        }
    }
}

impl Song {
    fn of(shard: &Shard, entry: &Entry) -> Self {
        let qualities = shard.track(&entry.track).map(renditions).unwrap_or_default();
        Self {
            entry: entry.id.0,
            track: entry.track.0,
            frames: entry.frames,
            sample_rate: entry.sample_rate,
            gain_mb: entry.gain.0,
            renditions: qualities.into_iter().map(|quality| quality.to_wire()).collect(),
        }
    }
}

impl RoomView {
    /// `stamp`: that of the room's last event, if it has just come.
    pub fn of(shard: &Shard, room: &Room, now: SharedTime, stamp: Option<SharedTime>) -> Self {
        // An edit shows at once, though it is heard a moment later.
        let at = now.max(room.last_effective());
        let entries = room.queue_head_at(at, LISTED_MAX);
        // An episode may be private, so each page asks the library for itself.
        let playing = Playing::at(room, at);
        let votes = playing.sound.id().map(|entry| room.votes(entry)).unwrap_or_default();
        let members = room.members().into_iter().take(LISTED_MAX);

        Self {
            revision: room.revision().0,
            stamp_ns: stamp.map(SharedTime::as_nanos),
            name: room.name().to_owned(),
            name_phrase: Phrase::find(Kind::Name, room.name()),
            spans: Spans::of(shard, room, now),
            entries: entries.iter().map(|entry| EntryView::of(shard, room, entry)).collect(),
            entries_total: room.queue_len_at(at),
            now_playing: PlayingView::of(&playing),
            votes: Votes {
                by: votes.voters.iter().take(LISTED_MAX).map(Person::from).collect(),
                needed: votes.needed,
            },
            list: ListView::of(shard, room, at, &entries),
            from_list: entries.first().is_some_and(|entry| is_from_list(shard, room, entry)),
            repeat: match room.repeat() {
                Repeat::Off => "off",
                Repeat::All => "all",
                Repeat::One => "one",
            },
            settings: room.settings().each().map(|it| (it.name(), it.value())).collect(),
            members: members
                .map(|(person, role)| Member { person: person.into(), role: role.as_str() })
                .collect(),
            last_action: room.last_action().map(ActionView::from),
            stopped: room.stopped().map(ActionView::from),
            requests_closed: shard.evenings().are_requests_closed(room.code()),
            recap_unix: shard.evenings().recap_unix(room.code()),
            live: room.live().map(LiveView::from),
            live_failure: shard.live().live_failure(room.code()).map(LiveFailure::from),
        }
    }

    /// A room credits a skip by vote to the last voter. This corrects that for the skip that took
    /// effect `at`.
    pub(super) fn with_vote_skip(mut self, at: Option<SharedTime>) -> Self {
        if let Some(action) = &mut self.last_action
            && action.what == room::Action::Skipped.as_str()
            && Some(action.at_ns) == at.map(SharedTime::as_nanos)
        {
            action.what = "voted";
        }
        self
    }
}

impl EntryView {
    pub(super) fn of(shard: &Shard, room: &Room, entry: &Entry) -> Self {
        let cover = shard.track(&entry.track).and_then(|track| Blobs::derived(track, "cover"));
        let note = room.note(entry.id);
        Self {
            entry: entry.id.0,
            track: entry.track.0,
            title: entry.title.clone(),
            artist: entry.artist.clone(),
            album: entry.album.clone(),
            length_ms: entry.length().as_nanos() / 1_000_000,
            has_cover: cover.is_some(),
            added_by: (&entry.added_by).into(),
            note: note.map(str::to_owned),
            note_phrase: note.and_then(|note| Phrase::of_note(note, &entry.added_by.to_string())),
        }
    }
}

/// The message `you`.
#[derive(Serialize)]
#[serde(tag = "type", rename = "you")]
pub struct You {
    person: Person,
    role: &'static str,
    may: Vec<&'static str>,
}

impl You {
    /// The rights are what [`room::may`] says of a command of each kind, about the song or the
    /// person of somebody else.
    pub fn of(person: &Author, role: Role, room: &Room) -> Self {
        let entry = EntryId(0);
        let track = TrackId([0; 32]);
        let add = |next| Command::Enqueue { track, next, title: String::new() };
        let kick = Command::Member { person: Author::default(), change: MemberChange::Kick };
        let commands = [
            ("add", add(false)),
            ("add_next", add(true)),
            ("skip", Command::Skip { entry }),
            ("pause", Command::Pause { entry: None }),
            ("seek", Command::Seek { entry, position: Flicks::ZERO }),
            ("move", Command::Move { entry, before: None }),
            ("remove", Command::Remove { entry }),
            ("back", Command::Back { entry: None }),
            ("vote", Command::Vote { entry, present: 0 }),
            ("kick", kick),
            ("manage", Command::Close),
        ];

        // A guest whose songs all wait still has the right, and is told of the limit when they add
        // one.
        let mut settings: Settings = *room.settings();
        settings.waiting = None;
        let allows = |command| {
            room::may(person, role, &settings, command, room, room.last_effective()).is_ok()
        };

        let by_command = commands.iter().map(|(name, command)| (*name, allows(command)));
        let by_role = [
            ("edit_own", role >= Role::Guest),
            ("invite", role >= settings.invite),
            ("live", role >= Role::FOR_LIVE),
        ];
        let may = by_command.chain(by_role).filter_map(|(name, may)| may.then_some(name));
        Self { person: person.into(), role: role.as_str(), may: may.collect() }
    }
}

/// The message `here`.
#[derive(Serialize)]
#[serde(tag = "type", rename = "here")]
pub struct Here<'a> {
    total: u32,
    people: u32,
    listeners: Vec<Listener<'a>>,
}

#[derive(Serialize)]
struct Listener<'a> {
    user: &'a str,
    device: &'a str,
    state: &'a str,
    bound_ns: Option<i64>,
    /// Its player is too old for live sound.
    must_upgrade: bool,
    /// Its player is too old for crossfades, so the room makes none.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    cannot_fade: bool,
}

impl<'a> Here<'a> {
    pub fn of(room: &'a RoomListeners) -> Self {
        let listeners = room.listeners.iter().map(|listener| Listener {
            user: &listener.user,
            device: &listener.device,
            state: &listener.state,
            bound_ns: listener.offset_error_ns.map(round_up),
            must_upgrade: jam_proto::live::must_upgrade(listener),
            cannot_fade: jam_proto::crossfade::must_upgrade(listener),
        });
        Self { total: room.total, people: room.people, listeners: listeners.collect() }
    }
}

/// The author of such an entry is the person who started the list, who has not chosen the song.
fn is_from_list(shard: &Shard, room: &Room, entry: &Entry) -> bool {
    let origin = shard.evenings().origin_of(shard.core(), shard.orders(), room.code(), entry);
    origin.by.is_empty() && !entry.added_by.is_automatic()
}

/// The next of 1, 2, 5, 10, 20 and so on, from 0.1 ms on. A bound that wavers must not send the
/// list to every page each second.
fn round_up(ns: i64) -> i64 {
    // 10^5 ns is 0.1 ms, and the steps end before they would overflow.
    let mut steps = (5..18).flat_map(|power| [1, 2, 5].map(|digit| digit * 10_i64.pow(power)));
    steps.find(|step| *step >= ns).unwrap_or(ns)
}
