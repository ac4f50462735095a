use super::*;

const SECOND_NS: u64 = 1_000_000_000;

fn delay_line(condition: &LinkCondition) -> DelayLine {
    let mut line = DelayLine::new(Stream::new(1, "test"), 2);
    line.set_condition(condition);
    line
}

/// Sends everything as early as allowed, starting at `now_ns`. Returns the time and size of each
/// piece. The end of the stream counts as 0 bytes.
fn departures(line: &mut DelayLine, mut now_ns: u64) -> Vec<(u64, usize)> {
    let mut departures = Vec::new();
    loop {
        match line.next(now_ns) {
            Next::Pass(bytes) => {
                line.sent(now_ns, bytes);
                departures.push((now_ns, bytes));
            }
            Next::End => {
                line.clear();
                departures.push((now_ns, 0));
            }
            Next::At(at_ns) => {
                assert!(at_ns > now_ns, "a wait must end later");
                now_ns = at_ns;
            }
            Next::Nothing => return departures,
        }
    }
}

#[test]
fn a_healthy_line_passes_all_bytes_at_once_and_then_the_end() {
    let mut line = delay_line(&LinkCondition::default());
    assert_eq!(line.next(5), Next::Nothing);
    line.push(5, 3);
    line.push(6, 4);
    line.end(7);
    assert_eq!(line.held(), 7);
    assert_eq!(departures(&mut line, 7), [(7, 7), (7, 0)]);
    assert_eq!(line.held(), 0);
}

#[test]
fn bytes_that_the_socket_did_not_accept_stay_queued() {
    let mut line = delay_line(&LinkCondition::default());
    line.push(0, 10);
    line.push(0, 10);
    line.sent(0, 13);
    assert_eq!(line.next(0), Next::Pass(7));
}

#[test]
fn a_delay_applies_to_bytes_and_to_the_end() {
    let mut line = delay_line(&LinkCondition::delay(30, 0));
    line.push(1, 10);
    line.push(2, 20);
    line.end(3);
    let late = 30 * MS_NS;
    assert_eq!(departures(&mut line, 3), [(late + 1, 10), (late + 2, 20), (late + 3, 0)]);
}

#[test]
fn jitter_keeps_order_stays_in_bounds_and_depends_on_the_seed() {
    let condition = LinkCondition::delay(10, 40);
    let run = || {
        let mut line = delay_line(&condition);
        for i in 0..100 {
            line.push(i * MS_NS, 1 + i as usize);
        }
        departures(&mut line, 0)
    };

    let pieces = run();
    assert_eq!(pieces, run());
    let bytes: usize = pieces.iter().map(|(_, bytes)| bytes).sum();
    assert_eq!(bytes, 5050);

    let mut came = 0;
    let mut latest = 0;
    for (at_ns, bytes) in pieces {
        assert!(at_ns >= latest);
        latest = at_ns;
        // Parcels that were held up by an earlier one leave together with it. Check the last of
        // them.
        let mut rest = bytes;
        while rest > 0 {
            came += 1;
            rest -= came as usize;
        }
        let late_ns = at_ns - (came - 1) * MS_NS;
        assert!(late_ns >= 10 * MS_NS);
        assert!(at_ns < (came + 49) * MS_NS);
    }
}

#[test]
fn a_hold_passes_nothing_until_it_ends() {
    let mut line = delay_line(&LinkCondition::hold());
    line.push(1, 10);
    line.end(2);
    assert_eq!(line.next(60 * SECOND_NS), Next::Nothing);
    line.set_condition(&LinkCondition::default());
    assert_eq!(departures(&mut line, 0), [(0, 10), (0, 0)]);
}

#[test]
fn a_new_condition_applies_to_bytes_in_flight() {
    let mut line = delay_line(&LinkCondition::delay(60_000, 0));
    line.push(0, 10);
    assert_eq!(line.next(1), Next::At(60 * SECOND_NS));
    line.set_condition(&LinkCondition::delay(20, 0));
    assert_eq!(line.next(1), Next::At(20 * MS_NS));
    line.set_condition(&LinkCondition::default());
    assert_eq!(line.next(0), Next::Pass(10));
}

