//! Opens sessions, and decides what an outcome implies for earlier attempts at the same operation.

use super::sessions::Opening;
use super::{Applied, Outcome, Shard};
use crate::convert::{Malformed, session_user};
use crate::ids::{Origin, SessionId};
use crate::level::FeatureLevel;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

impl Shard {
    /// Opens a session, after expiring idle ones. From the level `GUARDED` on, the outcome says
    /// whether it existed, and a full table evicts another session or refuses this one.
    pub(super) fn open_session(
        &mut self,
        open: &log::OpenSession,
        aged: SharedTime,
    ) -> Result<Applied, Malformed> {
        let id = SessionId::from_wire(&open.session)?;
        let user = session_user(&open.person, &open.user)?;
        let origin = Origin::optional(&open.origin)?;

        self.sessions.expire(aged, Some(id));
        if self.core.level < FeatureLevel::GUARDED {
            self.sessions.open_unguarded(id, &open.user, aged);
            return Ok(Applied::only(Outcome::SessionOpened { existed: None }));
        }

        let applied = match self.sessions.open(id, user, origin, aged) {
            Opening::Existed => Applied::only(Outcome::SessionOpened { existed: Some(true) }),
            Opening::New { evicted } => Applied {
                evicted,
                ..Applied::only(Outcome::SessionOpened { existed: Some(false) })
            },
            Opening::Full { limit } => Applied::only(Outcome::SessionsFull(limit)),
        };
        Ok(applied)
    }
}

impl Outcome {
    /// Whether this outcome also settles earlier, unanswered attempts to propose the same
    /// operation. An outcome that only says why this attempt changed nothing does not, because an
    /// earlier attempt may have been applied.
    pub fn settles_earlier_attempts(&self) -> bool {
        match self {
            Self::Command(reply) => {
                reply.rejection.as_ref().is_none_or(|rejection| !rejection.is_by_session())
            }
            Self::People(changed) => changed.is_ok(),
            Self::SessionsFull(_) | Self::TracksFull(_) | Self::Nothing => false,
            Self::SessionOpened { .. }
            | Self::Track(_)
            | Self::Forgotten
            | Self::Epoch
            | Self::Node(_)
            | Self::Lost
            | Self::Level(_) => true,
        }
    }
}
