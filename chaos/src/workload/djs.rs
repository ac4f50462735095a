//! Five people send random controls to one room and to the reference player, one at a time, and
//! record what each shows.

mod calls;

use std::io::Cursor;
use std::time::Duration;

use jam_proto::command::Command;
use jam_proto::event::Repeat;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::library::ItemId;
use jam_proto::rules::{MemberChange, Role, Setting, Switch};
use jam_proto::time::Flicks;
use jam_proto::wire::v1::{EditOrderRequest, OrderPage, OrderRow, QueueRequest, Row};
use jam_reference::{Control, DJS, Person, Player, Random, Song, Source};
use jam_world::World;
use tokio::time::{sleep, timeout};

use self::calls::Calls;
use super::WorkloadContext;
use super::collector::{Mount, MusicFile, with_tags};
use crate::promises::play_order::{COMPARED, Step, TOPIC};

/// The number of songs on each album. Together they play for two hours.
const ALBUMS: [usize; 3] = [1, 4, 15];
const SONG_SECS: u32 = 360;
/// The lowest sample rate that a node accepts.
const SONG_RATE: u32 = 1000;
/// A room is used for at most this long. After that, a song could end while a control is in flight.
const ROOM_NS_MAX: i64 = SONG_SECS as i64 / 2 * 1_000_000_000;
const OWNER: Person = DJS[0];

struct Djs {
    context: WorkloadContext,
    calls: Calls,
    random: Random,
    /// All songs, sorted by id.
    library: Vec<Row>,
    /// A song is queued in this room to make the cluster copy it.
    spare_room: RoomCode,
    room: RoomCode,
    /// The room's order as it was last read. Its revision is raised by each change, so that the
    /// next read waits for that change.
    page: OrderPage,
}

/// Runs until the workload ends.
pub(crate) async fn run(world: World, context: WorkloadContext, mount: Mount) {
    let albums = (0..).zip(ALBUMS).flat_map(|(album, songs)| vec![album; songs]);
    mount(&Vec::from_iter((0..).zip(albums).map(|(number, album)| file(number, album))));

    let rooms = async {
        let mut calls = Calls::new(&world, &context);
        let random = Random::new(context.seed);
        let mut library = calls.songs(ALBUMS.iter().sum()).await;
        library.sort_by_key(song);

        let room = calls.create(OWNER).await;
        let mut djs = Djs {
            context: context.clone(),
            calls,
            random,
            library,
            spare_room: room.clone(),
            room,
            page: OrderPage::default(),
        };
        loop {
            djs.play_in_new_room().await;
        }
    };
    // The loop never returns, so the timeout is its normal end.
    let _: Result<(), _> = timeout(context.time_left(), rooms).await;

    context
        .recorder
        .note_as(TOPIC, &Step::Ended { healed_ns: context.healed_ns, at_ns: context.until_ns });
}

impl Djs {
    /// Sends random controls to a new room. Stops at the first difference from the reference, since
    /// all later ones would follow from it.
    async fn play_in_new_room(&mut self) {
        self.room = self.calls.create(OWNER).await;
        let promote =
            Command::Member { person: DJS[1].into(), change: MemberChange::Role(Role::Dj) };
        self.send(OWNER, promote).await;
        self.send(OWNER, Command::Configure(Setting::Visitors(Role::Guest))).await;

        // Visitors enter by the room's code and upload nothing, so these change no control.
        for setting in [Setting::Admit, Setting::GuestsUpload] {
            let is_on = self.random.below(2) == 0;
            self.send(OWNER, Command::Configure(setting(is_on))).await;
        }

        let albums = self.library.chunk_by(|a, b| a.album_id == b.album_id);
        let albums: Vec<Vec<Song>> = albums.map(|rows| rows.iter().map(song).collect()).collect();
        let mut opening = [Control::FairTurns(true), self.random.start(&albums)].into_iter();
        let mut player = Player::default();
        let recorder = self.context.recorder.clone();
        let until_ns = recorder.now_ns() + ROOM_NS_MAX;

        while recorder.now_ns() < until_ns {
            let (by, mut control) = match opening.next() {
                Some(control) => (OWNER, control),
                None => self.random.control(&player, &albums),
            };
            // Radios, scans and votes are skipped, because the nodes choose the songs and count the
            // listeners. So are controls that would be refused: a refusal is not remembered, so a
            // late copy of the call could still apply.
            if matches!(control, Control::Radio(..) | Control::Scan(_) | Control::Vote(_))
                || player.after(by, &control).is_none()
            {
                continue;
            }

            let sent = Step::Sent {
                room: self.room.to_string(),
                control: format!("{by}: {control:?}"),
                at_ns: recorder.now_ns(),
            };
            recorder.note_as(TOPIC, &sent);

            self.control(by, &control).await;
            self.wait_for(|page| page.current.iter().all(|row| row.entry != 0)).await;

            // The nodes draw the seed of a shuffle, so the reference adopts theirs.
            if let Control::Shuffle(seed @ 1..) | Control::Start { seed: seed @ 1.., .. } =
                &mut control
            {
                *seed = self.page.list.as_ref().map_or(*seed, |list| list.seed.max(1));
            }
            player = player.after(by, &control).expect("it took the control with another seed");

            let expected = expected(&player);
            let shown = shown(&self.page);
            let is_same = expected == shown;
            recorder.note_as(TOPIC, &Step::Compared { expected, shown });
            if !is_same {
                return;
            }

            recorder.sometimes(COMPARED);
            sleep(Duration::from_millis(self.random.below(150) as u64)).await;
        }
    }

