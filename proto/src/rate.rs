//! Rate limits: a token bucket whose state is a single number.
//!
//! This is the generic cell rate algorithm (ITU-T I.371). Instead of counting tokens, it stores the
//! instant at which the bucket will be full again.

/// A steady rate, with a burst above it.
#[derive(Clone, Copy, Debug)]
pub struct Rate {
    /// The nanoseconds that it takes to refill one token.
    pub every_ns: i64,
    /// The size of the bucket, which is the number of tokens that can be taken at once.
    pub burst: i64,
}

impl Rate {
    /// Takes one token at `now_ns` from a bucket that will be full at `full_ns`. Returns the new
    /// instant at which it will be full.
    ///
    /// # Errors
    /// If the bucket is empty, returns the nanoseconds until it has a token.
    pub fn take(self, full_ns: i64, now_ns: i64) -> Result<i64, i64> {
        self.take_many(1, full_ns, now_ns)
    }

    /// Like [`Self::take`], but for `count` tokens. A count above the burst is treated as the
    /// burst.
    ///
    /// # Errors
    /// If the bucket has too few tokens, returns the nanoseconds until it has enough.
    pub fn take_many(self, count: i64, full_ns: i64, now_ns: i64) -> Result<i64, i64> {
        let taken_ns = self.every_ns.saturating_mul(count.min(self.burst));
        let full_ns = full_ns.max(now_ns).saturating_add(taken_ns);
        let wait_ns = full_ns - now_ns - self.burst.saturating_mul(self.every_ns);
        if wait_ns > 0 { Err(wait_ns) } else { Ok(full_ns) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_allowed_and_then_the_steady_rate() {
        let rate = Rate { every_ns: 10, burst: 3 };
        let mut full = 0;
        for _ in 0..3 {
            full = rate.take(full, 1000).expect("the burst");
        }
        assert_eq!(rate.take(full, 1000), Err(10));
        assert_eq!(rate.take(full, 1004), Err(6));

        let full = rate.take(full, 1010).expect("one is due");
        assert_eq!(rate.take(full, 1010), Err(10));

        let mut full = rate.take(full, 1_000_000).expect("long after, it is full");
        for _ in 0..2 {
            full = rate.take(full, 1_000_000).expect("the burst");
        }
        assert_eq!(rate.take(full, 1_000_000), Err(10), "and no fuller than full");
    }

    #[test]
    fn taking_several_tokens_waits_for_all_of_them() {
        let rate = Rate { every_ns: 10, burst: 3 };
        let full = rate.take_many(2, 0, 1000).expect("the burst");
        assert_eq!(rate.take_many(2, full, 1000), Err(10));
        assert!(rate.take(full, 1000).is_ok(), "one was left");
        assert!(rate.take_many(9, 0, 1000).is_ok(), "more than all is all");
    }
}
