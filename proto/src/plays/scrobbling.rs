//! Each account's connections to scrobbling services, and the plays that wait for them.
//!
//! A play is queued by the log entry that records it, with its timestamp, and leaves the queue only
//! when the service has answered. So an outage loses none, and every leader sends the same one.
//!
//! This module is public only for the node's crates. It is no interface for other programs.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use imbl::OrdMap;

use crate::convert::{Malformed, cut_tag};
use crate::denial::Denial;
use crate::ids::PersonId;
use crate::wire::log::v1::scrobble_outcome::Kind as Outcome;
use crate::wire::log::v1::{
    ItemDetails, LastFmKey, Listen, NewScrobbler, ScrobbleOutcome, ScrobblingSnapshot,
    StoredScrobbler,
};
use crate::wire::v1 as wire;

/// The root of the API of ListenBrainz.
pub const LISTENBRAINZ_URL: &str = "https://api.listenbrainz.org";
/// The root of the API of Last.fm.
pub const LASTFM_URL: &str = "https://ws.audioscrobbler.com/2.0/";

/// Of one account.
const SCROBBLERS_MAX: usize = 4;
/// Of one connection: half a year at three hours a day.
const WAITING_MAX: usize = 10_000;
/// Of all connections together, which is about 50 MB with usual tags.
const ALL_WAITING_MAX: usize = 200_000;
/// What a connection may have beyond that, so that the backlog of others costs it nothing in a
/// short outage.
const WAITING_MIN: usize = 100;
/// Both services want half of a song to be heard, or this much.
const HEARD_MS_MAX: u32 = 240_000;
/// Last.fm takes only songs that are longer.
const LASTFM_LENGTH_MS: u32 = 30_000;

/// All connections, and the operator's key for Last.fm.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Scrobbling {
    /// No list is empty.
    by_person: OrdMap<PersonId, Arc<[Scrobbler]>>,
    lastfm_key: Option<Arc<LastFmKey>>,
    /// Connections and listens are numbered together.
    last_id: u64,
    /// The sum over all connections.
    waiting: usize,
}

/// An account's connection to one service.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Scrobbler {
    /// Without its listens.
    pub stored: StoredScrobbler,
    /// By id, so oldest first.
    pub waiting: OrdMap<u64, Arc<Listen>>,
}

impl Scrobbling {
    /// A person's connections, oldest first.
    pub fn of(&self, person: PersonId) -> &[Scrobbler] {
        self.by_person.get(&person).map(|own| &own[..]).unwrap_or_default()
    }

    /// All who have a connection.
    pub fn people(&self) -> impl Iterator<Item = PersonId> {
        self.by_person.keys().copied()
    }

    /// The connections of all people.
    pub fn all(&self) -> impl Iterator<Item = &Scrobbler> {
        self.by_person.values().flat_map(|own| own.iter())
    }

    /// The operator's.
    pub fn lastfm_key(&self) -> Option<&LastFmKey> {
        self.lastfm_key.as_deref()
    }

    /// The ids of the keys that a node needs to read the secrets.
    pub fn sealing_keys(&self) -> impl Iterator<Item = u64> {
        let tokens = self.all().filter_map(|it| it.stored.token.as_ref());
        tokens.chain(self.lastfm_key().and_then(|it| it.secret.as_ref())).map(|it| it.key)
    }

    /// What a person's players tell them while a connection waits for a new token.
    pub fn notice(&self, person: PersonId) -> Option<String> {
        let stopped = self.of(person).iter().find(|it| it.stored.token.is_none())?;
        let title = stopped.title();
        let problem = &stopped.stored.problem;
        let service = match stopped.stored.url.as_str() {
            _ if stopped.stored.is_lastfm => "lastfm".to_owned(),
            LISTENBRAINZ_URL => "listenbrainz".to_owned(),
            url => format!("listenbrainz {url}"),
        };
        Some(format!(
            "Your plays are waiting for {title}: {problem}. Connect it again in your account's settings, or with `jam scrobble connect {service}`."
        ))
    }