#[test]
fn throughput_matches_the_bandwidth_limit() {
    let mut line =
        delay_line(&LinkCondition { bytes_per_sec: 100_000, ..LinkCondition::default() });
    line.push(0, 300_000);
    let pieces = departures(&mut line, SECOND_NS);
    assert!(pieces.iter().all(|(_, bytes)| *bytes <= FRAME_BYTES));
    let in_first_second: usize =
        pieces.iter().filter(|(at_ns, _)| *at_ns < 2 * SECOND_NS).map(|(_, bytes)| bytes).sum();
    // The slack for late timers: 10 ms, and a frame that leaves in its first moment.
    assert!((100_000..=101_000 + FRAME_BYTES).contains(&in_first_second), "{in_first_second}");
    assert_eq!(pieces.iter().map(|(_, bytes)| bytes).sum::<usize>(), 300_000);
}

#[test]
fn a_late_timer_costs_no_bandwidth() {
    let mut line =
        delay_line(&LinkCondition { bytes_per_sec: 1_448_000, ..LinkCondition::default() });
    line.push(0, 1_000_000);

    // Polls every 3 ms, while each frame takes 1 ms.
    let mut passed = 0;
    for poll in 0..100 {
        let now_ns = SECOND_NS + poll * 3 * MS_NS;
        while let Next::Pass(bytes) = line.next(now_ns) {
            line.sent(now_ns, bytes);
            passed += bytes;
        }
    }
    assert!((297 * FRAME_BYTES..=311 * FRAME_BYTES).contains(&passed), "{passed}");
}

#[test]
fn slices_are_small_and_spaced_apart() {
    let mut line = delay_line(&LinkCondition { slice_bytes: 4, ..LinkCondition::default() });
    line.push(SECOND_NS, 10);
    let pieces = departures(&mut line, SECOND_NS);
    let at = |slice| SECOND_NS + slice * SLICE_GAP_NS;
    assert_eq!(pieces, [(at(0), 4), (at(1), 4), (at(2), 2)]);
}

#[test]
fn stalls_come_once_a_period_and_last_as_long_as_they_should() {
    let condition =
        LinkCondition { stall_every_ms: 1000, stall_ms: 300, ..LinkCondition::default() };
    let mut line = delay_line(&condition);
    line.push(0, 1);

    let mut stalled = 0;
    for period in 0..50 {
        let mut in_period = Vec::new();
        for ms in 0..1000 {
            let now_ns = period * SECOND_NS + ms * MS_NS;
            if let Next::At(over_ns) = line.next(now_ns) {
                assert!(over_ns - now_ns <= 300 * MS_NS);
                in_period.push(ms);
            }
        }
        // The stalled instants are contiguous.
        assert_eq!(in_period.len() as u64, in_period[in_period.len() - 1] - in_period[0] + 1);
        assert!((300..=301).contains(&in_period.len()));
        stalled += in_period.len();
    }
    assert!(stalled >= 50 * 300);
}

#[test]
fn a_stall_as_long_as_its_period_passes_nothing() {
    let condition = LinkCondition { stall_every_ms: 10, stall_ms: 20, ..LinkCondition::default() };
    let mut line = delay_line(&condition);
    line.push(0, 1);
    assert!((0..1000).all(|ms| matches!(line.next(ms * MS_NS), Next::At(_))));
}

#[test]
fn the_buffer_is_limited_in_bytes_and_in_reads() {
    let mut line = delay_line(&LinkCondition::hold());
    let mut reads = 0;
    while line.free_bytes() > 0 {
        line.push(0, line.free_bytes().min(READ_BYTES));
        reads += 1;
    }
    assert_eq!((line.held(), reads), (HELD_BYTES_MAX, 16));

    line.clear();
    while line.free_bytes() > 0 {
        line.push(0, 1);
    }
    assert_eq!(line.held(), PARCELS_MAX);

    // More is held than a healthy line buffers, so it must leave before the next read.
    line.push(0, READ_BYTES);
    line.set_condition(&LinkCondition::default());
    assert_eq!((line.free_bytes(), line.next(0)), (0, Next::Pass(PARCELS_MAX + READ_BYTES)));
}

#[test]
fn clearing_reports_the_bytes_and_also_a_bare_end() {
    let mut line = delay_line(&LinkCondition::blackhole());
    assert_eq!(line.clear(), (0, false));
    line.push(0, 3);
    assert_eq!(line.next(0), Next::Nothing);
    line.end(0);
    assert_eq!(line.clear(), (3, true));
    line.end(0);
    assert_eq!(line.clear(), (0, true));
}
