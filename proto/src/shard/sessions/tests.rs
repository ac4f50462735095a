//! Compares the session table with a naive model, and runs correct clients over a network that
//! loses, repeats and delays messages.

use proptest::prelude::*;

use super::*;
use crate::ids::{EntryId, Revision, TrackId};

/// A small limit, so that sessions are evicted often.
const LIMIT: usize = 5;

fn secs(secs: i64) -> SharedTime {
    SharedTime(0) + Flicks::from_secs(secs)
}

fn origin(number: u8) -> Option<Origin> {
    (number > 0).then_some(Origin([number; 8]))
}

fn enqueue(session: SessionId, number: u64) -> RoomCommand {
    let command = Command::Enqueue { track: TrackId([1; 32]), next: false, title: String::new() };
    RoomCommand { session, number, room: RoomCode::from_random(1), command }
}

fn reply(entry: u64) -> Reply {
    Reply {
        revision: Revision(entry),
        effective_at: SharedTime(0),
        entry: Some(EntryId(entry)),
        rejection: None,
    }
}

fn id(number: u64) -> SessionId {
    SessionId(u128::from(number).to_be_bytes())
}

/// Opens a session and gives it a command.
fn open_and_use(sessions: &mut Sessions, number: u64, from: u8, at: i64) {
    sessions.open(id(number), "ann", origin(from), secs(at));
    sessions.settle(enqueue(id(number), 1), reply(number), secs(at));
}

fn open_numbers(sessions: &Sessions) -> Vec<u64> {
    let numbers = sessions.iter().map(|(id, _)| u128::from_be_bytes(id.0) as u64);
    numbers.collect()
}

#[test]
fn sessions_without_a_command_are_evicted_first() {
    let mut sessions = Sessions::with_limit(3);
    open_and_use(&mut sessions, 1, 1, 0);
    sessions.open(id(2), "ann", origin(2), secs(5));
    sessions.open(id(3), "ann", origin(3), secs(4));

    let opening = sessions.open(id(4), "ann", origin(1), secs(100_000));
    assert_eq!(opening, Opening::New { evicted: Some(Evicted::NeverUsed) });
    assert_eq!(open_numbers(&sessions), [1, 2, 4], "the oldest of those without a command went");
}

#[test]
fn sessions_of_the_origin_with_the_most_sessions_are_evicted_next() {
    let mut sessions = Sessions::with_limit(4);
    open_and_use(&mut sessions, 1, 1, 0);
    open_and_use(&mut sessions, 2, 2, 1);
    open_and_use(&mut sessions, 3, 2, 2);
    open_and_use(&mut sessions, 4, 3, 3);

    let opening = sessions.open(id(5), "ann", origin(1), secs(10_000));
    assert_eq!(opening, Opening::New { evicted: Some(Evicted::Idle) });
    assert_eq!(
        open_numbers(&sessions),
        [1, 3, 4, 5],
        "the least recently used one of origin 2 went"
    );
}

#[test]
fn a_recently_used_session_is_never_evicted() {
    let mut sessions = Sessions::with_limit(3);
    let protected = limits::SESSION_PROTECTED_SECS;
    open_and_use(&mut sessions, 1, 1, 0);
    open_and_use(&mut sessions, 2, 2, 100);
    open_and_use(&mut sessions, 3, 2, 100);

    assert_eq!(
        sessions.open(id(4), "ann", origin(3), secs(protected - 1)),
        Opening::Full { limit: 3 }
    );

    // Session 1 may be evicted now, but not for the origin that has the most sessions.
    assert_eq!(sessions.open(id(4), "ann", origin(2), secs(protected)), Opening::Full { limit: 3 });
    let opening = sessions.open(id(4), "ann", origin(3), secs(protected));
    assert_eq!(opening, Opening::New { evicted: Some(Evicted::Idle) });
    assert_eq!(open_numbers(&sessions), [2, 3, 4]);
}

#[test]
fn below_the_feature_level_the_least_recently_used_session_is_evicted() {
    let mut sessions = Sessions::with_limit(2);
    sessions.open_unguarded(id(1), "ann", secs(0));
    sessions.settle(enqueue(id(1), 1), reply(1), secs(1));
    sessions.open_unguarded(id(2), "ann", secs(2));
    sessions.open_unguarded(id(3), "ann", secs(3));
    assert_eq!(open_numbers(&sessions), [2, 3], "although session 1 was used a moment ago");
}

/// This is why a client opens a session only once, and why a session with a command in flight is
/// not evicted.
#[test]
fn a_session_that_is_opened_again_remembers_nothing() {
    let mut sessions = Sessions::with_limit(1);
    open_and_use(&mut sessions, 1, 1, 0);
    assert!(matches!(sessions.admit(&enqueue(id(1), 1)), Admission::Repeated(_)));
    sessions.open(id(2), "ann", origin(2), secs(limits::SESSION_PROTECTED_SECS));
    assert!(matches!(sessions.admit(&enqueue(id(1), 1)), Admission::Refused(_)));
    sessions.open(id(1), "ann", origin(1), secs(limits::SESSION_PROTECTED_SECS));
    assert!(matches!(sessions.admit(&enqueue(id(1), 1)), Admission::New(_)));
}

