//! Turns and upvotes from feature level 16 on.

use jam_proto::level::FeatureLevel;
use jam_proto::wire::log::v1 as log;
use jam_reference::{Control, Person, Repeat, Song};
use log::log_entry::Op;

use super::jam::{ANN, CAT, DAN, Jam};

/// Song 1 plays. Cat has requested 2 to 6, and Dan 7 and 8.
fn party(level: FeatureLevel) -> Jam {
    let mut jam = Jam::at_level(level, &[1, 5, 2]);
    jam.play_album(0);
    jam.does(ANN, Control::FairTurns(true));
    jam.does(CAT, Control::Request(jam.albums[1].clone(), false));
    jam.does(DAN, Control::Request(jam.albums[2].clone(), false));
    assert_eq!(jam.songs(), [2, 7, 3, 8, 4, 5, 6]);
    jam
}

fn upload(jam: &mut Jam, by: Person, song: Song) {
    assert_eq!(jam.control(by, &Control::Request(vec![song], false), true), Ok(()));
}

#[test]
fn an_upvote_moves_a_song_ahead_of_its_authors_others_and_takes_nobodys_turn() {
    let mut jam = party(FeatureLevel::CONTROLS);
    jam.does(DAN, Control::Upvote(6, true));
    assert_eq!(jam.songs(), [6, 7, 2, 8, 3, 4, 5]);

    jam.does(DAN, Control::Upvote(0, false));
    assert_eq!(jam.songs(), [2, 7, 3, 8, 4, 5, 6]);

    jam.does(DAN, Control::Upvote(6, true));
    jam.does(DAN, Control::Upvote(6, true));
    jam.restart();
    assert_eq!(jam.listen(9), [1, 5, 7, 6, 8, 2, 3, 4]);
}

#[test]
fn earlier_upvotes_order_a_persons_songs_with_the_first_change_at_level_16() {
    let mut jam = party(FeatureLevel::TRUST);
    jam.does(DAN, Control::Upvote(6, true));
    jam.catch_up();
    jam.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::CONTROLS.0 }));
    assert_eq!(jam.songs(), [2, 7, 3, 8, 4, 5, 6]);
    assert_eq!(jam.queued(4), jam.songs()[..4]);

    jam.catch_up();
    assert_eq!(jam.songs(), [6, 7, 2, 8, 3, 4, 5]);
    assert_eq!(jam.queued(4), jam.songs()[..4]);
}

#[test]
fn a_room_of_uploads_takes_the_same_turns_with_and_without_an_upvote() {
    for has_upvote in [false, true] {
        for repeat in [Repeat::Off, Repeat::All] {
            let mut jam = Jam::at_level(FeatureLevel::CONTROLS, &[]);
            (1..=3).for_each(|song| upload(&mut jam, CAT, song));
            if has_upvote {
                jam.does(DAN, Control::Upvote(0, true));
                jam.does(DAN, Control::Upvote(0, false));
            }
            jam.does(ANN, Control::Repeat(repeat));
            jam.does(ANN, Control::FairTurns(true));
            upload(&mut jam, DAN, 4);
            jam.does(ANN, Control::Skip);
            upload(&mut jam, ANN, 5);

            assert_eq!(jam.listen(4), [4, 5, 2, 3], "{has_upvote}, {repeat:?}");
        }
    }
}
