//! `jukeboxControl`: the caller's current room as a player with a numbered list.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use jam_engine::error::api_error::ApiError;
use jam_proto::command::{Command, Rejection, RoomCommand};
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::ids::{EntryId, RoomCode, SessionId, TrackId};
use jam_proto::library::Selection;
use jam_proto::limits::SONG_SECS_MAX;
use jam_proto::playing::{Playing, Sound};
use jam_proto::room::Sounding;
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{SpeakersChange, speakers_change};
use jam_proto::wire::v1::rooms_server::Rooms;
use jam_proto::wire::v1::{AdjustSpeakerRequest, OpenSessionRequest, Speaker};
use jam_subsonic::{Code, Element, Error};

use super::call::{Call, Reply, request_id};
use super::failure::Failure;
use super::remote::Remote;
use super::view::View;
use super::{elements, rooms};

type Done = Result<(), Failure>;

struct Jukebox<'a> {
    call: &'a Call,
    code: RoomCode,
    remote: &'a mut Remote,
}

/// A room once all of its events are in effect.
struct Now {
    sounding: Sounding,
    /// Whether an entry of the list is playing. Apps can show no other sound.
    is_playing_entry: bool,
    /// The current entry first.
    queue: Vec<Entry>,
    history: Vec<Entry>,
}

pub(super) async fn control(call: &Call) -> Reply {
    let action = call.parameters.required("action")?;
    let mut remote = call.shared.remotes.of(&call.who).lock_owned().await;
    let code = current_room(&call.view(), remote.chosen())?;
    remote.choose(&code);
    let mut jukebox = Jukebox { call, code, remote: &mut remote };
    let now = jukebox.now()?;
    jukebox.remote.follow(now.queue.clone());
    let entry = now.current();
    match action {
        "get" | "status" => {}
        "start" => jukebox.send(Command::Play { entry }).await?,
        "stop" => jukebox.send(Command::Pause { entry }).await?,
        "clear" => jukebox.send(Command::Clear).await?,
        "shuffle" => jukebox.send(Command::Shuffle { seed: rand::random() }).await?,
        "skip" => jukebox.skip(&now).await?,
        "add" => jukebox.add().await?,
        "set" => jukebox.set(&now).await?,
        "remove" => jukebox.remove(&now).await?,
        "setGain" => jukebox.set_gain().await?,
        _ => {
            let known =
                "get, status, set, start, stop, skip, add, clear, remove, shuffle or setGain";
            return Err(Error::invalid("action", known).into());
        }
    }
    let status = jukebox.status(action)?;
    if action != "get" {
        return call.answer(status.named("jukeboxStatus"));
    }
    let list = remote.list.clone();
    let playlist = move |view: &View| {
        let entries = list.iter().map(|entry| elements::queued(view, entry)).collect();
        Ok(status.list("entry", entries).named("jukeboxPlaylist"))
    };
    call.show(Box::new(playlist)).await
}

/// Where the person listens, or else the room that this app has just used, or else the last active
/// room of which they are a member.
fn current_room(view: &View, chosen: Option<&RoomCode>) -> Result<RoomCode, Failure> {
    let (speakers, person) = (rooms::speakers(view), view.author());
    let heard =
        speakers.iter().max_by_key(|(it, room)| (it.sounds, Some(room.code()) == chosen, it.at_ms));
    let room =
        heard.map(|(_, room)| *room).or_else(|| rooms::find(view, chosen?).ok()).or_else(|| {
            let shown = view.state.rooms_shown_to(person.id()).map(|(_, room)| room);
            let own = shown.filter(|room| {
                room.owner() == Some(&person) || room.member_role(&person).is_some()
            });
            own.max_by_key(|room| room.last_effective())
        });
    let message =
        "you are in no room; join or create one in Jam, or add a song to a room's playlist";
    room.map(|room| room.code().clone()).ok_or_else(|| Failure::new(Code::NotFound, message))
}

impl Now {
    fn current(&self) -> Option<EntryId> {
        self.sounding.entry.as_ref().map(|entry| entry.id)
    }

    fn position_of(&self, id: EntryId) -> Option<usize> {
        self.queue.iter().position(|entry| entry.id == id)
    }
}