/// A session in the naive model.
#[derive(Clone, Debug)]
struct Row {
    id: SessionId,
    origin: Option<Origin>,
    used: SharedTime,
    number: u64,
}

#[derive(Default)]
struct NaiveSessions(Vec<Row>);

impl NaiveSessions {
    fn open(&mut self, id: SessionId, origin: Option<Origin>, stamp: SharedTime) -> Opening {
        if self.0.iter().any(|row| row.id == id) {
            return Opening::Existed;
        }

        let mut evicted = None;
        if self.0.len() == LIMIT {
            let Some((victim, kind)) = self.victim(origin, stamp) else {
                return Opening::Full { limit: LIMIT };
            };
            self.0.retain(|row| row.id != victim);
            evicted = Some(kind);
        }
        self.0.push(Row { id, origin, used: stamp, number: 0 });
        Opening::New { evicted }
    }

    fn victim(&self, origin: Option<Origin>, stamp: SharedTime) -> Option<(SessionId, Evicted)> {
        let oldest =
            |rows: Vec<&Row>| rows.into_iter().min_by_key(|row| (row.used, row.id)).cloned();
        if let Some(row) = oldest(self.0.iter().filter(|row| row.number == 0).collect()) {
            return Some((row.id, Evicted::NeverUsed));
        }

        let count_of = |of| self.0.iter().filter(|row| row.origin == of).count();
        let (_, largest) = self.0.iter().map(|row| (count_of(row.origin), row.origin)).max()?;
        let of_largest = self.0.iter().filter(|row| row.origin == largest).collect();
        let all = if origin == largest { Vec::new() } else { self.0.iter().collect() };
        let idle =
            |row: &Row| stamp.since(row.used) >= Flicks::from_secs(limits::SESSION_PROTECTED_SECS);
        let victim = oldest(of_largest).filter(idle).or_else(|| oldest(all).filter(idle))?;
        Some((victim.id, Evicted::Idle))
    }
}

#[derive(Clone, Debug)]
enum Step {
    Open { session: u64, from: u8 },
    Use { session: u64 },
    Wait { secs: i64 },
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => (0..12u64, 0..4u8).prop_map(|(session, from)| Step::Open { session, from }),
        4 => (0..12u64).prop_map(|session| Step::Use { session }),
        2 => (1..400i64).prop_map(|secs| Step::Wait { secs }),
    ]
}

/// An action of a client or of the network in a simulation.
#[derive(Clone, Debug)]
enum Action {
    /// A client with no command in flight sends a new one. Its answer may get lost.
    Send {
        client: usize,
        from: u8,
        lost: bool,
        opened_twice: bool,
    },
    /// A client resends its command in flight, as a retry or from a new process after a crash.
    Resend {
        client: usize,
        lost: bool,
    },
    /// A command whose answer was lost arrives once more.
    Repeat {
        which: prop::sample::Index,
    },
    /// Somebody opens sessions, and may use them.
    Flood {
        sessions: usize,
        from: u8,
        used: bool,
    },
    Wait {
        secs: i64,
    },
}

fn action() -> impl Strategy<Value = Action> {
    let flag = any::<bool>;
    let client = || 0..3usize;
    prop_oneof![
        6 => (client(), 0..3u8, flag(), flag())
            .prop_map(|(client, from, lost, opened_twice)| Action::Send { client, from, lost, opened_twice }),
        6 => (client(), flag()).prop_map(|(client, lost)| Action::Resend { client, lost }),
        2 => any::<prop::sample::Index>().prop_map(|which| Action::Repeat { which }),
        3 => (1..9usize, 0..3u8, flag()).prop_map(|(sessions, from, used)| Action::Flood { sessions, from, used }),
        3 => prop_oneof![1..30i64, 300..1200i64, Just(limits::SESSION_IDLE_SECS_MAX + 1)]
            .prop_map(|secs| Action::Wait { secs }),
    ]
}

/// Clients that follow the rules, and how often each of their commands was applied.
#[derive(Default)]
struct Simulation {
    sessions: Option<Sessions>,
    now: i64,
    /// The number of stamps so far, which keeps stamps and session ids unique.
    stamps: u64,
    /// For each client, its open session and the last command number in it.
    open: [Option<(SessionId, u64)>; 3],
    in_flight: [Option<(SessionId, u64)>; 3],
    applied: std::collections::BTreeMap<(SessionId, u64), u32>,
    lost: Vec<(SessionId, u64)>,
    /// Requests to open a session that will be delivered again, each with its deadline.
    opens: Vec<(SessionId, i64)>,
}

/// The answer to one attempt.
#[derive(PartialEq)]
enum Response {
    Done,
    Refused,
}

impl Simulation {
    fn table(&mut self) -> &mut Sessions {
        self.sessions.get_or_insert_with(|| Sessions::with_limit(LIMIT))
    }

    fn stamp(&mut self) -> SharedTime {
        self.stamps += 1;
        secs(self.now) + Flicks(self.stamps as i64)
    }

