//! Saved radio stations in snapshots, and after their account is deleted.

use jam_proto::author::User;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::PersonId;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::log::v1 as log;
use log::change_stations::Kind as Change;
use log::library_change::Kind;
use log::log_entry::Op;
use log::people_change;

use super::library::Catalog;
use super::steps::{by, id};
use super::{BOB, GUEST, OPERATOR};

fn save(url: &str) -> Kind {
    let station = log::SavedStation { name: "Jazz".into(), url: url.into(), ..Default::default() };
    let new = log::NewStations { stations: vec![station] };
    Kind::ChangeStations(log::ChangeStations { kind: Some(Change::Add(new)) })
}

#[test]
fn stations_are_stored_and_deleted_with_their_account() {
    let mut catalog = Catalog::new();
    catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::LIVE.0 }));
    assert_eq!(catalog.ask(GUEST, save("http://a/guest")), Err(ErrorCode::Forbidden));
    assert_eq!(catalog.ask(BOB, save("http://a/bob")), Ok(1));
    assert_eq!(catalog.ask(BOB, save("http://a/bob")), Ok(0));
    assert_eq!(catalog.ask(OPERATOR, save("http://a/operator")), Ok(1));

    let bob = User::Person(PersonId([BOB; 16]));
    assert_eq!(catalog.0.shard.stations().stations_of(&bob).len(), 1);

    catalog.0.grant(by(BOB), people_change::Kind::Forget(id(BOB)));
    let lists = catalog.0.shard.to_wire().stations;
    let left = lists.iter().flat_map(|list| &list.stations).map(|station| station.url.as_str());
    assert_eq!(Vec::from_iter(left), ["http://a/operator"]);
}
