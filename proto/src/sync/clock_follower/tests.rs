//! Tests of the clock follower and the prober with scripted bursts.

use super::*;
use crate::sync::Probe;
use crate::time::{Flicks, SharedTime};
use crate::wire::v1::TimeReply;

const MILLI: i64 = 1_000_000;
const SECOND: i64 = 1000 * MILLI;

/// A true clock that is ahead by `offset_ns`.
fn truth(offset_ns: i64) -> SharedMap {
    SharedMap { raw_ns: 0, shared: SharedTime(1 << 45) + Flicks::from_nanos(offset_ns), drift: 0.0 }
}

fn source(node: u64, term: u64, epoch: u64) -> TimeSource {
    TimeSource { node, term, epoch }
}

/// The link to a node.
fn link(node: u64) -> LinkId {
    LinkId(node as usize)
}

/// A simulated listener and its published time.
struct Listener {
    follower: ClockFollower,
    raw_ns: i64,
    sounding: bool,
    published: Option<Published>,
    changes: Vec<LeaderChange>,
}

impl Listener {
    fn new() -> Self {
        Self {
            follower: ClockFollower::default(),
            raw_ns: 1000 * SECOND,
            sounding: false,
            published: None,
            changes: Vec::new(),
        }
    }

    fn publish(&mut self) {
        let published = self.follower.publish(self.raw_ns, self.sounding);
        self.published = published.or(self.published);
    }

    /// Delivers a burst from a leader.
    fn hear_leader(&mut self, source: TimeSource, clock: &SharedMap) {
        self.receive_burst(TimeReply { leads: true, ..reply(source) }, 8, MILLI / 10, clock);
    }

    /// Delivers a burst from a follower.
    fn hear_follower(&mut self, source: TimeSource, clock: &SharedMap) {
        self.receive_burst(reply(source), 8, MILLI / 10, clock);
    }

    /// Delivers a burst of `probes` probes, each with the round trip `rtt_ns`.
    fn receive_burst(&mut self, last: TimeReply, probes: i64, rtt_ns: i64, clock: &SharedMap) {
        let probe = |back_ns: i64| Probe {
            sent_ns: back_ns - rtt_ns,
            received: clock.at(back_ns - rtt_ns / 2),
            replied: clock.at(back_ns - rtt_ns / 2),
            back_ns,
        };
        let probes = (0..probes).map(|back| probe(self.raw_ns - back * 1000)).collect();
        let link = link(last.node);
        let burst = Burst { probes, last };
        self.changes.extend(self.follower.observe(link, &burst, self.raw_ns));
        self.publish();
    }

    fn miss(&mut self, node: u64) {
        self.changes.extend(self.follower.miss(link(node)));
        self.publish();
    }

    /// Starts playback, and waits out the settling period in which a coarse estimate is corrected
    /// by a step.
    fn play_until_settled(&mut self) {
        self.sounding = true;
        self.raw_ns += 6 * SECOND;
        self.publish();
    }

    fn published(&self) -> Published {
        self.published.expect("it is published")
    }

    /// The published time minus the time of `clock`, ns.
    fn off_by(&self, clock: &SharedMap) -> i64 {
        self.published().map.at(self.raw_ns).since(clock.at(self.raw_ns)).as_nanos()
    }
}

fn reply(TimeSource { node, term, epoch }: TimeSource) -> TimeReply {
    TimeReply { node, term, epoch, ..TimeReply::default() }
}

#[test]
fn only_the_leader_of_the_highest_term_is_followed() {
    let mut listener = Listener::new();
    listener.hear_follower(source(1, 3, 1), &truth(0));
    assert!(listener.published.is_none());

    listener.hear_leader(source(2, 4, 1), &truth(0));
    assert!(listener.off_by(&truth(0)).abs() < 50_000);

    listener.hear_leader(source(1, 3, 1), &truth(70 * MILLI));
    assert_eq!(listener.published().source, source(2, 4, 1));
    assert!(listener.off_by(&truth(0)).abs() < 50_000);
}

