//! An item keeps its id wherever its audio goes, and a new encoding stands in for it.

use super::node::Node;
use crate::music::{Music, song};

#[tokio::test]
async fn an_id_survives_retags_moves_and_swaps_and_leads_to_a_new_encoding() {
    let release_track = "TXXX=MusicBrainz Release Track Id\x000b6f1c1e-52d7-4c1a-9a55-3f2b7f0c9d11";
    // The path, the sound and the tags, before and after.
    let changes = [
        (("retag.wav", 1, "TIT2=Old"), ("retag.wav", 1, "TIT2=New")),
        (("move.wav", 2, "TIT2=Moved"), ("x/y.wav", 2, "TIT2=Moved")),
        (("both.wav", 3, ""), ("Artist/Album/01.wav", 3, "TIT2=Both|TALB=Album")),
        (("left.wav", 4, ""), ("right.wav", 4, "")),
        (("right.wav", 5, ""), ("left.wav", 5, "")),
        (("lossy.wav", 6, "TIT2=Rip|TALB=CD"), ("lossless.wav", 7, "TIT2=Rip|TALB=CD")),
        (("untagged.wav", 8, ""), ("untagged.wave", 9, "")),
        (("before.wav", 10, release_track), ("after.wav", 11, release_track)),
        (("a/hit.wav", 12, "TALB=Debut"), ("d/hit.wav", 12, "TALB=Debut")),
        (("b/hit.wav", 12, "TALB=Best Of"), ("c/hit.wav", 12, "TALB=Best Of")),
    ];

    let music = Music::new();
    music.put("0 stays.wav", 0, "");
    for ((path, sound, tags), _) in changes.iter() {
        music.put(path, *sound, tags);
    }
    let node = Node::start(&[&music.flag()]).await;
    let before = node.items();

    for ((path, ..), _) in changes.iter() {
        music.remove(path);
    }
    for (_, (path, sound, tags)) in changes.iter() {
        music.put(path, *sound, tags);
    }
    let (status, after) = (node.scan().await, node.items());

    let library = node.library();
    for ((old, old_sound, _), (new, new_sound, _)) in changes {
        let item = library.item(before[old].id).expect("the item stays");
        let listed = if old_sound == new_sound { Some(item) } else { library.replacement(item) };
        assert_eq!(listed, Some(&after[new]), "{old}");
        assert_eq!(after[new].added_unix, before[old].added_unix, "{old}");
    }
    assert_eq!((status.items, status.missing), (11, 0));
}

#[tokio::test]
async fn a_move_between_sources_may_take_several_scans_in_either_order() {
    let (from, to) = (Music::new(), Music::new());
    from.put("a.wav", 1, "");
    to.put("b.wav", 2, "");
    from.put("goes first.wav", 3, "");
    from.put("comes first.wav", 4, "");
    let node = Node::start(&[&from.flag(), &format!("--music=to={}", to.root().display())]).await;
    let before = node.items();
    from.remove("goes first.wav");
    to.put("came.wav", 4, "");
    assert_eq!(node.scan().await.missing, 1);
    let interim = node.items()["came.wav"].id;
    to.put("went.wav", 3, "");
    from.remove("comes first.wav");
    let (status, after) = (node.scan().await, node.items());
    assert_eq!((status.items, status.missing), (4, 0));
    assert_eq!(after["went.wav"].id, before["goes first.wav"].id);
    assert_eq!(after["came.wav"].id, interim);
    let library = node.library();
    let original = library.item(before["comes first.wav"].id).expect("the item stays");
    assert_eq!(library.replacement(original), Some(&after["came.wav"]));
}

#[tokio::test]
async fn a_file_takes_one_missing_item_at_most_and_another_song_takes_none() {
    let music = Music::new();
    music.put("a.wav", 1, "TIT2=Replaced");
    for path in ["b.wav", "c.wav"] {
        music.put(path, 2, "TIT2=Twice");
    }
    let node = Node::start(&[&music.flag()]).await;
    let before = node.items();
    music.write("a.wav", &song(3, 5, "TIT2=Another"));
    music.rename("b.wav", "d.wav");
    music.remove("c.wav");
    let (status, after) = (node.scan().await, node.items());
    // `d.wav` stands in for `c.wav`.
    assert_eq!((status.items, status.missing), (2, 1));
    assert!(node.library().item(before["c.wav"].id).is_some_and(|item| item.is_missing));
    assert_eq!(after["d.wav"].id, before["b.wav"].id);
    assert_ne!(after["a.wav"].id, before["a.wav"].id);
}
