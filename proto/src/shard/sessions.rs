//! Client sessions, which make retries idempotent.
//!
//! A session has at most one command in flight, and numbers its commands in ascending order. Its
//! last command and reply are kept, so that a retry gets the same reply and is not applied again. A
//! session that was not used for a week is closed, and its commands are then refused.
//!
//! At the limit, opening a session evicts another. Sessions that never had a command are evicted
//! first, oldest first, because they remember nothing. Next come those of the origin that has the
//! most sessions, least recently used first, so that a client that opens many loses its own. A
//! session that was used within [`limits::SESSION_PROTECTED_SECS`] may still be needed for a retry,
//! so it is never evicted: the new session is refused instead.

mod origins;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use self::origins::Origins;
use crate::author::Author;
use crate::command::{Command, Rejection, Reply, RoomCommand};
use crate::ids::{Origin, RoomCode, SessionId};
use crate::limits;
use crate::time::{Flicks, SharedTime};

/// The open sessions of a shard. The sets are indexes of `by_id`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Sessions {
    /// The most sessions that may be open.
    limit: usize,
    by_id: OrdMap<SessionId, Session>,
    /// All sessions, least recently used first.
    by_use: OrdSet<(SharedTime, SessionId)>,
    /// The sessions that never had a command, oldest first.
    never_used: OrdSet<(SharedTime, SessionId)>,
    /// The sessions that have had a command.
    by_origin: Origins,
}

impl Default for Sessions {
    fn default() -> Self {
        Self::with_limit(limits::SESSIONS_MAX)
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Session {
    /// A user with an id is stored without the name, which is looked up for each command.
    pub user: Author,
    /// Where its client came from, if that is known.
    pub origin: Option<Origin>,
    /// The stamp of its last command, or of its opening.
    pub used: SharedTime,
    pub last: Option<Arc<Settled>>,
}

/// A command that was applied or refused, with its reply.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Settled {
    pub number: u64,
    pub room: RoomCode,
    pub command: Command,
    pub reply: Reply,
}

/// A session's decision about an incoming command.
pub(crate) enum Admission {
    /// The command is new. Validate and apply it on behalf of this user.
    New(Author),
    /// The command is a retry, and this was its reply.
    Repeated(Reply),
    /// The session refuses the command.
    Refused(Rejection),
}

/// The result of opening a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Opening {
    /// It was open before.
    Existed,
    /// It is open now.
    New { evicted: Option<Evicted> },
    /// It was not opened, because `limit` sessions are open and none may be evicted.
    Full { limit: usize },
}

/// A session that was closed to make room for another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Evicted {
    /// It never had a command.
    NeverUsed,
    /// It had not been used for a while.
    Idle,
}

impl Sessions {
    /// The most expired sessions that one log entry closes, so that no entry takes long.
    const SWEPT_MAX: usize = 16;

    /// An empty table for at most `limit` sessions.
    pub fn with_limit(limit: usize) -> Self {
        Self {
            limit,
            by_id: OrdMap::new(),
            by_use: OrdSet::new(),
            never_used: OrdSet::new(),
            by_origin: Origins::default(),
        }
    }

