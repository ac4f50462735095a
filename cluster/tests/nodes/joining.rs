//! Growing a cluster by join tokens.

mod lan;

use std::fs;
use std::os::unix::fs::PermissionsExt;

use jam_api::config::JoinToken;
use jam_certs::{Pair, certificates};
use jam_link::tls::{Connector, NodeIdentity, Trust};
use jam_link::{Address, Options};
use jam_proto::wire::peer::v1::peer_client::PeerClient;
use jam_proto::wire::peer::v1::{HelloRequest, JoinRequest};
use jam_proto::wire::v1::InviteMachineRequest;
use jam_proto::wire::v1::machines_client::MachinesClient;
use jam_world::World;
use rand::prelude::*;
use serde_json::{Value, json};

use crate::cluster::wait;
use crate::disks::SONG;
use crate::machine::{Machine, PASSWORD, http, json_of, status};
use crate::ports::free_ports;

const IDENTITY: &str = "data/cluster/identity.pem";
pub const STANDBY: &str = "one more machine";

pub async fn nodes(machine: &Machine) -> Vec<Value> {
    machine.admin("cluster status").await["nodes"].as_array().expect("nodes").clone()
}

async fn voters(machine: &Machine) -> usize {
    nodes(machine).await.iter().filter(|node| node["role"] != "learner").count()
}

/// Repeats the request while an election is in progress.
pub async fn post(machine: &Machine, path: &str, headers: &str, body: &Value) -> String {
    wait(path, async || {
        let (request, body) = (format!("POST {path}"), body.to_string());
        let response = http(&World::real(), &machine.address(), &request, headers, &body).await?;
        (!matches!(status(&response), "429" | "503" | "504")).then_some(response)
    })
    .await
}

pub async fn log_in(machine: &Machine) -> Value {
    let attempt = hex::encode(rand::random::<[u8; 32]>());
    let request =
        json!({"action": "log_in", "name": "ann", "password": PASSWORD, "attempt": attempt});
    json_of(&post(machine, "/web/session", "", &request).await)["login"].take()
}

async fn renew(machine: &Machine, headers: &str, credential: &Value) -> String {
    post(machine, "/web/session", headers, &json!({"action": "renew", "renewal": credential})).await
}

pub fn bearer(token: &Value) -> String {
    format!("Authorization: Bearer {}\r\n", token.as_str().expect("a token"))
}

#[tokio::test]
async fn two_machines_vote_together_and_outlive_the_first() {
    let mut first = Machine::started(&["--found"]).await;
    first.claim("").await;
    first.done("create Party").await;
    fs::copy(SONG, first.path("song.opus")).expect("a copy");
    let (token, login) = (first.token().await, log_in(&first).await);
    let mut second = Machine::started(&["--join", &token]).await;
    second.logs(STANDBY).await;
    let next_token = second.token().await;
    second.kill();
    first.done("add song.opus").await;

    wait("a dead learner", async || (nodes(&first).await[1]["alive"] == false).then_some(())).await;
    let third = Machine::started(&["--join", &next_token]).await;
    third.logs(STANDBY).await;
    assert_eq!(voters(&first).await, 1, "a learner that is down is no partner");
    second.start(&["--join", &token]).await;
    wait("three voters", async || (voters(&first).await == 3).then_some(())).await;
    first.logs("two new nodes became voters").await;
    assert_eq!(nodes(&first).await.len(), 3, "the repeated line resumed");

    first.kill();
    third.done("login ann --password-file password").await;
    third.done("create Afterparty").await;
    let invite = third.done("cluster invite").await;
    assert!(invite["token"].to_string().contains("jam2_"), "{invite}");
    let refusal = third.jam("cluster replace 1");
    assert!(refusal.to_string().contains("can't be replaced"), "{refusal}");
    let check = third.run_jam("cluster check");
    assert!(check.stdout.contains("jam cluster remove 1"), "{check:?}");
    let origin = format!("Origin: http://{}\r\n", first.address());
    let renewed = json_of(&renew(&third, &origin, &login["renewal"]).await)["login"].take();
    let rooms = post(&second, "/web/rooms", &bearer(&renewed["access_token"]), &json!({})).await;
    assert!(rooms.contains("Party"), "{rooms}");
}

