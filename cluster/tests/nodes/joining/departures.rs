//! Machines that joined by tokens quit, crash, move and return.

use jam_link::{Address, Options};
use jam_proto::wire::v1::failover_client::FailoverClient;
use jam_proto::wire::v1::{LeaveClusterReply, LeaveClusterRequest};
use jam_world::World;
use serde_json::json;

use super::{bearer, log_in, nodes, post, voters};
use crate::cluster::wait;
use crate::machine::{Machine, json_of, status};
use crate::manual::lan::Lan;
use crate::ports::free_ports;

const ANN: [&str; 2] = ["--personal", "--machine-name=ann"];
const BOB: [&str; 2] = ["--personal", "--machine-name=bob"];
const CAT: [&str; 2] = ["--personal", "--machine-name=cat"];

async fn join(machine: &mut Machine, founder: &Machine, flags: &[&str]) {
    machine.start(&[flags, &["--join", &founder.token().await]].concat()).await;
}

async fn party(second: &[&str]) -> [Machine; 3] {
    let ann = Machine::started(&[ANN[0], ANN[1], "--found"]).await;
    let (mut bob, mut cat) = (Machine::new(), Machine::new());
    join(&mut bob, &ann, second).await;
    join(&mut cat, &ann, &CAT).await;
    for machine in [&ann, &bob, &cat] {
        all_vote(machine).await;
    }
    [ann, bob, cat]
}

async fn all_vote(machine: &Machine) {
    wait("three named voters", async || {
        let nodes = nodes(machine).await;
        let spared = nodes.iter().filter(|it| it["survives_loss"] == true && it["ready"] == true);
        spared.map(|it| &it["name"]).eq(["ann", "bob", "cat"]).then_some(())
    })
    .await;
}

async fn leave(machine: &Machine, ends_party: bool) -> LeaveClusterReply {
    let address = Address::parse(&machine.address()).expect("an address");
    let channel = jam_link::channel(&World::real(), &address, Options::default());
    let mut request = tonic::Request::new(LeaveClusterRequest { ends_party });
    let token = format!("Bearer {}", machine.read("data/admin-token").trim());
    request.metadata_mut().insert("authorization", token.parse().expect("a header"));
    FailoverClient::new(channel).leave(request).await.expect("a reply").into_inner()
}

async fn commits(machine: &Machine) {
    machine.admin("cluster settings guests 500").await;
}

#[tokio::test]
async fn the_leader_and_another_friend_quit_at_once_and_vote_again_on_return() {
    let [mut ann, mut bob, mut cat] = party(&BOB).await;
    ann.claim("").await;
    ann.admin("cluster transfer 2").await;
    tokio::join!(bob.terminate(), cat.terminate());
    ann.start(&ANN).await;
    commits(&ann).await;
    let all = nodes(&ann).await;
    assert_eq!(
        (&all[0]["waits_for"], &all[1]["away"]),
        (&json!("two more machines"), &json!(true))
    );
    assert_eq!(ann.run_jam("cluster check").code, 0, "a friend who is away is no error");
    let (path, login) = ("/web/api/Failover/Show", bearer(&log_in(&ann).await["access_token"]));
    assert_eq!(status(&post(&ann, path, "", &json!({})).await), "401");
    assert_eq!(
        json_of(&post(&ann, path, &login, &json!({})).await)["overview"][0],
        "The party would not survive the loss of ann: it waits for two more machines."
    );

    tokio::join!(bob.start(&BOB), cat.start(&CAT));
    all_vote(&bob).await;
    ann.kill();
    commits(&bob).await;
}

#[tokio::test]
async fn a_vote_stays_while_the_founder_is_dead_and_moves_when_it_returns() {
    let [mut ann, mut bob, mut cat] = party(&BOB).await;
    ann.kill();
    commits(&cat).await;
    let reply = leave(&cat, false).await;
    assert!(!reply.is_done && reply.summary.contains("ann would have to be running"), "{reply:?}");
    cat.kill();
    let all = nodes(&bob).await;
    let missing = all.iter().filter(|it| it["alive"] == false).map(|it| &it["name"]);
    assert!(missing.eq(["ann", "cat"]), "names need no quorum: {all:?}");

    ann.start(&ANN).await;
    wait("one voter", async || (voters(&ann).await == 1).then_some(())).await;
    bob.kill();
    commits(&ann).await;
}

