//! Changes a room by one edit. It looks at the room first, so that it can name the current song: if
//! the room has moved on by the time that the edit takes effect, nothing happens and the user hears
//! why.
//!
//! The controls that both keys and commands send are here too.

mod current;
pub mod keys;
mod vote;

use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::listener::reaction::{live_meant_by_skip, meant_by_skip};
use jam_listener::net::session::{Session, Settled};
use jam_listener::options::target::Target;
use jam_listener::options::{Options, SeekTo};
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::ids::{EntryId, Revision, RoomCode};
use jam_proto::playing::Sound;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1::OrderPage;
use jam_screen::controls::Seen;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use self::current::{pause, play};
use super::order::{read, show};
use super::view::View;

/// The only step of a command line with one edit.
const STEP: &str = "edit";
const COPY_TIMEOUT: Duration = Duration::from_secs(5);
const COPY_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Who edits which room, and where the result goes.
pub struct Editor<'a> {
    pub(crate) options: &'a Options,
    pub(crate) target: Target,
    pub(crate) output: Output,
    /// The room for the next edit, if it need not be asked for.
    seen: Option<View>,
    /// The revision that a room must have to show all edits that were made here. `None`: the last
    /// edit failed, so that is not known.
    edited: Option<Revision>,
}

/// What to send, and what to say once it is done.
pub(crate) struct Edit {
    pub command: Command,
    pub done: String,
    /// What to say if it is refused with this code. Rooms know songs by their numbers, people by
    /// their names.
    refused: Option<(ErrorCode, String)>,
}

impl Edit {
    pub(crate) fn new(command: Command, done: impl Into<String>) -> Result<Self, Failure> {
        Ok(Self { command, done: done.into(), refused: None })
    }
}

impl<'a> Editor<'a> {
    /// For the room that `word` names; without one, for the default.
    pub(crate) async fn open(
        options: &'a Options,
        word: Option<&str>,
        output: Output,
    ) -> Result<Self, Failure> {
        Ok(Self::of(options, Target::find(options, word).await?, output))
    }

    /// For a room that was found.
    pub fn of(options: &'a Options, target: Target, output: Output) -> Self {
        Self { options, target, output, seen: None, edited: Some(Revision(0)) }
    }

    /// Gets ready for one more edit at the listener's home node. What a listener has `seen` saves a
    /// round trip.
    pub(crate) async fn go_on(&mut self, seen: Option<Seen>) {
        let cluster = &mut self.target.cluster;
        cluster.extend(self.options.deadline);
        if !cluster.use_home() {
            // The node in use may hang. If no other one answers, the edit says so.
            let _ = cluster.refind().await;
        }
        let is_current = |seen: &Seen| self.edited.is_some_and(|last| seen.room.revision() >= last);
        self.seen = seen.filter(is_current).map(|seen| View::at(&seen.room, seen.now));
    }

    /// Holds no connection until the next edit.
    pub(crate) fn release(&mut self) {
        self.target.cluster.release();
    }

    /// `jam play`
    pub async fn play(&mut self) -> Result<(), Failure> {
        let (settled, done) = self.settle("play", "playing", play).await?;
        let order = self.order().await;
        let awaited = order.as_ref().and_then(show::awaited);
        let awaited = awaited.map(|song| format!("playing {song} as soon as it is copied"));
        self.show(&settled, awaited.or_else(|| text::evening_over(order.as_ref())).unwrap_or(done));
        Ok(())
    }

    /// `jam pause`
    pub async fn pause(&mut self) -> Result<(), Failure> {
        self.edit("pause", "paused", pause).await
    }

    /// `jam toggle`
    pub(crate) async fn toggle(&mut self) -> Result<(), Failure> {
        let toggle = |view: &View| if view.room.is_sounding() { pause(view) } else { play(view) };
        self.edit("toggle", "paused or played", toggle).await
    }

    /// `jam seek`
    pub(crate) async fn seek(&mut self, to: SeekTo) -> Result<(), Failure> {
        let seek = |view: &View| {
            let playing = view.playing();
            let entry = match playing.sound {
                Sound::Nothing => return Err(nothing_current(view, "seek in")),
                Sound::Entry(entry) => entry,
                Sound::Live(live) => {
                    // The room says why it refuses.
                    let command = Command::Seek { entry: live.stream, position: Flicks::ZERO };
                    return Edit::new(command, "moved to the position");
                }
            };
            let position = to.from(playing.queue.position, entry.length());
            let command = Command::Seek { entry: entry.id, position };
            Edit::new(
                command,
                format!("at {} of {}", text::clock(position), text::entry_song(&entry)),
            )
        };
        self.edit(&format!("seek {to:?}"), "moved to the position", seek).await
    }

