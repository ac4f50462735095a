//! Each account's connections to scrobbling services, and the plays that wait for them.
//!
//! A play is queued by the log entry that records it, with its timestamp, and leaves the queue only
//! when the service has answered. So an outage loses no play, and every leader sends the same data.
//!
//! This module is public only for the node's crates. It is not an interface for other programs.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use imbl::OrdMap;

use crate::convert::{Malformed, cut_tag};
use crate::denial::Denial;
use crate::ids::PersonId;
use crate::phrase;
use crate::phrase::Phrased;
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

/// Connections of one account.
const SCROBBLERS_MAX: usize = 4;
/// Waiting listens of one connection: half a year at three hours a day.
const WAITING_MAX: usize = 10_000;
/// Waiting listens of all connections together, which take about 50 MB with usual tags.
const ALL_WAITING_MAX: usize = 200_000;
/// Listens that a connection may queue even when [`ALL_WAITING_MAX`] is reached, so that the
/// backlog of others costs it nothing in a short outage.
const WAITING_MIN: usize = 100;
/// Both services want half of a song to be heard, or this much.
const HEARD_MS_MAX: u32 = 240_000;
/// Last.fm accepts only songs that are longer than this.
const LASTFM_LENGTH_MS: u32 = 30_000;

/// All connections, and the operator's key for Last.fm.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Scrobbling {
    /// No list is empty.
    by_person: OrdMap<PersonId, Arc<[Scrobbler]>>,
    lastfm_key: Option<Arc<LastFmKey>>,
    /// Connections and listens are numbered together.
    last_id: u64,
    /// The number of waiting listens in all connections.
    waiting: usize,
}

/// An account's connection to one service.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Scrobbler {
    /// The connection's stored record, without its listens.
    pub stored: StoredScrobbler,
    /// The listens that wait to be sent, by id and so oldest first.
    pub waiting: OrdMap<u64, Arc<Listen>>,
}

impl Scrobbling {
    /// A person's connections, oldest first.
    pub fn of(&self, person: PersonId) -> &[Scrobbler] {
        self.by_person.get(&person).map(|own| &own[..]).unwrap_or_default()
    }

    /// The people who have a connection.
    pub fn people(&self) -> impl Iterator<Item = PersonId> {
        self.by_person.keys().copied()
    }

    /// The connections of all people.
    pub fn all(&self) -> impl Iterator<Item = &Scrobbler> {
        self.by_person.values().flat_map(|own| own.iter())
    }

    /// The operator's API key for Last.fm.
    pub fn lastfm_key(&self) -> Option<&LastFmKey> {
        self.lastfm_key.as_deref()
    }

    /// The ids of the keys that a node needs to read the secrets.
    pub fn sealing_keys(&self) -> impl Iterator<Item = u64> {
        let tokens = self.all().filter_map(|scrobbler| scrobbler.stored.token.as_ref());
        let lastfm_secret = self.lastfm_key().and_then(|key| key.secret.as_ref());
        tokens.chain(lastfm_secret).map(|secret| secret.key)
    }

    /// The notice that a person's players show while one of their connections needs a new token.
    pub fn phrased_notice(&self, person: PersonId) -> Option<Phrased> {
        let stopped = self.of(person).iter().find(|scrobbler| scrobbler.stored.token.is_none())?;
        let problem = stopped.problem();
        let arguments = match stopped.stored.url.as_str() {
            _ if stopped.stored.is_lastfm => "lastfm".to_owned(),
            LISTENBRAINZ_URL => "listenbrainz".to_owned(),
            url => format!("listenbrainz {url}"),
        };

        let notice = phrase!(
            plays_waiting,
            "Your plays are waiting for {service}: {problem}. Connect it again in your account's settings, or with `jam scrobble connect {arguments}`.",
            service = stopped.title()
        );
        Some(notice.because(problem))
    }

