//! How far ahead the leader announces a command that changes what sounds.
//!
//! Everybody in a room waits for it, so it is as short as the listeners can do with. Each of them reports what it *needs*:
//! how long a change takes from its stamp until it can sound there. The lead is the need of the slowest one who counts, and
//! a margin.
//!
//! Whoever opens a stream of reports has a say in it, so a say needs more than a stream: who has not fetched sound has none,
//! people count and not their streams, and those who come from one place have one say together, which a minority of them
//! can't move. What a place asks for beyond the way there, which the leader measures itself, and the commit is counted up to
//! `ASKED_NS_MAX`; only where half of the places need more do they get it.

mod need;

use std::collections::BTreeMap;

use crate::ids::Origin;
use crate::time::Flicks;

pub use need::{Need, Reported};

const MILLIS: i64 = 1_000_000;
/// Added to what is needed: a device takes its sound in portions, and a thread may wait for its processor.
const MARGIN_NS: i64 = 20 * MILLIS;
/// So much longer than the way there and the commit explain may one place make everybody wait. It is enough for a sound card
/// with a large buffer. Who needs more, for a speaker behind Bluetooth, say, hears changes late.
const ASKED_NS_MAX: i64 = 150 * MILLIS;
/// Where needs are not known: what a listener needs besides the way there.
const READY_NS: i64 = 250 * MILLIS;
/// And the least for those.
const UNKNOWN_NS_MIN: i64 = 400 * MILLIS;
/// No command is announced for later: whoever presses a key waits this long.
const LEAD_NS_MAX: i64 = 3000 * MILLIS;
/// A place above this (and three times the median) doesn't make all the others wait.
const OUTLIER_NS_MIN: i64 = 500 * MILLIS;

/// A stream of reports, as it counts here.
#[derive(Clone, Copy, Debug)]
pub struct Stream<'a> {
    /// Where it comes from; `None`: not known, which is one place.
    pub origin: Option<Origin>,
    /// Whom it names.
    pub user: &'a str,
    /// Whether it has fetched sound.
    pub has_sound: bool,
    /// Its round trip as the node measured it, nanoseconds.
    pub rtt_ns: i64,
    /// What it needs; `None`: it does not say.
    pub need: Option<Need>,
}

/// Those who wait for the commands of a room, in sum.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Audience {
    /// The 95th percentile of the places' round trips; 0: nobody has a say.
    rtt_ns: i64,
    /// What the one in the middle needs; `None`: nobody has a say.
    middle_ns: Option<i64>,
    /// What places need besides the way there, the least first, and the longest need up to there.
    needs: Vec<(i64, i64)>,
    /// The longest way to a place that does not say what it needs.
    silent_way_ns: Option<i64>,
}

/// Of a listener that does not say what it needs: more than any other need.
const UNKNOWN_NS: i64 = i64::MAX;

/// A person, or the people of one place.
#[derive(Clone, Copy, Debug)]
pub struct Party {
    /// The round trip to the leader, nanoseconds.
    pub rtt_ns: i64,
    /// What it needs; `i64::MAX` nanoseconds if it does not say.
    pub need: Need,
}

impl Party {
    /// One party for each origin that has fetched sound.
    pub fn of_streams<'a>(streams: impl Iterator<Item = Stream<'a>>) -> Vec<Self> {
        let unknown = Need { ns: UNKNOWN_NS, is_unsteady: false };
        let mut people: BTreeMap<(Option<Origin>, &str), Party> = BTreeMap::new();
        for stream in streams.filter(|stream| stream.has_sound) {
            let one = Party { rtt_ns: stream.rtt_ns, need: stream.need.unwrap_or(unknown) };
            let person = people.entry((stream.origin, stream.user)).or_insert(one);
            person.rtt_ns = person.rtt_ns.max(one.rtt_ns);
            person.need = person.need.max(one.need);
        }
        let mut homes: BTreeMap<Option<Origin>, Vec<Party>> = BTreeMap::new();
        for ((origin, _), person) in people {
            homes.entry(origin).or_default().push(person);
        }
        let place = |people: Vec<Party>| {
            let rtt_ns = median(people.iter().map(|person| person.rtt_ns))?;
            Some(Party { rtt_ns, need: median(people.iter().map(|person| person.need))? })
        };
        homes.into_values().filter_map(place).collect()
    }

    /// Half a round trip is the way there.
    fn way_ns(&self) -> i64 {
        self.rtt_ns / 2
    }

    fn beyond_and_need_ns(&self) -> (i64, i64) {
        (self.need.ns.saturating_sub(self.way_ns()), self.need.ns)
    }
}

