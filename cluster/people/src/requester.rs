//! Who makes a request that was let in, for the services that judge by room or by track.

use std::sync::Arc;

use http::Extensions;
use jam_engine::error::api_error::ApiError;
use jam_engine::task::opaque::Opaque;
use jam_proto::author::Author;
use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{DeviceId, PersonId, RoomCode, TrackId};
use jam_proto::people::rights::{Circumstances, Claims, Need, Principal};
use jam_proto::people::{Actor, Denial, Kind, Person};
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::people_change;
use jam_proto::wire::v1::HeardSpan;

use super::directory::Directory;

/// Who asks. The default is a node, who may enter every room and hear every track.
#[derive(Clone, Default)]
pub struct Requester {
    client: Option<(Opaque<Directory>, Principal)>,
    /// The run of the borrowed speaker that the request says it comes from.
    speaker: Option<Arc<str>>,
}

impl Requester {
    pub fn new(directory: Arc<Directory>, principal: Principal) -> Self {
        Self { client: Some((directory.into(), principal)), speaker: None }
    }

    /// It then enters the room that this speaker is borrowed for and hears its songs, and no
    /// others.
    pub fn with_speaker(self, run: &str) -> Self {
        Self { speaker: Some(run.into()), ..self }
    }

    /// As the admission has found.
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get().cloned().unwrap_or_default()
    }

    pub fn actor(&self) -> Actor {
        match self.client {
            Some((_, Principal::Person(claims))) => Actor::Device(claims.device),
            Some((_, Principal::Admin)) => Actor::Admin,
            Some((_, Principal::Unverified)) | None => Actor::Anonymous,
        }
    }

    /// Who has logged in.
    pub fn person(&self) -> Option<PersonId> {
        self.login().map(|(_, claims)| claims.person)
    }

    pub fn device(&self) -> Option<DeviceId> {
        self.login().map(|(_, claims)| claims.device)
    }

    /// Who listens through this device: the borrower of a speaker, or else the
    /// [author](Self::author).
    pub fn listener(&self) -> Result<Option<Author>, ApiError> {
        let borrower =
            self.login().zip(self.borrowed()).and_then(|((directory, _), (device, run))| {
                directory.group.read(|state| {
                    Some(state.speakers().borrowed_room(state.core(), device, run)?.1.clone())
                })
            });
        borrower.map_or_else(|| self.author(), |borrower| Ok(Some(borrower)))
    }

    /// Whose plays a borrowed speaker reports. Cuts them to the time of the loan. `None` for every
    /// other request.
    pub fn credit_borrower(
        &self,
        room: &RoomCode,
        spans: &mut [HeardSpan],
    ) -> Result<Option<Author>, ApiError> {
        let Some(((directory, _), (device, run))) = self.login().zip(self.borrowed()) else {
            return Ok(None);
        };
        let at_ms = spans.first().map_or(i64::MAX, |span| span.until_ms);
        let loan = directory.group.read(|state| {
            let (borrower, time) =
                state.speakers().borrowed_time(state.core(), device, run, room, at_ms)?;
            Some((borrower.clone(), time))
        });
        let (borrower, time) = loan.ok_or(Denial::NotInvited)?;
        for span in spans {
            span.from_ms = span.from_ms.max(time.start);
            span.until_ms = span.until_ms.min(time.end);
        }
        Ok(Some(borrower))
    }

    /// What somebody who has logged in is called now.
    pub fn author(&self) -> Result<Option<Author>, ApiError> {
        self.look(|person| person.author.clone())
    }

    pub fn is_guest(&self) -> Result<bool, ApiError> {
        Ok(self.look(|person| person.kind)? == Some(Kind::Guest))
    }

    /// The id of somebody who has logged in and is no guest.
    pub fn account(&self) -> Result<PersonId, ApiError> {
        match self.is_guest()? {
            true => Err(Denial::NeedsAccount.into()),
            false => Ok(self.person().ok_or(Denial::NeedsLogin)?),
        }
    }

    /// Whether they may operate the cluster.
    pub fn operates(&self, state: &Shard) -> bool {
        // The admission has checked the age of the token.
        let node = Circumstances { now_unix: 0, has_quorum: true };
        self.client.as_ref().is_none_or(|(_, principal)| {
            state.people().allows(principal, Need::Operate, node).is_ok()
        })
    }

    /// The id of a guest; `None` for everybody else.
    pub fn guest(&self) -> Option<PersonId> {
        self.person().filter(|_| self.is_guest() == Ok(true))
    }

    /// For an open stream: it lasts as long as the login does, however old its token is.
    pub fn expect_logged_in(&self) -> Result<(), ApiError> {
        self.look(|_| ()).map(drop)
    }

    /// By what this node has applied.
    pub fn may_enter(&self, room: &RoomCode) -> bool {
        self.judge(&|state, _| self.check_entry(state, room)).is_ok()
    }

    /// By what this node has applied.
    pub fn may_hear(&self, track: TrackId) -> bool {
        self.judge(&|state, person| self.check_track(state, person, track)).is_ok()
    }

    /// Whether the log names them as an uploader of a track.
    pub fn has_uploaded(&self, track: TrackId) -> bool {
        self.look(|person| person.uploads.contains(&track)) == Ok(Some(true))
    }

    /// The room that a request names. A borrowed speaker names it by the alias of its loan.
    pub fn room(&self, named: &str) -> Result<RoomCode, ApiError> {
        let named = RoomCode::parse(named)?;
        match self.login() {
            Some((directory, _)) if self.speaker.is_some() => {
                Ok(directory.group.read(|state| self.resolve(state, &named)))
            }
            _ => Ok(named),
        }
    }

    /// The [room](Self::room) that a request names, if they may enter it.
    pub async fn enter(&self, named: &str) -> Result<RoomCode, ApiError> {
        let code = RoomCode::parse(named)?;
        // A node that has to catch up learns of the alias only then.
        self.require(&|state, _| self.check_entry(state, &self.resolve(state, &code))).await?;
        self.room(named)
    }

    /// A stream asks this again before each message.
    pub async fn expect_enter(&self, room: &RoomCode) -> Result<(), ApiError> {
        self.require(&|state, _| self.check_entry(state, room)).await
    }

    pub async fn expect_hear(&self, track: TrackId) -> Result<(), ApiError> {
        self.require(&|state, person| self.check_track(state, person, track)).await
    }

    /// The signed URL of a track that they may hear. A request that came with a signature gets
    /// none, so a cache can't renew its own.
    pub fn cdn_url(&self, track: TrackId) -> Option<String> {
        let (directory, _) = self.client.as_ref()?;
        directory.signed_url(track).map(|(url, _)| url)
    }

    /// Of one more song, of so many bytes.
    pub async fn expect_upload(&self, bytes: u64) -> Result<(), ApiError> {
        self.require(&|state, person| person.map_or(Ok(()), |it| state.may_upload(it.id, bytes)))
            .await
    }

    /// Counts a command or a new session against the person's limit.
    pub fn take_turn(&self) -> Result<(), ApiError> {
        self.login()
            .map_or(Ok(()), |(directory, claims)| directory.limits.commands.take(claims.person))
    }

    /// What is judged of a command before it is proposed. `apply` judges the sender's rights again.
    pub async fn expect_send(&self, sent: &RoomCommand, now: SharedTime) -> Result<(), ApiError> {
        self.take_turn()?;
        self.require(&|state, person| {
            match person.map(|sender| may_send(state, sender, sent, now)) {
                // A repeat gets its first reply, also if the sender has lost the right since.
                Some(Err(denial)) if !state.is_settled(sent) => Err(denial),
                _ => Ok(()),
            }
        })
        .await
    }

    /// They have sent all bytes of a track, and may hear it from now on.
    pub async fn uploaded(&self, track: TrackId) -> Result<(), ApiError> {
        let Some((directory, _)) = self.login() else { return Ok(()) };
        directory.change(self.actor(), people_change::Kind::Uploaded(track.to_wire())).await
    }

    fn borrowed(&self) -> Option<(DeviceId, &str)> {
        self.speaker.as_deref().and_then(|run| Some((self.device()?, run)))
    }

    fn resolve(&self, state: &Shard, named: &RoomCode) -> RoomCode {
        let lent = self.borrowed().and_then(|(device, run)| {
            state.speakers().aliased_room(state.core(), device, run, named)
        });
        lent.unwrap_or_else(|| named.clone())
    }

    fn check_entry(&self, state: &Shard, room: &RoomCode) -> Result<(), Denial> {
        let Some((device, run)) = self.borrowed() else {
            return state.may_enter(self.person(), room);
        };
        let lent = state
            .speakers()
            .borrowed_room(state.core(), device, run)
            .filter(|(code, _)| code == room);
        lent.map(drop).ok_or(Denial::NotInvited)
    }

    fn check_track(
        &self,
        state: &Shard,
        person: Option<&Person>,
        track: TrackId,
    ) -> Result<(), Denial> {
        let Some((device, run)) = self.borrowed() else { return hears(state, person, track) };
        state
            .speakers()
            .may_borrowed_hear(state.core(), device, run, track)
            .then_some(())
            .ok_or(Denial::TrackGone)
    }

    /// A no counts only from a node that has caught up: the right may be a moment old.
    async fn require(&self, rule: Rule<'_>) -> Result<(), ApiError> {
        match (self.judge(rule), &self.client) {
            // These two are for good.
            (Err(denial @ (Denial::LoggedOut | Denial::RoomClosed)), _) => Err(denial.into()),
            (Err(_), Some((directory, _))) => {
                // Boxed, so that the usual way needs no large future.
                Box::pin(directory.catch_up()).await?;
                Ok(self.judge(rule)?)
            }
            (judged, _) => Ok(judged?),
        }
    }

    fn judge(&self, rule: Rule<'_>) -> Result<(), Denial> {
        let Some((directory, _)) = &self.client else { return Ok(()) };
        directory.group.read(|state| {
            rule(state, self.login().map(|(_, claims)| state.people().holder(claims)).transpose()?)
        })
    }

    fn look<T>(&self, look: impl FnOnce(&Person) -> T) -> Result<Option<T>, ApiError> {
        let Some((directory, claims)) = self.login() else { return Ok(None) };
        Ok(Some(directory.group.read(|state| state.people().holder(claims).map(look))?))
    }

    fn login(&self) -> Option<(&Directory, &Claims)> {
        match &self.client {
            Some((directory, Principal::Person(claims))) => Some((&**directory, claims)),
            _ => None,
        }
    }
}

/// Judges a person; `None`: an unverified one.
type Rule<'a> = &'a (dyn Fn(&Shard, Option<&Person>) -> Result<(), Denial> + Sync);

fn may_send(
    state: &Shard,
    sender: &Person,
    sent: &RoomCommand,
    now: SharedTime,
) -> Result<(), Denial> {
    state.may(Some(sender), &sender.author, &sent.room, &sent.command, now)?;
    match &sent.command {
        Command::Enqueue { track, .. } if !state.may_queue(sender.id, &sent.room, track) => {
            Err(Denial::TrackGone)
        }
        // Among people with logins, a name that nobody has is a slip.
        Command::Member { person: whom, .. }
            if whom.id().is_none()
                && state.room(&sent.room).is_some_and(|room| !room.mentions(whom)) =>
        {
            Err(Denial::PersonUnknown)
        }
        _ => Ok(()),
    }
}

/// Who may not hear a track does not learn whether the cluster has it.
fn hears(state: &Shard, person: Option<&Person>, track: TrackId) -> Result<(), Denial> {
    person
        .is_none_or(|person| state.may_hear(person.id, &track))
        .then_some(())
        .ok_or(Denial::TrackGone)
}
