use super::*;

fn code(bits: u64) -> RoomCode {
    RoomCode::from_random(bits)
}

fn report(user: &str) -> ListenerReport {
    ListenerReport { user: user.to_owned(), state: "playing".to_owned(), ..Default::default() }
}

fn hears(rtt_ms: i64) -> Measured {
    Measured { has_sound: true, rtt_ns: rtt_ms * 1_000_000, ..Measured::default() }
}

const MINUTE: Duration = Duration::from_secs(60);

#[test]
fn the_last_one_out_starts_the_minute() {
    let (presence, room, start) = (Presence::default(), code(1), Instant::now());
    presence.report(StreamId(1), &room, &report("ann"), hears(5), start);
    presence.report(StreamId(2), &room, &report("bob"), hears(7), start);
    presence.end(StreamId(1), start);
    assert_eq!(presence.listeners(&room).len(), 1);
    assert!(presence.unheard_for(Duration::ZERO, start).is_empty());
    presence.end(StreamId(2), start);
    assert!(presence.unheard_for(MINUTE, start + MINUTE / 2).is_empty());
    assert_eq!(presence.unheard_for(MINUTE, start + MINUTE), std::slice::from_ref(&room));
    presence.report(StreamId(3), &room, &report("eve"), hears(5), start + MINUTE);
    assert!(presence.unheard_for(MINUTE, start + MINUTE).is_empty());
}

#[test]
fn the_silent_are_dropped() {
    let (presence, room, start) = (Presence::default(), code(1), Instant::now());
    presence.report(StreamId(1), &room, &report("ann"), hears(5), start);
    presence.report(StreamId(2), &room, &report("bob"), hears(5), start + SILENCE_TIMEOUT / 2);
    presence.drop_silent(start + SILENCE_TIMEOUT);
    assert_eq!(presence.listeners(&room)[0].user, "bob");
    assert_eq!(presence.total(), 1);
}

#[test]
fn a_stream_is_in_one_room() {
    let (presence, start) = (Presence::default(), Instant::now());
    presence.report(StreamId(1), &code(1), &report("ann"), hears(5), start);
    presence.report(StreamId(1), &code(2), &report("ann"), hears(5), start);
    assert_eq!((presence.count(&code(1)), presence.count(&code(2))), (0, 1));
}

#[test]
fn a_new_leader_waits_for_everybody() {
    let (presence, start) = (Presence::default(), Instant::now());
    presence.report(StreamId(1), &code(1), &report("ann"), hears(5), start);
    presence.begin_leading(vec![code(1), code(2)], start);
    assert_eq!(presence.unheard_for(MINUTE, start + MINUTE), [code(2)]);
}

#[test]
fn the_lead_is_the_rooms_own() {
    let (presence, start) = (Presence::default(), Instant::now());
    presence.report(StreamId(1), &code(1), &report("ann"), hears(400), start);
    let lead = |room: Option<&RoomCode>, now| presence.lead(room, true, 0, now);
    assert_eq!(lead(Some(&code(1)), start), Flicks::from_millis(850));
    assert_eq!(lead(Some(&code(2)), start), Flicks::from_millis(400));
    assert_eq!(lead(None, start), Flicks::from_millis(850));
    let silent = Measured { has_sound: false, ..hears(3000) };
    presence.report(StreamId(2), &code(3), &report("eve"), silent, start);
    assert_eq!(lead(Some(&code(3)), start), Flicks::from_millis(400), "without sound");
    presence.report(StreamId(1), &code(1), &report("ann"), hears(200), start);
    for room in [Some(&code(1)), None] {
        assert_eq!(
            lead(room, start + LOOK_FOR / 2),
            Flicks::from_millis(850),
            "as it was just now"
        );
        assert_eq!(lead(room, start + LOOK_FOR), Flicks::from_millis(550));
    }
}

#[test]
fn who_reports_a_need_is_announced_to_as_far_ahead() {
    let (presence, start) = (Presence::default(), Instant::now());
    presence.begin_leading(Vec::new(), start);
    let needs = ListenerReport { need_ns: Some(45_000_000), ..report("ann") };
    presence.report(StreamId(1), &code(1), &needs, hears(2), start);
    let lead = |room: Option<&RoomCode>, foreseen, now| {
        presence.lead(room, foreseen, 1_000_000, now).as_nanos() / 1_000_000
    };
    let room = Some(&code(1));
    assert_eq!(lead(room, true, start), 400, "others may report later");
    let later = start + KNOWN_AFTER;
    assert_eq!(lead(room, true, later), 65);
    assert_eq!(lead(room, false, later), 400, "there is something to fetch first");
    assert_eq!(lead(None, true, later), 400, "it concerns all rooms");
    let slow = ListenerReport { need_ns: Some(85_000_000), changes: 1, ..needs.clone() };
    presence.report(StreamId(1), &code(1), &slow, hears(2), later + LOOK_FOR);
    assert_eq!(lead(room, true, later + LOOK_FOR), 105);
    // It is remembered from report to report, and fades.
    presence.report(StreamId(1), &code(1), &needs, hears(2), later + 2 * LOOK_FOR);
    assert_eq!(lead(room, true, later + 2 * LOOK_FOR), 105);
    let (half, whole) = (later + MINUTE / 2, later + 2 * MINUTE);
    presence.report(StreamId(1), &code(1), &needs, hears(2), half);
    assert!((84..88).contains(&lead(room, true, half)));
    presence.report(StreamId(1), &code(1), &needs, hears(2), whole);
    assert_eq!(lead(room, true, whole), 65);
}