    /// Returns the connection's id.
    pub(crate) fn add(&mut self, person: PersonId, new: &NewScrobbler) -> Result<u64, Denial> {
        let is_replaced = |old: &Scrobbler| {
            old.stored.is_lastfm == new.is_lastfm && (new.is_lastfm || old.stored.url == new.url)
        };
        let own = self.of(person);
        let index = own.iter().position(is_replaced).unwrap_or(own.len());
        if index >= SCROBBLERS_MAX {
            return Err(Denial::Full("scrobbling services", SCROBBLERS_MAX));
        }
        let id = self.next_id();
        self.edit(person, |own| {
            if index == own.len() {
                own.push(Scrobbler::default());
            }
            let stored = &mut own[index].stored;
            *stored = StoredScrobbler {
                id,
                person: person.to_wire(),
                is_lastfm: new.is_lastfm,
                url: new.url.clone(),
                user: cut_tag(new.user.clone()),
                token: new.token.clone(),
                connected_unix: new.now_unix,
                problem: String::new(),
                ..std::mem::take(stored)
            };
        });
        Ok(id)
    }

    pub(crate) fn remove(&mut self, person: PersonId, id: u64) {
        self.edit(person, |own| own.retain(|it| it.stored.id != id));
    }

    pub(crate) fn forget(&mut self, person: PersonId) {
        self.edit(person, Vec::clear);
    }

    pub(crate) fn set_lastfm_key(&mut self, key: &LastFmKey) {
        self.lastfm_key = key.secret.is_some().then(|| Arc::new(key.clone()));
    }

    /// Queues a listen for each of a person's services that takes it. A full queue loses its oldest
    /// one.
    pub(crate) fn queue(&mut self, person: PersonId, listen: Listen) {
        let listen = Arc::new(Listen { id: self.next_id(), ..listen });
        let limit = if self.waiting >= ALL_WAITING_MAX { WAITING_MIN } else { WAITING_MAX };
        self.edit(person, |own| {
            for scrobbler in own.iter_mut().filter(|it| it.takes(&listen)) {
                let oldest = scrobbler.waiting.keys().next().copied();
                if let Some(oldest) = oldest.filter(|_| scrobbler.waiting.len() >= limit) {
                    scrobbler.waiting.remove(&oldest);
                    scrobbler.stored.dropped = scrobbler.stored.dropped.saturating_add(1);
                }
                scrobbler.waiting.insert(listen.id, listen.clone());
            }
        });
    }

    /// An outcome for an earlier token, or for a listen that was settled, changes nothing.
    pub(crate) fn settle(&mut self, outcome: &ScrobbleOutcome) -> Result<(), Malformed> {
        let kind = outcome.kind.as_ref().ok_or(Malformed::Missing("the outcome"))?;
        self.edit(PersonId::from_wire(&outcome.person)?, |own| {
            let is_meant = |it: &&mut Scrobbler| it.stored.id == outcome.scrobbler;
            if let Some(scrobbler) = own.iter_mut().find(is_meant) {
                scrobbler.settle(outcome.listen, kind);
            }
        });
        Ok(())
    }

    /// `None` if nobody has ever used scrobbling.
    pub(crate) fn to_wire(&self) -> Option<ScrobblingSnapshot> {
        let scrobblers = self.all().map(|it| StoredScrobbler {
            waiting: it.waiting.values().map(|listen| Listen::clone(listen)).collect(),
            ..it.stored.clone()
        });
        (*self != Self::default()).then(|| ScrobblingSnapshot {
            scrobblers: scrobblers.collect(),
            lastfm_key: self.lastfm_key().cloned(),
            last_id: self.last_id,
        })
    }

    pub(crate) fn from_wire(snapshot: &ScrobblingSnapshot) -> Result<Self, Malformed> {
        let lastfm_key = snapshot.lastfm_key.clone().map(Arc::new);
        let mut all = Self { lastfm_key, last_id: snapshot.last_id, ..Self::default() };
        for mut stored in snapshot.scrobblers.iter().cloned() {
            let person = PersonId::from_wire(&stored.person)?;
            let listens = std::mem::take(&mut stored.waiting).into_iter();
            let waiting = listens.map(|listen| (listen.id, Arc::new(listen))).collect();
            all.edit(person, |own| own.push(Scrobbler { stored, waiting }));
        }
        Ok(all)
    }

    fn next_id(&mut self) -> u64 {
        self.last_id = self.last_id.saturating_add(1);
        self.last_id
    }

    fn edit(&mut self, person: PersonId, edit: impl FnOnce(&mut Vec<Scrobbler>)) {
        let waiting = |own: &[Scrobbler]| own.iter().map(|it| it.waiting.len()).sum::<usize>();
        let mut own = self.of(person).to_vec();
        self.waiting -= waiting(&own);
        edit(&mut own);
        self.waiting += waiting(&own);
        match own.is_empty() {
            true => self.by_person.remove(&person),
            false => self.by_person.insert(person, own.into()),
        };
    }
}

