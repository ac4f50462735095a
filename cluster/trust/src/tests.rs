use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jam_certs::certificates;
use rand::prelude::*;

use super::*;

const YEAR: Duration = Duration::from_secs(365 * 24 * 3600);

fn today() -> SystemTime {
    UNIX_EPOCH + 57 * YEAR
}

struct Machine {
    node: u64,
    key: Key,
    authority: Authority,
}

impl Machine {
    fn found(now: SystemTime) -> Self {
        let (_, pair) = jam_certs::Authority::make(cluster_name(), now).expect("a CA");
        Self::of(FOUNDER, &pair.certificate, &pair.key)
    }

    fn of(node: u64, chain: &str, key: &str) -> Self {
        let authority = Authority::load(chain, key).expect("both").expect("its own key");
        Self { node, key: public_key(key).expect("a key"), authority }
    }

    fn admit(&self, node: u64) -> Self {
        let key = new_key().expect("a key");
        let chain = self.authority.endorse(node, &public_key(&key).expect("a key"));
        Self::of(node, &chain.expect("a chain"), &key)
    }

    fn certificate_for(&self, node: u64) -> String {
        self.authority.issue(node, &[], YEAR, today()).expect("a certificate")
    }

    fn identity(&self) -> String {
        self.certificate_for(self.node)
    }

    /// The trust of a machine of this founder's cluster.
    fn trust(&self, known: &[&Self], removed: &[u64]) -> Trust {
        let roster = Roster {
            keys: known.iter().map(|machine| (machine.node, machine.key.clone())).collect(),
            members: known.iter().map(|machine| machine.node).collect(),
            removed: removed.iter().copied().collect(),
        };
        let root = certificates(self.authority.chain_pem().as_bytes()).expect("a chain");
        Trust::new(&root[0], roster).expect("a certificate")
    }
}

fn verify(trust: &Trust, pem: &str) -> Result<u64, Distrust> {
    let chain = certificates(pem.as_bytes()).expect("a chain");
    trust.verify(&chain[0], &chain[1..])
}

#[test]
fn a_machine_that_slept_recognizes_those_that_have_replaced_all_it_knew() {
    let ann = Machine::found(today());
    let bob = ann.admit(2);
    let eve = bob.admit(4).admit(5);

    assert_eq!(verify(&ann.trust(&[], &[]), &eve.identity()), Ok(5));
    assert_eq!(verify(&ann.trust(&[&bob], &[1]), &eve.identity()), Ok(5));
    assert_eq!(verify(&ann.trust(&[&eve], &[1, 2, 4]), &eve.identity()), Ok(5));
}

#[test]
fn a_removed_machine_is_only_ever_itself() {
    let ann = Machine::found(today());
    let bob = ann.admit(2);
    let cat = ann.admit(3);
    let trust = ann.trust(&[&bob, &cat], &[1, 3]);

    for removed in [&ann, &cat] {
        let signer = removed.node;
        let refusal = Err(Distrust::SignerRemoved(signer));
        assert_eq!(verify(&trust, &removed.identity()), Ok(signer));
        assert_eq!(verify(&trust, &removed.certificate_for(2)), Err(Distrust::Forged(2)));
        assert_eq!(verify(&trust, &removed.admit(2).identity()), Err(Distrust::Forged(2)));
        assert_eq!(verify(&trust, &removed.certificate_for(9)), refusal);
        assert_eq!(verify(&trust, &removed.admit(9).admit(10).identity()), refusal);
    }
    assert_eq!(verify(&trust, &cat.certificate_for(1)), Err(Distrust::Forged(1)));
}

#[test]
fn a_machine_of_an_earlier_release_gets_its_own_authority_without_the_founder() {
    let ann = Machine::found(today());
    let old = ann.certificate_for(2);
    let bob = Machine::of(2, &old, &old).admit(2);
    assert!(!bob.authority.chain_pem().contains("PRIVATE"));

    let trust = ann.trust(&[], &[1]);
    trust.learn(&Roster { members: [2].into(), ..Roster::default() });
    assert_eq!(verify(&trust, &old), Ok(2));
    assert_eq!(verify(&trust, &bob.identity()), Ok(2));

    trust.learn(&Roster { keys: [(2, bob.key.clone())].into(), ..Roster::default() });
    assert_eq!(verify(&trust, &old), Err(Distrust::Forged(2)));
    assert_eq!(verify(&trust, &bob.identity()), Ok(2));
}

#[test]
fn an_authority_from_a_wrong_date_issues_current_certificates() {
    let ann = Machine::found(UNIX_EPOCH + YEAR);
    let pem = ann.identity();
    jam_certs::Pair::parse(pem.as_bytes(), pem.as_bytes(), today()).expect("valid now");
    assert_eq!(verify(&ann.trust(&[], &[]), &pem), Ok(1));
}

#[test]
fn another_cluster_and_a_borrowed_chain_are_refused() {
    let ann = Machine::found(today());
    let stranger = Machine::found(today());
    let trust = ann.trust(&[], &[]);
    assert_eq!(verify(&trust, &stranger.admit(2).identity()), Err(Distrust::Foreign));

    let own = certificates(stranger.certificate_for(2).as_bytes()).expect("a chain");
    let borrowed = certificates(ann.admit(2).identity().as_bytes()).expect("a chain");
    assert_eq!(trust.verify(&own[0], &borrowed[1..]), Err(Distrust::Foreign));
}

#[test]
fn damage_never_turns_a_certificate_into_that_of_another_machine() {
    let ann = Machine::found(today());
    let trust = ann.trust(&[], &[]);
    let chain = certificates(ann.admit(2).identity().as_bytes()).expect("a chain");

    let mut random = StdRng::seed_from_u64(1);
    for _ in 0..300 {
        let mut damaged = chain[0].to_vec();
        let at = random.random_range(0..damaged.len());
        damaged[at] ^= 1 << random.random_range(0..8);
        let verdict = trust.verify(&damaged.into(), &chain[1..]);
        assert!(matches!(verdict, Ok(2) | Err(_)), "byte {at}: {verdict:?}");
    }
}

#[test]
fn only_the_pinned_authoritys_own_machine_is_taken_for_the_inviter() {
    let ann = Machine::found(today());
    let bob = ann.admit(2);
    let named = |machine: &Machine| {
        let hosts = [INVITER_NAME.to_owned()];
        machine.authority.issue(machine.node, &hosts, YEAR, today()).expect("a certificate")
    };
    let is_ann = |pem: String| {
        let chain = certificates(pem.as_bytes()).expect("a chain");
        chain::verify_inviter(ann.authority.fingerprint(), &chain[0], &chain[1..]).is_ok()
    };

    assert!(is_ann(named(&ann)));
    assert!(!is_ann(named(&bob)));
    assert!(!is_ann(ann.certificate_for(3)));
    assert!(!is_ann(bob.authority.chain_pem().to_owned()));
}
