//! `jam join` in lines: one for each thing that happens, and on a terminal a live block below them.

use std::time::Duration;

use jam_listener::error::Failure;
use jam_listener::listener::reaction::id_meant_by_skip;
use jam_listener::options::player_args::PlayerArgs;
use jam_listener::print::output::Output;
use tokio::time::{Instant, timeout};

use crate::controls::{Controls, Edit, Pressed, Seen};
use crate::keys::{self, Key};
use crate::line::LineView;
use crate::listening::{Face, LAST_EDIT_TIMEOUT, Listening};
use crate::screen::{self, Screen};
use crate::sync::Sync;
use crate::{followed, pinned};

/// How often the line is drawn.
const DRAW_EVERY: Duration = Duration::from_millis(200);
/// How often programs are told how well it is in time.
const SYNC_EVERY: Duration = Duration::from_secs(1);

/// The lines, and the keys of the live block.
pub(crate) struct Plain<'a> {
    controls: Controls<'a>,
    screen: Screen,
    in_detail: bool,
    with_keys: bool,
    is_json: bool,
    /// When programs were told last how well it is in time.
    synced_at: Option<Instant>,
}

impl Face for Plain<'_> {
    async fn run(&mut self, listening: &mut Listening) -> Result<(), Failure> {
        let mut keys = keys::read(self.screen.may_be_live(), keys::meaning, || Key::Quit);
        loop {
            let within =
                if self.screen.is_live() { DRAW_EVERY } else { listening.listener.look_every() };
            tokio::select! {
                happened = listening.next(within) => {
                    if let Some(news) = happened? {
                        self.tell(listening.hear(&news));
                        listening.expect_welcome(&news)?;
                    }
                    self.look(listening);
                }
                Some(key) = keys.recv() => match key {
                    Key::Quit => return Ok(()),
                    Key::Suspend => self.screen.suspend().await,
                    key => self.press(key, listening),
                },
                edited = self.controls.next() => {
                    // What was done is told as an event of the room.
                    if let Err(failure) = edited {
                        self.screen.tell(format!("! {failure}"));
                    }
                }
            }
        }
    }

    async fn close(mut self, listening: &mut Listening) {
        while let Some(news) = listening.listener.waiting_news() {
            self.tell(listening.hear(&news));
        }
        self.tell(listening.due_lines(i64::MAX));
        if let Ok(Err(failure)) = timeout(LAST_EDIT_TIMEOUT, self.controls.finish()).await {
            self.screen.tell(format!("! {failure}"));
        }
    }
}

impl<'a> Plain<'a> {
    /// `edit` does what keys ask of the room.
    pub fn open(output: Output, args: &PlayerArgs, edit: Edit<'a>) -> Self {
        Self {
            controls: Controls::new(edit),
            screen: Screen::open(output, args.headless),
            in_detail: false,
            with_keys: false,
            is_json: output.is_json(),
            synced_at: None,
        }
    }

    fn tell(&self, lines: Vec<String>) {
        lines.into_iter().for_each(|line| self.screen.tell(line));
    }

    /// Shows how it goes.
    fn look(&mut self, listening: &mut Listening) {
        // In the background there is none, and a shell may have brought this process back.
        let is_live = self.screen.come_alive();
        let (look, lines) = listening.look(!is_live || self.in_detail);
        listening.follow_order(&look, 0..0);
        self.tell(lines);
        self.tell(listening.device.take_lines());
        let sync = Sync { clock: look.clock.as_deref(), raw_ns: look.raw_ns, status: &look.status };
        if self.is_json && self.synced_at.is_none_or(|at| at.elapsed() >= SYNC_EVERY) {
            self.synced_at = Some(Instant::now());
            let mut line = sync.to_json();
            followed::put_into(&mut line, look.followed);
            self.screen.tell(line.to_string());
        }
        if is_live {
            let details = listening.listener.live_details();
            let here = listening.here.borrow();
            let line = LineView {
                room: look.room.as_deref(),
                order: listening.order.window.as_deref(),
                now: look.now,
                followed: look.followed,
                unheard: listening.unheard.as_ref(),
                sync,
                in_detail: self.in_detail,
                with_keys: self.with_keys,
                status: &look.status,
                song_here: look.song_here,
                live: &details,
                here: &here.listeners,
                unlisted: here.unlisted,
                volume: listening.device.volume().percent,
                muted: listening.device.volume().is_muted,
            };
            let status = line.lines(screen::width());
            let code = pinned::lines(status.len());
            self.screen.draw([code, status].concat());
        }
    }

    /// Does what a key says, save for those that end or suspend it.
    fn press(&mut self, key: Key, listening: &mut Listening) {
        let mut volume = listening.device.volume();
        match key {
            Key::Room(key) => {
                let look = listening.listener.look();
                let seen = Seen::of(&look);
                let meant = look.room.zip(look.now);
                let skips =
                    meant.and_then(|(room, now)| id_meant_by_skip(&room, &listening.user, now));
                self.controls.press(Pressed { key, skips, seen });
            }
            Key::Louder => volume.raise(),
            Key::Softer => volume.lower(),
            Key::Mute => volume.toggle_mute(),
            Key::Here => listening.device.take_sound(),
            Key::Detail => self.in_detail = !self.in_detail,
            Key::Help => self.with_keys = !self.with_keys,
            Key::Redraw | Key::Suspend | Key::Quit => {}
        }
        if volume != listening.device.volume() {
            listening.device.set_volume(volume, &listening.listener);
        }
        self.look(listening);
    }
}
