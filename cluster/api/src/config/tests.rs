//! Tests of valid and invalid command lines.

use super::*;

fn parse(flags: &str) -> Result<Args, clap::Error> {
    Args::try_parse_from(std::iter::once("jamd").chain(flags.split_whitespace()))
}

const VALID: &str = "--id 2 --data d --listen 127.0.0.1:0 --peers 1=a:1,2=b:2,3=c:3";

#[test]
fn omitted_flags_get_their_defaults() {
    let config = parse(VALID).expect("flags").check(Exceptions::default()).expect("they fit");
    assert_eq!(config.advertise, "b:2");
    assert_eq!(
        (config.timing.election_ms_min, config.timing.election_ms_max, config.timing.heartbeat_ms),
        (60, 95, 30)
    );
    assert!(config.access.token.is_none());
    assert_eq!(config.forget_after, Duration::from_secs(7 * 24 * 3600));
}

#[test]
fn a_node_allows_no_level_that_its_build_does_not_know() {
    for (flag, allowed) in [
        ("", FeatureLevel::CURRENT),
        ("--level-max 24", FeatureLevel::FLOOR),
        ("--level-max 99", FeatureLevel::CURRENT),
    ] {
        let config = parse(&format!("{VALID} {flag}"))
            .expect("flags")
            .check(Exceptions::default())
            .expect("they fit");
        assert_eq!(config.level_max, allowed, "{flag}");
    }
}

#[test]
fn each_port_has_an_advertised_address() {
    let checked = |flags: &str| {
        parse(&format!("{VALID} {flags}")).expect("flags").check(Exceptions::default())
    };
    let advertised = |flags: &str| {
        let config = checked(flags).expect("they fit");
        (config.advertise, config.peer_advertise)
    };
    let both = |one: &str, other: &str| (one.to_owned(), other.to_owned());

    assert_eq!(advertised("--advertise x:9"), both("x:9", "x:9"));
    let with_peer_port = "--peer-listen 127.0.0.1:8";
    assert_eq!(advertised(&format!("{with_peer_port} --advertise x:9")), both("x:9", "b:2"));
    let all = format!("{with_peer_port} --advertise x:9 --peer-advertise y:9");
    assert_eq!(advertised(&all), both("x:9", "y:9"));

    let refusal = |flags: &str| checked(flags).expect_err(flags).to_string();
    assert!(refusal(with_peer_port).contains("--advertise"), "a port that the system chooses");
    let open = refusal("--advertise x:9 --peer-listen 0.0.0.0:8");
    assert!(open.contains("--peer-listen 0.0.0.0:8 is reachable"), "{open}");
    assert!(parse(&format!("{VALID} --peer-advertise y:9")).is_err());
}

#[test]
fn wrong_flags_are_named() {
    for (flags, expected) in [
        (VALID.replace("2=b:2", "2=b"), "'b' is not an address"),
        (VALID.replace("2=b:2", "1=b:2"), "named twice"),
        (VALID.replace("--id 2", "--id 0"), "0"),
        (format!("{VALID} --election-ms 120..75"), "60..95"),
        (format!("{VALID} --forget-after 0m"), "7d, 12h or 30m"),
        (format!("{VALID} --forget-after ä"), "7d, 12h or 30m"),
        (format!("{VALID} --scrub-mb-per-s 0"), "1..=10000"),
        (format!("{VALID} --renditions 24,5"), "6 to 510"),
        (format!("{VALID} --level-max 23"), "run the earlier build"),
        (format!("{VALID} --packs-mb 0"), "1.."),
        (format!("{VALID} --hot-mb x"), "x"),
        (format!("{VALID} --songs-store /srv/songs"), "file:///folder"),
        (format!("{VALID} --public-url jam.local"), "http://jam.example.net:7701"),
    ] {
        let error = parse(&flags).expect_err(&flags).to_string();
        assert!(error.contains(expected), "{error}");
    }

    assert!(parse(&VALID.replace("--id 2", "--id 100")).is_err(), "ids above are replacements'");
    let unlisted =
        parse(&VALID.replace("--id 2", "--id 9")).expect("flags").check(Exceptions::default());
    assert!(unlisted.expect_err("not a peer").to_string().contains("node 9"));
}
