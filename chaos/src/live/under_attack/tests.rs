//! Tests of the measurements of attacks, on made-up histories.

use super::super::announced::tests::push_command;
use super::*;
use crate::history::Request;
use crate::live::contention::Wait;

const MS: i64 = 1_000_000;

/// Records 40 reads, one every 10 ms from `from_ms` on, each of which takes `took_ms`.
fn reads(history: &mut History, from_ms: i64, took_ms: i64, answer: &Answer) {
    for n in 0..40 {
        let op = (from_ms + n) as u64;
        let asked_ms = from_ms + n * 10;
        let request = Request::Read { room: "R".to_owned() };
        let what = What::Invoked { client: format!("c{op}"), op, request };
        history.push(asked_ms * MS, what);
        history.push((asked_ms + took_ms) * MS, What::Answered { op, answer: answer.clone() });
    }
    history.records.sort_by_key(|record| record.at_ns);
}

fn attacked(attack: Attack, from_ms: i64) -> Attacked {
    Attacked {
        attack,
        room: "R".to_owned(),
        from_ns: from_ms * MS,
        until_ns: (from_ms + 400) * MS,
        used_secs: 0.1,
        nodes_secs: 0.3,
        peak_kib: 50 << 10,
        deeds: 1,
    }
}

fn missed(results: &UnderAttack) -> Vec<&str> {
    let missed = results.figures.iter().filter(|figure| figure.held == Some(false));
    missed.map(|figure| figure.name.as_str()).collect()
}

#[test]
fn an_attack_is_compared_with_the_next_control() {
    let mut history = History::default();
    reads(&mut history, 1000, 25, &Answer::NoRoom);
    reads(&mut history, 2000, 31, &Answer::NoRoom);
    reads(&mut history, 2500, 10, &Answer::NoRoom);
    // Their clients give these up after a timeout.
    reads(&mut history, 3000, 2500, &Answer::Unknown);
    reads(&mut history, 9000, 10, &Answer::NoRoom);
    // These have a slower control of their own.
    reads(&mut history, 10_000, 50, &Answer::NoRoom);
    reads(&mut history, 11_000, 20, &Answer::NoRoom);
    reads(&mut history, 12_000, 10, &Answer::NoRoom);

    let all = [
        (Attack::Lists, 1000),
        (Attack::Posts, 2000),
        (Attack::Pings, 3000),
        (Attack::Burn, 9000),
        (Attack::Statuses, 10_000),
        (Attack::Burn, 11_000),
    ];
    let all = all.map(|(attack, from_ms)| attacked(attack, from_ms));

    let results = measure(&history, &all, &Budget::default(), true);
    assert_eq!(
        missed(&results),
        ["requests during posts, p99", "requests during pings, p99", "first answer after pings"]
    );
    assert_eq!(results.unreported, Vec::<String>::new());

    // On a machine that stalled, no time limit is checked.
    let results = measure(&history, &all, &Budget::default(), false);
    assert_eq!((missed(&results).len(), results.unreported.len()), (0, 1));
}

#[test]
fn a_stall_excuses_only_the_requests_that_it_overlaps() {
    for (stall_ms, p99) in [(1000, 10.0), (5000, 300.0)] {
        let mut history = History::default();
        reads(&mut history, 0, 10, &Answer::NoRoom);
        reads(&mut history, 1000, 300, &Answer::NoRoom);
        let from_ns = stall_ms * MS;
        let until_ns = (stall_ms + 80) * MS;
        history.push(9000 * MS, What::Stalled { from_ns, until_ns });
        let both = Attacked { until_ns: 2000 * MS, ..attacked(Attack::Lists, 0) };
        assert_eq!(p99_ms(&requests(&history), &both), Some(p99));
    }
}

#[test]
fn missing_measurements_are_reported() {
    let mut history = History::default();
    reads(&mut history, 0, 10, &Answer::NoRoom);
    let unseen = Attacked { peak_kib: 0, ..attacked(Attack::Lists, 5000) };
    let results = measure(&history, &[unseen], &Budget::default(), true);
    let reasons = results.unreported.join("; ");
    for part in ["no control", "fewer than 20", "how much memory", "nothing was answered"] {
        assert!(reasons.contains(part), "{part}: {reasons}");
    }

    let results = measure(&history, &[], &Budget::default(), true);
    assert!(results.figures.is_empty() && results.unreported.is_empty(), "nobody attacked");
}

