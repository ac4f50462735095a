use jam_proto::wire::v1::UtcOffset;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

const HOUR_SECS: i64 = 3600;

fn play(song: usize, at_unix: i64) -> Listens {
    Listens { song, recording: song, at_unix, month_secs: None, reported_unix: None, count: 1 }
}

/// One play an hour, for a day.
fn looped(song: usize, from_unix: i64) -> Vec<Listens> {
    (0..24).map(|hour| play(song, from_unix + hour * HOUR_SECS)).collect()
}

fn capped(daily_cap: u32) -> PlayCounting {
    PlayCounting { daily_cap, ..PlayCounting::default() }
}

fn counts(tally: &Tally<'_>) -> Vec<[u64; 2]> {
    tally.totals.iter().map(|total| [total.plays, total.left_out]).collect()
}

#[test]
fn a_cap_holds_for_each_person_song_and_day() {
    let rules = capped(2);
    let mut tally = Tally::new(&rules, 2);
    tally.add_listener(&[looped(0, 0), looped(0, DAY_SECS), vec![play(1, 0)]].concat());
    tally.add_listener(&[play(0, 0)]);
    assert_eq!(counts(&tally), [[5, 44], [1, 0]]);
}

#[test]
fn back_dated_plays_share_the_cap_of_the_day_of_their_report() {
    let late = |song: usize, day: i64, reported_day: i64| Listens {
        reported_unix: Some(reported_day * DAY_SECS),
        ..play(song, day * DAY_SECS)
    };
    let rules = capped(1);
    let mut tally = Tally::new(&rules, 3);
    let at_once = (0..29).map(|day| late(0, day, 29));
    tally.add_listener(&Vec::from_iter(at_once.chain([play(0, 29 * DAY_SECS)])));
    // An app that reports each day's play on the next day loses none.
    tally.add_listener(&Vec::from_iter((0..29).map(|day| late(1, day, day + 1))));
    tally.add_listener(&[Listens {
        month_secs: Some(31 * DAY_SECS),
        count: 31,
        ..late(2, 0, 500)
    }]);

    assert_eq!(counts(&tally), [[1, 29], [29, 0], [1, 30]]);
    assert_eq!(Vec::from_iter(tally.totals.iter().map(|total| total.left_out_late)), [29, 0, 30]);

    let rules = capped(0);
    let mut uncapped = Tally::new(&rules, 1);
    uncapped.add_listener(&[late(0, 0, 29), late(0, 1, 29)]);
    assert_eq!(counts(&uncapped), [[2, 0]]);
}

#[test]
fn copies_of_one_recording_share_a_cap() {
    let rules = capped(1);
    let mut tally = Tally::new(&rules, 2);
    tally.add_listener(&[play(0, 0), Listens { recording: 0, ..play(1, 300) }]);
    assert_eq!(counts(&tally), [[1, 0], [0, 1]]);
}

#[test]
fn days_follow_the_time_zone_of_the_report() {
    let winter = UtcOffset { from_unix: 0, secs: -8 * 3600 };
    let summer = UtcOffset { from_unix: 70 * DAY_SECS, secs: -7 * 3600 };
    let rules = PlayCounting { utc_offsets: vec![winter, summer], ..capped(1) };
    let mut tally = Tally::new(&rules, 2);
    tally.add_listener(&looped(0, 8 * HOUR_SECS));
    tally.add_listener(&looped(1, 100 * DAY_SECS + 7 * HOUR_SECS));
    assert_eq!(counts(&tally), [[1, 23], [1, 23]]);
}

#[test]
fn a_monthly_count_has_the_cap_of_each_of_its_days() {
    let rules = capped(2);
    let mut tally = Tally::new(&rules, 1);
    tally.add_listener(&[Listens { month_secs: Some(31 * DAY_SECS), count: 500, ..play(0, 0) }]);
    assert_eq!(counts(&tally), [[62, 438]]);
}

#[test]
fn deleting_an_account_lifts_no_cap_and_a_party_of_deleted_guests_counts_in_full() {
    let rules = capped(1);
    let mut tally = Tally::new(&rules, 2);
    tally.add_forgotten([looped(0, 0), vec![Listens { count: 30, ..play(1, 0) }]].concat());
    assert_eq!(counts(&tally), [[1, 23], [30, 0]]);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn every_play_is_counted_or_left_out_and_listeners_weigh_the_same(
        listeners in vec(vec((0..4_usize, 0..3 * DAY_SECS), 1..60), 1..6),
        daily_cap in 0..4_u32,
    ) {
        let rules = PlayCounting { per_listener: true, ..capped(daily_cap) };
        let mut tally = Tally::new(&rules, 4);
        let sum = |tally: &Tally<'_>, of: fn(&Total) -> u64| tally.totals.iter().map(of).sum::<u64>();
        for (before, heard) in listeners.iter().enumerate() {
            tally.add_listener(&Vec::from_iter(heard.iter().map(|&(song, at)| play(song, at))));
            let weight = sum(&tally, |total| total.weight);
            prop_assert_eq!(weight, (before as u64 + 1) * LISTENER_WEIGHT);
        }

        let all = listeners.iter().map(Vec::len).sum::<usize>() as u64;
        prop_assert_eq!(sum(&tally, |total| total.plays + total.left_out), all);
        let most = u64::from(daily_cap) * 3 * listeners.len() as u64;
        prop_assert!(daily_cap == 0 || tally.totals.iter().all(|total| total.plays <= most));
    }
}
