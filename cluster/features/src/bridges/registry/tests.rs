use jam_proto::error_code::ErrorCode;
use jam_proto::ids::PersonId;

use super::*;

fn caller(number: u8, role: Role) -> Caller {
    let author = Author::new(Some(PersonId([number; 16])), "ann");
    Caller { author, room: RoomCode::from_random(7), role }
}

fn report(id: &str) -> BridgeReport {
    let bridge = Bridge { id: id.into(), name: "pi".into(), attached: 2, ..Bridge::default() };
    BridgeReport { bridge: Some(bridge), ..BridgeReport::default() }
}

fn change(request: &str) -> ChangeBridgeRequest {
    ChangeBridgeRequest { bridge: "a".into(), request: request.into(), ..Default::default() }
}

#[test]
fn only_the_person_who_runs_a_bridge_and_the_owner_see_and_control_it() {
    let mut registry = Registry::default();
    let now = Instant::now();
    let own = caller(1, Role::Listener);

    for only_me in [false, true] {
        registry.report(&own, BridgeReport { only_me, ..report("a") }, now).expect("listed");
        let namesake = Caller { author: Author::new(None, "ann"), ..caller(0, Role::Dj) };
        for (who, may) in [
            (caller(1, Role::Listener), true),
            (caller(2, Role::Owner), !only_me),
            (caller(3, Role::Dj), false),
            (caller(4, Role::Guest), false),
            (namesake, false),
        ] {
            let list = registry.list(&who);
            assert_eq!((list.bridges.len(), list.attached), (usize::from(may), 2));
            assert_eq!(registry.request(&who, change("1")).is_ok(), may);
        }
    }

    assert!(registry.report(&caller(2, Role::Owner), report("a"), now).is_err());
    let elsewhere = Caller { room: RoomCode::from_random(6), ..own };
    assert_eq!(registry.list(&elsewhere), BridgeList::default());
}

#[test]
fn a_bridge_may_send_only_the_phrases_of_devices() {
    for (id, is_accepted) in [("device_busy", true), ("banned", false)] {
        let mut sent = report("a");
        let problem_phrase = Phrase::new(id).to_wire();
        let device = jam_proto::wire::v1::BridgeDevice { problem_phrase, ..Default::default() };
        sent.bridge.as_mut().expect("a bridge").devices.push(device);

        let answer = Registry::default().report(&caller(1, Role::Guest), sent, Instant::now());
        assert_eq!(answer.is_ok(), is_accepted, "{id}");
    }
}

#[test]
fn a_change_is_repeated_until_its_outcome_arrives() {
    let mut registry = Registry::default();
    let now = Instant::now();
    let own = caller(1, Role::Owner);

    registry.report(&own, report("a"), now).expect("listed");
    let [mut done, mut refused, abandoned] =
        ["1", "2", "3"].map(|id| registry.request(&own, change(id)).expect("queued"));
    drop(abandoned);
    let waiting = registry.report(&own, report("a"), now).expect("listed");
    assert_eq!(*waiting.borrow(), [change("1"), change("2")]);
    assert!(done.try_recv().is_err());

    let outcomes = [("1", ""), ("2", "too\u{1b} loud")]
        .map(|(request, error)| BridgeOutcome { request: request.into(), error: error.into() });
    let answered = BridgeReport { outcomes: outcomes.into(), ..report("a") };
    registry.report(&own, answered, now).expect("listed");
    assert_eq!(done.try_recv(), Ok(Ok(())));
    let error = refused.try_recv().expect("an outcome").expect_err("a refusal");
    assert_eq!((error.code(), error.to_string().as_str()), (ErrorCode::Invalid, "too loud"));
    assert!(waiting.borrow().is_empty());
}

#[test]
fn a_silent_bridge_expires_and_an_outdated_report_does_not_remove_it() {
    let mut registry = Registry::default();
    let now = Instant::now();
    let own = caller(1, Role::Owner);

    registry.report(&own, BridgeReport { sequence: 2, ..report("a") }, now).expect("listed");
    registry.report(&own, BridgeReport { leaving: true, ..report("a") }, now).expect("ignored");
    registry.expire(now + SILENCE_TIMEOUT / 2);
    assert!(registry.has(&own.room, Some("a")));

    registry.expire(now + SILENCE_TIMEOUT);
    assert!(!registry.has(&own.room, None));
}

#[test]
fn the_bridges_of_guests_leave_space_for_the_owners() {
    let mut registry = Registry::default();
    let mut add = |person: usize, role, id: usize| {
        let caller = caller(person as u8, role);
        let report = report(&id.to_string());
        registry.report(&caller, report, Instant::now()).map(drop).map_err(|error| error.code())
    };

    for id in 0..PER_ROOM_MAX {
        assert_eq!(add(1 + id, Role::Guest, id), Ok(()));
    }
    assert_eq!(add(50, Role::Guest, 50), Err(ErrorCode::Limit));

    for id in 0..PER_PERSON_MAX {
        assert_eq!(add(60, Role::Owner, 60 + id), Ok(()));
    }
    assert_eq!(add(60, Role::Owner, 70), Err(ErrorCode::Limit));
}
