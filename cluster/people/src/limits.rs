//! Rate limits for people, devices and addresses. Each node counts by itself.

use std::hash::Hash;
use std::net::IpAddr;
use std::num::{NonZeroU32, NonZeroUsize};
use std::sync::Mutex;
use std::time::Duration;

use governor::clock::Clock;
use governor::middleware::NoOpMiddleware;
use governor::state::keyed::HashMapStateStore;
use governor::{Quota, RateLimiter};
use jam_engine::error::api_error::ApiError;
use jam_engine::metrics::{Page, counters};
use jam_engine::task::lock;
use jam_proto::ids::{DeviceId, InviteId, PersonId};
use lru::{DefaultHasher, LruCache};
use prometheus::{IntCounter, IntCounterVec};
use tokio::time::Instant;

/// This many wrong passwords cause no wait. Each further one doubles the wait, starting at a
/// second.
const FREE_FAILURES: u32 = 3;
const WAIT_MAX: Duration = Duration::from_secs(300);
/// Keeps the shift that doubles the wait from overflowing. [`WAIT_MAX`] is reached earlier.
const DOUBLINGS_MAX: u32 = 16;
/// An address counts as guessing for this long after a failed [`Attempt`], under any name.
const GUESSING_FOR: Duration = Duration::from_secs(60);
const FAILURES_KEPT: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// An IPv4 address or an IPv6 /64. It is `None` for a request that came over no connection.
type Address = Option<IpAddr>;
/// The backoff for each pair of a name's hash and an address.
type Failures = LruCache<(blake3::Hash, Address), Backoff>;

struct Backoff {
    wrong_passwords: u32,
    /// The earliest time of the next attempt.
    next_attempt: Instant,
}

/// All rate limits of a node.
pub struct Limits {
    /// Calls without a login or a valid invite.
    pub address: Limit<Address>,
    /// Logins at `/rest` with a password that the address has not used before.
    pub app_logins: Limit<Address>,
    /// Arrivals by one valid invite. The guests of a party share one address.
    invite: Limit<InviteId>,
    /// Polls of devices that wait for approval. They use up nothing that other logins need.
    pub(crate) polls: Limit<Address>,
    /// Codes that an account enters, and QR codes that it shows.
    pub codes: Limit<PersonId>,
    /// Codes of walls that one address tries.
    wall_codes: Limit<Address>,
    /// Codes of walls that all addresses try together.
    all_wall_codes: Limit<()>,
    /// Token refreshes.
    pub device: Limit<DeviceId>,
    /// Calls about accounts and invites. All unverified people count as one.
    pub account: Limit<Option<PersonId>>,
    /// Commands to rooms, in all sessions of a person.
    pub commands: Limit<PersonId>,
    /// Changes of the library and of what builds on it. All unverified people count as one.
    pub library: Limit<Option<PersonId>>,
    /// Reactions, by the text form of a `User`.
    pub reactions: Limit<String>,
    /// Requests that scan all rooms, such as renames and exports, from all people together.
    pub walks: Limit<()>,
    /// The same requests, from one person.
    pub own_walks: Limit<Option<PersonId>>,
    /// Passwords that are tried for one name, from all addresses.
    guesses: Limit<blake3::Hash>,
    failures: Mutex<Failures>,
    /// Passwords that are tried by all addresses that are guessing. A hash takes some 30 ms, so
    /// they get less than a tenth of a core.
    guessers: Limit<()>,
    /// When the last failed [`Attempt`] of each address ended.
    last_failure: Mutex<LruCache<Address, Instant>>,
    limited: IntCounterVec,
}