impl Audience {
    /// A person is as far as their farthest stream, and needs what their slowest one does. A place has the median of its
    /// people, the lower one of two. Places above `max(3 × their median, 500 ms)` are left out, and so are those whose needs
    /// can't be relied on, while they are fewer than the others.
    pub fn of<'a>(streams: impl Iterator<Item = Stream<'a>>) -> Self {
        Self::of_parties(Party::of_streams(streams))
    }

    /// As [`Self::of`], from what [`Party::of_streams`] returned, possibly on several nodes.
    pub fn of_parties(mut places: Vec<Party>) -> Self {
        places.sort_unstable_by_key(|place| place.rtt_ns);
        let Some(middle_rtt_ns) = median(places.iter().map(|place| place.rtt_ns)) else {
            return Self::default();
        };
        // The median is below the bar, so some are left.
        let bar = OUTLIER_NS_MIN.max(middle_rtt_ns.saturating_mul(3));
        places.truncate(places.partition_point(|place| place.rtt_ns <= bar));
        // Nearest rank.
        let rtt_ns = places[(places.len() * 95).div_ceil(100) - 1].rtt_ns.max(0);
        let unsteady = places.iter().filter(|place| place.need.is_unsteady).count();
        let all_count = unsteady * 2 >= places.len();
        places.retain(|place| all_count || !place.need.is_unsteady);
        let middle_ns = median(places.iter().map(|place| place.need.ns));
        let (silent, told): (Vec<Party>, Vec<Party>) =
            places.into_iter().partition(|place| place.need.ns == UNKNOWN_NS);
        let silent_way_ns = silent.iter().map(Party::way_ns).max();
        let mut needs: Vec<(i64, i64)> = told.iter().map(Party::beyond_and_need_ns).collect();
        needs.sort_unstable();
        let mut longest_ns = 0;
        for (_, need_ns) in &mut needs {
            longest_ns = longest_ns.max(*need_ns);
            *need_ns = longest_ns;
        }
        Self { rtt_ns, middle_ns, needs, silent_way_ns }
    }

    /// How far ahead a command is announced that changes what they hear, if a commit takes `commit_ns`.
    pub fn lead(&self, commit_ns: i64) -> Flicks {
        let longest = self.lead_for_unknown(commit_ns);
        let Some(middle_ns) = self.middle_ns else { return longest };
        let commit_ns = commit_ns.max(0);
        let asked_ns_max = commit_ns.saturating_add(ASKED_NS_MAX);
        let is_heard =
            |(beyond_ns, _): &(i64, i64)| beyond_ns.saturating_add(MARGIN_NS) <= asked_ns_max;
        let heard = self.needs[..self.needs.partition_point(is_heard)].last();
        let told_ns = heard.map_or(0, |(_, longest_ns)| longest_ns.saturating_add(MARGIN_NS));
        // Who does not say gets as much as anybody may ask for.
        let silent_ns = self.silent_way_ns.map_or(0, |way_ns| way_ns.saturating_add(asked_ns_max));
        let explained_ns = (self.rtt_ns / 2).saturating_add(commit_ns);
        let lead_ns =
            told_ns.max(silent_ns).max(middle_ns.saturating_add(MARGIN_NS)).max(explained_ns);
        Flicks::from_nanos(lead_ns.min(longest.as_nanos()))
    }

    /// The same for those whose needs are not known: `clamp(250 ms + 1.5 × their round trip + recent commit time, 400 ms, 3 s)`.
    /// That is time enough to fetch the beginning of a song as well.
    pub fn lead_for_unknown(&self, commit_ns: i64) -> Flicks {
        let way_ns = self.rtt_ns.saturating_mul(3).saturating_div(2);
        let ready_ns = way_ns.saturating_add(commit_ns.max(0)).saturating_add(READY_NS);
        Flicks::from_nanos(ready_ns.clamp(UNKNOWN_NS_MIN, LEAD_NS_MAX))
    }
}

