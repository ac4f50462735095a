//! Rooms that fade, under random commands and plans.

use std::sync::Arc;

use proptest::prelude::*;

use super::*;
use crate::author::Author;
use crate::command::Command;
use crate::crossfade::{self, Audible, Step};
use crate::event::{Event, EventKind, Repeat, Song};
use crate::ids::{Revision, RoomCode, TrackId};
use crate::library::Library;
use crate::room::Turnover;
use crate::rules::Setting;
use crate::wire::v1::Track;

#[derive(Clone, Copy, Debug)]
enum Edit {
    Enqueue { secs: u64, next: bool },
    Plan { has_old_player: bool },
    Toggle,
    Skip,
    Back,
    Seek { secs: i64 },
    Clear,
    Repeat(Repeat),
    Crossfade(Option<u8>),
}

fn edit() -> impl Strategy<Value = Edit> {
    let repeats = vec![Repeat::Off, Repeat::All, Repeat::One];
    prop_oneof![
        5 => (3..40u64, any::<bool>()).prop_map(|(secs, next)| Edit::Enqueue { secs, next }),
        8 => prop::bool::weighted(0.1).prop_map(|has_old_player| Edit::Plan { has_old_player }),
        1 => Just(Edit::Toggle),
        2 => Just(Edit::Skip),
        1 => Just(Edit::Back),
        1 => (0..40i64).prop_map(|secs| Edit::Seek { secs }),
        1 => Just(Edit::Clear),
        1 => prop::sample::select(repeats).prop_map(Edit::Repeat),
        1 => prop::option::weighted(0.8, 1..=12u8).prop_map(Edit::Crossfade),
    ]
}

fn append(room: &mut Room, kind: EventKind, at: SharedTime) {
    room.append(kind, &Author::from("ann"), at, at, &mut Turnover::default());
}

/// A room that plays, with an empty queue and a crossfade of 4 s.
fn fading_room() -> Room {
    let at = SharedTime(0);
    let kind = EventKind::Created { code: RoomCode::from_random(7), name: "Kitchen".into() };
    let created =
        Event { revision: Revision(1), stamp: at, effective_at: at, by: "ann".into(), kind };

    let mut room = Room::begin(&created).expect("it begins a room");
    append(&mut room, EventKind::Configured(Setting::Crossfade(Some(4))), at);
    append(&mut room, EventKind::Played, at);
    room
}

/// The leader's event. Each song has half a second of silence at either end.
fn plan(room: &Room, at: SharedTime, has_old_player: bool) -> Option<EventKind> {
    let silence = Flicks::from_millis(500);
    let audible = |entry: &Entry| Audible { from: silence, until: entry.length() - silence };

    match crossfade::next_step(room, &Library::default(), at, has_old_player) {
        Step::Keep => None,
        Step::Withdraw => Some(EventKind::FadePlanned { fade: None }),
        Step::Plan(songs) => {
            let gapless = songs.gapless(|_| 0);
            let fade = songs.overlap(gapless, audible(&songs.outgoing), audible(&songs.incoming));
            assert!(room.fits(fade, at), "{fade:?}");
            Some(EventKind::FadePlanned { fade: Some(fade) })
        }
    }
}

/// The event of an edit, unless the edit is refused or changes nothing.
fn event_of(room: &Room, edit: Edit, at: SharedTime) -> Option<EventKind> {
    let entry = room.at(at).entry.map(|entry| entry.id);
    let mut song = None;
    let command = match edit {
        Edit::Plan { has_old_player } => return plan(room, at, has_old_player),
        Edit::Enqueue { secs, next } => {
            let id = TrackId([1; 32]);
            let track = Track { frames: secs * 48_000, sample_rate: 48_000, ..Default::default() };
            song = Some(Arc::new(Song::of(id, &track)));
            Command::Enqueue { track: id, next, title: String::new() }
        }
        Edit::Toggle if room.is_playing() => Command::Pause { entry },
        Edit::Toggle => Command::Play { entry },
        Edit::Skip => Command::Skip { entry: entry? },
        Edit::Back => Command::Back { entry },
        Edit::Seek { secs } => Command::Seek { entry: entry?, position: Flicks::from_secs(secs) },
        Edit::Clear => Command::Clear,
        Edit::Repeat(repeat) => Command::Repeat { repeat },
        Edit::Crossfade(secs) => Command::Configure(Setting::Crossfade(secs)),
    };

    room.validate(&command, &Author::from("ann"), song, at).ok()?
}

/// What is heard at `time`, apart from when it is due to end.
fn heard(room: &Room, time: SharedTime) -> (Option<Entry>, Flicks, Option<Tail>) {
    let sounding = room.at(time);
    (sounding.entry, sounding.position, room.tail_at(time))
}

proptest! {
    #[test]
    fn a_room_sounds_as_it_predicted_and_survives_a_snapshot(
        edits in prop::collection::vec((edit(), 1..9000i64), 1..60),
    ) {
        let mut room = fading_room();
        let mut at = SharedTime(0);

        for (edit, wait_ms) in edits {
            at = at + Flicks::from_millis(wait_ms);
            let just_before = at - Flicks(1);
            let predicted = heard(&room, just_before);

            let Some(kind) = event_of(&room, edit, at) else { continue };
            append(&mut room, kind, at);
            prop_assert_eq!(heard(&room, just_before), predicted);

            let restored = Room::from_wire(&room.to_wire()).expect("its own snapshot");
            prop_assert_eq!(restored.planned_fade(), room.planned_fade());
            prop_assert_eq!(restored.tail_at(at), room.tail_at(at));

            for span in room.spans(at).take(4) {
                let Some(tail) = room.tail_of(&span) else { continue };
                prop_assert!(span.playing);
                prop_assert!(tail.position + tail.length <= tail.entry.length());
            }
        }
    }

    #[test]
    fn a_fade_never_clips_and_keeps_its_power_where_it_can(
        outgoing_peak in 0.0..=1.0f64,
        incoming_peak in 0.0..=1.0f64,
        elapsed_ms in 0..=4000i64,
    ) {
        let mut room = fading_room();
        let from = SharedTime(0);
        let kind = event_of(&room, Edit::Enqueue { secs: 9, next: false }, from);
        append(&mut room, kind.expect("the queue has space"), from);

        let entry = room.at(from).entry.expect("it is current");
        let length = Flicks::from_secs(4);
        let tail = Tail { entry, from, position: Flicks::ZERO, length, outgoing_peak, incoming_peak };
        let gains = tail.gains_at(from + Flicks::from_millis(elapsed_ms));

        prop_assert!(gains.outgoing * outgoing_peak + gains.incoming * incoming_peak < 1.000_001);
        if outgoing_peak.hypot(incoming_peak) <= 1.0 {
            prop_assert!((gains.outgoing.hypot(gains.incoming) - 1.0).abs() < 1e-6);
        }
    }
}
