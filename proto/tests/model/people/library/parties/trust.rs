//! What ends with its reason: songs and recaps that are not meant for a new guest, and the rights of machines.

use jam_proto::author::User;
use jam_proto::event::Repeat;

use super::*;

impl Catalog {
    fn with_trust() -> Self {
        let mut catalog = Self::before_the_party();
        catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::TRUST.0 }));
        catalog
    }

    fn set_last_song(&mut self, is_called: bool, now_unix: i64) {
        let kind = Some(log::change_party::Kind::LastSong(is_called));
        let room = room().to_string();
        self.does(BOB, Kind::ChangeParty(log::ChangeParty { room, now_unix, kind }));
    }

    fn recap_of(&self, who: u8) -> Vec<u32> {
        let seen = self.0.shard.recap_seen_by(&User::Person(person(who)), &room());
        seen.expect("a member").iter().flat_map(|it| it.1).map(|song| song.item).collect()
    }
}

#[test]
fn the_first_guest_ends_a_restricted_song_that_has_outlasted_its_list() {
    let endings: [fn(&mut Catalog); 4] = [
        |it| it.0.does(BOB, Command::Clear),
        |it| it.set_last_song(true, DAY),
        |it| _ = it.does(BOB, order(log::change_order::Kind::EndList(true), Vec::new())),
        |it| {
            it.0.does(BOB, Command::Clear);
            it.0.does(BOB, Command::Repeat { repeat: Repeat::All });
            it.0.now_secs += 700;
        },
    ];
    for (index, end_list) in endings.into_iter().enumerate() {
        let mut catalog = Catalog::with_trust();
        catalog.play_library(vec![1, 2, 9]);
        catalog.0.now_secs += 10;
        end_list(&mut catalog);
        catalog.0.now_secs += 10;
        assert!(catalog.queue().starts_with('1'), "{index}");
        catalog.arrive(SAM);
        assert_eq!([catalog.queue(), catalog.past_of(SAM)], ["", ""], "{index}");
        assert!(catalog.recap_of(SAM).is_empty(), "{index}");
        assert!(catalog.0.shard.removed_requests(&room()).is_empty(), "{index}");
        assert!(!catalog.0.shard.may_hear(person(SAM), &track(1)), "{index}");
    }
}

#[test]
fn a_guests_recap_has_the_last_song_only_if_it_played_when_they_came() {
    let mut catalog = Catalog::with_trust();
    catalog.does(BOB, Kind::QueueItem(song(1)));
    catalog.0.does(BOB, Command::Play { entry: Some(EntryId(1)) });
    catalog.0.now_secs += 10;
    catalog.set_last_song(true, DAY);
    catalog.arrive(SAM);
    catalog.0.now_secs += 10;
    // Shared time has stood still for a week.
    catalog.set_last_song(false, 8 * DAY);
    catalog.arrive(TOM);
    assert_eq!([BOB, SAM, TOM].map(|who| catalog.recap_of(who)), [vec![1], vec![1], vec![]]);
}
