//! The records of house speakers. A record outlasts the runs of its speaker, and says who may use
//! it.

use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use crate::ids::{PersonId, RoomCode};
use crate::wire::log::v1::{Loan, StoredHouseSpeaker};

/// The prefix of a house speaker's id. The id of a run has only hex digits.
const ID_PREFIX: &str = "house-";
/// The bytes of the hash that a house speaker's id contains.
const ID_HASH_BYTES: usize = 12;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct House {
    records: OrdMap<String, Arc<StoredHouseSpeaker>>,
    /// The ids of the records that each person may use.
    by_person: OrdSet<(PersonId, String)>,
}

impl House {
    /// The id of an owner's house speaker with this name. It is the same for every run and login,
    /// so shares and schedules outlast both.
    pub fn id_for(owner: PersonId, name: &str) -> String {
        let hash = blake3::Hasher::new().update(&owner.0).update(name.as_bytes()).finalize();
        format!("{ID_PREFIX}{}", hex::encode(&hash.as_bytes()[..ID_HASH_BYTES]))
    }

    pub fn is_id(speaker: &str) -> bool {
        speaker.starts_with(ID_PREFIX)
    }

    pub fn get(&self, id: &str) -> Option<&StoredHouseSpeaker> {
        self.records.get(id).map(Arc::as_ref)
    }

    pub fn iter(&self) -> impl Iterator<Item = &StoredHouseSpeaker> {
        self.records.values().map(Arc::as_ref)
    }

    /// A person's own house speakers, and those that are shared with them.
    pub fn usable_by(&self, person: PersonId) -> impl Iterator<Item = &StoredHouseSpeaker> {
        let keys = self.by_person.range((person, String::new())..);
        keys.take_while(move |(user, _)| *user == person).filter_map(|(_, id)| self.get(id))
    }

    pub(super) fn insert(&mut self, record: StoredHouseSpeaker) {
        self.remove(&record.id);
        self.by_person.extend(record.users().map(|person| (person, record.id.clone())));
        self.records.insert(record.id.clone(), Arc::new(record));
    }

    pub(super) fn remove(&mut self, id: &str) {
        let Some(record) = self.records.remove(id) else { return };
        for person in record.users() {
            self.by_person.remove(&(person, id.to_owned()));
        }
    }
}

impl StoredHouseSpeaker {
    pub(crate) fn owner_id(&self) -> PersonId {
        person_id(&self.owner)
    }

    /// Its owner, and the people that it is shared with.
    pub(crate) fn users(&self) -> impl Iterator<Item = PersonId> {
        [&self.owner].into_iter().chain(&self.shared_with).map(|id| person_id(id))
    }

    /// The person whose list of speakers contains it while it runs: its borrower, or else its
    /// owner.
    pub(crate) fn holder(&self) -> PersonId {
        self.loan.as_ref().map_or_else(|| self.owner_id(), Loan::borrower)
    }

    pub(crate) fn end_loan(&mut self, until_ms: i64) {
        if let Some(loan) = self.loan.take() {
            self.last_loan = Some(Loan { until_ms, ..loan });
        }
    }
}

impl Loan {
    pub(crate) fn borrower(&self) -> PersonId {
        person_id(&self.person)
    }

    /// The code that the speaker with this id is sent instead of the room's real code, which would
    /// admit it to an open room permanently. The alias does not depend on the real code, and so
    /// reveals nothing about it.
    pub(crate) fn alias(&self, speaker: &str) -> RoomCode {
        let mut hasher = blake3::Hasher::new();
        hasher.update(speaker.as_bytes()).update(&self.person).update(&self.from_ms.to_le_bytes());

        let mut bits = [0; 8];
        hasher.finalize_xof().fill(&mut bits);
        RoomCode::from_random(u64::from_le_bytes(bits))
    }
}

/// Parses a stored person id. Only `apply` writes these ids, so a malformed one can't occur. It
/// would become an id that nobody has.
pub(crate) fn person_id(bytes: &[u8]) -> PersonId {
    PersonId(bytes.try_into().unwrap_or_default())
}
