//! Pauses for loops that poll. They end on a common grid, so that an idle node wakes once for all
//! of them.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::runtime::{Handle, Id};
use tokio::time::{Instant, Sleep, sleep_until};

const STEP_MAX: Duration = Duration::from_secs(1);

/// Where each runtime's grid begins. A simulation has many runtimes, each with its own clock.
static ORIGINS: Mutex<Vec<(Id, Instant)>> = Mutex::new(Vec::new());

/// Sleeps for `interval`, give or take half of that and at most half a second.
/// Use intervals that divide a second, or whole seconds.
pub fn pause(interval: Duration) -> Sleep {
    let now = Instant::now();
    let origin = origin(now);
    let step_ns = interval.min(STEP_MAX).as_nanos().max(1);
    let latest = now.duration_since(origin) + interval + interval.min(STEP_MAX) / 2;
    sleep_until(origin + latest - Duration::from_nanos((latest.as_nanos() % step_ns) as u64))
}

fn origin(now: Instant) -> Instant {
    let runtime = Handle::current().id();
    let mut origins = ORIGINS.lock().unwrap_or_else(PoisonError::into_inner);
    let known = origins.iter().find(|(id, _)| *id == runtime).map(|(_, origin)| *origin);
    known.unwrap_or_else(|| {
        origins.push((runtime, now));
        now
    })
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn loops_that_began_apart_wake_together_and_keep_their_rates() {
        let origin = Instant::now();
        let ms = Duration::from_millis;
        let ends = |interval| (pause(ms(interval)).deadline() - origin).as_millis();
        assert_eq!([0, 250, 1000, 5000].map(ends), [0, 250, 1000, 5000]);
        advance(ms(1003)).await;
        assert_eq!([250, 500, 1000, 5000].map(ends), [1250, 1500, 2000, 6000]);
        advance(ms(700)).await;
        assert_eq!([250, 500, 1000, 5000].map(ends), [2000, 2000, 3000, 7000]);
    }
}
