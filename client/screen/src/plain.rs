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
use crate::listening::{Frontend, LAST_EDIT_TIMEOUT, Listening};
use crate::screen::{self, Screen};
use crate::sync::Sync;
use crate::{followed, pinned};

/// How often the live block is drawn.
const DRAW_EVERY: Duration = Duration::from_millis(200);
/// How often JSON output gets a `sync` event.
const SYNC_EVERY: Duration = Duration::from_secs(1);

/// The frontend that prints lines, and handles the keys of the live block.
pub(crate) struct Plain<'a> {
    controls: Controls<'a>,
    screen: Screen,
    in_detail: bool,
    with_keys: bool,
    is_json: bool,
    /// When the last `sync` event was printed.
    synced_at: Option<Instant>,
}

impl Frontend for Plain<'_> {
    /// Prints news, refreshes the display and handles keys, until the user quits or listening
    /// fails.
    async fn run(&mut self, listening: &mut Listening) -> Result<(), Failure> {
        let mut keys = keys::read_if(self.screen.may_be_live(), keys::meaning, || Key::Quit);
        loop {
            let within =
                if self.screen.is_live() { DRAW_EVERY } else { listening.listener.look_every() };
            tokio::select! {
                happened = listening.next(within) => {
                    if let Some(news) = happened? {
                        self.print_lines(listening.handle_news(&news));
                        listening.check_not_expelled(&news)?;
                    }
                    self.refresh(listening);
                }
                Some(key) = keys.recv() => match key {
                    Key::Quit => return Ok(()),
                    Key::Suspend => self.screen.suspend().await,
                    key => self.press(key, listening),
                },
                edited = self.controls.next() => {
                    // A successful edit is reported through its event.
                    if let Err(failure) = edited {
                        self.screen.print_line(format!("! {failure}"));
                    }
                }
            }
        }
    }

    async fn close(mut self, listening: &mut Listening) {
        while let Some(news) = listening.listener.waiting_news() {
            self.print_lines(listening.handle_news(&news));
        }
        self.print_lines(listening.due_lines(i64::MAX));

        match timeout(LAST_EDIT_TIMEOUT, self.controls.finish()).await {
            Ok(Ok(())) => {}
            Ok(Err(failure)) => self.screen.print_line(format!("! {failure}")),
            Err(_) => self
                .screen
                .print_line("! your last edits are not confirmed; see `jam queue`".to_owned()),
        }
    }
}

impl<'a> Plain<'a> {
    /// `edit` sends the edits that keys make.
    pub fn open(output: Output, args: &PlayerArgs, edit: Edit<'a>) -> Self {
        Self {
            controls: Controls::new(edit),
            screen: Screen::open_for_player(output, args),
            in_detail: false,
            with_keys: false,
            is_json: output.is_json(),
            synced_at: None,
        }
    }

    fn print_lines(&self, lines: Vec<String>) {
        for line in lines {
            self.screen.print_line(line);
        }
    }

    /// Prints the new notices, and draws the live block.
    fn refresh(&mut self, listening: &mut Listening) {
        // There is no live block in the background, but the shell may have brought this process
        // back to the foreground.
        let is_live = self.screen.try_go_live();
        listening.notices.set_reports_short_outages(!is_live || self.in_detail);
        let (snapshot, lines) = listening.poll();
        listening.follow_order(&snapshot, 0..0);
        self.print_lines(lines);
        self.print_lines(listening.device.take_lines());

        let sync = Sync {
            clock: snapshot.clock.as_deref(),
            raw_ns: snapshot.raw_ns,
            status: &snapshot.status,
        };
        if self.is_json && self.synced_at.is_none_or(|at| at.elapsed() >= SYNC_EVERY) {
            self.synced_at = Some(Instant::now());
            let mut line = sync.to_json();
            followed::put_into(&mut line, snapshot.followed);
            self.screen.print_line(line.to_string());
        }

        if is_live {
            let details = listening.listener.live_details();
            let here = listening.here.borrow();
            let line = LineView {
                room: snapshot.room.as_deref(),
                order: listening.order.window.as_deref(),
                now: snapshot.now,
                followed: snapshot.followed,
                unheard: listening.unheard.as_ref(),
                sync,
                in_detail: self.in_detail,
                with_keys: self.with_keys,
                status: &snapshot.status,
                song_here: snapshot.song_here,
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

    /// Handles any key other than those that quit or suspend.
    fn press(&mut self, key: Key, listening: &mut Listening) {
        let mut volume = listening.device.volume();
        match key {
            Key::Room(key) => {
                let snapshot = listening.listener.look();
                let seen = Seen::of(&snapshot);
                let room_and_time = snapshot.room.zip(snapshot.now);
                let skips = room_and_time
                    .and_then(|(room, now)| id_meant_by_skip(&room, &listening.user, now));
                self.controls.press(Pressed { key, skips, seen });
            }
            Key::Louder => volume.raise(),
            Key::Softer => volume.lower(),
            Key::Mute => volume.toggle_mute(),
            Key::Here => listening.device.take_sound(),
            Key::Detail => self.in_detail = !self.in_detail,
            Key::LoginLink => pinned::LOGIN_LINK_KEY.notify_waiters(),
            Key::Help => self.with_keys = !self.with_keys,
            Key::Redraw | Key::Suspend | Key::Quit => {}
        }

        if volume != listening.device.volume() {
            listening.device.set_volume(volume, &listening.listener);
        }
        self.refresh(listening);
    }
}
