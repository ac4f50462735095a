//! Passwords: Argon2id with 19 MiB and two passes, one at a time and with pauses, where it holds up
//! nothing else.

use std::sync::Arc;
use std::time::Duration;

use argon2::{Argon2, PasswordHasher, PasswordVerifier};
use jam_engine::error::api_error::ApiError;
use jam_engine::task::on_runtime::in_own_task;
use jam_world::World;
use prometheus::IntCounter;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::{Instant, sleep_until};
use unicode_normalization::UnicodeNormalization;

const CHARS_MIN: usize = 8;
const BYTES_MAX: usize = 1024;
/// From the start of one hash to the start of the next. A hash takes some 30 ms. On two cores a
/// thread that never pauses doubles the p99 of commands, however low its priority is.
const PACE: Duration = Duration::from_millis(150);
/// So many wait for their turn. Others are told to come again: a client gives up an attempt after
/// 2.5 s.
const WAITING_MAX: usize = 12;
/// Whoever tries a password finds room only among so many. The other places are for new passwords.
const TRYING_MAX: usize = 8;
/// The same for an address that is guessing: it gives way to all others.
const GUESSING_MAX: usize = 2;
const BUSY: ApiError = ApiError::RateLimited { what: "logins at this node", wait_ms: 500 };

/// Hashes and checks passwords.
pub struct Passwords {
    world: World,
    waiting: Semaphore,
    /// Held while a password is hashed. It says when the next hash may start.
    turn: Arc<Mutex<Instant>>,
    /// Counts those who found the line full.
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

    /// Whether somebody may try a password now.
    pub fn expect_room(&self, is_guessing: bool) -> Result<(), ApiError> {
        let waiting = WAITING_MAX - self.waiting.available_permits();
        if waiting < if is_guessing { GUESSING_MAX } else { TRYING_MAX } {
            return Ok(());
        }
        self.refused.inc();
        Err(BUSY)
    }

    /// The PHC string of a new password.
    pub async fn hash(&self, password: &str) -> Result<String, ApiError> {
        if password.chars().count() < CHARS_MIN || password.len() > BYTES_MAX {
            return Err(ApiError::Invalid(format!(
                "a password must have at least {CHARS_MIN} characters, and at most {BYTES_MAX} bytes"
            )));
        }
        let salt: [u8; 16] = rand::random();
        self.in_turn(password, move |password| hash(password, &salt)).await?
    }

    /// Whether a password is that of a PHC string. An empty one has no password, and takes the same
    /// time.
    pub async fn verify(&self, password: &str, hashed: String) -> Result<bool, ApiError> {
        let verify = move |password: &[u8]| {
            if hashed.is_empty() {
                drop(std::hint::black_box(hash(password, &[0; 16])));
                return false;
            }
            Argon2::default().verify_password(password, hashed.as_str()).is_ok()
        };
        self.in_turn(password, verify).await
    }

    async fn in_turn<T: Send + 'static>(
        &self,
        password: &str,
        work: impl FnOnce(&[u8]) -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        let _waiting =
            self.waiting.try_acquire().inspect_err(|_| self.refused.inc()).map_err(|_| BUSY)?;
        // Keyboards differ in how they compose the same letter.
        let password: String = password.nfkc().collect();
        let (world, turn) = (self.world.clone(), self.turn.clone());
        in_own_task(async move {
            let mut turn = turn.lock_owned().await;
            sleep_until(*turn).await;
            *turn = Instant::now() + PACE;
            let done = world.blocking(move || {
                // The work goes on when its caller hangs up, so the turn goes with the work.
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
    async fn only_the_password_fits_its_hash() {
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
    async fn who_finds_the_line_full_is_told_to_come_again() {
        let passwords = Passwords::new(&World::real(), Limits::default().counter("hashing"));
        let turn = passwords.turn.lock().await;
        let mut all = Box::pin(join_all((0..WAITING_MAX).map(|_| passwords.hash("password"))));
        assert!((&mut all).now_or_never().is_none());
        let refused = passwords.hash("password").await;
        assert!(matches!(refused, Err(ApiError::RateLimited { .. })), "{refused:?}");
        drop((all, turn));
    }

    #[tokio::test]
    async fn who_is_guessing_gives_way_to_others() {
        let passwords = Passwords::new(&World::real(), Limits::default().counter("hashing"));
        let rooms = [0, GUESSING_MAX, TRYING_MAX].map(|waiting| {
            let _places = passwords.waiting.try_acquire_many(waiting as u32).expect("places");
            [true, false].map(|is_guessing| passwords.expect_room(is_guessing).is_ok())
        });
        assert_eq!(rooms, [[true, true], [false, true], [false, false]]);
    }

    #[tokio::test(start_paused = true)]
    async fn hashes_keep_their_distance() {
        let passwords = Passwords::new(&World::real(), Limits::default().counter("hashing"));
        let began = Instant::now();
        let done = join_all((0..3).map(|_| passwords.in_turn("password", |_| ()))).await;
        assert!(done.iter().all(Result::is_ok), "{done:?}");
        assert!(began.elapsed() >= 2 * PACE, "by the clock that this test drives");
    }
}