#[test]
fn liars_may_not_make_a_room_wait() {
    let mut history = History::default();
    reads(&mut history, 0, 10, &Answer::NoRoom);
    reads(&mut history, 1000, 10, &Answer::NoRoom);
    reads(&mut history, 2000, 10, &Answer::NoRoom);
    reads(&mut history, 3000, 10, &Answer::NoRoom);

    let all = [attacked(Attack::Liars, 1000), attacked(Attack::Burn, 2000)];
    let results = measure(&history, &all, &Budget::default(), true);
    assert!(results.unreported.join("; ").contains("liars"), "nothing shows it");

    for (ahead_ms, broken) in
        [(450, vec![]), (3000, vec!["commands during liars, announced furthest ahead"])]
    {
        push_command(&mut history, 1200, "R", ahead_ms);
        let results = measure(&history, &all, &Budget::default(), true);
        assert_eq!(missed(&results), broken);
        assert!(results.unreported.is_empty(), "{:?}", results.unreported);
    }
}

#[test]
fn the_unanswered_requests_of_a_killed_client_do_not_count() {
    let mut history = History::default();
    reads(&mut history, 0, 10, &Answer::NoRoom);
    for op in 1000..1010 {
        let request = Request::Read { room: "R".to_owned() };
        history.push(5 * MS, What::Invoked { client: "host".to_owned(), op, request });
    }
    reads(&mut history, 60_000, 10, &Answer::NoRoom);
    let took = p99_ms(&requests(&history), &attacked(Attack::Burn, 0));
    assert_eq!(took, Some(10.0));
}

#[test]
fn memory_has_its_budget() {
    let mut history = History::default();
    reads(&mut history, 0, 10, &Answer::NoRoom);
    reads(&mut history, 500, 10, &Answer::NoRoom);
    let large = Attacked { peak_kib: 3 << 20, ..attacked(Attack::Burn, 0) };
    let results = measure(&history, &[large], &Budget::default(), true);
    assert_eq!(missed(&results), ["memory of a node during burn, most"]);
}

/// Measures a flood, its control, and a later control. Their requests take `took_ms`.
fn measure_flood(took_ms: [i64; 3], nodes_secs: f64, contention: Contention) -> UnderAttack {
    let mut history = History::default();
    for (from_ms, took_ms) in [0, 1000, 2000].into_iter().zip(took_ms) {
        reads(&mut history, from_ms, took_ms, &Answer::NoRoom);
    }
    reads(&mut history, 3000, 10, &Answer::NoRoom);

    let flood = Attacked { nodes_secs, ..attacked(Attack::Pings, 0) };
    let all = [flood, attacked(Attack::Burn, 1000), attacked(Attack::Burn, 2000)];
    measure_with(&history, &all, &[contention], &Budget::default(), true)
}

/// Two processors, for which a thread waits `waited_ms` in every 50 ms.
fn two_processors(others_share: f64, waited_ms: i64) -> Contention {
    let wait = |n: i64| Wait {
        from_ns: n * 50 * MS,
        until_ns: (n + 1) * 50 * MS,
        waited_ns: waited_ms * MS,
    };
    Contention { processors: 2, others_share, waits: (0..20).map(wait).collect() }
}

fn assert_inconclusive(results: &UnderAttack, reason: &str) {
    assert_eq!(missed(results), Vec::<&str>::new());
    assert!(results.unreported.join("; ").contains(reason), "{:?}", results.unreported);
}

#[test]
fn a_busy_machine_neither_passes_nor_fails() {
    for took_ms in [10, 300] {
        let results = measure_flood([took_ms, 10, 10], 0.3, two_processors(0.5, 0));
        assert_inconclusive(&results, "other programs took 50% of the CPU during pings");
    }
}

#[test]
fn waits_for_a_processor_excuse_only_their_own_length() {
    let results = measure_flood([40, 10, 10], 0.3, two_processors(0.05, 20));
    assert_inconclusive(&results, "waited for a processor");

    let results = measure_flood([300, 10, 10], 0.3, two_processors(0.05, 20));
    assert_eq!(missed(&results), ["requests during pings, p99"]);

    let results = measure_flood([25, 10, 10], 0.3, two_processors(0.05, 20));
    assert!(missed(&results).is_empty() && results.unreported.is_empty(), "{results:?}");
}

#[test]
fn nodes_that_fill_the_processors_are_not_excused() {
    let results = measure_flood([40, 10, 10], 0.7, two_processors(0.0, 20));
    assert_eq!(missed(&results), ["requests during pings, p99"]);
}

#[test]
fn a_disturbed_control_decides_only_clear_cases() {
    let measure_idle = |took_ms| measure_flood(took_ms, 0.3, two_processors(0.0, 0));
    assert_inconclusive(&measure_idle([40, 187, 10]), "its control was disturbed");
    assert_inconclusive(&measure_idle([40, 10, 187]), "a control was as slow");

    assert_eq!(measure_idle([20, 187, 10]).unreported, Vec::<String>::new());
    assert_eq!(missed(&measure_idle([300, 10, 187])), ["requests during pings, p99"]);
}