    fn open(&mut self, from: u8) -> Option<SessionId> {
        let stamp = self.stamp();
        let fresh = id(self.stamps);
        self.table().expire(stamp, Some(fresh));
        match self.table().open(fresh, "ann", origin(from), stamp) {
            Opening::Full { .. } => None,
            _ => Some(fresh),
        }
    }

    fn command(&mut self, session: SessionId, number: u64) -> Response {
        let stamp = self.stamp();
        let request = enqueue(session, number);
        self.table().expire(stamp, Some(session));
        match self.table().admit(&request) {
            Admission::New(_) => {
                *self.applied.entry((session, number)).or_default() += 1;
                self.table().settle(request, reply(number), stamp);
                Response::Done
            }
            Admission::Repeated(_) => Response::Done,
            Admission::Refused(_) => Response::Refused,
        }
    }

    /// Sends a client's next command, in its open session or in a new one.
    fn send(&mut self, client: usize, from: u8, lost: bool, opened_twice: bool) {
        let (session, last) = match self.open[client] {
            Some(open) => open,
            None => {
                let Some(session) = self.open(from) else { return };
                if opened_twice {
                    self.opens.push((session, self.now + 30));
                }
                (session, 0)
            }
        };

        self.open[client] = Some((session, last + 1));
        let answer = self.command(session, last + 1);
        if lost {
            self.in_flight[client] = Some((session, last + 1));
            self.lost.push((session, last + 1));
        } else if answer == Response::Refused {
            // Its first attempt was refused, so it was not applied. The client opens a new session
            // for its next command.
            assert_eq!(self.applied.get(&(session, last + 1)), None);
            self.open[client] = None;
        }
    }

    /// Resends the client's command whose answer was lost.
    fn resend(&mut self, client: usize, lost: bool) {
        let Some((session, number)) = self.in_flight[client] else { return };
        let answer = self.command(session, number);
        if lost {
            self.lost.push((session, number));
            return;
        }

        self.in_flight[client] = None;
        match answer {
            Response::Done => assert_eq!(self.applied[&(session, number)], 1),
            // Whether it was applied is not known, and it is never sent again.
            Response::Refused => self.open[client] = None,
        }
    }

    fn perform(&mut self, action: &Action) {
        match *action {
            Action::Send { client, from, lost, opened_twice }
                if self.in_flight[client].is_none() =>
            {
                self.send(client, from, lost, opened_twice);
            }
            Action::Resend { client, lost } => self.resend(client, lost),
            Action::Repeat { which } if !self.lost.is_empty() => {
                let (session, number) = *which.get(&self.lost);
                self.command(session, number);
            }
            Action::Flood { sessions, from, used } => {
                for _ in 0..sessions {
                    if let Some(session) = self.open(from)
                        && used
                    {
                        self.command(session, 1);
                    }
                }
            }
            Action::Wait { secs } => {
                self.now += secs;
                let now = self.now;
                let arriving: Vec<_> = std::mem::take(&mut self.opens);
                for (session, _) in arriving.into_iter().filter(|(_, until)| now <= *until) {
                    let stamp = self.stamp();
                    self.table().open(session, "ann", None, stamp);
                }
            }
            Action::Send { .. } | Action::Repeat { .. } => {}
        }
    }
}

proptest! {
    #[test]
    fn the_session_table_agrees_with_the_naive_model(steps in prop::collection::vec(step(), 0..120)) {
        let mut sessions = Sessions::with_limit(LIMIT);
        let mut naive = NaiveSessions::default();
        let mut now = 0;
        for (index, step) in steps.into_iter().enumerate() {
            let stamp = secs(now) + Flicks(index as i64);
            match step {
                Step::Open { session, from } => prop_assert_eq!(
                    sessions.open(id(session), "ann", origin(from), stamp),
                    naive.open(id(session), origin(from), stamp)
                ),
                Step::Use { session } => {
                    let number = index as u64 + 1;
                    if let Some(row) = naive.0.iter_mut().find(|row| row.id == id(session)) {
                        row.used = stamp;
                        row.number = number;
                    }
                    sessions.settle(enqueue(id(session), number), reply(number), stamp);
                }
                Step::Wait { secs } => now += secs,
            }

            let mut rows = naive.0.clone();
            rows.sort_by_key(|row| row.id);
            let found: Vec<_> = sessions.iter().map(|(id, session)| (*id, session.origin, session.used)).collect();
            let wanted: Vec<_> = rows.iter().map(|row| (row.id, row.origin, row.used)).collect();
            prop_assert_eq!(found, wanted);

            // Restoring the sessions, as from a snapshot, gives the same indexes.
            let mut restored = Sessions::with_limit(LIMIT);
            for (id, session) in sessions.iter() {
                restored.insert(*id, session.clone());
            }
            prop_assert_eq!(&restored, &sessions);
        }
    }

    #[test]
    fn nothing_is_applied_twice(actions in prop::collection::vec(action(), 0..200)) {
        let mut simulation = Simulation::default();
        for action in &actions {
            simulation.perform(action);
            prop_assert!(simulation.applied.values().all(|times| *times == 1), "{:?}", simulation.applied);
        }
    }
}
