//! The sender of an admitted request, for the services that check rights to a room or a track.

use std::sync::Arc;

use http::Extensions;
use jam_engine::error::api_error::ApiError;
use jam_engine::task::opaque::Opaque;
use jam_proto::author::Author;
use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{DeviceId, PersonId, RoomCode, TrackId};
use jam_proto::library::Item;
use jam_proto::people::rights::{Circumstances, Claims, Need, Principal};
use jam_proto::people::{Actor, Denial, Kind, Person};
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::people_change;
use jam_proto::wire::v1::HeardSpan;

use super::directory::Directory;

/// The sender of a request. The default is a node, which may enter every room and hear every track.
#[derive(Clone, Default)]
pub struct Requester {
    /// `None` for a node.
    client: Option<Client>,
    /// The run of the borrowed speaker that the request says it comes from.
    speaker: Option<Arc<str>>,
}

#[derive(Clone)]
struct Client {
    directory: Opaque<Directory>,
    principal: Principal,
}

impl Requester {
    pub fn new(directory: Arc<Directory>, principal: Principal) -> Self {
        Self { client: Some(Client { directory: directory.into(), principal }), speaker: None }
    }

    /// Marks the request as one from a borrowed speaker. It may then enter only the room that the
    /// speaker is borrowed for, and hear only that room's songs.
    pub fn with_speaker(self, run: &str) -> Self {
        Self { speaker: Some(run.into()), ..self }
    }

