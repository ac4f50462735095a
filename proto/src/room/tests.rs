//! Property tests of one room. They compare its computed state with a model that steps flick by
//! flick, and check that the number of steps in which a room advances makes no difference.

mod model;

use std::sync::Arc;

use model::{Model, ModelTail};
use proptest::prelude::*;

use super::*;
use crate::command::Command;
use crate::event::Song;
use crate::fade::Fade;
use crate::ids::TrackId;
use crate::rules::Setting;
use crate::time::FLICKS_PER_SECOND;
use crate::wire::v1::{Loudness, Track};

/// The time scale of a test: a tick lasts `flicks`, and every song lasts a whole number of ticks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tick {
    flicks: i64,
}

/// A tick so short that the model can step through every flick, and that no piece is ever pruned.
pub(super) const FLICK: Tick = Tick { flicks: 1 };
/// A third of a second. Thirty ticks make the ten seconds after which pieces are pruned.
const THIRD: Tick = Tick { flicks: FLICKS_PER_SECOND / 3 };

/// One attempted edit. It is stamped `wait` ticks after the previous one, and takes effect `lead`
/// ticks later.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    pub(super) wait: i64,
    pub(super) lead: i64,
    pub(super) edit: Edit,
    /// The intermediate times to which the room advances first, in eighths of the time until the
    /// edit takes effect.
    pub(super) advances: Vec<i64>,
}

#[derive(Clone, Debug)]
pub(super) enum Edit {
    /// The length of the song in ticks, and whether it plays next.
    Enqueue(u64, bool),
    /// The index of an entry in the queue. `Move` also has the index of its target.
    Remove(usize),
    Move(usize, Option<usize>),
    Clear,
    Play,
    Pause,
    Seek(i64),
    Skip,
    Back,
    /// The number that becomes the room's name.
    Rename(u8),
    /// The index of an entry in the queue.
    Jump(usize),
    Shuffle(u64),
    Repeat(Repeat),
    /// A new clock epoch whose floor is this many ticks before the stamp.
    Epoch(i64),
    Crossfade(Option<u8>),
    /// A plan for the current song and the next one, which may not fit them.
    Plan(Plan),
    WithdrawPlan,
}

/// The numbers of a fade, in ticks.
#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    /// The silence at the end of the outgoing song.
    left_out: i64,
    start: i64,
    length: i64,
}

pub(super) fn attempts() -> impl Strategy<Value = Vec<Attempt>> {
    prop_oneof![attempts_of(edit(), 15), fading_attempts()]
}

/// Attempts in a room that plays and fades. They come so quickly that many hit a fade.
fn fading_attempts() -> impl Strategy<Value = Vec<Attempt>> {
    let plan = (0..2i64, 0..2i64, 0..7i64)
        .prop_map(|(left_out, start, length)| Edit::Plan(Plan { left_out, start, length }));
    let edit = prop_oneof![
        12 => edit(),
        4 => (8..20u64).prop_map(|length| Edit::Enqueue(length, false)),
        12 => plan,
        1 => Just(Edit::WithdrawPlan),
        1 => prop::option::weighted(0.8, 1..=12u8).prop_map(Edit::Crossfade),
    ];

    let opening =
        [Edit::Crossfade(Some(4)), Edit::Enqueue(12, false), Edit::Enqueue(14, false), Edit::Play];
    let opening = opening.map(|edit| Attempt { wait: 0, lead: 0, edit, advances: Vec::new() });
    attempts_of(edit, 5).prop_map(move |later| [opening.to_vec(), later].concat())
}

fn edit() -> impl Strategy<Value = Edit> {
    prop_oneof![
        6 => (1..12u64, any::<bool>()).prop_map(|(length, next)| Edit::Enqueue(length, next)),
        1 => (0..9usize).prop_map(Edit::Remove),
        2 => (0..9usize, prop::option::of(0..9usize)).prop_map(|(entry, before)| Edit::Move(entry, before)),
        1 => Just(Edit::Clear),
        3 => Just(Edit::Play),
        1 => Just(Edit::Pause),
        2 => (0..12i64).prop_map(Edit::Seek),
        2 => Just(Edit::Skip),
        2 => Just(Edit::Back),
        1 => (0..3u8).prop_map(Edit::Rename),
        1 => (0..9usize).prop_map(Edit::Jump),
        1 => any::<u64>().prop_map(Edit::Shuffle),
        1 => prop::sample::select(vec![Repeat::Off, Repeat::All, Repeat::One]).prop_map(Edit::Repeat),
        1 => (0..10i64).prop_map(Edit::Epoch),
    ]
}