impl Default for Limits {
    fn default() -> Self {
        let limited = counters(
            "jam_rate_limited_total",
            "Requests that were told to come again later, by the limit that they met.",
            "what",
        );
        let count = |label: &str| limited.with_label_values(&[label]);

        // The two numbers are the burst, and the milliseconds after which one more request is
        // allowed.
        Self {
            address: Limit::new("logins from this address", count("address"), 100, 1000),
            app_logins: Limit::new("app logins from this address", count("app_logins"), 20, 2000),
            invite: Limit::new("guests by this link", count("invite"), 500, 100),
            polls: Limit::new("waiting devices at this address", count("address"), 100, 50),
            codes: Limit::new("device codes", count("account"), 10, 30_000),
            wall_codes: Limit::new("wall codes from this address", count("address"), 20, 10_000),
            all_wall_codes: Limit::new("wall codes at this node", count("address"), 60, 2000),
            device: Limit::new("new tokens for this device", count("device"), 20, 1000),
            account: Limit::new("account requests", count("account"), 60, 500),
            commands: Limit::new("commands of one person", count("commands"), 2000, 1),
            library: Limit::new("changes of the library", count("library"), 2000, 10),
            reactions: Limit::new("reactions", count("reactions"), 8, 1000),
            walks: Limit::new("renames, exports and deletions", count("walks"), 10, 5000),
            own_walks: Limit::new("renames and exports by you", count("walks"), 6, 60_000),
            guesses: Limit::new("logins under this name", count("name"), 30, 2000),
            failures: Mutex::new(LruCache::new(FAILURES_KEPT)),
            guessers: Limit::new("failed logins at this node", count("guessers"), 20, 500),
            last_failure: Mutex::new(LruCache::new(FAILURES_KEPT)),
            limited,
        }
    }
}

impl Limits {
    /// Counts a login against its valid invite, or else its address. One guest who uses up a link's
    /// limit locks out no other.
    pub fn take_login(&self, invite: Option<InviteId>, from: Address) -> Result<(), ApiError> {
        let Some(invite) = invite else { return self.address.take(from) };
        if self.invite.limiter.check_key(&invite).is_ok()
            || self.address.limiter.check_key(&from).is_ok()
        {
            return Ok(());
        }

        // Both limits are used up. This counts the refusal, and returns the invite's wait.
        self.invite.take(invite)
    }

    /// Counts an attempt to join by the code on a wall, before the code is checked. One address
    /// cannot use up the limit of all, and many addresses cannot guess faster than that allows.
    pub fn take_wall_code(&self, from: Address) -> Result<(), ApiError> {
        self.wall_codes.take(from)?;
        self.all_wall_codes.take(())
    }

    /// Whether an address has recently sent a wrong password, or disconnected before the answer.
    pub fn is_guessing(&self, from: Address) -> bool {
        lock(&self.last_failure).get(&from).is_some_and(|at| at.elapsed() < GUESSING_FOR)
    }

    /// Checks that an address may try a password now. Addresses that are guessing share one limit,
    /// which leaves the remaining capacity to the others.
    pub fn expect_turn(&self, from: Address) -> Result<(), ApiError> {
        if self.is_guessing(from) { self.guessers.take(()) } else { Ok(()) }
    }

    /// Begins the check of a password. It counts as wrong until its [`Attempt`] ends, so concurrent
    /// attempts gain nothing.
    pub fn try_password(&self, folded: &str, from: Address) -> Result<Attempt<'_>, ApiError> {
        let name = blake3::hash(folded.as_bytes());
        let now = Instant::now();
        let mut failures = lock(&self.failures);
        let backoff = failures
            .get_or_insert_mut((name, from), || Backoff { wrong_passwords: 0, next_attempt: now });
        if now < backoff.next_attempt {
            self.counter("wrong_password").inc();
            return Err(limited("wrong passwords", backoff.next_attempt - now));
        }
        self.guesses.take(name)?;

        let mut backoff_end = None;
        if let Some(doublings) = backoff.wrong_passwords.checked_sub(FREE_FAILURES) {
            let wait = Duration::from_secs(1 << doublings.min(DOUBLINGS_MAX)).min(WAIT_MAX);
            backoff.next_attempt = now + wait;
            backoff_end = Some(backoff.next_attempt);
        }
        backoff.wrong_passwords = backoff.wrong_passwords.saturating_add(1);
        Ok(Attempt { limits: self, name, from, backoff_end, verdict: Verdict::Unchecked })
    }

    /// Forgets the keys that have made no request for a while.
    pub fn sweep(&self) {
        self.address.limiter.retain_recent();
        self.app_logins.limiter.retain_recent();
        self.invite.limiter.retain_recent();
        self.polls.limiter.retain_recent();
        self.codes.limiter.retain_recent();
        self.wall_codes.limiter.retain_recent();
        self.device.limiter.retain_recent();
        self.account.limiter.retain_recent();
        self.commands.limiter.retain_recent();
        self.library.limiter.retain_recent();
        self.reactions.limiter.retain_recent();
        self.own_walks.limiter.retain_recent();
        self.guesses.limiter.retain_recent();
    }

    /// The counter of the requests that were refused by the limit with this label.
    pub fn counter(&self, what: &str) -> IntCounter {
        self.limited.with_label_values(&[what])
    }

    pub fn write_metrics(&self, page: &mut Page) {
        page.add(&self.limited);
    }
}

