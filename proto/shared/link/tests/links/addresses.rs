//! Parsing of addresses, redirections and tokens.

use jam_link::{Address, Addresses, Bearer, Detours, NotAscii, Options, channel};
use jam_world::World;
use tonic::metadata::MetadataMap;

#[tokio::test]
async fn addresses_are_host_and_port() {
    let long = format!("{}:65535", "a".repeat(253));
    for (written, meant) in [
        ("127.0.0.1:7000", "127.0.0.1:7000"),
        ("jam.example.org:80", "jam.example.org:80"),
        ("[::1]:7000", "[::1]:7000"),
        ("[::ffff:10.0.0.1]:1", "[::ffff:10.0.0.1]:1"),
        (" a-b.c_d:1 ", "a-b.c_d:1"),
        ("http://host:7701", "host:7701"),
        ("HTTP://host:7701/", "host:7701"),
        (&long, &long),
    ] {
        let address = Address::parse(written).expect(written);
        assert_eq!(address.to_string(), meant);
        // Every valid address can be dialled.
        channel(&World::real(), &address, Options::default());
    }
}

#[test]
fn an_invalid_address_is_refused_with_the_reason() {
    for (written, why) in [
        ("", "the port is missing"),
        ("host", "the port is missing"),
        ("host:", "the port must be a number"),
        ("host:0", "the port must be a number"),
        ("host:+1", "the port must be a number"),
        ("host:70000", "the port must be a number"),
        (":80", "write HOST:PORT"),
        ("a b:1", "write HOST:PORT"),
        ("[host]:1", "[ADDRESS]:PORT"),
        ("host:1/path", "the port must be a number"),
        ("::1", "[ADDRESS]:PORT"),
        ("::1:7701", "[ADDRESS]:PORT"),
        ("2001:db8:0:0:0:0:0:1:7701", "[ADDRESS]:PORT"),
        ("https://host:1", "plain HTTP"),
        ("bücher.example:1", "xn--"),
        (&format!("{}:1", "a".repeat(254)), "write HOST:PORT"),
    ] {
        let message = Address::parse(written).expect_err(written).to_string();
        assert!(message.contains(why), "{message}");
    }
}

#[test]
fn lists_take_blanks_and_a_comma_at_the_end() {
    let list = |text: &str| text.parse::<Addresses>().map(|list| list.0.len());
    assert_eq!(list("a:1,b:2,"), Ok(2));
    assert_eq!(list(" a:1 , b:2\n[::1]:3 "), Ok(3));
    assert_eq!(list(","), Ok(0));
    assert!(list("a:1,b").is_err());
}

#[test]
fn detours_are_pairs_of_addresses() {
    assert_ne!("a:1=b:2, c:3=d:4,".parse(), Ok(Detours::default()));
    assert_eq!("".parse(), Ok(Detours::default()));
    for wrong in ["a:1", "a:1=b", "a=b:2", ":1=b:2", "a:1=b:0"] {
        let error = wrong.parse::<Detours>().expect_err(wrong);
        assert!(error.contains("must look like"), "{error}");
    }
}

#[test]
fn a_call_carries_the_token_and_a_log_does_not() {
    let bearer = Bearer::new(Some(" secret\n")).expect("ASCII");
    let mut metadata = MetadataMap::new();
    bearer.sign(&mut metadata);
    assert_eq!(metadata.get("authorization").expect("it is there"), "Bearer secret");
    assert!(!format!("{bearer:?}").contains("secret"));
    assert_eq!(Bearer::new(Some("two\nlines")).err(), Some(NotAscii));
}