    /// Adds a connection, and returns its id. It replaces any connection to the same service, and
    /// keeps that one's counters and waiting listens.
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
                problem_phrase: Vec::new(),
                ..std::mem::take(stored)
            };
        });
        Ok(id)
    }

    pub(crate) fn remove(&mut self, person: PersonId, id: u64) {
        self.edit(person, |own| own.retain(|scrobbler| scrobbler.stored.id != id));
    }

    pub(crate) fn forget(&mut self, person: PersonId) {
        self.edit(person, Vec::clear);
    }

    /// Drops a person's tokens, since an intruder may have connected a service. Their plays wait
    /// until they connect it again.
    pub(crate) fn revoke_tokens(&mut self, person: PersonId) {
        let why = phrase!(token_revoked, "a new password or a logout everywhere has ended it");
        self.edit(person, |own| {
            for Scrobbler { stored, .. } in own {
                stored.token = None;
                stored.problem.clone_from(&why.english);
                stored.problem_phrase = why.phrase.to_stored();
            }
        });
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
            for scrobbler in own.iter_mut().filter(|scrobbler| scrobbler.takes(&listen)) {
                let oldest = scrobbler.waiting.keys().next().copied();
                if scrobbler.waiting.len() >= limit
                    && let Some(oldest) = oldest
                {
                    scrobbler.waiting.remove(&oldest);
                    scrobbler.stored.dropped = scrobbler.stored.dropped.saturating_add(1);
                }
                scrobbler.waiting.insert(listen.id, listen.clone());
            }
        });
    }

    /// Records a service's answer to a listen. An answer for an earlier token, or for a listen that
    /// is already settled, changes nothing.
    pub(crate) fn settle(&mut self, outcome: &ScrobbleOutcome) -> Result<(), Malformed> {
        let kind = outcome.kind.as_ref().ok_or(Malformed::Missing("the outcome"))?;
        let person = PersonId::from_wire(&outcome.person)?;

        self.edit(person, |own| {
            let addressed =
                own.iter_mut().find(|scrobbler| scrobbler.stored.id == outcome.scrobbler);
            if let Some(scrobbler) = addressed {
                scrobbler.settle(outcome.listen, kind, &outcome.why_phrase);
            }
        });
        Ok(())
    }

    /// Returns `None` if nobody has ever used scrobbling.
    pub(crate) fn to_wire(&self) -> Option<ScrobblingSnapshot> {
        if *self == Self::default() {
            return None;
        }

        let scrobblers = self.all().map(|scrobbler| StoredScrobbler {
            waiting: scrobbler.waiting.values().map(|listen| Listen::clone(listen)).collect(),
            ..scrobbler.stored.clone()
        });
        Some(ScrobblingSnapshot {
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

    /// Changes a person's connections, and keeps the count of waiting listens up to date.
    fn edit(&mut self, person: PersonId, edit: impl FnOnce(&mut Vec<Scrobbler>)) {
        let count_waiting =
            |own: &[Scrobbler]| own.iter().map(|scrobbler| scrobbler.waiting.len()).sum::<usize>();
        let mut own = self.of(person).to_vec();
        self.waiting -= count_waiting(&own);
        edit(&mut own);
        self.waiting += count_waiting(&own);

        if own.is_empty() {
            self.by_person.remove(&person);
        } else {
            self.by_person.insert(person, own.into());
        }
    }
}

impl Scrobbler {
    /// Whether its service wants such a song.
    pub fn takes(&self, listen: &Listen) -> bool {
        !(self.stored.is_lastfm && (1..=LASTFM_LENGTH_MS).contains(&listen.length_ms))
    }

    fn problem(&self) -> Phrased {
        // A backup drops the tokens at any feature level, so it stores no phrase.
        if self.stored.problem == restored().english {
            return restored();
        }
        Phrased::from_wire(&self.stored.problem, &self.stored.problem_phrase)
    }

    /// The connection's status, as its owner sees it.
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
            problem_phrase: self.problem().phrase.to_wire(),
            connected_unix: stored.connected_unix,
            waiting: self.waiting.len() as u64,
            sent: stored.sent,
            sent_unix: stored.sent_unix,
            rejected: stored.rejected,
            rejection: stored.rejection.clone(),
            dropped: stored.dropped,
        }
    }

    /// The name of a well-known service, or else the host in its URL.
    fn title(&self) -> &str {
        match self.stored.url.as_str() {
            LISTENBRAINZ_URL => "ListenBrainz",
            LASTFM_URL => "Last.fm",
            url => url.split('/').nth(2).unwrap_or(url),
        }
    }

    /// Records the outcome of sending a listen. A sent or rejected listen stops waiting, and a
    /// delayed one stays. A refusal drops the token.
    fn settle(&mut self, id: u64, outcome: &Outcome, why_phrase: &[u8]) {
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
                why_phrase.clone_into(&mut stored.problem_phrase);
            }
        }

        // Without a token, the reason for the refusal stays visible.
        if stored.token.is_some() {
            problem.clone_into(&mut stored.problem);
            why_phrase.clone_into(&mut stored.problem_phrase);
        }
    }
}

/// Converts a song to a listen without a time. Returns `None` for speech, and for a song whose tags
/// do not identify it.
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

/// Removes the secrets from a snapshot, because a backup lacks the keys that decrypt them. The
/// connections stay, so that their owners are asked for new tokens.
pub(crate) fn drop_secrets(snapshot: &mut ScrobblingSnapshot) {
    snapshot.lastfm_key = None;
    for stored in &mut snapshot.scrobblers {
        stored.token = None;
        stored.problem = restored().english;
        stored.problem_phrase.clear();
    }
}

fn restored() -> Phrased {
    phrase!(token_not_restored, "this server was restored from a backup, which has no tokens")
}

/// A MusicBrainz id, or an empty text if it is not a UUID. ListenBrainz would reject the whole
/// listen for anything else.
fn mbid(text: &str) -> String {
    let is_uuid = text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && text.chars().all(|character| character == '-' || character.is_ascii_hexdigit());
    if is_uuid { text.to_owned() } else { String::new() }
}