/// One check of a password. Unless [`Self::was_right`] ends it, its address counts as guessing.
/// That includes a caller who disconnects, because its password has occupied a slot in the queue.
pub struct Attempt<'a> {
    limits: &'a Limits,
    name: blake3::Hash,
    from: Address,
    /// The end of the wait that this attempt has imposed on the next one.
    backoff_end: Option<Instant>,
    verdict: Verdict,
}

#[derive(Clone, Copy)]
enum Verdict {
    Unchecked,
    Right,
    Wrong,
}

impl Attempt<'_> {
    pub fn was_right(mut self) {
        self.verdict = Verdict::Right;
    }

    pub fn was_wrong(mut self) {
        self.verdict = Verdict::Wrong;
    }

    /// A caller who gets no verdict learns nothing about the password, so it has made no guess.
    fn refund(&self) {
        let mut failures = lock(&self.limits.failures);
        let Some(backoff) = failures.get_mut(&(self.name, self.from)) else { return };
        backoff.wrong_passwords = backoff.wrong_passwords.saturating_sub(1);
        if self.backoff_end == Some(backoff.next_attempt) {
            backoff.next_attempt = Instant::now();
        }
    }

    fn note_failure(&self) {
        lock(&self.limits.last_failure).put(self.from, Instant::now());
    }
}

impl Drop for Attempt<'_> {
    fn drop(&mut self) {
        match self.verdict {
            Verdict::Right => {
                lock(&self.limits.failures).pop(&(self.name, self.from));
            }
            Verdict::Wrong => self.note_failure(),
            Verdict::Unchecked => {
                self.refund();
                self.note_failure();
            }
        }
    }
}

/// One rate limit, which is counted separately for each key.
pub struct Limit<K: Hash + Eq + Clone> {
    /// Describes the limited requests in the error message.
    what: &'static str,
    refused: IntCounter,
    limiter:
        RateLimiter<K, HashMapStateStore<K, DefaultHasher>, TokioClock, NoOpMiddleware<Duration>>,
}

impl<K: Hash + Eq + Clone> Limit<K> {
    /// Allows `burst` requests at once, and then one in each `every_ms`.
    fn new(what: &'static str, refused: IntCounter, burst: u32, every_ms: u64) -> Self {
        let quota = Quota::with_period(Duration::from_millis(every_ms)).zip(NonZeroU32::new(burst));
        let (quota, burst) = quota.expect("neither is 0");

        let clock = TokioClock(Instant::now());
        // This hasher is seeded at random like the standard one, but is faster. That matters
        // because each command of a person is counted against a limit.
        let hasher = DefaultHasher::default();
        let limiter =
            RateLimiter::hashmap_with_clock_and_hasher(quota.allow_burst(burst), clock, hasher);
        Self { what, refused, limiter }
    }

    /// Counts a request, or fails with the time after which it may be retried.
    pub fn take(&self, key: K) -> Result<(), ApiError> {
        self.limiter.check_key(&key).map_err(|not_until| {
            self.refused.inc();
            limited(self.what, not_until.wait_time_from(self.limiter.clock().now()))
        })
    }
}

fn limited(what: &'static str, wait: Duration) -> ApiError {
    ApiError::RateLimited { what, wait_ms: wait.as_micros().div_ceil(1000).max(1) as u64 }
}

/// Tokio's clock, which a simulation drives.
struct TokioClock(Instant);

impl Clock for TokioClock {
    type Instant = Duration;