impl Jukebox<'_> {
    fn now(&self) -> Result<Now, Failure> {
        let view = self.call.view();
        let room = rooms::find(&view, &self.code)?;
        let time = view.now.max(room.last_effective());
        let playing = Playing::at(room, time);
        let is_playing_entry = match playing.sound {
            Sound::Entry(_) => playing.is_playing,
            Sound::Nothing | Sound::Live(_) => false,
        };
        Ok(Now {
            sounding: playing.queue,
            is_playing_entry,
            queue: room.queue_at(time),
            history: room.history_at(time),
        })
    }

    fn status(&mut self, action: &str) -> Result<Element, Failure> {
        let now = self.now()?;
        let is_played = |entry: &Entry| {
            now.history.iter().any(|played| played.id == entry.id)
                && now.position_of(entry.id).is_none()
        };
        match action {
            "clear" => self.remote.list.clear(),
            "get" | "shuffle" => self.remote.list.retain(is_played),
            _ => {}
        }
        let current = now.current();
        self.remote.follow(now.queue);
        let index = self.remote.list.iter().position(|entry| Some(entry.id) == current);
        let gain = self.speakers().first().map_or(1.0, |it| f64::from(it.volume) / 100.0);
        // Apps read `gain`, and the OpenAPI description requires `volume`.
        Ok(Element::new()
            .number("currentIndex", index.map_or(-1, |index| index as i64))
            .flag("playing", now.is_playing_entry)
            .decimal("gain", gain)
            // The OpenAPI description requires this, as an integer from 0 to 1.
            .number("volume", u64::from(gain > 0.0))
            .number("position", now.sounding.position.as_secs_f64() as u64))
    }

    fn index(&self) -> Result<usize, Error> {
        let index: usize =
            self.call.parameters.number("index")?.ok_or_else(|| Error::missing("index"))?;
        if index >= self.remote.list.len() {
            return Err(Error::invalid("index", "a position in the jukebox's list; reload it"));
        }
        Ok(index)
    }

    async fn skip(&mut self, now: &Now) -> Done {
        let (index, offset) =
            (self.index()?, self.call.parameters.decimal("offset")?.unwrap_or(0.0));
        let target = self.remote.list[index].clone();
        let position = Flicks::from_millis((offset.min(SONG_SECS_MAX as f64) * 1000.0) as i64);
        if position >= target.length() {
            return Err(Rejection::PastEnd { length: target.length() }.into());
        }
        match (now.position_of(target.id), now.current()) {
            (Some(0), _) => {}
            (Some(1), Some(entry)) => self.send(Command::Skip { entry }).await?,
            (Some(_), _) => self.send(Command::Jump { entry: target.id }).await?,
            (None, entry) if now.history.last().is_some_and(|last| last.id == target.id) => {
                self.send(Command::Back { entry }).await?;
            }
            (None, _) => {
                let again =
                    self.enqueue(&Selection::Track(target.track).to_string(), "now").await?;
                self.remote.list[index] = again;
            }
        }
        let entry = self.remote.list[index].id;
        if offset > 0.0 || now.current() == Some(entry) {
            self.send(Command::Seek { entry, position }).await?;
        }
        if !now.sounding.playing {
            self.send(Command::Play { entry: Some(entry) }).await?;
        }
        Ok(())
    }

    async fn add(&mut self) -> Done {
        self.call.parameters.required("id")?;
        let songs = self.match_songs(&[])?;
        self.enqueue_new(songs).await.map(drop)
    }

    /// Apps send their whole list after each change. It replaces only what this app queued, and
    /// never the song that plays.
    async fn set(&mut self, now: &Now) -> Done {
        // Once the queue has run out, the same list means to play it again.
        let songs = self.match_songs(if now.queue.is_empty() { &[] } else { &self.remote.list })?;
        let kept: BTreeSet<EntryId> =
            songs.iter().filter_map(|it| Some(it.1.as_ref()?.id)).collect();
        let playing = if now.is_playing_entry { now.current() } else { None };
        for entry in self.remote.own.clone().into_iter().rev() {
            if !kept.contains(&entry) && Some(entry) != playing {
                self.send(Command::Remove { entry }).await?;
            }
        }
        self.remote.list = self.enqueue_new(songs).await?;
        for command in self.moves()? {
            self.send(command).await?;
        }
        Ok(())
    }

    /// What puts the app's own waiting entries into the order of its list.
    fn moves(&self) -> Result<Vec<Command>, Failure> {
        let queue = self.now()?.queue;
        let waiting = queue.iter().skip(1).map(|entry| entry.id);
        let mut waiting: VecDeque<EntryId> =
            waiting.filter(|id| self.remote.own.contains(id)).collect();
        let mut moves = Vec::new();
        for entry in &self.remote.list {
            let Some(at) = waiting.iter().position(|id| *id == entry.id) else { continue };
            if at > 0 {
                moves.push(Command::Move { entry: entry.id, before: Some(waiting[0]) });
            }
            waiting.remove(at);
        }
        Ok(moves)
    }

    /// The ids of the request, each with the first unused one of these entries that has its song.
    fn match_songs(&self, known: &[Entry]) -> Result<Vec<(String, Option<Entry>)>, Failure> {
        let (view, mut unused) = (self.call.view(), BTreeMap::<TrackId, VecDeque<&Entry>>::new());
        for entry in known {
            unused.entry(entry.track).or_default().push_back(entry);
        }
        let mut songs = Vec::new();
        for id in self.call.ids("id") {
            let entry = view.track_of(&id)?.and_then(|track| unused.get_mut(&track)?.pop_front());
            songs.push((id, entry.cloned()));
        }
        rooms::expect_few(songs.iter().filter(|song| song.1.is_none()).count())?;
        Ok(songs)
    }

    /// Returns an entry for each song.
    async fn enqueue_new(
        &mut self,
        songs: Vec<(String, Option<Entry>)>,
    ) -> Result<Vec<Entry>, Failure> {
        let mut entries = Vec::new();
        for (id, known) in songs {
            let entry = match known {
                Some(entry) => Ok(entry),
                None => self.enqueue(&id, "end").await,
            };
            let done = entries.len();
            entries.push(entry.map_err(|failure| rooms::partly_done(failure, done))?);
        }
        Ok(entries)
    }

    async fn enqueue(&mut self, id: &str, when: &str) -> Result<Entry, Failure> {
        let entry = rooms::enqueue(self.call, &self.code, id, when, request_id()).await?;
        self.remote.own.insert(entry);
        let view = self.call.view();
        Ok(rooms::find(&view, &self.code)?.entry(entry).ok_or(Rejection::EntryUnknown(entry))?)
    }

    async fn remove(&mut self, now: &Now) -> Done {
        let index = self.index()?;
        let entry = self.remote.list[index].id;
        if now.position_of(entry).is_some() {
            self.send(Command::Remove { entry }).await?;
        }
        self.remote.list.remove(index);
        Ok(())
    }

    /// The caller's players that sound in the room.
    fn speakers(&self) -> Vec<Speaker> {
        let view = self.call.view();
        let all = rooms::speakers(&view).into_iter();
        all.filter(|(it, room)| it.sounds && *room.code() == self.code)
            .map(|it| it.0.clone())
            .collect()
    }

    /// A room has no volume, so this sets that of the caller's own players.
    async fn set_gain(&self) -> Done {
        let gain = self.call.parameters.decimal("gain")?.ok_or_else(|| Error::missing("gain"))?;
        if gain > 1.0 {
            return Err(Error::invalid("gain", "between 0 and 1").into());
        }
        let (speakers, volume) = (self.speakers(), Some((gain * 100.0).round() as u32));
        if speakers.is_empty() {
            let message =
                "each listener has their own volume, and none of your devices plays this room";
            return Err(Failure::new(Code::Generic, message));
        }
        for speaker in speakers {
            let adjust = AdjustSpeakerRequest { speaker: speaker.id, volume, ..Default::default() };
            let (caller, kind) =
                (Some(self.call.caller()?), Some(speakers_change::Kind::Adjust(adjust)));
            self.call
                .changes()
                .commit(Op::Speakers(Box::new(SpeakersChange { caller, kind, is_bridged: false })))
                .await?;
        }
        Ok(())
    }

    /// Sends a command as any client does, and returns when this node has applied it.
    async fn send(&mut self, command: Command) -> Done {
        let (call, rooms) = (self.call, &self.call.services().rooms);
        loop {
            let (session, number) = match self.remote.session {
                Some((session, last)) => (session, last + 1),
                None => {
                    let session = SessionId(rand::random());
                    let open =
                        OpenSessionRequest { session: session.to_wire(), ..Default::default() };
                    rooms.open_session(call.request(open)).await?;
                    (session, 1)
                }
            };
            self.remote.session = Some((session, number));
            let sent =
                RoomCommand { session, number, room: self.code.clone(), command: command.clone() };
            let reply = rooms.submit(call.request(sent.to_request(0))).await?.into_inner();
            match reply.rejection.as_ref().map(Rejection::from_wire) {
                Some(it) if it.code() == ErrorCode::SessionExpired && number > 1 => {
                    self.remote.session = None
                }
                Some(rejection) => return Err(rejection.into()),
                None => break,
            }
        }
        Ok(call.changes().people.catch_up().await.map_err(|_| ApiError::Unknown)?)
    }
}