    /// `jam skip`; `entry`: only if this one is current.
    pub(crate) async fn skip(&mut self, entry: Option<EntryId>) -> Result<(), Failure> {
        let intent = entry.map_or_else(|| "skip".to_owned(), |entry| format!("skip {entry}"));
        let user = self.options.user()?;
        let awaited = self.awaited().await;
        let skip = |view: &View| {
            let live = match entry {
                Some(id) => Sound::with_id(&view.room, id).live(),
                None => live_meant_by_skip(&view.room, &user, view.now()),
            };
            if let Some(live) = live {
                let done = format!("skipped {}", text::clean(&live.name));
                return Edit::new(Command::Skip { entry: live.stream }, done);
            }
            let shown = meant_by_skip(&view.room, &user, view.now());
            let id = match entry {
                Some(id) => id,
                None if shown.is_none() && view.current().entry.is_some() => {
                    let message = "the live sound is already skipped; nothing else was skipped";
                    return Err(Failure::refused(ErrorCode::AlreadySkipped, message));
                }
                None if shown.is_none() && awaited.is_some() => {
                    let message = "the next song is still being copied; try again, or choose one from `jam queue --all`";
                    return Err(Failure::refused(ErrorCode::NotCurrent, message));
                }
                None => shown.as_ref().ok_or_else(|| nothing_current(view, "skip"))?.id,
            };
            let song = song_of(id, shown.or_else(|| view.room.entry(id)));
            let late = format!("{song} is already skipped; nothing else was skipped");
            Ok(Edit {
                command: Command::Skip { entry: id },
                done: format!("skipped {}", awaited.as_ref().unwrap_or(&song)),
                refused: Some((ErrorCode::AlreadySkipped, late)),
            })
        };
        self.edit(&intent, "skipped", skip).await
    }

    /// `jam back`
    pub(crate) async fn back(&mut self) -> Result<(), Failure> {
        let back = |view: &View| {
            let entry = view.current().entry.map(|entry| entry.id);
            Edit::new(Command::Back { entry }, "back to the previous song")
        };
        let (settled, mut done) = match self.settle("back", "went back", back).await {
            Err(failure) if failure.code() == ErrorCode::NoHistory => {
                return Err(self.at_start_of_list().await.unwrap_or(failure));
            }
            settled => settled?,
        };
        // Songs that ended by themselves since the last edit are in no history yet, so only the
        // room knows which one it is.
        if !settled.earlier
            && let Some(song) = self.awaited().await
        {
            done = format!("back to {song}, as soon as it is copied");
        } else if !settled.earlier
            && let Ok(view) = View::of(&mut self.target).await
            && let Some(entry) = view.room.at(view.settled()).entry
        {
            done = format!("back to {}", text::entry_song(&entry));
        }
        self.show(&settled, done);
        Ok(())
    }

    /// Why `jam back` is refused in a room with a list, where later songs of the list may well have
    /// been played.
    async fn at_start_of_list(&mut self) -> Option<Failure> {
        let title = text::clean(&self.order().await?.list?.title);
        let message = format!("{title} starts here, and there is no earlier song to go back to");
        Some(Failure::refused(ErrorCode::NoHistory, message))
    }

    /// Waits a moment while the next song is being copied, so that a command after this one finds
    /// it current.
    pub(crate) async fn wait_for_copy(&mut self) {
        let copied = async {
            while let Ok(Some(order)) = read::head(self.options, &mut self.target).await
                && show::awaited(&order).is_some()
            {
                sleep(COPY_POLL_INTERVAL).await;
            }
        };
        // The edit is done, however long that takes.
        let _ = timeout(COPY_TIMEOUT, copied).await;
    }

    /// Sends a command without a look at the room.
    pub async fn send(&mut self, intent: &str, command: &Command) -> Result<Settled, Failure> {
        let mut session = claim(self.options, &self.target, intent)?;
        let (cluster, room) = (&mut self.target.cluster, &self.target.room);
        let sent = match session.resume(cluster, STEP).await.transpose() {
            Some(earlier) => earlier,
            None => session.submit(cluster, STEP, room, command.to_wire()).await,
        };
        finish(session, sent)
    }

