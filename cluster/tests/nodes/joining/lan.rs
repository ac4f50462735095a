//! Machines that joined by tokens, on a network whose addresses change.

use crate::cluster::wait;
use crate::manual::lan::Lan;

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
