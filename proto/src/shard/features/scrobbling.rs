//! Scrobbling as a feature of the shard: who may change it, and when a play is queued.

use super::export::{Field, Value};
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::level::FeatureLevel;
use crate::library::ItemId;
use crate::plays::Play;
use crate::plays::scrobbling::{self, Scrobbler, Scrobbling};
use crate::shard::answers::Answer;
use crate::shard::{Applied, Shard};
use crate::wire::log::v1 as log;
use log::scrobbling_change::Kind;

impl Feature for Scrobbling {
    type Change<'a> = &'a log::ScrobblingChange;

    const STORED_SINCE: FeatureLevel = FeatureLevel::COLLECTION;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match change.kind {
            None
            | Some(Kind::Add(_) | Kind::Remove(_) | Kind::SetLastfmKey(_) | Kind::Settle(_)) => {
                FeatureLevel::COLLECTION
            }
        }
    }

    /// A new connection is answered with its id.
    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        proposal.answer_once(shard, |shard, sender, _| {
            let all = &mut shard.features.scrobbling;
            match change.kind.as_ref().ok_or(Malformed::Missing("the change"))? {
                Kind::Add(new) => return Ok(Answer::of(all.add(sender.account()?, new)?)),
                Kind::Remove(id) => all.remove(sender.account()?, *id),
                Kind::SetLastfmKey(_) if !sender.operates => {
                    return Err(Denial::NeedsOperator.into());
                }
                Kind::SetLastfmKey(key) => all.set_lastfm_key(key),
                Kind::Settle(outcome) => all.settle(outcome)?,
            }
            Ok(Answer::default())
        })
    }

    fn write(shard: &Shard, snapshot: &mut log::ShardSnapshot) {
        snapshot.scrobbling = shard.features.scrobbling.to_wire();
    }

    fn read(shard: &mut Shard, snapshot: &log::ShardSnapshot) -> Result<(), Malformed> {
        if let Some(stored) = &snapshot.scrobbling {
            shard.features.scrobbling = Self::from_wire(stored)?;
        }
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        if let Some(id) = was.id().filter(|_| now.is_forgotten()) {
            shard.features.scrobbling.forget(id);
        }
    }

    /// Only for somebody who has a connection. It has no token.
    fn export(shard: &Shard, user: &User) -> Vec<Field> {
        let own = user.id().map(|id| shard.features.scrobbling.of(id)).unwrap_or_default();
        if own.is_empty() {
            return Vec::new();
        }
        vec![("scrobbling", Value::list(own.iter().map(exported)))]
    }
}

impl Shard {
    /// The connections to scrobbling services.
    #[doc(hidden)]
    pub fn scrobbling(&self) -> &Scrobbling {
        &self.features.scrobbling
    }

    /// An item as a listen without a time. `None` if it is not scrobbled.
    #[doc(hidden)]
    pub fn listen_of(&self, id: ItemId) -> Option<log::Listen> {
        let item = self.library.item(id)?;
        // A file that was heard before it became an episode has a second item, which gets the plays.
        let mut same_file = item.track.into_iter().flat_map(|track| self.library.items_of(track));
        if same_file.any(|other| self.library.is_spoken(other.id)) {
            return None;
        }
        scrobbling::listen_of(&item.details())
    }

    /// Queues a play when it becomes long enough, which happens once. `before_ms` of it had been recorded earlier.
    pub(in crate::shard) fn scrobble(&mut self, listener: &Author, play: Play, before_ms: u64) {
        let Some(person) = listener.id().filter(|id| !self.scrobbling().of(*id).is_empty()) else {
            return;
        };
        let Some(listen) = self.listen_of(play.item) else { return };
        let due_ms = scrobbling::due_after_ms(&listen);
        // An app has counted a song whose length is unknown.
        let is_unmeasured = play.heard_ms == 0 && play.counts();
        if is_unmeasured || (before_ms < due_ms && due_ms <= play.heard_ms) {
            let listen = log::Listen { at_unix: play.at_unix.into(), ..listen };
            self.features.scrobbling.queue(person, listen);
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
