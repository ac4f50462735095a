//! Regrouping: old ids still resolve, and a song with several encodings is listed once.

use super::*;

fn upgraded() -> Catalog {
    let mut catalog = Catalog::new();
    catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::HOUSEHOLD.0 }));
    catalog
}

fn regroup(catalog: &Catalog, item: u32, new: log::ItemDetails) -> Kind {
    let details = Some(log::ItemDetails { grouping: Some(log::Grouping::default()), ..new });
    let items =
        vec![log::RegroupedItem { item, if_hash: catalog.item(item).details_hash(), details }];
    Kind::RegroupItems(log::RegroupItems { items })
}

#[test]
fn the_id_of_a_split_credit_leads_to_its_first_name() {
    let credit = |key, name: &str| log::Credit { key, name: name.into(), ..Default::default() };
    let by = |artists| log::ItemDetails {
        artists,
        album_artists: vec![credit(11, "Ann")],
        ..details(1)
    };
    let mut catalog = upgraded();
    catalog.scan(files([(1, by(vec![credit(10, "Ann feat. Bo")]))]));
    catalog.does(NODE, regroup(&catalog, 1, by(vec![credit(11, "Ann"), credit(12, "Bo")])));
    assert_eq!(
        catalog.0.shard.library().resolve(Group { kind: GroupKind::Artist, key: 10 }).key,
        11
    );
}

#[test]
fn regrouping_does_not_undo_a_later_scan() {
    let mut catalog = upgraded();
    let late = regroup(&catalog, 1, details(1));
    catalog.scan(files([(1, log::ItemDetails { title: "new".into(), ..details(1) })]));
    assert_eq!(catalog.does(NODE, late), 1);
    assert_eq!(catalog.item(1).details().title, "new");
}

#[test]
fn another_encoding_takes_over_under_the_same_key() {
    let mut catalog = upgraded();
    for item in [1, 2] {
        let encoding = Some(log::Encoding { song: 1, quality: item });
        catalog.does(NODE, regroup(&catalog, item, log::ItemDetails { encoding, ..details(item) }));
    }
    let first = |shard: &Shard| {
        assert_eq!(&Shard::from_wire(&shard.to_wire()).expect("its own snapshot"), shard);
        let members = shard.members(&shard.viewer(None, true, None), Selection::Library, true);
        (members.len() as u32, members[0].key, members[0].item.id.0)
    };
    assert_eq!(first(&catalog.0.shard), (SONGS - 1, 1, 2));
    catalog.copy(1).expect("a copy");
    catalog.set_online(false);
    assert_eq!(first(&catalog.0.shard), (SONGS - 1, 1, 1));
}
