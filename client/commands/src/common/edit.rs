//! Applies one edit to a room. The room is read first, so that the edit can name the current song.
//! If the room has moved on by the time that the edit takes effect, nothing happens and the user is
//! told why.
//!
//! The playback controls that both keys and commands send are here too.

mod current;
pub mod keys;
mod vote;

use std::time::Duration;

use jam_listener::error::Failure;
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

/// The session step of a command line that makes a single edit.
const STEP: &str = "edit";
const COPY_TIMEOUT: Duration = Duration::from_secs(5);
const COPY_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Edits one room, and shows the results.
pub struct Editor<'a> {
    pub(crate) options: &'a Options,
    pub(crate) target: Target,
    pub(crate) output: Output,
    /// The room as a listener has seen it, which saves the next edit from reading it.
    seen: Option<View>,
    /// The revision from which the room shows all edits of this editor. It is `None` after a failed
    /// edit, since that is then unknown.
    min_revision: Option<Revision>,
}

/// A command for the room, and the messages for its outcomes.
pub(crate) struct Edit {
    pub command: Command,
    /// The message for success.
    pub done: String,
    refusal: Option<RefusalMessage>,
}

/// Replaces the room's message for one error code, because the room names songs by their numbers
/// and people know them by their titles.
struct RefusalMessage {
    code: ErrorCode,
    message: String,
}

impl Edit {
    pub(crate) fn new(command: Command, done: impl Into<String>) -> Result<Self, Failure> {
        Ok(Self { command, done: done.into(), refusal: None })
    }
}

impl<'a> Editor<'a> {
    /// Opens the room that `word` names, or else the default room.
    pub(crate) async fn open(
        options: &'a Options,
        word: Option<&str>,
        output: Output,
    ) -> Result<Self, Failure> {
        let target = Target::find(options, word).await?;
        Ok(Self::of(options, target, output))
    }

    /// Edits a room that was found already.
    pub fn of(options: &'a Options, target: Target, output: Output) -> Self {
        Self { options, target, output, seen: None, min_revision: Some(Revision(0)) }
    }

    /// Prepares one more edit at the listener's home node. If the room that the listener has `seen`
    /// includes all earlier edits, it saves a round trip.
    pub(crate) async fn prepare_next_edit(&mut self, seen: Option<Seen>) {
        let cluster = &mut self.target.cluster;
        cluster.extend(self.options.deadline);
        if !cluster.use_home() {
            // The node in use may hang. If no other one answers, the edit reports that.
            let _ = cluster.refind().await;
        }

        let is_current =
            |seen: &Seen| self.min_revision.is_some_and(|min| seen.room.revision() >= min);
        self.seen = seen.filter(is_current).map(|seen| View::at(&seen.room, seen.now));
    }

    /// Gives up the connection until the next edit.
    pub(crate) fn release(&mut self) {
        self.target.cluster.release();
    }