    fn now(&self) -> Duration {
        self.0.elapsed()
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    fn from(last: u8) -> Address {
        Some([192, 0, 2, last].into())
    }

    fn wait_ms<T>(taken: Result<T, ApiError>) -> u64 {
        taken.err().map_or(0, |refusal| refusal.wait_ms().expect("it says when"))
    }

    /// Tries a wrong password. Returns the wait if it was refused unchecked, and otherwise 0.
    fn guess(limits: &Limits, last: u8) -> u64 {
        wait_ms(limits.try_password("ann", from(last)).map(Attempt::was_wrong))
    }

    #[tokio::test(start_paused = true)]
    async fn wall_codes_are_limited_across_addresses() {
        let limits = Limits::default();

        let tried = (1..=200).filter(|last| limits.take_wall_code(from(*last)).is_ok());

        assert_eq!(tried.count(), 60);
        assert_eq!(wait_ms(limits.take_wall_code(from(201))), 2000);
    }

    #[tokio::test(start_paused = true)]
    async fn guests_count_against_their_link_before_their_address() {
        let limits = Limits::default();
        let link = Some(InviteId([1; 16]));
        assert!((0..500).all(|_| limits.take_login(link, from(1)).is_ok()));
        assert!((0..100).all(|_| limits.take_login(None, from(1)).is_ok()));
        assert_eq!([link, None].map(|link| wait_ms(limits.take_login(link, from(1)))), [100, 1000]);
        assert_eq!(limits.take_login(link, from(2)), Ok(()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_refused_request_gets_the_time_until_its_retry() {
        let limits = Limits::default();
        assert!((0..100).all(|_| limits.address.take(from(1)).is_ok()));
        assert_eq!([1, 2].map(|last| wait_ms(limits.address.take(from(last)))), [1000, 0]);

        advance(Duration::from_secs(1)).await;
        assert_eq!(limits.address.take(from(1)), Ok(()));
        assert_eq!(limits.address.refused.get(), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn addresses_that_guess_share_a_limit_that_binds_nobody_else() {
        let limits = Limits::default();
        for last in [1, 2] {
            drop(limits.try_password("ann", from(last)));
        }

        assert!((0..20).all(|_| limits.expect_turn(from(1)).is_ok()));
        assert_eq!([2, 3].map(|last| wait_ms(limits.expect_turn(from(last)))), [500, 0]);

        advance(GUESSING_FOR).await;
        assert!((0..100).all(|_| limits.expect_turn(from(1)).is_ok()), "it was forgiven");
    }

    #[tokio::test(start_paused = true)]
    async fn wrong_passwords_slow_down_their_own_address() {
        let limits = Limits::default();
        let mut waits = Vec::new();
        for _ in 0..9 {
            let wait = guess(&limits, 1);
            advance(Duration::from_millis(wait)).await;
            waits.push(wait);
        }
        assert_eq!(waits, [0, 0, 0, 0, 1000, 0, 2000, 0, 4000]);
        assert_eq!([1, 2].map(|last| guess(&limits, last)), [0, 0]);

        advance(WAIT_MAX).await;
        limits.try_password("ann", from(1)).expect("it has waited").was_right();
        assert_eq!(guess(&limits, 1), 0);
    }

    #[tokio::test(start_paused = true)]
    async fn a_password_that_was_never_checked_is_not_wrong() {
        let limits = Limits::default();
        let hang_up = || wait_ms(limits.try_password("ann", from(1)));
        for _ in 0..=FREE_FAILURES {
            assert_eq!([hang_up(), hang_up(), hang_up()], [0, 0, 0]);
            assert_eq!(guess(&limits, 1), 0);
        }

        assert_eq!([hang_up(), guess(&limits, 1)], [1000, 1000], "it ends no wait");
        advance(Duration::from_secs(1)).await;
        assert_eq!([hang_up(), guess(&limits, 1), guess(&limits, 1)], [0, 0, 2000]);
    }

    #[tokio::test(start_paused = true)]
    async fn passwords_that_are_tried_at_once_count_before_their_verdicts() {
        let limits = Limits::default();
        let attempts = [(); 5].map(|()| limits.try_password("ann", from(1)));
        assert_eq!(attempts.map(wait_ms), [0, 0, 0, 0, 1000]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_client_that_disconnects_before_the_answer_counts_as_guessing() {
        let limits = Limits::default();
        let [stays, hangs_up] =
            [1, 2].map(|last| limits.try_password("ann", from(last)).expect("a first try"));
        let guessing = || [1, 2].map(|last| limits.is_guessing(from(last)));
        assert_eq!(guessing(), [false, false], "others behind the same address may log in");

        stays.was_right();
        drop(hangs_up);
        assert_eq!(guessing(), [false, true]);
    }
}
