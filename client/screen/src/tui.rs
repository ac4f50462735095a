//! `jam join` on the full screen.
//!
//! ```text
//!  keys, mouse, desktop ─┐                ┌─▶ draw ─▶ frames, written by a thread of their own
//!  the listener's state ─┼─▶ model ───────┼─▶ edits, sent one after the other
//!  fetches, jobs        ─┘  (no I/O)      └─▶ effects: fetches, jobs, suspend, quit
//! ```
//!
//! This file is the loop around the [`Model`]. It only reads what the listener publishes, so the
//! player never waits for it.

mod action;
mod collection;
mod cursor;
mod desktop;
mod details;
mod draw;
mod edits;
mod fetches;
mod health;
mod jobs;
mod keymap;
mod library;
mod lyrics;
mod messages;
mod model;
pub(crate) mod offline;
mod order;
mod people;
mod podcasts;
mod queue;
mod recommended;
mod rights;
mod shelf;
mod speakers;
mod theme;

use std::ops::ControlFlow;
use std::time::Duration;

use crossterm::event::{Event, MouseEventKind};
use futures_util::FutureExt;
use futures_util::future::{LocalBoxFuture, OptionFuture};
use jam_listener::error::Failure;
use jam_listener::net::news::News;
use jam_listener::options::player_args::PlayerArgs;
use jam_listener::options::target::Target;
use jam_listener::options::{Options, ScreenTables};
use jam_listener::print::output::Output;
use ratatui::buffer::Buffer;
use tokio::time::{Instant, timeout};

use self::action::View;
use self::desktop::Desktop;
use self::fetches::Fetches;
use self::jobs::Jobs;
use self::keymap::Keymap;
use self::model::{Effect, Model};
use self::order::changes::{Outcome, Sender};
use self::theme::{Depth, Theme};
use crate::commands::Commands;
use crate::controls::{Seen, Submit, Submitting};
use crate::keys;
use crate::listening::{Face, LAST_EDIT_TIMEOUT, Listening};
use crate::screen::{self, Frame, Screen};
use crate::volume::Volume;

/// The least time between two frames. It leaves each key of a keyboard that repeats at 60 Hz a
/// frame of its own.
const FRAME_GAP: Duration = Duration::from_millis(12);
/// Between two looks while nothing happens. The listener needs them no more often, and the clock
/// shows seconds.
const TICK: Duration = Duration::from_millis(500);
/// How long a terminal that is behind is left alone.
const BUSY_PAUSE: Duration = Duration::from_millis(50);

/// The keys and the colours that the user has chosen.
pub(crate) struct Settings {
    keymap: Keymap,
    theme: Theme,
}

impl Settings {
    pub fn read(args: &PlayerArgs) -> Result<Self, Failure> {
        let tables = ScreenTables::read()?;
        let wrong = |why| Failure::Usage(format!("config.toml: {why}"));
        let depth = Depth::of(|name| std::env::var(name).unwrap_or_default());
        Ok(Self {
            keymap: Keymap::new(&tables.keys).map_err(wrong)?,
            theme: Theme::named(&args.theme, &tables.themes, depth).map_err(Failure::Usage)?,
        })
    }
}

/// The full screen, and all that works for it.
pub(crate) struct Tui<'a> {
    model: Model,
    screen: Screen,
    output: Output,
    submit: Submit<'a>,
    sending: Option<Submitting<'a>>,
    sender: Sender,
    /// The change of the order that is being sent.
    changing: Option<LocalBoxFuture<'a, Result<Outcome, Failure>>>,
    fetches: Fetches,
    jobs: Jobs,
    desktop: Desktop,
    /// As the player has it.
    volume: Volume,
    tick_at: Instant,
    /// No frame is drawn before this.
    draw_at: Instant,
    /// The terminal may show something else than the last frame.
    is_garbled: bool,
}