#[tokio::test]
async fn a_renewal_credential_only_renews_and_ends_with_its_login_or_after_a_day() {
    let mut node = Machine::started(&["--found"]).await;
    node.claim("").await;
    let (phone, tablet, nothing) = (log_in(&node).await, log_in(&node).await, json!({}));
    assert_eq!(
        status(&post(&node, "/web/rooms", &bearer(&phone["renewal"]), &nothing).await),
        "401"
    );
    assert_eq!(status(&renew(&node, "", &phone["access_token"]).await), "401");
    assert_eq!(
        status(&renew(&node, "Origin: http://other.test\r\n", &phone["renewal"]).await),
        "403"
    );
    post(&node, "/web/logout", &bearer(&phone["access_token"]), &nothing).await;
    assert_eq!(status(&renew(&node, "", &phone["renewal"]).await), "401");

    node.ahead = Some("+20h");
    node.start(&[]).await;
    let renewed = json_of(&renew(&node, "", &tablet["renewal"]).await)["login"].take();
    assert_eq!(renewed["lifetime_secs"], 600);
    node.ahead = Some("+25h");
    node.start(&[]).await;
    assert_eq!(status(&renew(&node, "", &renewed["renewal"]).await), "401");
}

#[tokio::test]
async fn a_token_admits_one_empty_folder_to_its_own_cluster_for_a_short_time() {
    let (mut first, mut other) =
        (Machine::started(&["--found"]).await, Machine::started(&["--found"]).await);
    assert_eq!(first.jam("cluster invite")["error"]["code"], "unauthenticated");
    let (token, late, foreign) = (first.token().await, first.token().await, other.token().await);
    other.kill();
    let before = other.read("data/cluster/node.json");
    other.refuses(&["--join", &token], "belongs to another cluster");
    assert_eq!(other.read("data/cluster/node.json"), before);
    fs::remove_dir_all(other.path("data/cluster")).expect("as if it was set up by --peers");
    other.refuses(&["--join", &token], "belongs to another cluster");
    other.refuses(&["--found"], "was not created by --found");
    first.refuses(&["--join", &token], "the machine that made this token");
    first.refuses(&["--found"], "another jamd is using");

    let mut second = Machine::new();
    second.refuses(&["--join", &token[..token.len() - 1]], "not a complete join token");
    second.refuses(&["--join", &token, "--id=2"], "sets --id itself");
    second.refuses(&["--join", &token.replace(pin(&token), pin(&foreign))], "certificate");
    second.start(&["--join", &token]).await;
    Machine::new().refuses(&["--join", &token], "already used");
    first.ahead = Some("+16m");
    first.start(&["--found"]).await;
    Machine::new().refuses(&["--join", &late], "has expired");
}

#[tokio::test]
async fn a_token_ends_with_the_login_or_the_machine_that_made_it() {
    let first = Machine::started(&["--found"]).await;
    first.claim("").await;
    let mut second = Machine::started(&["--join", &first.token().await]).await;
    second.done("login ann --password-file password").await;
    let of_ann = [first.done("cluster invite").await, second.done("cluster invite").await];
    let of_machine = second.token().await;
    first.admin("people reset ann").await;
    for invite in of_ann {
        let token = invite["token"].as_str().expect("a token");
        Machine::new().refuses(&["--join", token], "has ended with");
    }
    second.kill();
    first.admin("cluster remove 2").await;
    Machine::new().refuses(&["--join", &of_machine], "has ended with");
}

fn pin(token: &str) -> &str {
    &token[token.len() - 96..][..64]
}

#[tokio::test]
async fn the_ca_key_stays_on_the_founder_and_its_peer_port_needs_a_certificate() {
    let mut first = Machine::new();
    first.peer_port = None;
    first.start(&["--found"]).await;
    let invite = first.admin("cluster invite").await;
    let token = invite["token"].as_str().expect("a token");
    assert!(invite["warning"].to_string().contains("full control"));
    let second = Machine::started(&["--join", token]).await;
    first.admin("cluster backup backup.jam").await;
    let key = "data/cluster/ca-key.pem";
    assert_eq!(fs::metadata(first.path(key)).expect(key).permissions().mode() & 0o777, 0o600);
    let (pem, mut grep) = (first.read(key), first.program("grep"));
    grep.args([
        "-rlF",
        "-e",
        pem.lines().nth(2).expect("a line"),
        "-e",
        &token[token.len() - 32..],
        ".",
    ]);
    let found = grep.arg(second.path("")).output().expect("grep runs").stdout;
    assert_eq!(String::from_utf8_lossy(&found), format!("./{key}\n"));

    let address = Address::parse(invite["address"].as_str().expect("a text")).expect("an address");
    let trust = Trust::Fingerprint(pin(token).parse().expect("a fingerprint"));
    let mut tls = trust.config(World::real().clock).expect("a configuration");
    tls.alpn_protocols = vec![b"jam-enroll/1".to_vec()];
    let world = Connector::expecting(tls, "founder.jam.invalid").apply_to(World::real());
    let channel = jam_link::channel(&world, &address, Options::default());
    let hello = PeerClient::new(channel.clone()).hello(HelloRequest::default()).await;
    let invite =
        MachinesClient::new(channel).invite(InviteMachineRequest { lifetime_secs: 60 }).await;
    for refusal in [hello.expect_err("no certificate"), invite.expect_err("no certificate")] {
        assert!(refusal.message().contains("only with a certificate"), "{refusal}");
    }
}