/// The lower one of two.
fn median<T: Ord>(values: impl Iterator<Item = T>) -> Option<T> {
    let mut values: Vec<T> = values.collect();
    let middle = values.len().checked_sub(1)? / 2;
    values.sort_unstable();
    values.into_iter().nth(middle)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A stream from a place of this number, of a user of that name.
    fn stream(place: u8, user: &str, rtt_ms: i64) -> Stream<'_> {
        let rtt_ns = rtt_ms.saturating_mul(MILLIS);
        Stream { origin: Some(Origin([place; 8])), user, has_sound: true, rtt_ns, need: None }
    }

    /// Where nobody says what they need.
    fn lead_ms(streams: &[Stream<'_>], commit_ms: i64) -> i64 {
        let audience = Audience::of(streams.iter().copied());
        audience.lead(commit_ms.saturating_mul(MILLIS)).as_nanos() / MILLIS
    }

    /// Each from a place of its own.
    fn apart(rtts_ms: &[i64]) -> Vec<Stream<'static>> {
        (0..).zip(rtts_ms).map(|(place, rtt)| stream(place, "ann", *rtt)).collect()
    }

    #[test]
    fn near_listeners_get_the_least_and_far_ones_get_time() {
        assert_eq!(lead_ms(&[], 0), 400);
        assert_eq!(lead_ms(&apart(&[1, 2, 1]), 5), 400);
        assert_eq!(lead_ms(&apart(&[200]), 10), 250 + 300 + 10);
        assert_eq!(lead_ms(&apart(&[200, 180, 10]), 0), 250 + 300);
    }

    #[test]
    fn one_far_place_of_many_is_left_out() {
        assert_eq!(lead_ms(&apart(&[20, 20, 20, 2000]), 0), 400);
        assert_eq!(lead_ms(&apart(&[900]), 0), 250 + 1350, "alone, it is the median");
        let near_three_medians = lead_ms(&apart(&[300, 300, 300, 800]), 0);
        assert_eq!(near_three_medians, 250 + 1200, "800 ms is below three medians");
    }

    #[test]
    fn who_has_no_sound_has_no_say() {
        let honest = stream(1, "ann", 20);
        let silent = |place| Stream { has_sound: false, ..stream(place, "eve", 2000) };
        assert_eq!(lead_ms(&[honest, silent(2), silent(3), silent(4)], 0), 400);
        assert_eq!(lead_ms(&[silent(2), silent(3)], 0), 400);
    }

    #[test]
    fn streams_of_one_person_are_one_person_and_people_of_one_place_have_one_say() {
        let names = ["a", "b", "c", "d", "e", "f", "g", "h"];
        let lying = names.map(|user| stream(9, user, 10_000));
        // Eight liars from one place, whatever they call themselves, against one and two places with one listener each.
        for honest in [vec![stream(1, "ann", 20)], apart(&[20, 60])] {
            let all: Vec<_> = honest.iter().copied().chain(lying).collect();
            assert_eq!(lead_ms(&all, 0), lead_ms(&honest, 0));
        }
        let eight_streams = [stream(9, "eve", 10_000); 8];
        let at_home = ["ann", "bob", "cid"].map(|user| stream(9, user, 20));
        let all: Vec<_> = at_home.into_iter().chain(eight_streams).collect();
        assert_eq!(lead_ms(&all, 0), 400, "one of the four people of that place");
    }

    #[test]
    fn a_minority_of_a_place_does_not_move_it() {
        let at = |rtts: &[i64]| {
            let names = ["a", "b", "c", "d", "e"];
            let people: Vec<_> =
                names.into_iter().zip(rtts).map(|(user, rtt)| stream(1, user, *rtt)).collect();
            lead_ms(&people, 0)
        };
        assert_eq!(at(&[200, 210, 220, 9000, 9000]), 250 + 330, "within what the others have");
        assert_eq!(at(&[200, 9000]), 250 + 300, "a half is no majority");
        assert_eq!(at(&[200, 9000, 9000]), 3000, "a majority is");
    }

    #[test]
    fn the_farthest_device_of_a_person_counts() {
        assert_eq!(lead_ms(&[stream(1, "ann", 10), stream(1, "ann", 300)], 0), 250 + 450);
    }

    #[test]
    fn the_most_is_three_seconds() {
        assert_eq!(lead_ms(&apart(&[60_000]), 0), 3000);
        assert_eq!(lead_ms(&[], 60_000), 3000);
        let absurd = [i64::MAX, i64::MAX, i64::MIN].map(|rtt| stream(1, "ann", rtt));
        assert_eq!(lead_ms(&absurd, i64::MAX), 3000);
    }
}