impl Face for Tui<'_> {
    async fn run(&mut self, listening: &mut Listening) -> Result<(), Failure> {
        let mut events = keys::read(true, wanted, || None);
        loop {
            let wake_at = self.show(listening)?;
            // Keys that waited for the order may just have become edits.
            self.send_next(listening);
            self.model.notices.awaits_order = listening.order.is_starting;
            listening.follow_order(&self.model.look, self.model.order.visible());
            let within = wake_at.saturating_duration_since(Instant::now());
            tokio::select! {
                happened = listening.next(within) => {
                    if let Some(news) = happened? {
                        self.hear(&news, listening)?;
                    }
                }
                Some(event) = events.recv() => {
                    // The terminal has gone.
                    let Some(event) = event else { return Ok(()) };
                    self.catch_up(listening)?;
                    self.model.handle(&event);
                }
                Some(request) = self.desktop.next() => {
                    self.catch_up(listening)?;
                    self.model.grant(request);
                }
                Some(sent) = OptionFuture::from(self.sending.as_mut()) => {
                    self.sending = None;
                    self.model.settle(sent);
                }
                Some(outcome) = OptionFuture::from(self.changing.as_mut()) => {
                    self.changing = None;
                    self.model.settle_change(outcome);
                }
                Some(fetched) = self.fetches.next() => self.model.take(fetched),
                Some(ended) = self.jobs.next() => self.model.end_job(ended),
            }
            if self.carry_out(listening).await.is_break() {
                return Ok(());
            }
        }
    }

    async fn close(mut self, listening: &mut Listening) {
        let finished = timeout(LAST_EDIT_TIMEOUT, self.finish_edits(listening)).await;
        self.screen.close();
        match finished {
            Ok(Ok(())) if self.model.waiting_keys.is_empty() => {}
            Ok(Err(failure)) => self.output.remark(&format!("! {failure}")),
            _ => self.output.remark("! your last edits are not confirmed; see `jam queue`"),
        }
    }
}

impl<'a> Tui<'a> {
    /// Takes the terminal. Edits go over the connection of `target`.
    pub fn open(
        options: &'a Options,
        args: &PlayerArgs,
        settings: Settings,
        commands: Commands,
        target: Target,
        listening: &Listening,
    ) -> Self {
        let Listening { listener, user, .. } = listening;
        let (volume, output) = (Volume::new(args.volume), options.output());
        let folder = std::env::current_dir().unwrap_or_else(|_| "/".into());
        let covers = options.cache_dir().ok().filter(|_| !args.no_media_keys);
        let Settings { keymap, theme } = settings;
        Self {
            model: Model::new(
                user.clone(),
                keymap,
                theme,
                volume,
                folder,
                listener.look(),
                commands.line,
            ),
            screen: Screen::open_full(output),
            output,
            jobs: Jobs::new(options, &target.room),
            sender: Sender {
                cluster: target.cluster.clone(),
                room: target.room.to_string(),
                user: user.name().to_owned(),
                deadline: options.deadline,
                preparing: Default::default(),
            },
            changing: None,
            submit: (commands.submit)(options, target),
            sending: None,
            fetches: Fetches::new(
                listener.nodes().clone(),
                covers.map(|it| it.join("covers")),
                user.name().to_owned(),
            ),
            desktop: Desktop::new(!args.no_media_keys, args.notify),
            volume,
            tick_at: Instant::now(),
            draw_at: Instant::now(),
            is_garbled: true,
        }
    }

    fn hear(&mut self, news: &News, listening: &mut Listening) -> Result<(), Failure> {
        let lines = listening.hear(news);
        self.model.hear(news, &lines, listening.listener.room().as_deref());
        lines.into_iter().for_each(|line| self.screen.tell(line));
        listening.expect_welcome(news)
    }

    /// Brings the model up to date. It gets each event before the room that has it, so no pending
    /// edit shows twice.
    fn catch_up(&mut self, listening: &mut Listening) -> Result<(), Failure> {
        while let Some(news) = listening.listener.waiting_news() {
            self.hear(&news, listening)?;
        }
        self.model.see(listening.listener.look());
        self.model.live_details = listening.listener.live_details();
        self.model.notices.awaits_order = listening.order.is_starting;
        self.model.see_order(listening.order.window.as_ref());
        self.model.speakers.exchange(&mut listening.device);
        self.model.hear_device(listening.device.take_lines());
        self.volume = listening.device.volume();
        self.model.volume = self.volume;
        Ok(())
    }