#[test]
fn a_lost_leader_is_held_over_and_the_next_one_causes_no_step() {
    let mut listener = Listener::new();
    for _ in 0..4 {
        listener.hear_leader(source(1, 1, 1), &truth(0));
    }
    listener.play_until_settled();

    listener.miss(1);
    assert!(listener.off_by(&truth(0)).abs() < 50_000);

    listener.raw_ns += SECOND;
    // The new leader is 2 ms ahead. At a slew rate of 200 ppm, almost none of that shows yet.
    for _ in 0..4 {
        listener.hear_leader(source(2, 2, 1), &truth(2 * MILLI));
    }
    assert!(listener.off_by(&truth(0)).abs() < 100_000);
    let bound_ns = listener.published().bound_ns;
    assert!(bound_ns > 1_500_000, "the bound must include the offset: {bound_ns}");

    // Each change is reported once, and the handover carries its measurements.
    let [first, lost, next, handed_over] = listener.changes[..] else {
        panic!("{:?}", listener.changes)
    };
    assert_eq!(first, LeaderChange::Answers(source(1, 1, 1)));
    assert_eq!(lost, LeaderChange::Lost(1));
    assert_eq!(next, LeaderChange::Answers(source(2, 2, 1)));
    let LeaderChange::HandedOver { from: 1, to: 2, silent_ns, moved: Some(moved) } = handed_over
    else {
        panic!("{handed_over:?}")
    };
    assert_eq!(silent_ns, 7 * SECOND);
    assert!((moved.phase_ns - 2 * MILLI).abs() < 50_000, "{moved:?}");

    // The old leader's clock is ignored when it returns as a follower.
    listener.hear_follower(source(1, 2, 1), &truth(900 * MILLI));
    assert!(listener.off_by(&truth(0)).abs() < 100_000);
}

#[test]
fn a_noisy_first_estimate_of_the_next_leader_does_not_move_the_time() {
    let mut listener = Listener::new();
    for _ in 0..4 {
        listener.hear_leader(source(1, 1, 1), &truth(0));
        listener.play_until_settled();
    }

    let leads = TimeReply { leads: true, ..reply(source(2, 2, 1)) };
    for _ in 0..5 {
        listener.raw_ns += SECOND;
        listener.receive_burst(leads.clone(), 1, 20 * MILLI, &truth(2 * MILLI));
    }
    assert_eq!(listener.published().source, source(2, 2, 1));
    assert!(listener.off_by(&truth(0)).abs() < 100_000);
    assert!(listener.published().bound_ns > 12 * MILLI);
}

#[test]
fn a_coarse_first_estimate_is_corrected_by_a_step() {
    let mut listener = Listener::new();
    listener.hear_leader(source(1, 1, 1), &truth(8 * MILLI));
    listener.sounding = true;
    listener.hear_leader(source(1, 1, 1), &truth(0));
    assert!(listener.off_by(&truth(0)).abs() < 50_000);

    listener.play_until_settled();
    listener.hear_leader(source(1, 1, 1), &truth(8 * MILLI));
    assert!(listener.off_by(&truth(0)).abs() < 50_000);
}

#[test]
fn only_a_good_measurement_proves_that_the_time_is_far_off() {
    let mut listener = Listener::new();
    listener.hear_leader(source(1, 1, 1), &truth(0));
    listener.play_until_settled();

    // The first probes to the next leader were delayed on the outbound path.
    let leads = TimeReply { leads: true, ..reply(source(2, 2, 1)) };
    for _ in 0..2 {
        listener.receive_burst(leads.clone(), 1, 240 * MILLI, &truth(115 * MILLI));
    }
    assert!(listener.off_by(&truth(0)).abs() < 50_000);
    assert!(listener.published().bound_ns > 115 * MILLI, "and it says how little it knows");

    listener.hear_leader(source(2, 2, 1), &truth(115 * MILLI));
    assert!(listener.off_by(&truth(115 * MILLI)).abs() < 50_000);
}

