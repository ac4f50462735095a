//! Compares the stays of guests with this node's date, and commits the visits that extend them.

use jam_engine::error::api_error::ApiError;
use jam_proto::ids::InviteId;
use jam_proto::people::rights::Claims;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::people::{self, Actor, Denial, Person};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::v1::Done;

use super::Directory;

impl Directory {
    /// The owner of a token, as long as their login lasts, and for a guest their stay. Every
    /// request and every open stream is checked by this.
    pub(crate) fn holder<'a>(
        &self,
        state: &'a Shard,
        claims: &Claims,
    ) -> Result<&'a Person, Denial> {
        let person = state.people().holder(claims)?;
        if person.kind != people::Kind::Guest {
            return Ok(person);
        }

        let now_unix = self.now_unix();
        state.expect_stay(person, now_unix)?;
        // The guest still has another room. Getting a new token closes this one to them.
        if state.has_stay_to_close(person, now_unix) {
            return Err(Denial::TokenExpired);
        }
        Ok(person)
    }

    /// Comes before a token is renewed without a change in the log. It refuses a guest whose stay
    /// has ended, and records now and then that any other is still there.
    pub(crate) async fn visit(&self, claims: &Claims) -> Result<(), ApiError> {
        let is_due = self.group.read(|state| {
            let person = state.people().holder(claims)?;
            if person.kind != people::Kind::Guest {
                return Ok(false);
            }

            let now_unix = self.now_unix();
            state.expect_stay(person, now_unix)?;
            Ok::<_, Denial>(state.is_visit_due(person, now_unix))
        })?;

        if is_due {
            Box::pin(self.commit_visit(Actor::Device(claims.device))).await;
        }
        Ok(())
    }

    /// Lets the month begin that guests have after the upgrade, even if nobody logs in.
    pub(crate) async fn date_earlier_guests(&self) {
        if self.group.read(Shard::needs_date_for_guests) && self.group.status().leads_with_lease {
            Box::pin(self.commit_visit(Actor::Admin)).await;
        }
    }

    /// Whether the device of this token is that of a guest who comes back by a link.
    pub async fn is_returning_guest(
        &self,
        token: RefreshToken,
        link: InviteId,
    ) -> Result<bool, ApiError> {
        if self.group.read(|state| state.people().of_device(token.device()).is_none()) {
            return Ok(false);
        }

        // Another node may have made the link a moment ago.
        self.catch_up().await?;
        let now_unix = self.now_unix();
        Ok(self.group.read(|state| state.is_returning_guest(token, link, now_unix)))
    }

    async fn commit_visit(&self, actor: Actor) {
        if let Err(error) = self.change(actor, Kind::Visit(Done {})).await {
            tracing::debug!(%error, "could not record a guest's visit; will retry");
        }
    }
}