#[tokio::test]
async fn certificates_renew_even_after_expiry_but_not_for_a_removed_node() {
    let mut first = Machine::started(&["--found"]).await;
    let mut second = Machine::started(&["--join", &first.token().await]).await;
    for ahead in ["+40d", "+500d"] {
        second.kill();
        for machine in [&mut first, &mut second] {
            let old = machine.read(IDENTITY);
            machine.ahead = Some(ahead);
            machine.start(&[]).await;
            wait("a new certificate", async || (machine.read(IDENTITY) != old).then_some(())).await;
            // It passes through the leader.
            machine.admin("cluster promote 1").await;
        }
    }
    second.kill();
    first.admin("cluster remove 2").await;
    fs::remove_file(second.path(IDENTITY)).expect("it needs a new one");
    second.refuses(&[], "node 2 was removed");
}

#[tokio::test]
async fn the_certificate_of_a_removed_node_is_refused() {
    let first = Machine::started(&["--found"]).await;
    let mut second = Machine::started(&["--join", &first.token().await]).await;
    second.kill();
    let (pem, clock) = (second.read(IDENTITY).into_bytes(), World::real().clock);
    let identity = NodeIdentity {
        pair: Pair::parse(&pem, &pem, clock.wall()).expect("a certificate"),
        authorities: certificates(second.read("data/cluster/ca.pem").as_bytes()).expect("a CA"),
        cluster: "jam".parse().expect("a name"),
    };
    let world =
        Connector::new(identity.configs(clock).expect("TLS").client, false).apply_to(World::real());
    let address = format!("127.0.0.1:{}", first.peer_port.expect("a port"));
    let channel =
        jam_link::channel(&world, &Address::parse(&address).expect(&address), Options::default());
    let (mut machines, request) =
        (MachinesClient::new(channel.clone()), InviteMachineRequest { lifetime_secs: 60 });
    machines.invite(request).await.expect("a member may ask");
    first.admin("cluster remove 2").await;
    let join = PeerClient::new(channel).join(JoinRequest::default()).await;
    for refusal in
        [machines.invite(request).await.expect_err("removed"), join.expect_err("removed")]
    {
        assert!(refusal.message().contains("was removed"), "{refusal}");
    }
}

#[tokio::test]
async fn a_new_token_reunites_machines_that_have_all_moved() {
    let mut first = Machine::started(&["--found"]).await;
    let mut second = Machine::started(&["--join", &first.token().await]).await;
    second.logs(STANDBY).await;
    for machine in [&mut first, &mut second] {
        machine.kill();
        let ports = free_ports(2);
        (machine.port, machine.peer_port) = (ports[0], Some(ports[1]));
    }
    first.start(&["--found"]).await;
    let is_known = async |index: usize, machine: &Machine| {
        (nodes(&first).await[index]["address"] == machine.address().as_str()).then_some(())
    };
    wait("the first address", async || is_known(0, &first).await).await;
    second.start(&["--join", &first.token().await]).await;
    wait("the second address", async || is_known(1, &second).await).await;
}

#[test]
fn tokens_round_trip_and_no_part_of_one_is_a_token() {
    let mut random = StdRng::seed_from_u64(1);
    for address in ["192.0.2.1:7801", "[fd00::1]:1", "my_laptop.local:65535"].repeat(50) {
        let text = if random.random() {
            format!("jam1_{address}_{}", hex::encode(random.random::<[u8; 48]>()))
        } else {
            format!("jam2_{address}_{}", hex::encode(random.random::<[u8; 80]>()))
        };
        assert_eq!(format!(" {text}\r\n").parse::<JoinToken>().expect(&text).reveal(), text);
        assert!((0..text.len()).all(|end| text[..end].parse::<JoinToken>().is_err()));
        let mut damaged = text.clone();
        damaged.insert(random.random_range(0..text.len()), random.random_range('¡'..='🎵'));
        assert!(damaged.parse::<JoinToken>().is_err(), "{damaged}");
    }
}