/// Attempts that are less than `wait_limit` ticks apart.
fn attempts_of(
    edit: impl Strategy<Value = Edit>,
    wait_limit: i64,
) -> impl Strategy<Value = Vec<Attempt>> {
    let attempt = (0..wait_limit, 0..8i64, edit, prop::collection::vec(0..=8i64, 0..3));
    let attempt =
        attempt.prop_map(|(wait, lead, edit, advances)| Attempt { wait, lead, edit, advances });
    prop::collection::vec(attempt, 0..40)
}

impl Tick {
    pub(super) fn instant(self, tick: i64) -> SharedTime {
        SharedTime(tick * self.flicks)
    }

    /// The rate at which a frame lasts a tick.
    fn sample_rate(self) -> u32 {
        u32::try_from(FLICKS_PER_SECOND / self.flicks).expect("a tick is a flick or more")
    }

    pub(super) fn begin(self) -> Event {
        let code = RoomCode::from_random(1);
        Event {
            revision: Revision(1),
            stamp: self.instant(0),
            effective_at: self.instant(2),
            by: "ann".into(),
            kind: EventKind::Created { code, name: "Kitchen".into() },
        }
    }

    /// Returns the event that `edit` causes in `room`, if any.
    pub(super) fn event_for(
        self,
        room: &Room,
        edit: &Edit,
        stamp: i64,
        at: SharedTime,
    ) -> Option<EventKind> {
        let queue = room.queue_at(at);
        let current = room.at(at).entry.map(|entry| entry.id);

        // An index past the end of the queue gives an id that may have been in it earlier.
        let id =
            |index: usize| queue.get(index).map_or(EntryId(1 + index as u64), |entry| entry.id);
        let mut song = None;
        let command = match *edit {
            Edit::Enqueue(length, next) => {
                let album = ["", "one", "two"][length as usize % 3].to_owned();
                let integrated = -(length as i32 % 31) * 100;
                let track = Track {
                    frames: length,
                    sample_rate: self.sample_rate(),
                    album,
                    loudness: (length % 5 > 0).then_some(Loudness { integrated, true_peak: -100 }),
                    ..Track::default()
                };
                let id = TrackId([1; 32]);
                song = Some(Arc::new(Song::of(id, &track)));
                Command::Enqueue { track: id, next, title: String::new() }
            }
            Edit::Remove(index) => Command::Remove { entry: id(index) },
            Edit::Move(index, before) => Command::Move { entry: id(index), before: before.map(id) },
            Edit::Clear => Command::Clear,
            Edit::Play => Command::Play { entry: current },
            Edit::Pause => Command::Pause { entry: current },
            Edit::Seek(ticks) => {
                Command::Seek { entry: current?, position: Flicks(ticks * self.flicks) }
            }
            Edit::Skip => Command::Skip { entry: current? },
            Edit::Back => Command::Back { entry: current },
            Edit::Rename(number) => Command::Rename { name: number.to_string() },
            Edit::Jump(index) => Command::Jump { entry: id(index) },
            Edit::Shuffle(seed) => Command::Shuffle { seed },
            Edit::Repeat(repeat) => {
                return (repeat != room.repeat).then_some(EventKind::RepeatChanged { repeat });
            }
            Edit::Epoch(before) => {
                let floor = self.instant(stamp - before);
                return Some(EventKind::EpochBumped { epoch: 2, floor });
            }
            Edit::Crossfade(secs) => Command::Configure(Setting::Crossfade(secs)),
            Edit::Plan(plan) => {
                return Some(EventKind::FadePlanned { fade: Some(self.fade_for(room, plan, at)?) });
            }
            Edit::WithdrawPlan => return Some(EventKind::FadePlanned { fade: None }),
        };

        let validate = |room: &Room| room.validate(&command, &"ann".into(), song.clone(), at);
        let result = validate(room);
        assert_eq!(
            result,
            validate(&room.advanced_to(at)),
            "advancing the room first gives the same result"
        );

        if room.repeat == Repeat::Off {
            // A rejected edit causes no event.
            return result.ok().flatten();
        }
        // These songs are too short to be repeated, so validate with repeat off to avoid that rule.
        let mut lenient = room.advanced_to(at).into_owned();
        lenient.repeat = Repeat::Off;
        validate(&lenient).ok().flatten()
    }

