//! From level 24, the node's own texts are stored with their phrases.

use jam_proto::level::FeatureLevel;
use jam_proto::phrase::Phrase;
use jam_proto::wire::log::v1 as log;
use log::change_schedule::Kind as Schedule;
use log::library_change::Kind;

use super::jam::{ANN, Jam, NODE, code};
use super::schedules::{DUE, weekly};

const LEVEL_BEFORE: FeatureLevel = FeatureLevel(FeatureLevel::PHRASES.0 - 1);

/// The phrase of the miss of a start that has no music, in a room that nobody listens to.
fn phrase_of_miss(level: FeatureLevel) -> Option<Phrase> {
    let mut jam = Jam::at_level(level, &[5]);
    assert_eq!(jam.schedule(ANN, Schedule::SaveTime(weekly("start")), DUE - 60), Ok(()));
    let fire = log::FireTime { is_deserted: true, ..jam.occurrence() };
    assert_eq!(jam.schedule(NODE, Schedule::Fire(fire), DUE), Ok(()));

    let reason = "no device played it; the room had nothing to play; choose music for this time";
    assert_eq!(jam.misses(), [reason]);
    Phrase::from_wire(&jam.shard.schedules().schedule(&code())?.misses[0].reason_phrase)
}

#[test]
fn a_miss_has_the_phrase_of_each_problem() {
    let phrase = phrase_of_miss(FeatureLevel::PHRASES).expect("a phrase");
    assert_eq!(phrase.before.as_deref(), Some(&Phrase::new("unheard")));
    assert_eq!(phrase.why.as_deref(), Some(&Phrase::new("nothing_to_play")));
    assert_eq!(phrase_of_miss(LEVEL_BEFORE), None);
}

#[test]
fn a_pick_keeps_the_phrase_of_its_reason() {
    let phrase = Phrase::new("pick_by_artist").with("artist", &"Tom and Ann");
    let reason = "More by Tom and Ann";
    for (level, expected) in [(FeatureLevel::PHRASES, Some(&phrase)), (LEVEL_BEFORE, None)] {
        let mut jam = Jam::at_level(level, &[5]);
        jam.copy(1);
        let pick = log::PickSong {
            room: code().to_string(),
            item: 1,
            reason: reason.into(),
            reason_phrase: phrase.to_wire(),
            start: Some(log::StartStation { seed: "library".into(), ..Default::default() }),
            ..Default::default()
        };
        assert_eq!(jam.ask(ANN, Kind::PickSong(pick)), Ok(()));

        jam.restart();
        let radio = jam.shard.library().radio().room(&code()).expect("a radio");
        assert_eq!(radio.phrase_of_note(reason).as_ref(), expected);
    }
}
