//! Password hashing: Argon2id with 19 MiB and two passes. Hashes run one at a time, with pauses, on
//! a thread where they hold up nothing else.

use std::sync::Arc;
use std::time::Duration;

use argon2::{Argon2, PasswordHasher, PasswordVerifier};
use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_engine::task::on_runtime::in_own_task;
use jam_world::World;
use prometheus::IntCounter;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::{Instant, sleep_until};
use unicode_normalization::UnicodeNormalization;

const CHARS_MIN: usize = 8;
const BYTES_MAX: usize = 1024;
/// The time from the start of one hash to the start of the next. A hash takes some 30 ms. On two
/// cores, a thread that never pauses doubles the p99 of commands, however low its priority is.
const HASH_INTERVAL: Duration = Duration::from_millis(150);
/// The length of the queue. Further requests are refused, because a client gives up an attempt
/// after 2.5 s.
const WAITING_MAX: usize = 12;
/// A login joins the queue only if it is shorter than this. The other slots are for new passwords.
const TRYING_MAX: usize = 8;
/// The same limit for an address that is guessing, which thus yields to all others.
const GUESSING_MAX: usize = 2;
const BUSY: ApiError = ApiError::RateLimited { what: "logins at this node", wait_ms: 500 };

/// Hashes and checks passwords.
pub struct Passwords {
    world: World,
    waiting: Semaphore,
    /// Locked while a password is hashed. It holds the time at which the next hash may start.
    turn: Arc<Mutex<Instant>>,
    /// Counts the requests that found the queue full.
    refused: IntCounter,
}

impl Passwords {
    pub fn new(world: &World, refused: IntCounter) -> Self {
        Self {
            world: world.clone(),
            waiting: Semaphore::new(WAITING_MAX),
            turn: Arc::new(Mutex::new(Instant::now())),
            refused,
        }
    }

    /// Checks that the queue is short enough for a login to join it.
    pub fn expect_room(&self, is_guessing: bool) -> Result<(), ApiError> {
        let waiting = WAITING_MAX - self.waiting.available_permits();
        let limit = if is_guessing { GUESSING_MAX } else { TRYING_MAX };
        if waiting < limit {
            return Ok(());
        }

        self.refused.inc();
        Err(BUSY)
    }

    /// Hashes a new password, and returns its PHC string.
    pub async fn hash(&self, password: &str) -> Result<String, ApiError> {
        if password.chars().count() < CHARS_MIN || password.len() > BYTES_MAX {
            return Err(refuse!(
                Invalid::short_password,
                "a password must have at least {count} characters, and at most {limit} bytes",
                count = CHARS_MIN,
                limit = BYTES_MAX
            ));
        }

        let salt: [u8; 16] = rand::random();
        self.run_queued(password, move |password| hash(password, &salt)).await?
    }

    /// Whether a password matches a PHC string. An empty string matches no password, but takes the
    /// same time to check.
    pub async fn verify(&self, password: &str, hashed: String) -> Result<bool, ApiError> {
        let verify = move |password: &[u8]| {
            if hashed.is_empty() {
                drop(std::hint::black_box(hash(password, &[0; 16])));
                return false;
            }
            Argon2::default().verify_password(password, hashed.as_str()).is_ok()
        };
        self.run_queued(password, verify).await
    }

    /// Waits in the queue, and then runs `work` with the normalized password on a blocking thread.
    async fn run_queued<T: Send + 'static>(
        &self,
        password: &str,
        work: impl FnOnce(&[u8]) -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        let Ok(_slot) = self.waiting.try_acquire() else {
            self.refused.inc();
            return Err(BUSY);
        };

        // Keyboards differ in how they compose the same letter.
        let password: String = password.nfkc().collect();
        let world = self.world.clone();
        let turn = self.turn.clone();
        in_own_task(async move {
            let mut turn = turn.lock_owned().await;
            sleep_until(*turn).await;
            *turn = Instant::now() + HASH_INTERVAL;

            let done = world.blocking(move || {
                // The work continues if its caller disconnects, so it has to hold the lock itself.
                let _turn = turn;
                work(password.as_bytes())
            });
            done.await.map_err(|error| ApiError::Unavailable(error.to_string()))
        })
        .await
    }
}

fn hash(password: &[u8], salt: &[u8]) -> Result<String, ApiError> {
    let hashed = Argon2::default().hash_password_with_salt(password, salt);
    let failed = |error| ApiError::Unavailable(format!("can't hash a password: {error}"));
    Ok(hashed.map_err(failed)?.to_string())
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use futures_util::future::join_all;

    use super::*;
    use crate::limits::Limits;

    #[tokio::test]
    async fn only_the_right_password_matches_its_hash() {
        let passwords = Passwords::new(&World::real(), Limits::default().counter("hashing"));
        let hashed = passwords.hash("crème brûlée").await.expect("a hash");
        assert!(hashed.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{hashed}");

        let decomposed: String = "crème brûlée".nfd().collect();
        assert_eq!(passwords.verify(&decomposed, hashed.clone()).await, Ok(true));
        assert_eq!(passwords.verify("creme brulee", hashed).await, Ok(false));
        assert_eq!(passwords.verify("", String::new()).await, Ok(false));
        assert!(passwords.hash("short").await.is_err());
    }

    #[tokio::test]
    async fn a_request_is_rate_limited_when_the_queue_is_full() {
        let passwords = Passwords::new(&World::real(), Limits::default().counter("hashing"));
        let turn = passwords.turn.lock().await;
        let mut all = Box::pin(join_all((0..WAITING_MAX).map(|_| passwords.hash("password"))));
        assert!((&mut all).now_or_never().is_none());

        let refused = passwords.hash("password").await;
        assert!(matches!(refused, Err(ApiError::RateLimited { .. })), "{refused:?}");
        drop((all, turn));
    }

    #[tokio::test]
    async fn a_guessing_address_is_refused_before_others() {
        let passwords = Passwords::new(&World::real(), Limits::default().counter("hashing"));
        let rooms = [0, GUESSING_MAX, TRYING_MAX].map(|waiting| {
            let _slots = passwords.waiting.try_acquire_many(waiting as u32).expect("places");
            [true, false].map(|is_guessing| passwords.expect_room(is_guessing).is_ok())
        });
        assert_eq!(rooms, [[true, true], [false, true], [false, false]]);
    }

    #[tokio::test(start_paused = true)]
    async fn hashes_start_at_least_one_interval_apart() {
        let passwords = Passwords::new(&World::real(), Limits::default().counter("hashing"));
        let began = Instant::now();
        let done = join_all((0..3).map(|_| passwords.run_queued("password", |_| ()))).await;
        assert!(done.iter().all(Result::is_ok), "{done:?}");
        assert!(began.elapsed() >= 2 * HASH_INTERVAL, "by the clock that this test drives");
    }
}