    /// Sends a control to the cluster, as a command, a queue request or an edit of the order.
    async fn control(&mut self, by: Person, control: &Control) {
        let current = self.page.current.as_ref().map(|row| EntryId(row.entry));
        let entry = current.unwrap_or(EntryId(0));
        let is_in_order = self.page.list.as_ref().is_some_and(|list| !list.shuffle);
        let command = match *control {
            Control::Skip => Command::Skip { entry },
            Control::RemoveCurrent => Command::Remove { entry },
            Control::Previous => Command::Back { entry: current },
            Control::Shuffle(seed @ 1..) if !is_in_order => Command::Shuffle { seed },
            Control::Repeat(mode) => {
                Command::Repeat { repeat: [Repeat::Off, Repeat::All, Repeat::One][mode as usize] }
            }
            Control::Clear => Command::Clear,
            Control::FairTurns(is_on) => {
                Command::Configure(Setting::Switch(Switch::FairTurns, is_on))
            }
            Control::Limit(limit) => Command::Configure(Setting::Waiting(limit)),
            Control::End => return self.end_song(entry).await,
            Control::Request(ref songs, next) => {
                let when = if next { "next" } else { "end" }.to_owned();
                return self.queue(by, QueueRequest { when, ..request(songs) }).await;
            }
            Control::Start { source, ref songs, first, seed, now } => {
                if seed != 0 {
                    // A shuffle begins with another song if its first one can't be copied in time.
                    self.calls.queue(&self.spare_room, OWNER, request(&[songs[first]])).await;
                }
                let when = if now { "now" } else { "end" }.to_owned();
                let list = self.list(source, songs, first);
                return self.queue(by, QueueRequest { when, shuffle: seed != 0, ..list }).await;
            }
            _ => return self.edit(by, control).await,
        };
        self.send(by, command).await;
    }

    /// The request that starts playing a list at its song with the index `first`.
    fn list(&self, source: Source, songs: &[Song], first: usize) -> QueueRequest {
        let id = match source {
            Source::Library => "library".to_owned(),
            Source::Album => {
                // The library is sorted by song.
                let index = self.library.partition_point(|row| song(row) < songs[0]);
                self.library[index].album_id.clone()
            }
            Source::Chosen => {
                return QueueRequest {
                    ids: ids(songs),
                    first_entry: first as u32 + 1,
                    ..Default::default()
                };
            }
        };
        QueueRequest { id, first: ItemId(songs[first]).to_string(), ..Default::default() }
    }

    /// Sends a control as an edit of the order. The control's indexes refer to the rows of the page
    /// that was read last.
    async fn edit(&mut self, by: Person, control: &Control) {
        let (action, row, before) = match *control {
            Control::Play(at) => ("play", Some(at), None),
            Control::Remove(at) => ("remove", Some(at), None),
            Control::RemoveGroup(at) => ("remove_group", Some(at), None),
            Control::Move(at, Some(0)) => ("next", Some(at), None),
            Control::Move(at, before) => ("move", Some(at), before),
            Control::Upvote(at, true) => ("upvote", Some(at), None),
            Control::Upvote(at, false) => ("withdraw_upvote", Some(at), None),
            Control::Shuffle(0) => ("shuffle_off", None, None),
            Control::Shuffle(_) => ("shuffle_on", None, None),
            Control::UndoClear => ("undo_clear", None, None),
            _ => unreachable!("{control:?} is no edit"),
        };

        let row_id =
            |at: Option<usize>| at.map(|at| self.page.rows[at].row.clone()).unwrap_or_default();
        let row = row_id(row);
        let before = row_id(before);
        let edit = EditOrderRequest { action: action.into(), row, before, ..Default::default() };
        self.page.revision = self.calls.edit(&self.room, by, edit).await;
    }

