//! Who makes a request that was let in, for the services that judge by room or by track.

use std::sync::Arc;

use http::Extensions;
use jam_proto::author::Author;
use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{PersonId, RoomCode, TrackId};
use jam_proto::people::rights::{Claims, Principal};
use jam_proto::people::{Actor, Denial, Kind, Person};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::people_change;

use super::directory::Directory;
use crate::api_error::ApiError;

/// Who asks. The default is an unverified person or a node, who may enter every room and hear every track.
#[derive(Clone, Default)]
pub struct Requester(Option<(Arc<Directory>, Principal)>);

impl Requester {
    pub fn new(directory: Arc<Directory>, principal: Principal) -> Self {
        Self(Some((directory, principal)))
    }

    /// As the admission has found.
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get().cloned().unwrap_or_default()
    }

    pub fn actor(&self) -> Actor {
        match self.0 {
            Some((_, Principal::Person(claims))) => Actor::Device(claims.device),
            Some((_, Principal::Admin)) => Actor::Admin,
            Some((_, Principal::Unverified)) | None => Actor::Anonymous,
        }
    }

    /// Who has logged in.
    pub fn person(&self) -> Option<PersonId> {
        self.login().map(|(_, claims)| claims.person)
    }

    /// What somebody who has logged in is called now.
    pub fn author(&self) -> Result<Option<Author>, ApiError> {
        self.look(|person| person.author.clone())
    }

    /// The only rooms that they may enter, if they may not enter all.
    pub fn only_rooms(&self) -> Result<Option<Vec<RoomCode>>, ApiError> {
        let rooms = |guest: &Person| guest.rooms.keys().cloned().collect();
        Ok(self.look(|person| (person.kind == Kind::Guest).then(|| rooms(person)))?.flatten())
    }

    /// For an open stream: it lasts as long as the login does, however old its token is.
    pub fn expect_logged_in(&self) -> Result<(), ApiError> {
        self.look(|_| ()).map(drop)
    }

    /// By what this node has applied.
    pub fn may_enter(&self, room: &RoomCode) -> bool {
        self.may(&|_, person| person.may_enter(room))
    }

    /// By what this node has applied.
    pub fn may_hear(&self, track: TrackId) -> bool {
        self.may(&|state, person| state.may_hear(person.id, &track))
    }

    pub async fn expect_enter(&self, room: &RoomCode) -> Result<(), ApiError> {
        self.require(Denial::NotInvited, &|_, person| person.may_enter(room)).await
    }

    /// Who may not hear a track does not learn whether the cluster has it.
    pub async fn expect_hear(&self, track: TrackId) -> Result<(), ApiError> {
        self.require(Denial::TrackGone, &|state, person| state.may_hear(person.id, &track)).await
    }

    pub async fn expect_upload(&self) -> Result<(), ApiError> {
        self.require(Denial::ListensOnly, &|_, person| person.may_upload()).await
    }

    /// Counts a command or a new session against the person's limit.
    pub fn take_turn(&self) -> Result<(), ApiError> {
        self.login()
            .map_or(Ok(()), |(directory, claims)| directory.limits.commands.take(claims.person))
    }

    /// What is judged of a command before it is proposed. `apply` judges the role.
    pub async fn expect_send(&self, command: &RoomCommand) -> Result<(), ApiError> {
        self.take_turn()?;
        match command.command {
            Command::Create { .. } => {
                self.require(Denial::NeedsAccount, &|_, person| person.kind != Kind::Guest).await
            }
            Command::Enqueue { track, .. } => {
                self.expect_enter(&command.room).await?;
                self.expect_hear(track).await
            }
            _ => self.expect_enter(&command.room).await,
        }
    }

    /// They have sent all bytes of a track, and may hear it from now on.
    pub async fn uploaded(&self, track: TrackId) -> Result<(), ApiError> {
        let Some((directory, _)) = self.login() else { return Ok(()) };
        directory.change(self.actor(), people_change::Kind::Uploaded(track.to_wire())).await
    }

    /// A no counts only from a node that has caught up: the right may be a moment old.
    async fn require(&self, denial: Denial, may: Rule<'_>) -> Result<(), ApiError> {
        let Some((directory, _)) = self.login().filter(|_| !self.may(may)) else { return Ok(()) };
        // Boxed, so that the usual way needs no large future.
        Box::pin(directory.catch_up()).await?;
        self.expect_logged_in()?;
        if self.may(may) { Ok(()) } else { Err(denial.into()) }
    }

    fn may(&self, may: Rule<'_>) -> bool {
        self.login().is_none_or(|(directory, claims)| {
            directory
                .group
                .read(|state| state.people().holder(claims).is_ok_and(|person| may(state, person)))
        })
    }

    fn look<T>(&self, look: impl FnOnce(&Person) -> T) -> Result<Option<T>, ApiError> {
        let Some((directory, claims)) = self.login() else { return Ok(None) };
        Ok(Some(directory.group.read(|state| state.people().holder(claims).map(look))?))
    }

    fn login(&self) -> Option<(&Directory, &Claims)> {
        match &self.0 {
            Some((directory, Principal::Person(claims))) => Some((directory, claims)),
            _ => None,
        }
    }
}

type Rule<'a> = &'a (dyn Fn(&Shard, &Person) -> bool + Sync);
