//! How private a play is. That is decided when it is heard, so that nothing reveals it afterwards:
//! neither a room that is opened or closed, nor a setting that is turned on.

use super::{History, Plays, RoomPlays};
use crate::ids::RoomCode;
use crate::time::SharedTime;

/// Where a play was heard, from the least to the most private. Snapshots store these numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Place {
    /// A room that anybody with its code may enter.
    #[default]
    Open = 0,
    /// A room for its members.
    Private = 1,
    /// A personal room, a download or another app.
    Personal = 2,
}

/// What decides who may learn of a play, besides its listener.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Secrecy {
    /// Where it was heard.
    pub place: Place,
    /// Whether its listener was told that operators' reports include it, although it is private.
    pub is_reportable: bool,
}

impl Secrecy {
    /// Whether it was heard anywhere else than in an open room.
    pub fn is_private(self) -> bool {
        self.place != Place::Open
    }

    pub(crate) fn is_shown_to_operators(self) -> bool {
        !self.is_private() || self.is_reportable
    }

    /// The secrecy of a play that has both parts.
    pub(super) fn strictest(self, other: Self) -> Self {
        let place = self.place.max(other.place);
        let is_shown = self.is_shown_to_operators() && other.is_shown_to_operators();
        Self { place, is_reportable: place != Place::Open && is_shown }
    }
}

impl Plays {
    /// The secrecy of listening that began at `from_ms` of shared time. The time of its report does
    /// not count, because an offline player may send it much later.
    pub(crate) fn secrecy_at(&self, place: Place, from_ms: i64) -> Secrecy {
        let was_told = self.private_reported_from.is_some_and(|from| from.as_millis() <= from_ms);
        Secrecy { place, is_reportable: place != Place::Open && was_told }
    }

    /// Reports private listening from this time on, unless it is reported already. `None` ends
    /// that.
    pub(crate) fn report_private_from(&mut self, from: Option<SharedTime>) {
        self.private_reported_from = from.map(|now| self.private_reported_from.unwrap_or(now));
    }

    /// Gives all plays of each room one place.
    pub(crate) fn place_all(&mut self, place_of: impl Fn(&RoomCode, &RoomPlays) -> Place) {
        for (code, room) in self.rooms.clone() {
            let secrecy = Secrecy { place: place_of(&code, &room), is_reportable: false };
            for listener in room.histories.keys() {
                self.edit(&code, listener, |history| history.set_secrecy(secrecy));
            }
        }
    }
}

impl History {
    fn set_secrecy(&mut self, secrecy: Secrecy) {
        for play in self.plays.iter_mut().chain(&mut self.months) {
            play.secrecy = secrecy;
        }
    }

    /// This history without what was heard in a personal room.
    pub(super) fn without_personal(mut self) -> Self {
        self.plays.retain(|play| play.secrecy.place != Place::Personal);
        self.months.retain(|play| play.secrecy.place != Place::Personal);
        self
    }
}