#[tokio::test]
async fn ending_the_party_takes_back_the_votes_of_running_and_of_killed_friends() {
    let [mut ann, mut bob, mut cat] = party(&BOB).await;
    assert!(leave(&ann, true).await.is_done);
    assert_eq!(voters(&ann).await, 1);
    ann.start(&ANN).await;
    all_vote(&ann).await;

    cat.kill();
    commits(&ann).await;
    assert!(leave(&ann, true).await.is_done);
    bob.kill();
    ann.start(&ANN).await;
    commits(&ann).await;
}

#[tokio::test]
async fn a_service_keeps_its_vote_and_a_standby_takes_that_of_a_friend() {
    let [ann, _service, cat] = party(&BOB[1..]).await;
    let reply = leave(&cat, false).await;
    assert!(!reply.is_done && reply.summary.contains("bob is a jamd service"), "{reply:?}");
    assert_eq!(voters(&ann).await, 3);
    let mut dan = Machine::new();
    join(&mut dan, &ann, &["--personal"]).await;
    wait("the standby's vote", async || {
        let votes = nodes(&ann).await.into_iter().map(|it| it["role"] != "learner");
        votes.eq([true, true, false, true]).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_machine_that_is_removed_by_name_leaves_one_voter_and_can_join_again() {
    let [ann, mut bob, mut cat] = party(&BOB).await;
    cat.kill();
    let refusal = ann.jam("cluster remove dan --token-file data/admin-token");
    assert!(refusal["error"]["message"].to_string().contains("3 (cat)"), "{refusal}");
    assert_eq!(ann.admin("cluster remove Cat").await["voters"], json!([1]));
    bob.kill();
    commits(&ann).await;

    let identity = cat.read("data/identity.json");
    cat.refuses(&CAT, "get a new token");
    join(&mut cat, &ann, &CAT).await;
    assert_eq!(cat.read("data/removed-3/identity.json"), identity);
    bob.start(&BOB).await;
    all_vote(&ann).await;
}

#[tokio::test]
async fn new_tokens_reunite_three_voters_that_have_all_moved() {
    let mut all = party(&BOB).await;
    for machine in &mut all {
        machine.kill();
        let ports = free_ports(2);
        (machine.port, machine.peer_port) = (ports[0], Some(ports[1]));
    }
    let [ann, bob, cat] = &mut all;
    ann.start(&ANN).await;
    join(bob, ann, &BOB).await;
    join(cat, ann, &CAT).await;
    all_vote(cat).await;
    commits(cat).await;
}

#[tokio::test]
async fn voters_on_a_lan_find_each_other_after_all_addresses_change() {
    if !jam_testkit::has_user_namespaces() {
        return;
    }
    let lan = Lan::new();
    let start = |machine: usize, flag: &str| {
        lan.spawn(machine, &format!("jamd --data=data{machine} --insecure-listen {flag}"))
    };
    let ask = |verb: &str| {
        let flags = "--json --servers=127.0.0.1:7701 --token-file=data1/admin-token";
        let ran = lan.run(1, &format!("jam cluster {verb} {flags}"));
        serde_json::from_str::<serde_json::Value>(&ran.stdout).ok().filter(|_| ran.code == 0)
    };
    let meet_in = async |subnet: &str| {
        wait(subnet, async || {
            let status = ask("status")?;
            let nodes = status["nodes"].as_array()?.iter();
            let well = nodes.filter(|it| it["ready"] == true && it["survives_loss"] == true);
            (well.filter(|it| it["address"].to_string().contains(subnet)).count() == 3)
                .then_some(())
        })
        .await;
    };
    let move_to = |subnet: &str| {
        for n in 1..=3 {
            lan.done(
                n,
                &format!("ip address flush dev eth0; ip address add {subnet}.{n}/24 dev eth0"),
            );
        }
    };
    let mut running = vec![start(1, "--found")];
    for machine in [2, 3] {
        let invite = wait("a token", async || ask("invite")).await;
        running.push(start(machine, &format!("--join={}", invite["token"])));
    }
    meet_in("192.0.2").await;
    move_to("198.51.100");
    meet_in("198.51.100").await;

    drop(running);
    move_to("203.0.113");
    let _running = [1, 2, 3].map(|machine| start(machine, ""));
    meet_in("203.0.113").await;
}