#[test]
fn a_new_epoch_causes_a_step_even_during_playback() {
    let mut listener = Listener::new();
    listener.hear_leader(source(1, 1, 1), &truth(0));
    listener.play_until_settled();

    // A single probe is not enough.
    let last = TimeReply { leads: true, ..reply(source(2, 2, 2)) };
    listener.receive_burst(last, 1, MILLI / 10, &truth(70 * MILLI));
    assert_eq!(listener.published().source.epoch, 1);

    listener.hear_leader(source(2, 2, 2), &truth(40 * MILLI));
    assert!(listener.off_by(&truth(40 * MILLI)).abs() < 50_000);
    assert_eq!(listener.published().source.epoch, 2);
}

#[test]
fn a_restarted_clock_is_measured_again() {
    let map = MapId { epoch: 1, set_raw_ns: 5 };
    let mut clock = MeasuredClock::new(map);
    let now_ns = 1000 * SECOND;
    let probe = |clock: &SharedMap| {
        let instant = clock.at(now_ns - 50_000);
        Probe { sent_ns: now_ns - 100_000, received: instant, replied: instant, back_ns: now_ns }
    };
    let off_ns = |clock: &MeasuredClock, truth: &SharedMap| {
        let estimate = clock.filter().estimate(now_ns).expect("it was measured");
        estimate.map.at(now_ns).since(truth.at(now_ns)).as_nanos()
    };

    let last = TimeReply { epoch: 1, set_raw_ns: 5, ..TimeReply::default() };
    let burst = |clock: &SharedMap| Burst { probes: vec![probe(clock)], last: last.clone() };
    clock.observe(&burst(&truth(0)), true);
    // An exchange can be off by half of its round trip.
    clock.observe(&burst(&truth(50_000)), true);
    assert!(off_ns(&clock, &truth(0)) < 49_000, "noise is filtered");
    clock.observe(&burst(&truth(50 * MILLI)), true);
    assert!(off_ns(&clock, &truth(50 * MILLI)).abs() < 100_000);
}

#[test]
fn a_node_that_leads_again_with_another_map_is_measured_again() {
    let mut listener = Listener::new();
    let leads =
        |term, set_raw_ns| TimeReply { leads: true, set_raw_ns, ..reply(source(1, term, 1)) };
    for _ in 0..4 {
        listener.receive_burst(leads(1, 5), 8, 2 * MILLI, &truth(0));
    }
    listener.play_until_settled();

    // The node restarted, took the voters' time, and leads the same epoch. Its clock is now 4 ms
    // ahead, which exchanges of 20 ms cannot detect.
    let ahead = truth(4 * MILLI);
    for _ in 0..4 {
        listener.receive_burst(leads(2, 9), 8, 20 * MILLI, &ahead);
        let off_ns = listener.off_by(&ahead).abs();
        let published = listener.published();
        let is_within_bound = published.source.term == 1 || off_ns <= published.bound_ns;
        assert!(is_within_bound, "{off_ns} ns off, {published:?}");
    }

    assert_eq!(listener.published().source.term, 2, "the new map is used");
    assert!(listener.off_by(&truth(0)).abs() < 100_000, "the offset is slewed, not stepped");
}

#[test]
fn the_bound_covers_a_follower_that_slewed_towards_another_leader() {
    let mut listener = Listener::new();
    // The node is measured for a minute as a follower.
    for _ in 0..6 {
        listener.hear_follower(source(2, 1, 1), &truth(0));
        listener.raw_ns += 10 * SECOND;
    }

    // Another node leads in between. This one slews a millisecond towards that leader's time, and
    // then leads.
    listener.hear_follower(source(2, 2, 1), &truth(MILLI));
    listener.raw_ns += SECOND;

    for _ in 0..2 {
        listener.hear_leader(source(2, 3, 1), &truth(MILLI));
        let off_ns = listener.off_by(&truth(MILLI)).abs();
        let published = listener.published();
        assert!(off_ns <= published.bound_ns, "{off_ns} ns off, {published:?}");
    }
}