    /// The fade from the song that is current at `at` to the next one.
    fn fade_for(self, room: &Room, plan: Plan, at: SharedTime) -> Option<Fade> {
        let outgoing = room.at(at).entry?;
        let (_, incoming) = room.next_after(at, 1).pop()?;
        let flicks = |ticks: i64| Flicks(ticks * self.flicks);

        Some(Fade {
            outgoing: outgoing.id,
            incoming: incoming.id,
            handover: outgoing.length() - flicks(plan.left_out + plan.length),
            start: flicks(plan.start),
            length: flicks(plan.length),
            outgoing_peak: -100,
            incoming_peak: -100,
        })
    }

    /// Runs the attempts, and returns the resulting room and its events.
    fn run(self, attempts: &[Attempt]) -> (Room, Vec<Event>) {
        let begin = self.begin();
        let mut room = Room::begin(&begin).expect("a Created event");
        let mut events = vec![begin];
        let mut stamp = 0;
        for attempt in attempts {
            stamp += attempt.wait;
            let at = self.instant(stamp + attempt.lead).max(room.last_effective());
            if let Some(kind) = self.event_for(&room, &attempt.edit, stamp, at) {
                let turnover = &mut Turnover::default();
                events.push(room.append(kind, &"ann".into(), self.instant(stamp), at, turnover));
            }
        }
        (room, events)
    }
}

/// Compares the fades of the model with those of a room that has the events up to `time`.
fn check_fades(room: &Room, model: &Model, time: SharedTime) -> Result<(), TestCaseError> {
    let tail = room.tail_at(time).map(|tail| {
        let elapsed = time.since(tail.from).0;
        let position = tail.position.0 + elapsed;
        ModelTail { id: tail.entry.id, position, elapsed, length: tail.length.0 }
    });
    prop_assert_eq!(tail, model.tail, "the tail at {}", time.0);

    let ended = room.spans(time - Flicks(1)).next().filter(|span| span.until == Some(time));
    let faded_out = ended.map_or(0, |span| room.fade_out_of(&span).0);
    prop_assert_eq!(faded_out, model.faded_out, "the fade-out before {}", time.0);

    if time == room.last_effective() {
        prop_assert_eq!(room.planned_fade(), model.plan, "the plan at {}", time.0);
    }
    Ok(())
}

