//! All that the screen knows, and what each input makes of it. It reads no clock and does no I/O:
//! it asks for [`Effect`]s.

mod actions;
mod answers;
mod controls;
mod input;
mod mouse;
mod order;
mod playlists;
mod removals;
mod typed;
mod undo;

use std::cell::Cell;
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use jam_listener::listener::ListenerSnapshot;
use jam_listener::net::news::{News, Unheard};
use jam_listener::print::live::LiveDetails;
use jam_listener::print::playing::{Caption, mark};
use jam_listener::print::text;
use jam_proto::author::Author;
use jam_proto::event::{Event, EventKind};
use jam_proto::ids::EntryId;
use jam_proto::playing::Playing;
use jam_proto::room::{Room, Sounding};
use jam_proto::time::SharedTime;
use jam_proto::wire::v1 as wire;
use ratatui::layout::Rect;
use tui_input::Input;

use self::undo::LastEdit;
use super::action::{Action, View};
use super::cursor::Cursor;
use super::details::Details;
use super::edits::Edits;
use super::health::Health;
use super::jobs::Upload;
use super::keymap::Keymap;
use super::library::Library;
use super::lyrics::LyricsPane;
use super::messages::{Log, Toasts, Tone};
use super::order::OrderList;
use super::order::changes::Changes;
use super::people::{self, Person};
use super::queue::QueueList;
use super::speakers::Speakers;
use super::theme::Theme;
use crate::commands::{CommandLine, Job};
use crate::notices::event_text;
use crate::order::{OrderNotices, origin};
use crate::sync::Sync;
use crate::volume::Volume;

/// What the model wants done.
#[derive(Debug)]
pub(super) enum Effect {
    Run(Job),
    ListSongs(Arc<Room>),
    ReadFolder(PathBuf),
    Redraw,
    Suspend,
    Quit,
}

/// A line that is being typed.
pub(super) struct Prompt {
    /// False: it is a command.
    pub is_search: bool,
    pub input: Input,
}

/// What covers the view until a key closes it.
pub(super) struct Overlay {
    pub page: Page,
    /// The first line in sight. Drawing keeps it within the page.
    pub top: Cell<usize>,
}

pub(super) enum Page {
    Help,
    Speakers,
    /// What a command has printed.
    Text(Vec<String>),
    /// The link of an invite.
    Invite(String),
}

/// What the mouse finds at a place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// A click does what a key does.
    Button(Action),
    /// The current song from its start to its end.
    Timeline,
    /// The rows of the view's list, from this one on.
    Rows(usize),
}

/// The state of the screen.
pub(super) struct Model {
    pub user: Author,
    /// It plays downloads, without a node.
    pub is_offline: bool,
    command_line: CommandLine,
    pub keymap: Keymap,
    pub theme: Theme,
    pub look: ListenerSnapshot,
    pub live_details: LiveDetails,
    pub here: Vec<wire::Listener>,
    /// How many more people listen.
    pub unlisted: usize,
    pub unheard: Option<Unheard>,
    pub volume: Volume,
    pub speakers: Speakers,
    pub edits: Edits,
    pub uploads: Vec<Upload>,
    pub view: View,
    pub prompt: Option<Prompt>,
    pub overlay: Option<Overlay>,
    pub queue: QueueList,
    pub order: OrderList,
    pub changes: Changes,
    /// Keys for the order that wait for a change or for rows.
    pub waiting_keys: VecDeque<Action>,
    pub library: Library,
    pub lyrics: LyricsPane,
    pub people_cursor: Cursor,
    pub health: Health,
    pub toasts: Toasts,
    /// What people did.
    pub room_log: Log,
    /// What the cluster and the player did.
    pub health_log: Log,
    /// Of the last frame.
    pub targets: Vec<(Rect, Target)>,
    pub notices: OrderNotices,
    last_edit: LastEdit,
    details: Option<Box<Details>>,
    /// The song that the mouse holds.
    grabbed: Option<EntryId>,
    /// The last key asked to quit, and was warned of uploads.
    is_quitting: bool,
    /// What was pressed in the Library view for rows that had not come yet.
    typed_ahead: Vec<Action>,
    effects: Vec<Effect>,
}

impl Model {
    /// `folder`: where the browser of files begins.
    pub fn new(
        user: Author,
        keymap: Keymap,
        theme: Theme,
        volume: Volume,
        folder: PathBuf,
        look: ListenerSnapshot,
        command_line: CommandLine,
    ) -> Self {
        Self {
            edits: Edits::new(user.clone()),
            user,
            is_offline: false,
            command_line,
            keymap,
            theme,
            look,
            live_details: LiveDetails::default(),
            here: Vec::new(),
            unlisted: 0,
            unheard: None,
            volume,
            speakers: Speakers::default(),
            uploads: Vec::new(),
            view: View::Now,
            prompt: None,
            overlay: None,
            queue: QueueList::default(),
            order: OrderList::default(),
            changes: Changes::default(),
            waiting_keys: VecDeque::new(),
            library: Library::new(folder),
            lyrics: LyricsPane::default(),
            people_cursor: Cursor::default(),
            health: Health::default(),
            toasts: Toasts::default(),
            room_log: Log::default(),
            health_log: Log::default(),
            targets: Vec::new(),
            notices: OrderNotices::default(),
            last_edit: LastEdit::default(),
            details: None,
            grabbed: None,
            is_quitting: false,
            typed_ahead: Vec::new(),
            effects: Vec::new(),
        }
    }