    /// Draws, unless the last frame is too young. Returns when to come back at the latest.
    fn show(&mut self, listening: &mut Listening) -> Result<Instant, Failure> {
        let now = Instant::now();
        if now < self.draw_at {
            return Ok(self.draw_at);
        }
        self.catch_up(listening)?;
        if now >= self.tick_at {
            self.tick(listening);
            self.tick_at = now + self.model.until_tick(TICK);
        }
        self.model.uploads = self.jobs.uploads();
        self.model.changes.preparing =
            self.sender.preparing.borrow().clone().filter(|_| self.changing.is_some());
        if let Some(entry) = self.model.sounding().entry {
            self.fetches.details(entry.track);
        }
        self.fetches.watch_nodes(self.model.view == View::Health);
        self.desktop.tell(self.model.desktop_state());
        // In the background there is no screen, and a shell may have brought this process back.
        let is_behind = self.screen.come_alive() && !self.draw();
        self.draw_at = now + if is_behind { BUSY_PAUSE } else { FRAME_GAP };
        let line_at =
            now + self.model.lyrics.until_next_line(&self.model.sounding()).unwrap_or(TICK);
        Ok(if is_behind { self.draw_at } else { self.tick_at.min(line_at) })
    }

    fn tick(&mut self, listening: &mut Listening) {
        let (_, lines) = listening.look(true);
        if listening.here.has_changed().unwrap_or(false) {
            let here = listening.here.borrow_and_update().clone();
            (self.model.here, self.model.unlisted) = (here.listeners, here.unlisted);
        }
        self.model.unheard = listening.unheard.clone();
        self.model.tick(&lines);
        lines.into_iter().for_each(|line| self.screen.tell(line));
    }

    /// False: the terminal does not take the frame yet.
    fn draw(&mut self) -> bool {
        let mut cells = Buffer::empty(screen::area());
        let (cursor, targets) = draw::draw(&self.model, &mut cells);
        self.model.targets = targets;
        let (title, is_fresh) = (self.model.title(), self.is_garbled);
        let is_taken = self.screen.show(Frame { cells, cursor, title, is_fresh });
        self.is_garbled &= !is_taken;
        is_taken
    }

    /// Does what the model asks for.
    async fn carry_out(&mut self, listening: &mut Listening) -> ControlFlow<()> {
        if self.volume != self.model.volume {
            self.volume = self.model.volume;
            listening.device.set_volume(self.volume, &listening.listener);
        }
        self.send_next(listening);
        if let Some(room) = self.model.room() {
            self.fetches.page(room, self.model.library.wanted());
        }
        self.fetches.watch_collection(self.model.library.collection().and_then(|it| it.watched()));
        for effect in self.model.take_effects() {
            match effect {
                Effect::Quit => return ControlFlow::Break(()),
                Effect::Suspend => self.screen.suspend().await,
                Effect::Redraw => self.is_garbled = true,
                Effect::Run(job) => self.jobs.start(job),
                Effect::ReadFolder(folder) => self.fetches.folder(folder),
                Effect::ListSongs(room) => {
                    self.fetches.songs(room, !self.model.library.songs.is_filled());
                }
            }
        }
        ControlFlow::Continue(())
    }

    fn send_next(&mut self, listening: &Listening) {
        if self.changing.is_none()
            && let Some(change) = self.model.changes.pending.front()
        {
            self.changing = Some(self.sender.clone().send(change.clone()).boxed_local());
        }
        if self.sending.is_none()
            && let Some(command) = self.model.edits.send()
        {
            self.sending = Some((self.submit)(command, Seen::of(&listening.listener.look())));
        }
    }

    /// Sends all that waits: whoever leaves wants the last key to count.
    async fn finish_edits(&mut self, listening: &Listening) -> Result<(), Failure> {
        loop {
            self.send_next(listening);
            if let Some(changing) = self.changing.take() {
                self.model.settle_change(Ok(changing.await?));
                continue;
            }
            let Some(sending) = self.sending.take() else { return Ok(()) };
            self.model.edits.done(&sending.await?);
        }
    }
}

/// Every event but those of a mouse that only hovers.
fn wanted(event: &Event) -> Option<Option<Event>> {
    let hovers = matches!(event, Event::Mouse(mouse) if mouse.kind == MouseEventKind::Moved);
    (!hovers).then(|| Some(event.clone()))
}

#[cfg(test)]
mod tests;
