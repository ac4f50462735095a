//! Who reads the playlists of a Subsonic source.

use jam_proto::library::PlaylistId;

use super::*;
use crate::people::steps::room;

const MIRROR: PlaylistId = PlaylistId(9);
const NOBODY: [u8; 0] = [];

impl Lists {
    fn mirror(&mut self, visibility: &str) {
        let settings = log::PlaylistSettings {
            name: Some("Diary".into()),
            visibility: Some(visibility.into()),
            ..Default::default()
        };
        let mirror =
            log::MirrorPlaylist { source: 1, settings: Some(settings), keep: 0, items: vec![1] };
        let kind = Some(Kind::Mirror(mirror));
        let change = log::PlaylistChange { caller: None, playlist: MIRROR.0, now_unix: 1, kind };
        self.0.apply(Op::Playlists(Box::new(change)));
        self.assert_restorable();
    }

    /// The accounts that can open the mirror. Exactly those also find it in their lists.
    fn readers_of_mirror(&self) -> Vec<u8> {
        let lists = self.0.shard.playlists();
        let view = self.0.shard.view();

        let mut readers = Vec::new();
        for who in [OPERATOR, BOB, CAT] {
            let may_open = lists.playlist_for(view, &user(who), MIRROR).is_ok();
            let listed = lists.playlists_listed_for(view, &user(who));
            let shown = lists.playlists_shown_to(view, &user(who));
            for found in [listed, shown] {
                assert_eq!(found.iter().any(|list| list.id == MIRROR), may_open, "person {who}");
            }
            if may_open {
                readers.push(who);
            }
        }
        readers
    }
}

#[test]
fn a_private_mirror_is_for_the_host_or_else_the_operators() {
    let mut lists = Lists::new();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::FLOOR.0 }));
    lists.mirror("public");
    lists.done(CAT, follow(MIRROR));
    assert_eq!(lists.readers_of_mirror(), [OPERATOR, BOB, CAT]);

    lists.mirror("private");
    assert_eq!(lists.readers_of_mirror(), NOBODY);
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::PRIVATE.0 }));
    assert_eq!(lists.readers_of_mirror(), [OPERATOR]);

    let room = room().to_string();
    let hosting = log::Hosting { node: 1, person: id(BOB), device: id(BOB), room, is_host: true };
    lists.0.apply(Op::SetHosting(hosting));
    assert_eq!(lists.readers_of_mirror(), [BOB]);

    lists.mirror("public");
    assert_eq!(lists.readers_of_mirror(), [OPERATOR, BOB, CAT]);
}

#[test]
fn a_recovery_gives_a_private_mirror_to_nobody_else() {
    let mut lists = Lists::new();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::PRIVATE.0 }));
    lists.mirror("private");
    assert_eq!(lists.readers_of_mirror(), [OPERATOR]);

    lists.0.shard = lists.0.shard.clone().refounded().expect("a state");
    assert_eq!(lists.readers_of_mirror(), NOBODY);
}
