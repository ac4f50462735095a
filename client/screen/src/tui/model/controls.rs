//! Edits of what sounds, by keys and by the desktop. Each names the song that the screen shows.

use jam_listener::listener::reaction::id_meant_by_skip;
use jam_listener::options::SeekTo;
use jam_listener::print::live::LiveStatus;
use jam_proto::command::Command;
use jam_proto::event::Repeat;
use jam_proto::ids::EntryId;
use jam_proto::playing::{Ability, Sound};
use jam_proto::room::Room;
use jam_proto::time::Flicks;

use super::Model;
use crate::keys::STEP_SECS;
use crate::tui::action::{Action, Control};
use crate::tui::desktop::{DesktopState, Request};
use crate::tui::edits::Edit;
use crate::tui::messages::Tone;
use crate::tui::order::changes::{Call, Change};
use crate::tui::order::song_name;
use crate::tui::rights::{self, ANOTHERS};
use crate::volume::Volume;

const DRY: &str = "no song is current; add one first";

impl Model {
    /// Does what the desktop asks for.
    pub fn grant(&mut self, request: Request) {
        match request {
            Request::Control(control) => self.act(Action::Control(control)),
            Request::Shuffle(is_on) => self.set_shuffle(is_on),
            Request::Play => self.set_playing(true),
            Request::Pause => self.set_playing(false),
            Request::Seek(to) => self.seek(to),
            Request::Volume(percent) => self.volume = Volume::new(percent),
        }
    }

    /// What the desktop is told.
    pub fn desktop_state(&self) -> DesktopState {
        let playing = self.playing();
        let id = playing.sound.entry().map(|entry| entry.id);
        let position = playing.position().unwrap_or_default();
        let may = |command| {
            self.room()
                .is_some_and(|room| rights::check(&self.user, room, &command, self.at()).is_ok())
        };
        let (origin, details) = match playing.sound {
            Sound::Nothing => (None, None),
            Sound::Entry(_) => (self.origin(), self.details()),
            Sound::Live(live) => {
                let status = self.room().map(|room| LiveStatus::of(room, live, &self.live_details));
                (status.map(|status| status.origin), None)
            }
        };

        DesktopState {
            caption: self.caption(),
            cover: details.and_then(|it| Some(it.cover_file.as_ref()?.0.clone())),
            origin,
            is_playing: self.is_playing(),
            is_shuffled: self.is_shuffled(),
            position,
            volume_percent: if self.volume.is_muted { 0 } else { self.volume.percent },
            may_skip: playing.sound.id().is_some_and(|entry| may(Command::Skip { entry })),
            may_go_back: may(Command::Back { entry: id }),
            may_pause: may(Command::Pause { entry: id }),
            may_seek: playing.entry_for(Ability::Seek).is_some()
                && may(Command::Seek { entry: ANOTHERS, position }),
        }
    }

    pub(super) fn control(&mut self, control: Control) {
        match control {
            Control::Toggle => self.set_playing(!self.is_playing()),
            Control::Skip => self.skip(),
            Control::Back => self.go_back(),
            Control::Vote => match self.meant() {
                Some(entry) => {
                    let vote = Edit::new(Command::Vote { entry, present: 0 });
                    let undo = Change::new(Call::WithdrawVote, "");
                    self.submit_undone_by(vec![vote], self.order.window.is_some().then_some(undo));
                }
                None => self.tell_nothing_is_meant(),
            },
            Control::Rewind => self.seek(SeekTo::By(Flicks::from_secs(-STEP_SECS))),
            Control::Forward => self.seek(SeekTo::By(Flicks::from_secs(STEP_SECS))),
            Control::Shuffle => self.set_shuffle(!self.is_shuffled()),
            Control::Repeat => {
                let before = self.room().map_or(Repeat::Off, Room::repeat);
                let repeat = match before {
                    Repeat::Off => Repeat::All,
                    Repeat::All => Repeat::One,
                    Repeat::One => Repeat::Off,
                };
                self.submit_with_undo(
                    Command::Repeat { repeat },
                    Command::Repeat { repeat: before },
                );
            }
        }
    }

    pub(super) fn seek(&mut self, to: SeekTo) {
        let playing = self.playing();
        let position = playing.queue.position;
        let current = match playing.sound {
            Sound::Nothing => return self.tell(Tone::Refused, DRY),
            Sound::Entry(entry) => entry,
            Sound::Live(live) => {
                // The room says why it refuses.
                let seek = Command::Seek { entry: live.stream, position: Flicks::ZERO };
                self.submit(vec![Edit::new(seek)]);
                return;
            }
        };
        let seek = |position| Command::Seek { entry: current.id, position };
        self.submit_with_undo(seek(to.from(position, current.length())), seek(position));
    }

    fn submit_with_undo(&mut self, command: Command, undo: Command) {
        self.submit(vec![Edit::new(command).undone_by(Edit::new(undo))]);
    }

    fn set_playing(&mut self, plays: bool) {
        let entry = self.current();
        match plays {
            _ if plays == self.is_playing() => {}
            true => self.submit_with_undo(Command::Play { entry }, Command::Pause { entry }),
            false => self.submit_with_undo(Command::Pause { entry }, Command::Play { entry }),
        }
    }

    fn skip(&mut self) {
        let Some(entry) = self.meant() else { return self.tell_nothing_is_meant() };
        let (skip, at) = (Command::Skip { entry }, self.at());
        if let Err(why) = self.edits.expect_right(&skip, at) {
            let may_vote =
                self.edits.expect_right(&Command::Vote { entry, present: 0 }, at).is_ok();
            let vote = self.keymap.hint(Action::Control(Control::Vote), "votes to skip");
            let parts = [why].into_iter().chain(vote.filter(|_| may_vote));
            return self.tell(Tone::Refused, parts.collect::<Vec<_>>().join("; "));
        }
        if self.playing().forbids(Ability::GoBack) {
            // Only its sender can start live sound again.
            self.submit(vec![Edit::new(skip)]);
            return;
        }
        let next = self.queue.entries().get(1).map(|next| next.id);
        self.submit_with_undo(skip, Command::Back { entry: next });
    }

    /// In an order a skip would not undo it, since requests go ahead of the list's song.
    fn go_back(&mut self) {
        let back = Command::Back { entry: self.current() };
        let left = self.order.shown().and_then(|window| window.head.current.as_ref());
        let replay = left.map(|row| Change::new(Call::Play(row.row.clone()), song_name(row)));
        match self.room().and_then(|room| room.history_at(self.at()).pop()) {
            Some(played) if replay.is_none() => {
                self.submit_with_undo(back, Command::Skip { entry: played.id });
            }
            _ => self.submit_undone_by(vec![Edit::new(back)], replay),
        }
    }

    fn current(&self) -> Option<EntryId> {
        self.sounding().entry.map(|entry| entry.id)
    }

    /// What a skip or a vote is about: the live sound, or else the current song.
    pub(super) fn skippable(&self) -> Option<EntryId> {
        self.playing().sound.id()
    }

    fn tell_nothing_is_meant(&mut self) {
        let why = if self.current().is_some() { "the live sound is already skipped" } else { DRY };
        self.tell(Tone::Refused, why);
    }

    fn meant(&self) -> Option<EntryId> {
        id_meant_by_skip(self.room()?, &self.user, self.at())
    }
}
