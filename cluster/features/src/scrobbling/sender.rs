//! The leader sends the listens that wait, and commits each answer.
//!
//! A request has one listen. Servers differ in what they keep of a batch with a duplicate or a bad
//! listen: Maloja drops the rest and reports success. A connection sends one a second,
//! as far as the budget of its server allows.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::phrase::Phrased;
use jam_proto::plays::scrobbling::Scrobbler;
use jam_proto::wire::log::v1::scrobble_outcome::Kind as Outcome;
use jam_proto::wire::log::v1::scrobbling_change::Kind;
use jam_proto::wire::log::v1::{Listen, ScrobbleOutcome, StoredScrobbler};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::answer::Failure;
use super::budget::FOR_LISTENS;
use super::client::{ScrobbleClient, change};
use super::pace::Pace;
use crate::changes::{NO_CALLER, operation};

const INTERVAL: Duration = Duration::from_secs(1);
const REQUESTS_MAX: usize = 32;

pub struct SendListens {
    client: ScrobbleClient,
    /// The pace of each connection, by its id.
    paces: BTreeMap<u64, Pace>,
    /// Attempts outlast a round, so that a slow server delays no other.
    attempts: JoinSet<(Attempt, Result<(), Failure>)>,
}

struct Attempt {
    scrobbler: StoredScrobbler,
    listen: Arc<Listen>,
    /// Whether an internal error of the service gives the listen up this time.
    is_last: bool,
}

impl SendListens {
    pub fn new(client: ScrobbleClient) -> Self {
        Self { client, paces: BTreeMap::new(), attempts: JoinSet::new() }
    }

    /// Starts to send a connection's next listen.
    fn start(&mut self, scrobbler: &Scrobbler) {
        let pace = self.paces.entry(scrobbler.stored.id).or_default();
        let waiting = &scrobbler.waiting;
        pace.forget_before(waiting.keys().next().copied().unwrap_or_default());
        let Some(listen) = pace.choose(waiting.keys().copied()).and_then(|id| waiting.get(&id))
        else {
            return;
        };

        pace.is_sending = true;
        let attempt = Attempt {
            scrobbler: scrobbler.stored.clone(),
            listen: listen.clone(),
            is_last: pace.is_last_attempt(listen.id),
        };
        let client = self.client.clone();
        self.attempts.spawn(async move {
            let result = attempt.make(&client).await;
            (attempt, result)
        });
    }
}

impl Job for SendListens {
    const NEEDS: Needs = Needs::Lease;

    fn interval(&self) -> Duration {
        INTERVAL
    }

    fn clean_up(&mut self) {
        while let Some(Ok((attempt, result))) = self.attempts.try_join_next() {
            if let Some(pace) = self.paces.get_mut(&attempt.scrobbler.id) {
                pace.record(attempt.listen.id, &result, Instant::now());
            }
        }
    }

    async fn run(&mut self, leader: &Leader) {
        let all = leader.group.read(|state| state.scrobbling().clone());
        let now = Instant::now();
        let mut before = std::mem::take(&mut self.paces);

        let mut due = Vec::new();
        for scrobbler in all.all().filter(|scrobbler| scrobbler.stored.token.is_some()) {
            let pace = before.remove(&scrobbler.stored.id).unwrap_or_default();
            if pace.is_due(now) && !scrobbler.waiting.is_empty() {
                due.push((pace.due, scrobbler));
            }
            self.paces.insert(scrobbler.stored.id, pace);
        }

        // The longest wait comes first, so that no backlog starves the others.
        due.sort_by_key(|(since, _)| *since);
        for (_, scrobbler) in due {
            if self.attempts.len() < REQUESTS_MAX
                && self.client.budget.take(&scrobbler.stored, FOR_LISTENS)
            {
                self.start(scrobbler);
            }
        }
    }
}

impl Attempt {
    /// Submits the listen, and commits the outcome.
    async fn make(&self, client: &ScrobbleClient) -> Result<(), Failure> {
        let result = match client.submit(&self.scrobbler, &self.listen).await {
            Err(Failure::Internal) if self.is_last => {
                Err(Failure::Rejected("the service keeps failing on this song only".to_owned()))
            }
            other => other,
        };

        let outcome = match &result {
            Ok(()) => Outcome::SentUnix(client.changes.people.now_unix()),
            Err(Failure::Rejected(why)) => Outcome::Rejected(why.clone()),
            Err(failure @ (Failure::Refused(_) | Failure::TokenLost)) => {
                Outcome::Refused(failure.to_string())
            }
            // A long outage writes to the log only once.
            Err(failure) if failure.to_string() == self.scrobbler.problem => return result,
            Err(failure) => Outcome::Delayed(failure.to_string()),
        };

        let why = match &result {
            Ok(()) | Err(Failure::Rejected(_)) => Phrased::default(),
            Err(failure) => failure.phrased(),
        };
        let settle = Kind::Settle(ScrobbleOutcome {
            person: self.scrobbler.person.clone(),
            scrobbler: self.scrobbler.id,
            listen: self.listen.id,
            kind: Some(outcome),
            why_phrase: why.phrase.to_stored(),
        });
        if let Err(error) = client.changes.propose(operation(NO_CALLER, change(settle))).await {
            tracing::debug!(%error, "could not store the answer to a listen; it will be sent again");
            return Err(Failure::Unavailable(Phrased::other(error)));
        }
        result
    }
}
