//! Finds the next leak. A party is filled with markers, one in each kind of private thing. Each
//! kind of caller then uses every gRPC method, HTTP route and Subsonic method.
//!
//! `leaks/markers.txt` says who may see which marker, and `leaks/routes.txt` lists the routes.

mod caller;
mod markers;
mod party;
mod requests;
mod routes;
mod subsonic_server;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use jam_api::calls::Call;

use self::caller::Caller;
use self::markers::{Kind, Sightings};
use self::party::{Party, Who};
use self::routes::{Effect, Route};

/// The tables are read at run time, so that editing one needs no build.
fn read_table(name: &str) -> Vec<Vec<String>> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/rules/leaks").join(name);
    let text = fs::read_to_string(path).expect("the table");
    let rows = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    rows.map(|row| row.split_whitespace().map(str::to_owned).collect()).collect()
}

#[test]
fn every_route_has_an_entry() {
    let listed = BTreeSet::from_iter(Route::all().iter().flat_map(Route::paths));

    let declared = Call::all().map(|call| call.path.to_owned());
    let served = BTreeSet::from_iter(declared.chain(routes::subsonic_paths()));

    let missing = Vec::from_iter(served.difference(&listed));
    assert!(missing.is_empty(), "add these to leaks/routes.txt: {missing:?}");
    let gone = Vec::from_iter(listed.difference(&served));
    assert!(gone.is_empty(), "remove these from leaks/routes.txt: {gone:?}");
}

/// Calls every route, and compares what the caller has seen with the table.
async fn expect_only_allowed_markers(who: Who) {
    let party = Party::start().await;
    let mut sightings = Sightings::new();
    let caller = Caller::new(&party, party.admit(who, &mut sightings).await);
    let routes = Route::all();
    let with = |effect| routes.iter().filter(move |route| route.effect == effect);
    let was_admitted = caller.is_admitted().await;

    for route in with(Effect::Read) {
        caller.sweep(route, Kind::Listening, &mut sightings).await;
    }
    for route in with(Effect::Library) {
        caller.sweep(route, Kind::Private, &mut sightings).await;
    }
    for route in with(Effect::Backup) {
        caller.sweep(route, who.kept_from_backups(), &mut sightings).await;
    }
    sightings.expect_all_of(who);

    // A change can copy a private thing to a place that the caller may read. It can also queue any
    // song of the library, so a title no longer shows what somebody else has heard.
    caller.enqueue_private_tracks().await;
    for route in with(Effect::Write).chain(with(Effect::Read)).chain(with(Effect::Library)) {
        caller.sweep(route, Kind::Private, &mut sightings).await;
    }
    assert_eq!(caller.is_admitted().await, was_admitted, "a route has ended the caller's login");

    for route in with(Effect::Nodes).chain(with(Effect::Last)) {
        caller.sweep(route, Kind::Private, &mut sightings).await;
    }
    sightings.expect_none_beyond(who);

    let mut stored = Sightings::new();
    stored.search("the node's log", party.site.cluster.log().as_bytes(), Kind::Listening);
    stored.search_files(&party.site.cluster.data(1), Kind::Secret);
    stored.expect_none_beyond(Who::Nobody);
}

macro_rules! test_callers {
    ($($name:ident: $who:ident,)*) => {$(
        #[tokio::test(flavor = "local", start_paused = true)]
        async fn $name() {
            Box::pin(expect_only_allowed_markers(Who::$who)).await;
        }
    )*};
}

test_callers! {
    somebody_without_a_login_sees_no_marker: Nobody,
    a_guest_sees_only_the_party: Guest,
    a_wall_sees_only_the_party: Wall,
    an_account_sees_the_party_and_the_library: Account,
    a_removed_account_sees_no_marker: Removed,
    an_api_token_sees_no_more_than_its_account: Token,
    a_friends_machine_gets_only_what_its_user_may_see: Friend,
    an_operator_sees_the_sources_but_nobodys_private_things: Operator,
    the_owner_sees_her_own_markers: Owner,
}
