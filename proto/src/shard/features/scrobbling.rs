//! Scrobbling as a feature of the shard: who may change it, and when a play is queued.

use super::export::{Field, Value};
use super::{Feature, Upkeep};
use crate::answer::Id;
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::library::ItemId;
use crate::plays::Play;
use crate::plays::scrobbling::{self, Scrobbler, Scrobbling};
use crate::shard::Core;
use crate::shard::answers::Sender;
use crate::wire::log::v1 as log;
use log::scrobbling_change::Kind;

impl Feature for Scrobbling {
    fn write(&self, snapshot: &mut log::ShardSnapshot) {
        snapshot.scrobbling = self.to_wire();
    }

    fn read(&mut self, snapshot: &log::ShardSnapshot, _: &mut Upkeep<'_>) -> Result<(), Malformed> {
        if let Some(stored) = &snapshot.scrobbling {
            *self = Self::from_wire(stored)?;
        }
        Ok(())
    }

    fn rename_or_forget(&mut self, was: &Author, now: &Author, _: &mut Upkeep<'_>) {
        if now.is_forgotten()
            && let Some(id) = was.id()
        {
            self.forget(id);
        }
    }

    /// Exports a person's connections without their tokens. Somebody who has none gets no field.
    fn export(&self, _: &Core, user: &User) -> Vec<Field> {
        let own = user.id().map(|id| self.of(id)).unwrap_or_default();
        if own.is_empty() {
            return Vec::new();
        }
        vec![("scrobbling", Value::list(own.iter().map(exported)))]
    }
}

impl Scrobbling {
    /// Applies a change of scrobbling. Returns the id of the connection that it has added, if it
    /// has added one.
    pub(in crate::shard) fn apply(
        &mut self,
        change: &log::ScrobblingChange,
        sender: &Sender,
    ) -> Result<Option<Id>, Rejection> {
        match change.kind.as_ref().ok_or(Malformed::Missing("the change"))? {
            Kind::Add(new) => {
                let id = self.add(sender.account()?, new)?;
                return Ok(Some(Id(id)));
            }
            Kind::Remove(id) => self.remove(sender.account()?, *id),
            Kind::SetLastfmKey(_) if !sender.operates => return Err(Denial::NeedsOperator.into()),
            Kind::SetLastfmKey(key) => self.set_lastfm_key(key),
            Kind::Settle(outcome) => self.settle(outcome)?,
        }
        Ok(None)
    }

    /// Describes an item as a listen, which has no time yet. Returns `None` if the item is not
    /// scrobbled.
    pub fn listen_of(&self, core: &Core, id: ItemId) -> Option<log::Listen> {
        let item = core.library.item(id)?;

        // Spoken items are not scrobbled. A file that was heard before it became an episode has a
        // second item, which gets the plays, so all items of the track are checked.
        let mut same_file = item.track.into_iter().flat_map(|track| core.library.items_of(track));
        if same_file.any(|other| core.library.is_spoken(other.id)) {
            return None;
        }
        scrobbling::listen_of(&item.details())
    }

    /// Queues a play when it becomes long enough, which happens once. `before_ms` of it had been
    /// recorded earlier.
    pub(in crate::shard) fn scrobble(
        &mut self,
        core: &Core,
        listener: &Author,
        play: Play,
        before_ms: u64,
    ) {
        let Some(person) = listener.id().filter(|id| !self.of(*id).is_empty()) else {
            return;
        };
        let Some(listen) = self.listen_of(core, play.item) else { return };

        let due_ms = scrobbling::due_after_ms(&listen);
        // An app has counted this play, but the song's length is unknown.
        let is_unmeasured = play.heard_ms == 0 && play.counts();
        if is_unmeasured || (before_ms < due_ms && due_ms <= play.heard_ms) {
            let listen = log::Listen { at_unix: play.at_unix.into(), ..listen };
            self.queue(person, listen);
        }
    }
}

fn exported(scrobbler: &Scrobbler) -> Value {
    let shown = scrobbler.describe();
    let waiting = scrobbler.waiting.values().map(|listen| {
        Value::record([
            ("played_unix", Value::Signed(listen.at_unix)),
            ("title", Value::text(&listen.title)),
            ("artist", Value::text(&listen.artist)),
            ("album", Value::text(&listen.album)),
        ])
    });

    Value::record([
        ("service", Value::Text(shown.service)),
        ("url", Value::Text(shown.url)),
        ("user", Value::Text(shown.user)),
        ("state", Value::Text(shown.state)),
        ("problem", Value::Text(shown.problem)),
        ("connected_unix", Value::Signed(shown.connected_unix)),
        ("sent", Value::Unsigned(shown.sent)),
        ("sent_unix", Value::Signed(shown.sent_unix)),
        ("rejected", Value::Unsigned(shown.rejected)),
        ("rejection", Value::Text(shown.rejection)),
        ("dropped", Value::Unsigned(shown.dropped)),
        ("waiting_plays", Value::list(waiting)),
    ])
}
