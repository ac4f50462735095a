//! A shard with one room and one music folder, a listener, and the leader's work in single steps.

use jam_proto::command::{Command, RoomCommand};
use jam_proto::error_code::ErrorCode;
use jam_proto::event::{Entry, EventKind};
use jam_proto::ids::{EntryId, RoomCode, SessionId, TrackId};
use jam_proto::level::{self, FeatureLevel};
use jam_proto::library::{ItemId, SourceId};
use jam_proto::order::{List, Order, Row};
use jam_proto::room::Room;
use jam_proto::rules::{MemberChange, Role, Setting};
use jam_proto::shard::{Outcome, Shard};
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::Track;
use jam_reference::{DJS, GUESTS, Person, Song};
use log::change_order::Kind as Change;
use log::library_change::Kind;
use log::log_entry::Op;
use prost::Message;

pub const ANN: Person = DJS[0];
pub const CAT: Person = GUESTS[0];
pub const DAN: Person = GUESTS[1];
pub const NODE: Person = "";
/// The time between two log entries, and from an entry's stamp to its effect.
const TICK: Flicks = Flicks::from_millis(100);

pub type Answer = Result<(), ErrorCode>;

#[derive(Clone)]
pub struct Jam {
    pub shard: Shard,
    pub albums: Vec<Vec<Song>>,
    pub now: SharedTime,
    /// Who chose the current song.
    pub switched_by: Person,
    /// The size of the largest log entry so far.
    pub entry_bytes_max: usize,
    /// Songs that were requested by their bytes, which no scan could bring back.
    pub uploads: Vec<Song>,
    /// The songs that listeners were told somebody had added.
    pub added: Vec<Song>,
    listener: Option<Room>,
    sent: u64,
}

pub fn code() -> RoomCode {
    RoomCode::from_random(1)
}

pub fn length_secs(song: Song) -> u32 {
    150 + song * 97 % 300
}

pub fn track(song: Song) -> TrackId {
    TrackId(std::array::from_fn(|at| song.to_le_bytes()[at % 4]))
}

pub fn song(row: &Row) -> Song {
    row.item.map(|item| item.0).or(row.track.map(song_of_track)).expect("an item or a track")
}

fn song_of_track(track: TrackId) -> Song {
    Song::from_le_bytes(std::array::from_fn(|at| track.0[at]))
}

impl Jam {
    /// A library with albums of these lengths. Songs count up from 1.
    pub fn new(albums: &[u32]) -> Self {
        Self::at_level(FeatureLevel::LISTS, albums)
    }

    pub fn at_level(level: FeatureLevel, lengths: &[u32]) -> Self {
        let (shard, albums, now, switched_by, entry_bytes_max, uploads, added, listener, sent) =
            Default::default();
        let mut jam = Self {
            shard,
            albums,
            now,
            switched_by,
            entry_bytes_max,
            uploads,
            added,
            listener,
            sent,
        };
        jam.apply(Op::RaiseLevel(log::RaiseLevel { level: level.0 }));
        jam.set_online(true);
        let mut songs = 1..;
        for length in lengths {
            jam.scan(songs.by_ref().take(*length as usize).collect());
        }
        for command in [
            Command::Create { name: "Kitchen".into() },
            Command::Member { person: DJS[1].into(), change: MemberChange::Role(Role::Dj) },
            Command::Configure(Setting::Visitors(Role::Guest)),
        ] {
            jam.send(ANN, command).expect("the owner sets the room up");
        }
        jam
    }

    pub fn apply(&mut self, op: Op) -> Outcome {
        let (proposed_stamp, level) = (self.now.0, level::needed(&op).0);
        self.now = self.now + TICK;
        let entry =
            log::LogEntry { proposed_stamp, proposed_effective: self.now.0, level, op: Some(op) };
        self.entry_bytes_max = self.entry_bytes_max.max(entry.encoded_len());
        let applied = self.shard.apply(1, &entry);
        for event in applied.events.iter().flat_map(|(_, events)| events) {
            if let EventKind::Enqueued { entry, .. } = &event.kind
                && !event.by.is_upkeep()
            {
                self.added.push(song_of_track(entry.track));
            }
            match &mut self.listener {
                Some(room) => room.apply(event).expect("events come in order"),
                none => *none = Room::begin(event),
            }
        }
        assert!(
            self.listener.as_ref() == self.shard.room(&code()).map(AsRef::as_ref),
            "the listener differs after {entry:?}"
        );
        assert!(
            !self
                .shard
                .deferred_tracks()
                .iter(self.shard.core())
                .any(|it| self.shard.is_queued(it)),
            "after {entry:?}"
        );

        // In a room that fades, a skip takes effect only after its fade-out.
        if let Some(room) = &self.listener
            && room.settings().crossfade().is_some()
        {
            self.now = self.now.max(room.last_effective());
        }
        applied.outcome
    }