    /// Seeks to the last moment, as if the minutes had passed in which the next song is copied.
    async fn end_song(&mut self, entry: EntryId) {
        self.wait_for(|page| page.rows.first().is_none_or(|row| row.entry != 0)).await;
        let position = Flicks::from_secs(SONG_SECS.into()) - Flicks::from_millis(1);
        self.send(OWNER, Command::Seek { entry, position }).await;

        let has_ended = |page: &OrderPage| page.current.iter().all(|row| row.entry != entry.0);
        while !has_ended(&self.page) {
            self.send(OWNER, Command::Play { entry: Some(entry) }).await;
            self.wait_for(|_| true).await;
        }

        // Without a later event, a new clock epoch could go back to before the end.
        self.send(OWNER, Command::Rename { name: format!("after {}", self.page.revision) }).await;
        self.wait_for(has_ended).await;
    }

    async fn send(&mut self, by: Person, command: Command) {
        self.page.revision = self.calls.send(&self.room, by, command).await;
    }

    async fn queue(&mut self, by: Person, request: QueueRequest) {
        self.page.revision = self.calls.queue(&self.room, by, request).await;
    }

    /// Reads the order until it includes the last change and satisfies `is_wanted`.
    async fn wait_for(&mut self, is_wanted: impl Fn(&OrderPage) -> bool) {
        let revision = self.page.revision;
        self.page =
            self.calls.show(&self.room, |page| page.revision >= revision && is_wanted(page)).await;
    }
}

/// Describes the current and upcoming songs of the reference player.
fn expected(player: &Player) -> Vec<String> {
    let rows = player.current.clone().into_iter().chain(player.upcoming());
    rows.map(|row| describe(row.song, row.key.is_some(), row.by, row.upvotes.len())).collect()
}

/// Describes the current and upcoming songs of the room.
fn shown(page: &OrderPage) -> Vec<String> {
    let row = |row: &OrderRow| {
        describe(
            row.song.as_ref().map_or(0, song),
            row.section == "list",
            &row.by,
            row.upvotes as usize,
        )
    };
    page.current.iter().chain(&page.rows).map(row).collect()
}

fn describe(song: Song, is_listed: bool, by: &str, upvotes: usize) -> String {
    if is_listed { song.to_string() } else { format!("{song} {by}+{upvotes}") }
}

fn song(row: &Row) -> Song {
    ItemId::parse(&row.id).map_or(0, |item| item.0)
}

fn ids(songs: &[Song]) -> Vec<String> {
    songs.iter().map(|song| ItemId(*song).to_string()).collect()
}

fn request(songs: &[Song]) -> QueueRequest {
    match songs {
        [song] => QueueRequest { id: ItemId(*song).to_string(), ..Default::default() },
        _ => QueueRequest { ids: ids(songs), ..Default::default() },
    }
}

/// Generates a song's file: a sawtooth whose period is unique to the song.
fn file(number: u32, album: u32) -> MusicFile {
    let spec = hound::WavSpec {
        channels: 1,
        sample_rate: SONG_RATE,
        bits_per_sample: 8,
        sample_format: hound::SampleFormat::Int,
    };

    let mut bytes = Cursor::new(Vec::new());
    let written = hound::WavWriter::new(&mut bytes, spec).and_then(|mut writer| {
        for at in 0..SONG_SECS * SONG_RATE {
            writer.write_sample((at % (number + 4)) as i8)?;
        }
        writer.finalize()
    });
    written.expect("memory takes everything");

    let title = format!("side {number:02}");
    let album = format!("album {album}");
    let tags = [("INAM", title.as_str()), ("IPRD", &album), ("IART", "the djs")];
    MusicFile { name: format!("{title}.wav"), bytes: with_tags(bytes.into_inner(), &tags) }
}