proptest! {
    #[test]
    fn the_room_matches_the_stepping_model(attempts in attempts()) {
        let (room, events) = FLICK.run(&attempts);
        // A new epoch pauses playback from its floor, or from the last scheduled change if that is
        // later.
        let stops: Vec<_> = events.windows(2).filter_map(|pair| match pair[1].kind {
            EventKind::EpochBumped { floor, .. } => Some(floor.max(pair[0].effective_at)..pair[1].effective_at),
            _ => None,
        }).collect();

        let mut model = Model::default();
        // A room forgets its older fades, so these are compared as the events arrive.
        let mut follower = Room::begin(&events[0]).expect("a Created event");
        let mut pending = events[1..].iter().peekable();
        for tick in 0..room.last_effective().0 + 150 {
            let time = SharedTime(tick);
            while let Some(event) = pending.next_if(|event| event.effective_at == time) {
                model.apply(&event.kind);
                follower.apply(event).expect("in order");
            }

            let is_interrupted = stops.iter().any(|stop| stop.contains(&time)) && model.current.is_some();
            let sounding = room.at(time);
            let current = model.current.map(|entry| entry.id);
            prop_assert_eq!(sounding.entry.map(|entry| entry.id), current, "at {}", tick);
            prop_assert_eq!(sounding.position.0, model.position, "at {}", tick);
            prop_assert_eq!(sounding.playing, model.playing && !is_interrupted, "at {}", tick);
            prop_assert!(sounding.until.is_none_or(|until| until > time));
            if time >= room.last_effective() {
                let upcoming = model.upcoming.iter().map(|entry| entry.id);
                let queue: Vec<_> = current.into_iter().chain(upcoming).collect();
                let actual: Vec<_> = room.queue_at(time).iter().map(|entry| entry.id).collect();
                prop_assert_eq!(actual, queue, "at {}", tick);
            }

            // The follower learns of an interruption only at its end.
            if !is_interrupted {
                check_fades(&follower, &model, time)?;
            }
            model.step(is_interrupted);
        }
    }

    #[test]
    fn spans_are_contiguous_and_agree_with_at(attempts in attempts(), from in 0..200i64) {
        let (room, _) = FLICK.run(&attempts);
        let mut previous_end = None;
        // With repeat on, the spans may never end.
        let ends = room.repeat == Repeat::Off;
        for span in room.spans(SharedTime(from)).take(if ends { usize::MAX } else { 100 }) {
            let begin = span.from.max(SharedTime(from));
            prop_assert!(previous_end.is_none_or(|previous_end| previous_end == span.from));
            prop_assert!(span.until.is_none_or(|until| until > begin));

            // `at` agrees with the span at its first and last instants.
            for time in [Some(begin), span.until.map(|until| until - Flicks(1))].into_iter().flatten() {
                let sounding = room.at(time);
                prop_assert_eq!(sounding.entry, span.entry.clone());
                prop_assert_eq!(sounding.position, span.position_at(time));
                prop_assert_eq!((sounding.playing, sounding.until), (span.playing, span.until));
            }
            previous_end = span.until;
        }
        prop_assert!(previous_end.is_none() || !ends);
    }

    #[test]
    fn advancing_in_steps_equals_advancing_at_once(attempts in attempts(), by_thirds in any::<bool>()) {
        let scale = if by_thirds { THIRD } else { FLICK };
        let (_, events) = scale.run(&attempts);
        let mut at_once = Room::begin(&events[0]).expect("a Created event");
        let mut in_steps = at_once.clone();
        let advances: Vec<_> = attempts.iter().map(|attempt| attempt.advances.clone()).collect();

        for (event, mut advances) in events[1..].iter().zip(advances) {
            // Advance no further than the event's first effect, which is an epoch's floor or else
            // `effective_at`.
            let end = match event.kind {
                EventKind::EpochBumped { floor, .. } => floor.max(in_steps.last_effective()),
                _ => event.effective_at,
            };
            let begin = in_steps.last_effective();
            advances.sort_unstable();
            for eighths in advances {
                in_steps.advance_to(begin + Flicks(end.since(begin).0 * eighths / 8), &mut Turnover::default());
            }

            at_once.apply(event).expect("in order");
            in_steps.apply(event).expect("in order");
            prop_assert_eq!(&at_once, &in_steps);
        }
    }

    #[test]
    fn next_after_agrees_with_at(attempts in attempts(), from in 0..200i64) {
        let (room, _) = FLICK.run(&attempts);
        for (start, entry) in room.next_after(SharedTime(from), 5) {
            if let Some(start) = start {
                prop_assert!(start >= SharedTime(from));
                prop_assert_eq!(room.at(start).entry, Some(entry));
                prop_assert!(room.at(start).playing);
            }
        }
    }
}

#[test]
fn the_history_keeps_the_last_hundred_entries() {
    let (mut room, _) = FLICK.run(&[]);
    for _ in 0..150 {
        let kind = FLICK
            .event_for(&room, &Edit::Enqueue(1, false), 0, SharedTime(2))
            .expect("the queue is not full");
        room.append(kind, &"ann".into(), SharedTime(0), SharedTime(2), &mut Turnover::default());
    }

    for (kind, at) in [(EventKind::Played, 2), (EventKind::Cleared, 1000)] {
        room.append(kind, &"ann".into(), SharedTime(0), SharedTime(at), &mut Turnover::default());
    }

    let history: Vec<_> = room.history().map(|entry| entry.id.0).collect();
    assert_eq!(history, Vec::from_iter(51..=150));
    assert_eq!(room.at(SharedTime(1000)).entry, None);
}

#[test]
fn an_event_that_skips_or_repeats_a_revision_is_rejected() {
    let (mut room, events) = FLICK.run(&[]);
    let have = room.revision();
    assert_eq!(room.apply(&events[0]), Err(OutOfOrder { have, got: Revision(1) }));
    let ahead = Event { revision: Revision(3), kind: EventKind::Played, ..events[0].clone() };
    assert_eq!(room.apply(&ahead), Err(OutOfOrder { have, got: Revision(3) }));
}
