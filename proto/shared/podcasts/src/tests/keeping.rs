//! Which episodes a refresh removes. Each is a letter, and later letters are newer.

use crate::subscription::{Held, Subscription};

/// A refresh has fetched all of `held`. Those in `started` are partly heard.
fn displaced(keep: usize, latest: &str, held: &str, started: &str) -> String {
    let keys = |letters: &str| Vec::from_iter(letters.chars().map(String::from));
    let held = keys(held);
    let show = Subscription { delivered: held.iter().cloned().collect(), ..Default::default() };

    let held = held.iter().map(|key| Held {
        key,
        track: key,
        published_unix: key.as_bytes()[0].into(),
        is_started: started.contains(key.as_str()),
    });
    show.displaced(keep, &keys(latest), held.collect()).concat()
}

#[test]
fn older_episodes_go_unless_they_are_partly_heard() {
    assert_eq!(displaced(2, "ed", "cbaed", ""), "abc");
    assert_eq!(displaced(2, "ed", "cbaed", "b"), "ac");
    assert_eq!(displaced(0, "ed", "de", ""), "de");
}

#[test]
fn a_short_or_empty_feed_leaves_the_wanted_number() {
    assert_eq!(displaced(3, "e", "abcde", ""), "ab");
    assert_eq!(displaced(3, "", "abc", ""), "");
}

#[test]
fn a_failed_download_keeps_one_older_episode() {
    assert_eq!(displaced(2, "ed", "dcba", ""), "ab");
    assert_eq!(displaced(2, "fe", "dcba", ""), "ab");
}