#[test]
fn the_bound_covers_a_next_leader_whose_drift_was_learnt_while_it_slewed() {
    let mut listener = Listener::new();
    let follows = TimeReply { error_bound_ns: 60_000, ..reply(source(2, 1, 1)) };
    let leads = TimeReply { leads: true, ..reply(source(2, 2, 1)) };
    let quick_ns = 20_000;

    // The node has just started. Its slewing looks like a drift of -20 ppm, but it has ended.
    listener.receive_burst(follows.clone(), 8, quick_ns, &truth(200_000));
    listener.raw_ns += 10 * SECOND;
    listener.receive_burst(follows.clone(), 8, quick_ns, &truth(0));
    listener.raw_ns += 9 * SECOND;

    // The probe that searches for a leader is too slow to correct that.
    listener.receive_burst(follows, 1, 2 * MILLI, &truth(0));

    for _ in 0..4 {
        listener.raw_ns += 150 * MILLI;
        listener.receive_burst(leads.clone(), 8, quick_ns, &truth(0));

        let off_ns = listener.off_by(&truth(0)).abs();
        let published = listener.published();
        assert!(off_ns <= published.bound_ns, "{off_ns} ns off, {published:?}");
    }
}

#[test]
fn a_sleep_discards_the_estimate() {
    let mut listener = Listener::new();
    for _ in 0..4 {
        listener.hear_leader(source(1, 1, 1), &truth(0));
    }
    listener.play_until_settled();

    listener.follower.forget();
    assert_eq!(listener.follower.publish(listener.raw_ns, true), None);

    // An hour passed while the raw clock stood still.
    listener.hear_leader(source(1, 1, 1), &truth(3600 * SECOND));
    assert!(listener.off_by(&truth(3600 * SECOND)).abs() < 50_000);
}

#[test]
fn a_leader_with_two_addresses_is_lost_only_when_its_chosen_link_fails() {
    let mut follower = ClockFollower::default();
    let last = TimeReply { leads: true, ..reply(source(1, 1, 1)) };
    let burst = Burst { probes: Vec::new(), last };
    follower.observe(LinkId(0), &burst, 1);
    follower.observe(LinkId(1), &burst, 2);
    assert_eq!(follower.policy().leader, Some(LinkId(0)));

    assert_eq!(follower.miss(LinkId(1)), None);
    assert_eq!(follower.miss(LinkId(0)), Some(LeaderChange::Lost(1)));
    assert_eq!(follower.policy().leader, None, "all are asked");

    follower.observe(LinkId(1), &burst, 3);
    assert_eq!(follower.policy().leader, Some(LinkId(1)));
}

/// For each burst to the leader, returns its number of probes and the time from its start until the
/// next burst, ms.
fn schedule(eager: bool, bursts: usize) -> Vec<(usize, u128)> {
    schedule_of(link(1), eager, bursts)
}

/// Like [`schedule`], for any link, while node 1 leads.
fn schedule_of(probed: LinkId, eager: bool, bursts: usize) -> Vec<(usize, u128)> {
    let policy = ProbePolicy { leader: Some(link(1)), eager, urgent: false };
    let mut prober = Prober::new(probed);
    let quick = Probe { sent_ns: 0, received: SharedTime(0), replied: SharedTime(0), back_ns: 1 };
    let mut burst = || {
        let pause = prober.begin(policy, 0);
        let answers = (1..).find(|_| prober.take(quick, TimeReply::default()).is_some());
        (answers.expect("a burst ends"), pause.as_millis())
    };
    (0..bursts).map(|_| burst()).collect()
}

#[test]
fn a_leader_is_probed_quickly_at_first_and_more_often_under_jitter() {
    let calm = schedule(false, 18);
    assert_eq!(calm[..3], [(8, 150); 3]);
    assert_eq!(calm[3..15], [(8, 1000); 12]);
    assert_eq!(calm[15..], [(1, 1000), (8, 1000), (1, 1000)]);

    for steady in schedule(false, 48)[32..].chunks(8) {
        assert_eq!((steady[0], &steady[1..]), ((4, 1000), &[(1, 1000); 7][..]));
    }

    let eager = schedule(true, 202);
    assert!(eager[..200].iter().all(|burst| *burst == (8, 200)));
    assert_eq!(eager[200..], [(8, 500); 2]);
}

