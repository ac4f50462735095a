//! The lead of commands in simulated audiences: listeners that can be waited for hear changes in
//! time, and a few slow ones can't delay the others.
#![allow(clippy::unwrap_used)]

use jam_proto::ids::Origin;
use jam_proto::sync::lead::{Audience, Need, Reported, Stream};
use jam_proto::wire::v1::ListenerReport;
use proptest::prelude::*;

const MS: i64 = 1_000_000;
const COMMIT_MS: i64 = 3;

/// A listener's true delays, and what it has reported to the leader.
#[derive(Clone, Debug)]
struct Listener {
    place: u8,
    user: String,
    rtt_ms: i64,
    /// The time from receiving a change until it sounds.
    device_ms: i64,
    /// How much that time varies.
    jitter_ms: i64,
    /// The false value that it reports, if any.
    lie: Option<Option<i64>>,
    reported: Reported,
    changes: u64,
    worst_ms: Option<i64>,
    late: u64,
}

fn listener(place: u8, rtt_ms: i64, device_ms: i64, jitter_ms: i64) -> Listener {
    Listener {
        place,
        user: format!("user {place}"),
        rtt_ms,
        device_ms,
        jitter_ms,
        lie: None,
        reported: Reported::default(),
        changes: 0,
        worst_ms: None,
        late: 0,
    }
}

fn liar(place: u8, says: Option<i64>) -> Listener {
    Listener { lie: Some(says), ..listener(place, 2, 30, 0) }
}

/// A room whose host presses keys.
struct Crowd {
    listeners: Vec<Listener>,
    draws: u64,
}

impl Crowd {
    fn new(listeners: impl IntoIterator<Item = Listener>) -> Self {
        Self { listeners: listeners.into_iter().collect(), draws: 22 }
    }

    fn lead_ms(&self) -> i64 {
        let streams = self.listeners.iter().map(|one| Stream {
            origin: Some(Origin([one.place; 8])),
            user: &one.user,
            has_sound: true,
            rtt_ns: one.rtt_ms * MS,
            need: one.reported.need(),
        });
        Audience::of(streams).lead(COMMIT_MS * MS).as_nanos() / MS
    }

    /// A random number below `bound`.
    fn draw(&mut self, bound: i64) -> i64 {
        self.draws = self.draws.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.draws >> 33) as i64 % bound.max(1)
    }

    /// Simulates some seconds. Each has `keys` changes, after which every listener reports.
    fn play(&mut self, seconds: u32, keys: u32) {
        for _ in 0..seconds {
            for _ in 0..keys {
                let lead_ms = self.lead_ms();
                for at in 0..self.listeners.len() {
                    let more_ms = self.draw(self.listeners[at].jitter_ms + 1);
                    let one = &mut self.listeners[at];
                    let need_ms = COMMIT_MS + one.rtt_ms / 2 + one.device_ms + more_ms;
                    one.worst_ms = one.worst_ms.max(Some(need_ms));
                    one.changes += 1;
                    one.late += u64::from(need_ms > lead_ms);
                }
            }
            for one in &mut self.listeners {
                let expected_ms = one.rtt_ms / 2 + one.device_ms;
                let need_ms = Some(one.worst_ms.take().unwrap_or(expected_ms));
                let need_ns = one.lie.unwrap_or(need_ms.map(|ms| ms * MS));
                let report =
                    ListenerReport { need_ns, changes: one.changes, ..ListenerReport::default() };
                one.reported.take(&report, 1000 * MS);
            }
        }
    }

    /// Asserts that each of the first listeners hears 19 of 20 future changes in time.
    fn assert_in_time(&mut self, listeners: usize) {
        self.listeners.iter_mut().for_each(|one| (one.changes, one.late) = (0, 0));
        self.play(300, 2);
        for one in &self.listeners[..listeners] {
            assert!(one.late * 20 <= one.changes, "{one:?} at a lead of {} ms", self.lead_ms());
        }
    }
}

#[test]
fn the_lead_is_short_if_all_listeners_are_near() {
    let mut crowd =
        Crowd::new((0..5).map(|place| listener(place, 2, 25 + 5 * i64::from(place), 10)));
    assert_eq!(crowd.lead_ms(), 400, "nobody has reported yet");
    crowd.play(1, 0);
    assert_eq!(crowd.lead_ms(), 46 + 20, "by what they know of their devices");
    crowd.assert_in_time(5);
    assert!((70..=80).contains(&crowd.lead_ms()), "{}", crowd.lead_ms());
}

#[test]
fn a_far_listener_is_waited_for_alone_and_among_many() {
    for near in [0, 1, 10] {
        let mut crowd = Crowd::new([listener(99, 200, 60, 10)]);
        crowd.listeners.extend((0..near).map(|place| listener(place, 2, 30, 5)));
        crowd.play(2, 3);
        crowd.assert_in_time(1);
        assert!((180..=195).contains(&crowd.lead_ms()), "{near}: {}", crowd.lead_ms());
        // The far listener leaves.
        crowd.listeners.remove(0);
        assert_eq!(crowd.lead_ms() < 65, near > 0, "{near}: {}", crowd.lead_ms());
    }
}

#[test]
fn the_lead_rises_at_once_for_a_slower_device_and_falls_over_a_minute() {
    let mut crowd = Crowd::new([listener(1, 2, 30, 0), listener(2, 2, 30, 0)]);
    crowd.play(5, 1);
    assert_eq!(crowd.lead_ms(), 34 + 20);
    crowd.listeners[0].device_ms = 90;
    crowd.play(1, 1);
    assert_eq!(crowd.lead_ms(), 94 + 20);
    crowd.listeners[0].device_ms = 30;
    crowd.play(30, 1);
    assert!((80..=88).contains(&crowd.lead_ms()), "{}", crowd.lead_ms());
    crowd.play(35, 1);
    assert_eq!(crowd.lead_ms(), 34 + 20);
}