impl Scrobbler {
    /// Whether its service wants such a song.
    pub fn takes(&self, listen: &Listen) -> bool {
        !(self.stored.is_lastfm && (1..=LASTFM_LENGTH_MS).contains(&listen.length_ms))
    }

    /// As its owner sees it.
    pub fn describe(&self) -> wire::Scrobbler {
        let stored = &self.stored;
        let state = match stored.token {
            None => "needs_token",
            Some(_) if stored.problem.is_empty() => "connected",
            Some(_) => "delayed",
        };
        wire::Scrobbler {
            id: stored.id,
            service: if stored.is_lastfm { "lastfm" } else { "listenbrainz" }.to_owned(),
            title: self.title().to_owned(),
            url: stored.url.clone(),
            user: stored.user.clone(),
            state: state.to_owned(),
            problem: stored.problem.clone(),
            connected_unix: stored.connected_unix,
            waiting: self.waiting.len() as u64,
            sent: stored.sent,
            sent_unix: stored.sent_unix,
            rejected: stored.rejected,
            rejection: stored.rejection.clone(),
            dropped: stored.dropped,
        }
    }

    fn title(&self) -> &str {
        match self.stored.url.as_str() {
            LISTENBRAINZ_URL => "ListenBrainz",
            LASTFM_URL => "Last.fm",
            url => url.split('/').nth(2).unwrap_or(url),
        }
    }

    fn settle(&mut self, id: u64, outcome: &Outcome) {
        let stored = &mut self.stored;
        let Some(listen) = self.waiting.get(&id).cloned() else { return };
        let mut problem = "";
        match outcome {
            Outcome::SentUnix(now_unix) => {
                self.waiting.remove(&id);
                stored.sent = stored.sent.saturating_add(1);
                stored.sent_unix = *now_unix;
            }
            Outcome::Rejected(why) => {
                self.waiting.remove(&id);
                stored.rejected = stored.rejected.saturating_add(1);
                stored.rejection = format!("{} by {}: {why}", listen.title, listen.artist);
            }
            Outcome::Delayed(why) => problem = why.as_str(),
            Outcome::Refused(why) => {
                stored.token = None;
                stored.problem.clone_from(why);
            }
        }
        if stored.token.is_some() {
            problem.clone_into(&mut stored.problem);
        }
    }
}

/// A song as a listen without a time. `None` for speech, and for a song whose tags do not say what
/// it is.
pub fn listen_of(song: &ItemDetails) -> Option<Listen> {
    let tag = |text: &str| cut_tag(text.replace(char::is_control, " ").trim().to_owned());
    let listen = Listen {
        id: 0,
        at_unix: 0,
        title: tag(&song.title),
        artist: tag(&song.artist),
        album: tag(&song.album),
        album_artist: tag(&song.album_artist),
        length_ms: song.length_ms,
        number: song.number,
        isrc: tag(&song.isrc),
        recording_mbid: mbid(&song.recording_mbid),
        release_mbid: mbid(&song.release_mbid),
    };
    // Rippers and Subsonic servers write this where they know no artist.
    let is_unknown = listen.artist.trim_matches(['[', ']']).eq_ignore_ascii_case("unknown artist");
    let is_named = !(listen.title.is_empty() || listen.artist.is_empty() || is_unknown);
    (is_named && song.spoken.is_none()).then_some(listen)
}

/// How long a song must be heard before it is sent.
pub(crate) fn due_after_ms(listen: &Listen) -> u64 {
    match listen.length_ms {
        0 => HEARD_MS_MAX.into(),
        length_ms => length_ms.div_ceil(2).min(HEARD_MS_MAX).into(),
    }
}

/// A backup lacks the keys of its secrets. The connections stay, so that their owners are asked for
/// new tokens.
pub(crate) fn drop_secrets(snapshot: &mut ScrobblingSnapshot) {
    snapshot.lastfm_key = None;
    for stored in &mut snapshot.scrobblers {
        stored.token = None;
        stored.problem = "this server was restored from a backup, which has no tokens".to_owned();
    }
}

/// Empty unless it is a UUID, since ListenBrainz rejects the whole listen for anything else.
fn mbid(text: &str) -> String {
    let is_uuid = text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && text.chars().all(|it| it == '-' || it.is_ascii_hexdigit());
    if is_uuid { text.to_owned() } else { String::new() }
}