#[test]
fn bursts_follow_each_other_quickly_while_playback_waits() {
    let mut listener = Listener::new();
    let mut prober = Prober::new(link(1));
    let leads = TimeReply { leads: true, ..reply(source(1, 1, 1)) };
    listener.receive_burst(leads, 8, 5 * MILLI, &truth(0));
    assert!(listener.published.is_none(), "the machine was busy");
    assert_eq!(prober.begin(listener.follower.policy(), 0).as_millis(), 5);

    listener.hear_leader(source(1, 1, 1), &truth(0));
    assert!(listener.published.is_some());
    assert!(prober.begin(listener.follower.policy(), 0).as_millis() >= 150);
}

#[test]
fn followers_are_probed_rarely_unless_there_is_no_leader() {
    let mut prober = Prober::new(link(2));
    let policy = ProbePolicy { leader: Some(link(1)), eager: true, urgent: false };
    assert_eq!(prober.begin(policy, 0).as_secs(), 10);
    assert_eq!(prober.begin(ProbePolicy::default(), 0).as_millis(), 100);
}

#[test]
fn a_known_spare_gets_short_bursts_on_a_quiet_path() {
    let calm = schedule_of(link(2), false, 10);
    assert_eq!(calm[..8], [(8, 10_000); 8]);
    assert_eq!(calm[8..], [(4, 10_000); 2]);
    assert_eq!(schedule_of(link(2), true, 10), [(8, 10_000); 10]);
}

#[test]
fn a_burst_over_a_long_path_ends_early_with_two_probes() {
    let mut prober = Prober::new(link(1));
    assert_eq!(prober.reply_timeout().as_secs(), 5, "the round trip is not known yet");
    prober.begin(ProbePolicy { leader: Some(link(1)), eager: false, urgent: false }, 0);
    let instant = SharedTime(0);
    let slow =
        |sent_ns| Probe { sent_ns, received: instant, replied: instant, back_ns: sent_ns + SECOND };

    assert!(!prober.is_immediate());
    assert_eq!(prober.take(slow(0), TimeReply::default()), None);
    assert!(prober.is_immediate());
    assert_eq!(prober.reply_timeout().as_secs(), 2);

    let burst = prober.take(slow(SECOND), TimeReply::default()).expect("that is enough");
    assert_eq!(burst.probes, [slow(0), slow(SECOND)]);
}

#[test]
fn probes_from_before_a_sleep_are_discarded() {
    let mut prober = Prober::new(link(1));
    prober.begin(ProbePolicy { leader: Some(link(1)), eager: false, urgent: false }, 0);
    let instant = SharedTime(0);
    let probe = |sent_ns| Probe { sent_ns, received: instant, replied: instant, back_ns: sent_ns };
    assert_eq!(prober.take(probe(0), TimeReply::default()), None);
    prober.forget();
    assert!(!prober.is_immediate());
    let burst = (1..9).find_map(|sent_ns| prober.take(probe(sent_ns), TimeReply::default()));
    assert_eq!(burst.map(|burst| burst.probes), Some((1..9).map(probe).collect()));
}

#[test]
fn only_a_slow_path_with_jitter_gets_trains() {
    let policy = ProbePolicy { leader: Some(link(1)), eager: true, urgent: false };
    for (rtts_ms, in_train) in [([25, 55], 22), ([40, 41], 0), ([2, 55], 0)] {
        let mut prober = Prober::new(link(1));
        let mut trains = Vec::new();
        for _ in 0..4 {
            prober.begin(policy, 0);
            for (number, rtt_ms) in (0..).zip(rtts_ms.iter().cycle()) {
                trains.extend(prober.train());
                let sent_ns = number * 40 * MILLI;
                let at = SharedTime(0);
                let probe =
                    Probe { sent_ns, received: at, replied: at, back_ns: sent_ns + rtt_ms * MILLI };
                if prober.take(probe, TimeReply::default()).is_some() {
                    break;
                }
            }
        }
        assert_eq!(trains.len(), in_train, "{rtts_ms:?}: in the fourth burst, and to its end");
    }
}