#[test]
fn a_new_leader_uses_the_default_lead_until_listeners_report() {
    let mut crowd = Crowd::new([listener(1, 2, 30, 5), listener(2, 100, 30, 5)]);
    crowd.play(60, 2);
    let known_ms = crowd.lead_ms();
    crowd.listeners.iter_mut().for_each(|one| one.reported = Reported::default());
    assert_eq!(crowd.lead_ms(), 250 + 150 + COMMIT_MS);
    crowd.play(2, 2);
    assert!((known_ms - crowd.lead_ms()).abs() <= 5, "{known_ms} {}", crowd.lead_ms());
}

#[test]
fn a_very_slow_listener_is_waited_for_only_when_alone() {
    let speaker = listener(1, 2, 300, 0);
    let mut alone = Crowd::new([speaker.clone()]);
    alone.play(2, 1);
    alone.assert_in_time(1);
    let mut crowd = Crowd::new([listener(2, 2, 30, 5), listener(3, 2, 40, 5), speaker]);
    crowd.play(2, 1);
    crowd.assert_in_time(2);
    assert!(crowd.lead_ms() < 75, "{}", crowd.lead_ms());
}

#[test]
fn a_listener_whose_delay_keeps_growing_is_ignored_until_it_is_steady() {
    let mut crowd =
        Crowd::new([listener(2, 2, 30, 5), listener(3, 2, 40, 5), listener(4, 2, 30, 0)]);
    // Each delay that it needs is longer than all earlier ones.
    for second in 0..5 {
        crowd.listeners[2].device_ms = 40 + 22 * second;
        crowd.play(1, 1);
    }
    assert!(crowd.lead_ms() < 75, "{}", crowd.lead_ms());
    // It is steady now, so it is waited for again after some time.
    crowd.play(60, 3);
    crowd.assert_in_time(3);
}

#[test]
fn false_reports_neither_delay_other_listeners_nor_make_them_late() {
    let honest = || (0..3).map(|place| listener(place, 2, 30 + i64::from(place), 10));
    let says = [None, Some(i64::MAX), Some(3000 * MS), Some(140 * MS), Some(0), Some(i64::MIN)];
    for lie in says {
        let mut crowd = Crowd::new(honest().chain([liar(8, lie), liar(9, lie)]));
        crowd.play(60, 2);
        crowd.assert_in_time(3);
        assert!(crowd.lead_ms() <= 1 + COMMIT_MS + 150, "{lie:?}: {}", crowd.lead_ms());
        // Listeners from one origin count as one, however many names they use.
        let mut crowd = Crowd::new(honest());
        let named = |name: i32| Listener { user: format!("liar {name}"), ..liar(9, lie) };
        crowd.listeners.extend((0..50).map(named));
        crowd.play(60, 2);
        assert!(crowd.lead_ms() <= 1 + COMMIT_MS + 150, "{lie:?}: {}", crowd.lead_ms());
    }
}

fn streams() -> impl Strategy<Value = Vec<(u8, u8, i64, Option<i64>)>> {
    let need = prop_oneof![Just(None), (0..5000i64).prop_map(Some), any::<i64>().prop_map(Some)];
    prop::collection::vec((0..6u8, 0..4u8, 0..2000i64, need), 0..12)
}

fn lead_ns(streams: &[(u8, u8, i64, Option<i64>)], commit_ns: i64) -> i64 {
    let names = ["ann", "bob", "cid", "dot"];
    let streams = streams.iter().map(|(place, user, rtt_ms, need)| Stream {
        origin: Some(Origin([*place; 8])),
        user: names[usize::from(*user)],
        has_sound: true,
        rtt_ns: rtt_ms * MS,
        need: need.map(|ns| Need { ns, is_unsteady: ns % 5 == 0 }),
    });
    Audience::of(streams).lead(commit_ns).as_nanos()
}

proptest! {
    /// Whatever is reported, the lead is no longer than without reports, and no shorter than a
    /// commit takes.
    #[test]
    fn the_lead_is_bounded(streams in streams(), commit_ns in 0..i64::MAX) {
        let silent: Vec<_> = streams.iter().map(|one| (one.0, one.1, one.2, None)).collect();
        let lead_ns = lead_ns(&streams, commit_ns);
        prop_assert!(lead_ns <= self::lead_ns(&silent, commit_ns));
        prop_assert!(lead_ns >= commit_ns.min(3000 * MS) - 2, "{lead_ns}");
    }

    /// If most listeners are near, one more origin can't lengthen the lead by more than the limit
    /// of one report.
    #[test]
    fn one_more_origin_changes_the_lead_little(
        needs_ms in prop::collection::vec(20..130i64, 2..9),
        rtt_ms in 0..2000i64,
        need in prop::option::of(any::<i64>()),
    ) {
        let near = |(place, need_ms): (usize, &i64)| (place as u8, 0, 2, Some(need_ms * MS));
        let mut streams: Vec<_> = needs_ms.iter().enumerate().map(near).collect();
        let before_ns = lead_ns(&streams, 0);
        streams.push((99, 0, rtt_ms, need));
        // The delay that the leader measures itself is not subject to that limit.
        let measured_ns = rtt_ms.min(500) / 2 * MS;
        let after_ns = lead_ns(&streams, 0);
        prop_assert!(after_ns <= before_ns.max(MS + measured_ns + 150 * MS) + 2, "{before_ns} {after_ns}");
    }
}
