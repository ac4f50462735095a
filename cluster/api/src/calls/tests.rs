use super::*;

/// Returns a path that matches a call's pattern.
fn example_path(call: &Call) -> String {
    let segments = call
        .path
        .split('/')
        .map(|segment| if segment.starts_with('{') { "SECRET" } else { segment });
    Vec::from_iter(segments).join("/")
}

#[test]
fn each_path_finds_its_own_declaration() {
    for call in Call::all() {
        let found = Call::of(&example_path(&call));
        assert_eq!(Call { path: call.path, ..found }, call);
        assert_eq!(found.name(), call.name());
    }
}

#[test]
fn the_logged_name_of_a_call_contains_nothing_private() {
    for (path, wanted) in [
        ("/jam.v1.Rooms/Submit", "/jam.v1.Rooms/Submit"),
        ("/jam.v1.Party/AddWish", "/jam.v1.Party/AddWish"),
        ("/jam.v1.DeviceLogin/Poll", "/jam.v1.DeviceLogin/Poll"),
        ("/web/api/Party/AddWish", "/web/api/Party/AddWish"),
        ("/metrics", "/metrics"),
        ("/audio/0123456789abcdef/160/manifest", "/audio"),
        ("/j/ABCDEFGHJK", "/j"),
        ("/reset/ABCDEFGHJK", "(a view)"),
        ("/a-token", UNKNOWN_PATH),
        ("/jam.v1.Rooms/a-token", UNKNOWN_PATH),
        ("/jam.v1.Rooms/Submit/ABCDEFGHJK", UNKNOWN_PATH),
        ("", UNKNOWN_PATH),
    ] {
        assert_eq!(Call::of(path).name(), wanted, "{path}");
    }
}

#[test]
fn an_unknown_method_is_admitted_like_the_most_restricted_one_of_its_service() {
    for (path, rights) in [
        ("/jam.v1.Auth/Later", Rights::Anybody),
        ("/jam.v1.Rooms/Later", Rights::Client),
        ("/jam.v1.Later/Later", Rights::Client),
        ("/jam.v1.Cluster/Later", Rights::Operator),
        ("/jam.peer.v1.Peer/Later", Rights::Node),
        ("/jam.peer.v1.Later/Later", Rights::Node),
    ] {
        assert_eq!(Call::of(path).rights, rights, "{path}");
    }
}