    /// Changes the limit. This closes no session, even if more than `limit` are open.
    pub fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
    }

    pub fn count(&self) -> usize {
        self.by_id.len()
    }

    pub fn is_full(&self) -> bool {
        self.by_id.len() >= self.limit
    }

    /// Opens a session. A full table evicts another session, or refuses this one.
    pub fn open(
        &mut self,
        id: SessionId,
        user: impl Into<Author>,
        origin: Option<Origin>,
        stamp: SharedTime,
    ) -> Opening {
        if self.by_id.contains_key(&id) {
            return Opening::Existed;
        }

        let mut evicted = None;
        if self.is_full() {
            let Some((victim, kind)) = self.victim(origin, stamp) else {
                return Opening::Full { limit: self.limit };
            };
            self.remove(victim);
            evicted = Some(kind);
        }

        self.insert(id, Session { user: user.into(), origin, used: stamp, last: None });
        Opening::New { evicted }
    }

    /// The session to evict for a new one from `origin`.
    fn victim(&self, origin: Option<Origin>, stamp: SharedTime) -> Option<(SessionId, Evicted)> {
        if let Some(&(_, id)) = self.never_used.get_min() {
            return Some((id, Evicted::NeverUsed));
        }

        let idle_until = stamp - Flicks::from_secs(limits::SESSION_PROTECTED_SECS);
        let if_idle = |&(used, id): &(SharedTime, SessionId)| {
            (used <= idle_until).then_some((id, Evicted::Idle))
        };
        let largest = self.by_origin.largest()?;
        if let Some(victim) = self.by_origin.oldest_of(largest).as_ref().and_then(if_idle) {
            return Some(victim);
        }

        // All sessions of the largest origin were used recently. That origin may not evict those of
        // others.
        if origin == largest { None } else { self.by_use.get_min().and_then(if_idle) }
    }

    /// Decides from its number whether a command is new, a retry, or invalid.
    pub fn admit(&self, request: &RoomCommand) -> Admission {
        let Some(session) = self.by_id.get(&request.session) else {
            return Admission::Refused(Rejection::SessionExpired);
        };

        match &session.last {
            Some(last) if request.number < last.number => {
                Admission::Refused(Rejection::Stale { number: request.number, last: last.number })
            }
            #[cfg(feature = "planted")]
            Some(_) if crate::planted::Bug::NoDeduplication.is_planted() => {
                Admission::New(session.user.clone())
            }
            Some(last) if request.number == last.number => {
                if last.room == request.room && last.command.is_repeated_by(&request.command) {
                    Admission::Repeated(last.reply.clone())
                } else {
                    Admission::Refused(Rejection::NumberReused(request.number))
                }
            }
            _ => Admission::New(session.user.clone()),
        }
    }

    /// Records an admitted command and its reply.
    pub fn settle(&mut self, request: RoomCommand, mut reply: Reply, stamp: SharedTime) {
        // A snapshot has no phrases, and a restored replica must equal this one.
        reply.remove_phrase();

        let RoomCommand { session: id, number, room, command } = request;
        let Some(session) = self.by_id.get_mut(&id) else { return };
        let used_before = session.used;
        let origin = session.origin;
        let is_first_command = session.last.is_none();
        session.used = stamp;
        session.last = Some(Arc::new(Settled { number, room, command, reply }));

        self.by_use.remove(&(used_before, id));
        self.by_use.insert((stamp, id));
        if is_first_command {
            self.never_used.remove(&(used_before, id));
            self.by_origin.add(origin, stamp, id);
        } else {
            self.by_origin.touch(origin, used_before, stamp, id);
        }
    }

    /// When a command was applied or refused, as long as it is the last of its session.
    pub fn settled_at(&self, request: &RoomCommand) -> Option<SharedTime> {
        let session = self.by_id.get(&request.session)?;
        (session.last.as_ref()?.number == request.number).then_some(session.used)
    }

    /// Closes sessions that have been idle for too long at `stamp`. It always checks `asked`, and
    /// sweeps a bounded number of others.
    pub fn expire(&mut self, stamp: SharedTime, asked: Option<SessionId>) {
        let kept_from = stamp - Flicks::from_secs(limits::SESSION_IDLE_SECS_MAX);
        for _ in 0..Self::SWEPT_MAX {
            if self.by_use.get_min().is_none_or(|(used, _)| *used >= kept_from) {
                return;
            }
            self.close_oldest();
        }

        if let Some(id) = asked
            && self.by_id.get(&id).is_some_and(|session| session.used < kept_from)
        {
            self.remove(id);
        }
    }

    /// Where the client of an open session came from, if that is known.
    pub fn origin(&self, id: &SessionId) -> Option<Origin> {
        self.by_id.get(id)?.origin
    }

    /// The user of an open session.
    pub fn user(&self, id: &SessionId) -> Option<&Author> {
        Some(&self.by_id.get(id)?.user)
    }

    /// Closes the sessions of a user. This visits all sessions.
    pub fn close_all_of(&mut self, user: &Author) {
        let own = self.by_id.iter().filter(|(_, session)| session.user == *user);
        let own: Vec<SessionId> = own.map(|(id, _)| *id).collect();
        for id in own {
            self.remove(id);
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = (&SessionId, &Session)> {
        self.by_id.iter()
    }

    /// Inserts a session, replacing any with the same id.
    pub fn insert(&mut self, id: SessionId, session: Session) {
        self.remove(id);
        self.by_use.insert((session.used, id));
        if session.last.is_some() {
            self.by_origin.add(session.origin, session.used, id);
        } else {
            self.never_used.insert((session.used, id));
        }
        self.by_id.insert(id, session);
    }

    fn remove(&mut self, id: SessionId) {
        let Some(session) = self.by_id.remove(&id) else { return };
        self.by_use.remove(&(session.used, id));
        if session.last.is_some() {
            self.by_origin.remove(session.origin, session.used, id);
        } else {
            self.never_used.remove(&(session.used, id));
        }
    }

    pub(super) fn close_oldest(&mut self) {
        if let Some(&(_, oldest)) = self.by_use.get_min() {
            self.remove(oldest);
        }
    }
}