    /// The requester that the admission check has stored in a request's extensions.
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get().cloned().unwrap_or_default()
    }

    pub fn actor(&self) -> Actor {
        match self.client.as_ref().map(|client| &client.principal) {
            Some(Principal::Person(claims)) => Actor::Device(claims.device),
            Some(Principal::Admin) => Actor::Admin,
            Some(Principal::Unverified) | None => Actor::Anonymous,
        }
    }

    /// The person who is logged in, if any.
    pub fn person(&self) -> Option<PersonId> {
        self.login().map(|(_, claims)| claims.person)
    }

    pub fn device(&self) -> Option<DeviceId> {
        self.login().map(|(_, claims)| claims.device)
    }

    /// The person who listens through this device: the borrower of a speaker, or else the
    /// [author](Self::author).
    pub fn listener(&self) -> Result<Option<Author>, ApiError> {
        match self.borrower() {
            Some(borrower) => Ok(Some(borrower)),
            None => self.author(),
        }
    }

    /// The person who has borrowed this speaker, while the loan lasts.
    fn borrower(&self) -> Option<Author> {
        let (directory, _) = self.login()?;
        let (device, run) = self.borrowed()?;
        directory.group.read(|state| {
            let (_, borrower) = state.speakers().borrowed_room(state.core(), device, run)?;
            Some(borrower.clone())
        })
    }

    /// Returns the person who is credited with the plays that a borrowed speaker reports, and trims
    /// `spans` to the time of the loan. Returns `None` for every other request.
    pub fn credit_borrower(
        &self,
        room: &RoomCode,
        spans: &mut [HeardSpan],
    ) -> Result<Option<Author>, ApiError> {
        let Some((directory, _)) = self.login() else { return Ok(None) };
        let Some((device, run)) = self.borrowed() else { return Ok(None) };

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

    /// The current name and id of the person who is logged in.
    pub fn author(&self) -> Result<Option<Author>, ApiError> {
        self.read_person(|person| person.author.clone())
    }

    pub fn is_guest(&self) -> Result<bool, ApiError> {
        Ok(self.read_person(|person| person.kind)? == Some(Kind::Guest))
    }

    /// The id of the person who is logged in. Fails for a guest.
    pub fn account(&self) -> Result<PersonId, ApiError> {
        if self.is_guest()? {
            return Err(Denial::NeedsAccount.into());
        }
        Ok(self.person().ok_or(Denial::NeedsLogin)?)
    }

    /// Whether the requester may operate the cluster.
    pub fn operates(&self, state: &Shard) -> bool {
        // The admission check has already verified the age of the token.
        let node = Circumstances { now_unix: 0, has_quorum: true };
        self.client.as_ref().is_none_or(|client| {
            state.people().allows(&client.principal, Need::Operate, node).is_ok()
        })
    }

    /// The id of a guest, and `None` for everybody else.
    pub fn guest(&self) -> Option<PersonId> {
        if self.is_guest() == Ok(true) { self.person() } else { None }
    }

    /// Checks that the login has not ended. An open stream lasts as long as its login and a guest's
    /// stay, however old its token is.
    pub fn expect_logged_in(&self) -> Result<(), ApiError> {
        self.read_person(|_| ()).map(drop)
    }

    /// Whether the requester may enter a room, in the state that this node has applied.
    pub fn may_enter(&self, room: &RoomCode) -> bool {
        self.check_locally(&|state, _| self.check_entry(state, room)).is_ok()
    }

    /// Whether the requester may hear a track, in the state that this node has applied.
    pub fn may_hear(&self, track: TrackId) -> bool {
        self.check_locally(&|state, person| self.check_track(state, person, track)).is_ok()
    }

    /// Whether the log names the requester as an uploader of a track.
    pub fn has_uploaded(&self, track: TrackId) -> bool {
        self.read_person(|person| person.uploads.contains(&track)) == Ok(Some(true))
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

    /// The [room](Self::room) that a request names, if the requester may enter it.
    pub async fn enter(&self, named: &str) -> Result<RoomCode, ApiError> {
        let code = RoomCode::parse(named)?;
        // A node that has to catch up learns of the alias only then.
        self.require(&|state, _| self.check_entry(state, &self.resolve(state, &code))).await?;
        self.room(named)
    }

    /// Checks that the requester may enter a room. A stream repeats this before each message.
    pub async fn expect_enter(&self, room: &RoomCode) -> Result<(), ApiError> {
        self.require(&|state, _| self.check_entry(state, room)).await
    }

    pub async fn expect_hear(&self, track: TrackId) -> Result<(), ApiError> {
        self.require(&|state, person| self.check_track(state, person, track)).await
    }

    /// Checks that the requester may fetch the sound of an item that they have found.
    pub async fn expect_hear_item(&self, item: &Item) -> Result<(), ApiError> {
        self.require(&|state, person| {
            // A node that has caught up may know of the item's copy only now.
            let item = state.library().item(item.id).map_or(item, AsRef::as_ref);
            let may_hear = person.is_none_or(|person| state.view().may_hear_item(person, item));
            if may_hear { Ok(()) } else { Err(Denial::NeedsAccount) }
        })
        .await
    }

    /// The signed URL of a track that the requester may hear. A request that came with a signature
    /// gets none, so a cache can't renew its own.
    pub fn cdn_url(&self, track: TrackId) -> Option<String> {
        let client = self.client.as_ref()?;
        client.directory.signed_url(track).map(|(url, _)| url)
    }

    /// Checks that the requester may upload one more song of this size.
    pub async fn expect_upload(&self, bytes: u64) -> Result<(), ApiError> {
        self.require(&|state, person| match person {
            Some(person) => state.may_upload(person.id, bytes),
            None => Ok(()),
        })
        .await
    }

    /// Counts a command or a new session against the person's rate limit.
    pub fn take_turn(&self) -> Result<(), ApiError> {
        let Some((directory, claims)) = self.login() else { return Ok(()) };
        directory.limits.commands.take(claims.person)
    }

    /// Checks a command before it is proposed. `apply` checks the sender's rights again.
    pub async fn expect_send(&self, sent: &RoomCommand, now: SharedTime) -> Result<(), ApiError> {
        self.take_turn()?;
        self.require(&|state, person| {
            let Some(sender) = person else { return Ok(()) };
            match may_send(state, sender, sent, now) {
                // A repeated command gets its first reply, even if the sender has lost the right
                // since.
                Err(denial) if !state.is_settled(sent) => Err(denial),
                _ => Ok(()),
            }
        })
        .await
    }

    /// Records that the requester has sent all bytes of a track, and may hear it from now on.
    pub async fn uploaded(&self, track: TrackId) -> Result<(), ApiError> {
        let Some((directory, _)) = self.login() else { return Ok(()) };
        directory.change(self.actor(), people_change::Kind::Uploaded(track.to_wire())).await
    }

    /// The device and the run of the speaker, if the request says that it comes from a borrowed
    /// one.
    fn borrowed(&self) -> Option<(DeviceId, &str)> {
        self.speaker.as_deref().and_then(|run| Some((self.device()?, run)))
    }

    /// Translates a borrowed speaker's alias for a room. Any other code is returned unchanged.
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

        match state.speakers().borrowed_room(state.core(), device, run) {
            Some((lent_for, _)) if lent_for == *room => Ok(()),
            _ => Err(Denial::NotInvited),
        }
    }

    /// Checks that the requester may hear a track: as a borrowed speaker if it is one, and as a
    /// person otherwise. Without a person, every track is allowed.
    fn check_track(
        &self,
        state: &Shard,
        person: Option<&Person>,
        track: TrackId,
    ) -> Result<(), Denial> {
        let may_hear = match self.borrowed() {
            Some((device, run)) => {
                state.speakers().may_borrowed_hear(state.core(), device, run, track)
            }
            None => person.is_none_or(|person| state.may_hear(person.id, &track)),
        };

        // A requester who may not hear a track must not learn whether the cluster has it.
        if may_hear { Ok(()) } else { Err(Denial::TrackGone) }
    }

    /// Checks a rule. Before it refuses, the node catches up and checks again, because the right
    /// may have been granted a moment ago.
    async fn require(&self, rule: Rule<'_>) -> Result<(), ApiError> {
        match (self.check_locally(rule), &self.client) {
            // These two denials are permanent.
            (Err(denial @ (Denial::LoggedOut | Denial::RoomClosed)), _) => Err(denial.into()),
            (Err(_), Some(client)) => {
                // Boxed, so that the common path needs no large future.
                Box::pin(client.directory.catch_up()).await?;
                Ok(self.check_locally(rule)?)
            }
            (verdict, _) => Ok(verdict?),
        }
    }

    /// Checks a rule against the state that this node has applied. A node passes every rule.
    fn check_locally(&self, rule: Rule<'_>) -> Result<(), Denial> {
        let Some(client) = &self.client else { return Ok(()) };
        client.directory.group.read(|state| {
            let person = match self.login() {
                Some((directory, claims)) => Some(directory.holder(state, claims)?),
                None => None,
            };
            rule(state, person)
        })
    }

    /// Reads from the person who is logged in. Returns `None` without a login, and fails if the
    /// login has ended.
    fn read_person<T>(&self, read: impl FnOnce(&Person) -> T) -> Result<Option<T>, ApiError> {
        let Some((directory, claims)) = self.login() else { return Ok(None) };
        let value = directory.group.read(|state| directory.holder(state, claims).map(read))?;
        Ok(Some(value))
    }

    fn login(&self) -> Option<(&Directory, &Claims)> {
        match &self.client {
            Some(Client { directory, principal: Principal::Person(claims) }) => {
                Some((&**directory, claims))
            }
            _ => None,
        }
    }
}

/// Checks a right of a person. `None` stands for a client that is not logged in.
type Rule<'a> = &'a (dyn Fn(&Shard, Option<&Person>) -> Result<(), Denial> + Sync);

/// Checks the sender's right to a command, that they may queue its song, and that the person whom
/// it names is known.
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
        // Among people with logins, a name that nobody has is a typo.
        Command::Member { person: target, .. }
            if target.id().is_none()
                && state.room(&sent.room).is_some_and(|room| !room.mentions(target)) =>
        {
            Err(Denial::PersonUnknown)
        }
        _ => Ok(()),
    }
}