    fn answer(&mut self, op: Op) -> Answer {
        let before = self.shard.clone();
        let Outcome::Command(reply) = self.apply(op) else { panic!("no reply") };
        let Some(refusal) = reply.rejection else { return Ok(()) };
        let is_same = before.library() == self.shard.library()
            && before.orders().stored_order(&code()) == self.shard.orders().stored_order(&code())
            && before.evenings().can_undo_clear(before.orders(), &code())
                == self.shard.evenings().can_undo_clear(self.shard.orders(), &code())
            && before.rooms().eq(self.shard.rooms());
        assert!(is_same, "a refusal changed the state: {refusal}");
        Err(refusal.code())
    }

    pub fn send(&mut self, by: Person, command: Command) -> Answer {
        let session = SessionId([by.as_bytes()[0]; 16]);
        if self.shard.session_user(&session).is_none() {
            self.apply(Op::OpenSession(log::OpenSession {
                session: session.to_wire(),
                user: by.into(),
                ..Default::default()
            }));
        }
        self.sent += 1;
        self.answer(Op::Command(
            RoomCommand { session, number: self.sent, room: code(), command }.to_wire(),
        ))
    }

    pub fn ask(&mut self, by: Person, kind: Kind) -> Answer {
        let caller = (by != NODE).then(|| log::Caller { user: by.into(), ..Default::default() });
        self.answer(Op::Library(Box::new(log::LibraryChange { caller, kind: Some(kind) })))
    }

    pub fn change(&mut self, by: Person, kind: Change, excerpt: Option<log::Excerpt>) -> Answer {
        self.ask(
            by,
            Kind::ChangeOrder(log::ChangeOrder {
                room: code().to_string(),
                excerpt,
                undoes: 0,
                kind: Some(kind),
            }),
        )
    }

    pub fn set_online(&mut self, online: bool) {
        let source = log::SetSource { name: "music".into(), node: 1, online, if_node: None };
        self.ask(NODE, Kind::SetSource(source)).expect("a source");
    }

    /// Finds one more album, whose key is its first song.
    pub fn scan(&mut self, songs: Vec<Song>) {
        let file = |&number: &Song| {
            let details = log::ItemDetails {
                title: number.to_string(),
                album_key: songs[0].into(),
                number,
                length_ms: 1000 * length_secs(number),
                file: Some(log::ItemFile { fingerprint: number.into(), ..Default::default() }),
                ..Default::default()
            };
            log::IndexedFile { item: 0, details: Some(details) }
        };
        let batches = self.shard.library().source(SourceId(1)).expect("the source").batches;
        let batch = log::IndexFiles {
            source: 1,
            batches,
            files: songs.iter().map(file).collect(),
            ..Default::default()
        };
        self.ask(NODE, Kind::IndexFiles(batch)).expect("a scan");
        self.albums.push(songs);
    }

    pub fn upload(&mut self, song: Song) {
        let (id, frames) = (track(song).to_wire(), length_secs(song).into());
        let track = Some(Track { id, frames, sample_rate: 1, bytes: 10, ..Track::default() });
        self.apply(Op::RegisterTrack(log::RegisterTrack { track, holders: Vec::new() }));
    }

    pub fn copy(&mut self, item: Song) {
        self.upload(item);
        let copy = log::SetCopy { item, track: track(item).to_wire(), fingerprint: item.into() };
        self.ask(NODE, Kind::SetCopy(copy)).expect("a copy");
    }

    pub fn has_copy(&self, song: Song) -> bool {
        self.shard
            .library()
            .item(ItemId(song))
            .is_some_and(|item| self.shard.copy_of(item).is_some())
    }

    pub fn set_deferred(&mut self, set: log::SetDeferred) {
        let kind = Some(Kind::SetDeferred(set));
        self.apply(Op::Library(Box::new(log::LibraryChange { caller: None, kind })));
    }

    /// A new node lacks all songs.
    pub fn defer_copies(&mut self) {
        let tracks = self.shard.tracks().map(|(id, _)| *id);
        let copies = tracks.filter(|id| !self.uploads.contains(&song_of_track(*id)));
        let defer = copies.map(|id| id.to_wire()).collect();
        self.set_deferred(log::SetDeferred { defer, ..Default::default() });
    }

    pub fn evict_copies(&mut self) {
        let mut items = self.albums.concat();
        items.retain(|song| !self.uploads.contains(song));
        self.ask(NODE, Kind::EvictCopies(log::EvictCopies { items })).expect("an eviction");
    }