    /// Sends the edit that `to_edit` makes of the room as it is now. An earlier run of the same
    /// command line may have sent it already: that one was about the song of its moment, and
    /// `earlier` says what it did.
    pub(crate) async fn edit(
        &mut self,
        intent: &str,
        earlier: &str,
        to_edit: impl Fn(&View) -> Result<Edit, Failure>,
    ) -> Result<(), Failure> {
        let (settled, done) = self.settle(intent, earlier, to_edit).await?;
        self.show(&settled, done);
        Ok(())
    }

    pub(crate) async fn settle(
        &mut self,
        intent: &str,
        earlier: &str,
        to_edit: impl Fn(&View) -> Result<Edit, Failure>,
    ) -> Result<(Settled, String), Failure> {
        let Self { options, target, seen, .. } = self;
        let mut session = claim(options, target, intent)?;
        let edited = async {
            if let Some(settled) = session.resume(&mut target.cluster, STEP).await? {
                return Ok((settled, format!("{earlier} (by the previous run)")));
            }
            let view = match seen.take() {
                Some(view) => view,
                None => View::of(target).await?,
            };
            let Edit { command, done, refused } = to_edit(&view)?;
            let (cluster, room) = (&mut target.cluster, &target.room);
            let submitted = session.submit(cluster, STEP, room, command.to_wire()).await;
            let settled = submitted.map_err(|failure| match refused {
                Some((code, message)) if code == failure.code() => Failure::refused(code, message),
                _ => with_advice(failure, &view, &command),
            })?;
            Ok((settled, done))
        };
        let edited = edited.await;
        self.edited = edited.as_ref().ok().map(|(settled, _)| Revision(settled.reply.revision));
        finish(session, edited)
    }

    /// The queue may be only the beginning of what the room will play.
    pub(crate) async fn order(&mut self) -> Option<OrderPage> {
        read::for_message(self.options, &mut self.target, self.output).await
    }

    /// The song that becomes current once it is copied.
    async fn awaited(&mut self) -> Option<String> {
        show::awaited(&self.order().await?)
    }

    pub(crate) fn show(&self, settled: &Settled, done: String) {
        self.output.show(|| edit_json(&self.target.room, settled), || done);
    }
}

/// What programs are told of an edit.
pub(crate) fn edit_json(room: &RoomCode, settled: &Settled) -> Value {
    json!({
        "room": room.as_str(),
        "revision": settled.reply.revision,
        "effective_at_ns": SharedTime(settled.reply.effective_at).as_nanos(),
        "repeated": settled.earlier,
    })
}

/// The session of a command line that is about a room.
pub(crate) fn claim(options: &Options, target: &Target, intent: &str) -> Result<Session, Failure> {
    Session::claim(
        target.cluster.dialer().world(),
        &options.state_dir()?,
        target.cluster.id(),
        &options.user()?,
        &format!("{} {intent}", target.room),
    )
}

/// Ends the command line, unless it shall be run again.
pub(crate) fn finish<T>(session: Session, result: Result<T, Failure>) -> Result<T, Failure> {
    if !matches!(result, Err(Failure::Unknown { .. })) {
        session.finish()?;
    }
    result
}

/// The song by its name, or by its number if it is not there any more.
pub(crate) fn song_of(id: EntryId, entry: Option<Entry>) -> String {
    match entry.filter(|entry| entry.id == id) {
        Some(entry) => text::entry_song(&entry),
        None => format!("song {id}"),
    }
}

/// Adds to the refusal of a command who could send it.
fn with_advice(failure: Failure, view: &View, command: &Command) -> Failure {
    if failure.code() != ErrorCode::NotAllowed {
        return failure;
    }
    let ask = text::whom_to_ask(&view.room, command, view.settled());
    let vote =
        if matches!(command, Command::Skip { .. }) { "; `jam vote` votes to skip" } else { "" };
    Failure::refused(failure.code(), format!("{failure}{ask}{vote}"))
}

fn nothing_current(view: &View, what: &str) -> Failure {
    let room = text::clean(view.room.name());
    Failure::refused(
        ErrorCode::NotCurrent,
        format!(
            "there is nothing to {what}: the queue is empty in '{room}'; add a song, or choose another room with `jam use ROOM`"
        ),
    )
}