    /// Takes how the listener does.
    pub fn see(&mut self, look: ListenerSnapshot) {
        let is_first = self.room().is_none();
        self.look = look;
        if let Some(typed) = self.last_edit.typed.as_mut().filter(|_| self.last_edit.jobs == 0) {
            typed.ended = typed.ended.or(self.look.now);
        }
        if let Some(room) = &self.look.room {
            self.edits.follow(room);
        }
        self.refresh_queue();
        if is_first && self.view == View::Library && !self.library.shows_files {
            self.refresh_library();
        }
    }

    /// Takes news with its lines. `room` has the news folded in.
    pub fn hear(&mut self, news: &News, lines: &[String], room: Option<&Room>) {
        match news {
            News::Happened(event) => return self.hear_event(event, room),
            News::Failover { .. } => self.health.failovers_ns.push(self.look.raw_ns),
            _ => {}
        }
        for line in lines {
            self.health_log.add(line.clone(), self.look.raw_ns);
            if matches!(news, News::Failover { .. } | News::Trouble(_)) {
                self.tell(Tone::News, line.clone());
            }
        }
    }

    /// Takes the lines about the user's speakers. One that begins with `!` is a refusal.
    pub fn hear_device(&mut self, lines: Vec<String>) {
        for line in lines {
            let Some(refusal) = line.strip_prefix("! ") else {
                self.tell(Tone::News, line);
                continue;
            };
            self.overlay = None;
            self.tell(Tone::Refused, refusal);
        }
    }

    /// Takes the lines for what has changed at the player. To be called a few times a second.
    pub fn tick(&mut self, lines: &[String]) {
        self.health.sample(&self.look);
        lines.iter().for_each(|line| self.health_log.add(line.clone(), self.look.raw_ns));
    }

    /// How long until the position is a multiple of `every`, so that the seconds on the screen pass
    /// evenly.
    pub fn until_tick(&self, every: Duration) -> Duration {
        let Sounding { entry: Some(_), playing: true, position, .. } = self.sounding() else {
            return every;
        };
        every - Duration::from_nanos(position.as_nanos().unsigned_abs() % every.as_nanos() as u64)
    }

    pub fn take_effects(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// The room with the user's pending edits.
    pub fn room(&self) -> Option<&Room> {
        self.edits.shown().map(|shown| &*shown.room)
    }

    /// The instant that is shown: now, or the moment ahead at which the last edit takes effect.
    pub fn at(&self) -> SharedTime {
        let settled = self.room().map(Room::last_effective);
        self.look.now.max(settled).unwrap_or(SharedTime(0))
    }

    /// What the room is playing at the instant that is shown.
    pub fn playing(&self) -> Playing<'_> {
        self.room().map(|room| Playing::at(room, self.at())).unwrap_or_default()
    }

    /// The state of the queue, whose current song may wait for live sound.
    pub fn sounding(&self) -> Sounding {
        self.playing().queue
    }

    pub fn caption(&self) -> Option<Caption> {
        Caption::of(&self.playing().sound, &self.live_details)
    }

    /// Whether the room plays its queue or live sound.
    pub fn is_playing(&self) -> bool {
        self.room().is_some_and(Room::is_sounding)
    }

    /// Those of the current song, once they have come.
    pub fn details(&self) -> Option<&Details> {
        let track = self.sounding().entry?.track;
        self.details.as_deref().filter(|details| details.id == track)
    }

    /// Who added the current song, or which list it is from, once that is known.
    pub fn origin(&self) -> Option<String> {
        origin(self.order.window.as_deref(), self.room()?, &self.sounding().entry?)
    }

    pub fn people(&self) -> Vec<Person<'_>> {
        self.room().map(|room| people::of(room, &self.here, self.at())).unwrap_or_default()
    }

    pub fn sync(&self) -> Sync<'_> {
        Sync {
            clock: self.look.clock.as_deref(),
            raw_ns: self.look.raw_ns,
            status: &self.look.status,
        }
    }

    /// For the terminal's window.
    pub fn title(&self) -> String {
        let mark = mark(self.is_playing());
        let song = self.caption().map(|caption| format!("{mark} {} · ", caption.song));
        let room = self.room().map(|room| format!("{} · ", text::clean(room.name())));
        format!("{}{}jam", song.unwrap_or_default(), room.unwrap_or_default())
    }

    fn hear_event(&mut self, event: &Event, room: Option<&Room>) {
        // Only the room before it knows what a song that was removed is called.
        let is_gone = matches!(event.kind, EventKind::Removed { .. });
        let words = event_text(event, if is_gone { self.look.room.as_deref() } else { room });
        self.edits.hear(event);
        if let Some(typed) = self.last_edit.typed.as_mut().filter(|it| it.may_cause(event)) {
            typed.revision = typed.revision.max(event.revision.0);
        }
        if event.kind == EventKind::OrderChanged {
            self.follow_unnamed_change(event);
        }
        self.notices.push(event, words, self.look.raw_ns);
        self.announce();
    }

    fn refresh_queue(&mut self) {
        let at = self.at();
        if let Some(shown) = self.edits.shown() {
            self.queue.follow(&shown.room, at);
        }
    }

    fn refresh_library(&mut self) {
        match self.library.shows_files {
            true => self.effects.push(Effect::ReadFolder(self.library.folder.clone())),
            false => self.effects.extend(self.look.room.clone().map(Effect::ListSongs)),
        }
    }

    fn tell(&mut self, tone: Tone, words: impl AsRef<str>) {
        self.toasts.show(tone, text::clean(words.as_ref()), self.look.raw_ns);
    }

    fn open(&mut self, page: Page) {
        self.overlay = Some(Overlay { page, top: Cell::new(0) });
    }
}