    /// Proposes a fill if the leader would. Returns whether it did.
    pub fn fill(&mut self) -> bool {
        let order = self.order();
        let excerpt = order.list().and_then(|list| {
            let new = order.excerpt(&self.whole(list), &[]);
            (new != log::Excerpt { version: new.version, ..list.to_excerpt() }).then_some(new)
        });
        let is_due = excerpt.is_some() || self.shard.order_needs(&code(), self.now).0;
        if is_due {
            self.change(NODE, Change::Fill(log::FillOrder::default()), excerpt).expect("a fill");
        }
        is_due
    }

    /// Copies at most one song, and fills. Returns false if there was nothing to do.
    pub fn work(&mut self) -> bool {
        let (_, needed) = self.shard.order_needs(&code(), self.now);
        needed.inspect(|item| self.copy(item.0));
        self.fill() || needed.is_some()
    }

    pub fn catch_up(&mut self) {
        assert!((0..200).any(|_| !self.work()), "the leader's work never ends");
    }

    /// Continues from a snapshot.
    pub fn restart(&mut self) {
        let loaded = Shard::from_wire(&self.shard.to_wire()).expect("a snapshot");
        assert!(
            loaded == self.shard,
            "the snapshot differs at {:?}:\n{}",
            self.now,
            first_difference(&self.shard, &loaded)
        );
        self.shard = loaded;
    }

    /// The cluster was down for an hour.
    pub fn bump_epoch(&mut self) {
        let (epoch, floor) = (self.shard.epoch().epoch + 1, self.now.0);
        self.now = self.now + Flicks::from_secs(3600);
        let outcome = self.apply(Op::ClockEpoch(log::ClockEpoch {
            epoch,
            floor,
            term: 1,
            ..Default::default()
        }));
        assert_eq!(outcome, Outcome::Epoch);
    }

    /// Lets time pass to just after the end of the song that is heard.
    pub fn end_song(&mut self) {
        if !self.room().is_playing() {
            self.send(ANN, Command::Play { entry: self.entry() }).expect("a DJ may play");
        }
        let sounding = self.room().at(self.now);
        let end_of = |entry: &Entry| {
            let plan = self.room().planned_fade().filter(|fade| fade.outgoing == entry.id);
            plan.map_or(entry.length(), |fade| fade.handover)
        };
        let left = sounding.entry.map_or(Flicks::ZERO, |entry| end_of(&entry) - sounding.position);
        self.now = self.now + left + TICK;
    }

    /// The next songs that are heard with a working leader, from the current one on, until there is
    /// silence.
    pub fn listen(&mut self, count: usize) -> Vec<Song> {
        let next = |_| {
            self.catch_up();
            self.heard().inspect(|_| self.end_song())
        };
        (0..count).map_while(next).collect()
    }

    pub fn room(&self) -> &Room {
        self.listener.as_ref().expect("the room")
    }

    pub fn entry(&self) -> Option<EntryId> {
        self.room().at(self.now).entry.map(|entry| entry.id)
    }

    pub fn heard(&self) -> Option<Song> {
        self.room().at(self.now).entry.map(|entry| song_of_track(entry.track))
    }

    /// What the listener plays next if it hears nothing more.
    pub fn queued(&self, count: usize) -> Vec<Song> {
        let song = |(_, entry): (_, Entry)| song_of_track(entry.track);
        self.room().next_after(self.now, count).into_iter().map(song).collect()
    }

    pub fn order(&self) -> Order {
        self.shard.orders().order_at(self.shard.view(), &code(), self.now).expect("the room")
    }

    pub fn whole(&self, list: &List) -> List {
        let members = self.shard.orders().list_members(
            self.shard.view(),
            &self.shard.orders().list_viewer(self.shard.view(), &code(), list),
            list,
            list.seed == 0,
        );
        self.shard.orders().whole_list(self.shard.view(), list, &members, false)
    }

    /// All that follows the current song, as a node shows it.
    pub fn rows(&self) -> Vec<Row> {
        let order = self.order();
        let whole = order.list().map(|list| self.whole(list));
        let listed = whole
            .iter()
            .flat_map(|whole| order.next_in(whole).into_iter().map(|slot| whole.row(slot)));
        order.requests.iter().cloned().chain(listed).chain(order.picks.iter().cloned()).collect()
    }

    pub fn songs(&self) -> Vec<Song> {
        self.rows().iter().map(song).collect()
    }
}

/// The first line in which two states differ, after the lines that lead to it.
fn first_difference(stored: &Shard, loaded: &Shard) -> String {
    let (stored, loaded) = (format!("{stored:#?}"), format!("{loaded:#?}"));
    let mut context = Vec::new();
    for (stored, loaded) in stored.lines().zip(loaded.lines()) {
        if stored != loaded {
            let before = context[context.len().saturating_sub(80)..].join("\n");
            return format!("{before}\n- {stored}\n+ {loaded}");
        }
        context.push(stored);
    }
    String::new()
}
