//! Input from unauthenticated clients: access tokens, invite links and names.
#![no_main]

use std::sync::LazyLock;

use jam_engine::disk::identity::Id;
use jam_listener::net::invite_link::{self, InviteLink};
use jam_people::names;
use jam_people::tokens::{Grant, Payload, SigningKey, Verifier};
use jam_proto::people::{Purpose, Role};
use libfuzzer_sys::fuzz_target;

const CLUSTER: Id = Id([1; 16]);
static KEY: LazyLock<SigningKey> = LazyLock::new(|| SigningKey::new(&[7; 32]));
static VERIFIER: LazyLock<Verifier> = LazyLock::new(|| Verifier::new(CLUSTER));
static TOKEN: LazyLock<String> = LazyLock::new(|| {
    let grant = Grant::Login { sub: Id([2; 16]), dev: Id([3; 16]), generation: 4, at: 5 };
    KEY.sign(&Payload { aud: CLUSTER, node: 1, exp: 6, grant })
});
const LINK: &str = "https://jam.example.net:7701/j/ABCD-EFGH-JKMN#00112233445566778899aabbccddeeff";

fuzz_target!(|input: (u16, u16, &str)| {
    let (from, length, text) = input;
    // The fuzzer cannot guess a valid token, so the text replaces a part of one.
    let within = |good: &str| {
        let from = usize::from(from) % good.len();
        [&good[..from], text, &good[good.len().min(from + usize::from(length))..]].concat()
    };
    let token = within(&TOKEN);
    assert_eq!(VERIFIER.verify(token.as_bytes(), |_| Some(KEY.public)).is_ok(), token == *TOKEN);
    if let Ok(link) = within(LINK).parse::<InviteLink>()
        && let (Some(server), Some(room)) = (&link.server, link.room.clone())
    {
        let again = invite_link::write(server, &Purpose::Room(room, Role::Guest), link.secret);
        assert_eq!(again.parse(), Ok(link));
    }
    if let Ok(name) = names::parse(text) {
        assert_eq!(names::fold(text), name.folded);
        assert_eq!(names::parse(&name.shown), Ok(name));
    }
});