    /// `jam play`
    pub async fn play(&mut self) -> Result<(), Failure> {
        let (settled, done) = self.settle("play", "playing", play).await?;

        let order = self.order().await;
        let message = match order.as_ref().and_then(show::awaited) {
            Some(song) => format!("playing {song} as soon as it is copied"),
            None => text::evening_over(order.as_ref()).unwrap_or(done),
        };
        self.show(&settled, message);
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
                    // Live sound has no position. The room refuses this, and says why.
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

    /// `jam skip`. With `entry`, it skips only if that entry is current.
    pub(crate) async fn skip(&mut self, entry: Option<EntryId>) -> Result<(), Failure> {
        let intent = entry.map_or_else(|| "skip".to_owned(), |entry| format!("skip {entry}"));
        let user = self.options.user()?;
        let awaited = self.awaited().await;
        let skip = |view: &View| current::skip(view, entry, &user, awaited.as_deref());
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

        // Songs that ended by themselves since the last edit are not in the history yet, so only a
        // new read shows which song is current now.
        if !settled.earlier {
            if let Some(song) = self.awaited().await {
                done = format!("back to {song}, as soon as it is copied");
            } else if let Ok(view) = View::of(&mut self.target).await
                && let Some(entry) = view.room.at(view.settled()).entry
            {
                done = format!("back to {}", text::entry_song(&entry));
            }
        }
        self.show(&settled, done);
        Ok(())
    }

    /// Explains why `jam back` is refused in a room with a list, where later songs of the list may
    /// well have been played. Returns `None` without a list.
    async fn at_start_of_list(&mut self) -> Option<Failure> {
        let title = text::clean(&self.order().await?.list?.title);
        let message = format!("{title} starts here, and there is no earlier song to go back to");
        Some(Failure::refused(ErrorCode::NoHistory, message))
    }

    /// Waits a moment while the next song is being copied, so that a command after this one finds
    /// it current.
    pub(crate) async fn wait_for_copy(&mut self) {
        let copied = async {
            while let Ok(order) = read::head(self.options, &mut self.target).await
                && show::awaited(&order).is_some()
            {
                sleep(COPY_POLL_INTERVAL).await;
            }
        };
        // The edit has succeeded, even if the copy takes longer.
        let _ = timeout(COPY_TIMEOUT, copied).await;
    }

    /// Sends a command without reading the room first. `intent` identifies the command line, so
    /// that a rerun resumes it.
    pub async fn send(&mut self, intent: &str, command: &Command) -> Result<Settled, Failure> {
        let mut session = claim(self.options, &self.target, intent)?;
        let Target { cluster, room, .. } = &mut self.target;
        let sent = match session.resume(cluster, STEP).await {
            Ok(Some(earlier)) => Ok(earlier),
            Ok(None) => session.submit(cluster, STEP, room, command.to_wire()).await,
            Err(failure) => Err(failure),
        };
        finish(session, sent)
    }

    /// Sends an edit as [`Self::settle`] does, and shows its message.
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

    /// Sends the edit that `to_edit` builds from the current room, and returns its outcome and its
    /// message.
    ///
    /// An earlier run of the same command line, which `intent` identifies, may have sent the edit
    /// already. That edit was about the song that was current then, so the general message
    /// `earlier` is used for it.
    pub(crate) async fn settle(
        &mut self,
        intent: &str,
        earlier: &str,
        to_edit: impl Fn(&View) -> Result<Edit, Failure>,
    ) -> Result<(Settled, String), Failure> {
        let Self { options, target, seen, .. } = self;
        let mut session = claim(options, target, intent)?;

        let editing = async {
            if let Some(settled) = session.resume(&mut target.cluster, STEP).await? {
                return Ok((settled, format!("{earlier} (by the previous run)")));
            }

            let view = match seen.take() {
                Some(view) => view,
                None => View::of(target).await?,
            };
            let Edit { command, done, refusal } = to_edit(&view)?;

            let submitted =
                session.submit(&mut target.cluster, STEP, &target.room, command.to_wire()).await;
            let settled = submitted.map_err(|failure| match refusal {
                Some(RefusalMessage { code, message }) if code == failure.code() => {
                    Failure::refused(code, message)
                }
                _ => with_advice(failure, &view, &command),
            })?;
            Ok((settled, done))
        };
        let outcome = editing.await;

        self.min_revision =
            outcome.as_ref().ok().map(|(settled, _)| Revision(settled.reply.revision));
        finish(session, outcome)
    }

    /// Reads the head of the room's order for a message, since the queue may be only the beginning
    /// of what the room will play.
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

/// The JSON result of an edit.
pub(crate) fn edit_json(room: &RoomCode, settled: &Settled) -> Value {
    json!({
        "room": room.as_str(),
        "revision": settled.reply.revision,
        "effective_at_ns": SharedTime(settled.reply.effective_at).as_nanos(),
        "repeated": settled.earlier,
    })
}

/// Claims the session for a command line about a room, or resumes its unfinished one.
pub(crate) fn claim(options: &Options, target: &Target, intent: &str) -> Result<Session, Failure> {
    Session::claim(
        target.cluster.dialer().world(),
        &options.state_dir()?,
        target.cluster.id(),
        &options.user()?,
        &format!("{} {intent}", target.room),
    )
}

/// Finishes the session. If the outcome is unknown, the session stays open so that a rerun resumes
/// it.
pub(crate) fn finish<T>(session: Session, result: Result<T, Failure>) -> Result<T, Failure> {
    if !matches!(result, Err(Failure::Unknown { .. })) {
        session.finish()?;
    }
    result
}

/// Names a song by its title, or by its number if the entry is gone.
pub(crate) fn song_of(id: EntryId, entry: Option<Entry>) -> String {
    match entry.filter(|entry| entry.id == id) {
        Some(entry) => text::entry_song(&entry),
        None => format!("song {id}"),
    }
}

/// If a command is not allowed, adds to the message who could send it instead.
fn with_advice(failure: Failure, view: &View, command: &Command) -> Failure {
    if failure.code() != ErrorCode::NotAllowed {
        return failure;
    }

    let ask = text::whom_to_ask(&view.room, command, view.settled());
    let vote =
        if matches!(command, Command::Skip { .. }) { "; `jam vote` votes to skip" } else { "" };
    Failure::refused(failure.code(), format!("{failure}{ask}{vote}"))
}

/// The error for an action, such as "skip", that needs a current song.
fn nothing_current(view: &View, what: &str) -> Failure {
    let room = text::clean(view.room.name());
    Failure::refused(
        ErrorCode::NotCurrent,
        format!(
            "there is nothing to {what}: the queue is empty in '{room}'; add a song, or choose another room with `jam use ROOM`"
        ),
    )
}
