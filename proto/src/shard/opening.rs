//! Opens sessions, and decides what an outcome implies for earlier attempts at the same operation.

use super::sessions::{Opening, Sessions};
use super::{Applied, Core, Outcome};
use crate::convert::{Malformed, session_user};
use crate::ids::{Origin, SessionId};
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

impl Sessions {
    /// Opens a session by the rules in force, after expiring idle ones.
    pub(super) fn apply_open(
        &mut self,
        core: &Core,
        open: &log::OpenSession,
        aged: SharedTime,
    ) -> Result<Applied, Malformed> {
        let id = SessionId::from_wire(&open.session)?;
        let user = session_user(&open.person, &open.user)?;
        let origin = Origin::optional(&open.origin)?;

        self.expire(aged, Some(id));
        Ok(core.rules.storage.open_session(self, id, user, origin, aged))
    }
}

impl From<Opening> for Applied {
    fn from(opening: Opening) -> Self {
        match opening {
            Opening::Existed => Self::only(Outcome::SessionOpened { existed: Some(true) }),
            Opening::New { evicted } => {
                Self { evicted, ..Self::only(Outcome::SessionOpened { existed: Some(false) }) }
            }
            Opening::Full { limit } => Self::only(Outcome::SessionsFull(limit)),
        }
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
            | Self::Vacant
            | Self::Lost
            | Self::Level(_) => true,
        }
    }
}
