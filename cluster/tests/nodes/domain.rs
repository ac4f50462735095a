//! `--domain`, against Pebble and its DNS server on loopback.

use std::fs;
use std::time::{Duration, SystemTime};

use jam_certs::{Authority, certificates};
use jam_link::tls::{Connector, Trust};
use jam_world::World;
use serde_json::json;

use crate::cluster::wait;
use crate::jam::Running;
use crate::machine::{Machine, http};
use crate::ports::free_ports;

/// Writes `site.pem`, `site-key.pem` and `site-ca.pem` for a host. Returns a world that trusts
/// them, for HTTP/1.
pub fn certify(machine: &Machine, host: &str, world: World) -> World {
    let now = SystemTime::now();
    let (authority, ca) = Authority::make("site".parse().expect("a name"), now).expect("a CA");
    let issued = authority.issue(1, &[host.to_owned()], Duration::from_secs(30 * 24 * 3600), now);
    let pair = issued.expect("a certificate").pair;
    for (name, text) in [
        ("site.pem", &pair.certificate),
        ("site-key.pem", &pair.key),
        ("site-ca.pem", &ca.certificate),
    ] {
        fs::write(machine.path(name), text).expect(name);
    }
    let trust = Trust::Authorities(certificates(ca.certificate.as_bytes()).expect("a CA"));
    let mut tls = trust.config(World::real().clock).expect("a configuration");
    tls.alpn_protocols.clear();
    Connector::new(tls, false).apply_to(world)
}

struct Pebble {
    _processes: [Running; 2],
    directory: String,
}

impl Pebble {
    /// It validates at `port` instead of 443. Its root certificate is written to `root.pem`.
    async fn start(machine: &Machine, port: u16, lifetime_secs: u64) -> Self {
        let (ports, world) = (free_ports(4), certify(machine, "127.0.0.1", World::real()));
        let [acme, management, dns, dns_management] =
            [0, 1, 2, 3].map(|it| format!("127.0.0.1:{}", ports[it]));

        let config = json!({"pebble": {
            "listenAddress": acme, "managementListenAddress": management,
            "certificate": "site.pem", "privateKey": "site-key.pem",
            "httpPort": port, "tlsPort": port, "certificateValidityPeriod": lifetime_secs,
            "profiles": {"default": {"description": "", "validityPeriod": lifetime_secs}},
        }});
        fs::write(machine.path("pebble.json"), config.to_string()).expect("a file");

        let (mut names, mut pebble) =
            (machine.program("pebble-challtestsrv"), machine.program("pebble"));
        names.args([
            "-http01=",
            "-https01=",
            "-tlsalpn01=",
            "-defaultIPv6=",
            "-defaultIPv4=127.0.0.1",
        ]);
        names.args(["-dns01", &dns, "-management", &dns_management]);
        pebble.args(["-config", "pebble.json", "-dnsserver", &dns]);
        pebble.envs([("PEBBLE_VA_NOSLEEP", "1"), ("PEBBLE_WFE_NONCEREJECT", "0")]);

        let processes = [machine.background(&mut names), machine.background(&mut pebble)];
        wait("DNS", async || world.net.dial(dns.clone()).await.ok()).await;
        wait("Pebble", async || http(&world, &acme, "GET /dir", "", "").await).await;

        let root =
            wait("its root", async || http(&world, &management, "GET /roots/0", "", "").await);
        fs::write(machine.path("root.pem"), root.await).expect("a file");
        Self { _processes: processes, directory: format!("--acme-directory=https://{acme}/dir") }
    }

    fn flags(&self) -> [&str; 3] {
        ["--domain=Jam.test", &self.directory, "--acme-ca=site-ca.pem"]
    }
}

#[tokio::test]
async fn a_domain_gets_a_certificate_and_keeps_it_over_a_restart() {
    let mut machine = Machine::new();
    let pebble = Pebble::start(&machine, machine.port, 160 * 3600).await;
    machine.start(&pebble.flags()).await;
    machine.logs("obtained a certificate").await;
    let reach = format!(
        "--servers https://jam.test --ca root.pem --connect-to jam.test:443={}",
        machine.address()
    );
    machine.claim(&reach).await;
    machine.start(&pebble.flags()).await;
    machine.done(&format!("create Party {reach}")).await;
    let invite = machine.done(&format!("invite {reach}")).await.to_string();
    assert!(invite.contains("https://jam.test"), "{invite}");
    assert_eq!(machine.read("log").matches("Added order").count(), 1);
    let check = machine.run_jam(&format!("cluster check {reach}"));
    assert!(
        check.code == 0 && !check.stdout.contains("certificate"),
        "160 hours are its whole lifetime: {check:?}"
    );
}

#[tokio::test]
async fn an_account_that_the_ca_does_not_know_is_replaced() {
    let mut machine = Machine::new();
    let pebble = Pebble::start(&machine, machine.port, 3600).await;
    machine.start(&pebble.flags()).await;
    machine.logs("obtained a certificate").await;
    let mut folders = fs::read_dir(machine.path("data/acme")).expect("a folder");
    let folder = folders.next().expect("an account").expect("an entry").path();
    let account = fs::read_to_string(folder.join("account.json")).expect("an account");
    fs::write(folder.join("account.json"), account.replace("/my-account/", "/my-account/ff"))
        .expect("a file");
    fs::remove_file(folder.join("identity.pem")).expect("a certificate");
    machine.start(&pebble.flags()).await;
    let count = |text| machine.read("log").matches(text).count();
    wait("a new certificate", async || (count("obtained a certificate") == 2).then_some(())).await;
    assert_eq!(count("accounts in memory"), 2);
}

#[tokio::test]
async fn a_running_node_renews_its_certificate() {
    let mut machine = Machine::new();
    let pebble = Pebble::start(&machine, machine.port, 15).await;
    machine.start(&pebble.flags()).await;
    let count = |text| machine.read("log").matches(text).count();
    wait("a renewal", async || (count("obtained a certificate") >= 2).then_some(())).await;
    assert!(count("loaded a certificate port=\"clients\"") >= 3, "the placeholder, and both");
    assert_eq!(count("accounts in memory"), 1);
}

#[tokio::test]
async fn a_wrong_name_or_a_closed_port_is_explained() {
    let mut machine = Machine::new();
    let pebble = Pebble::start(&machine, free_ports(1)[0], 3600).await;
    for name in
        ["https://jam.test", "jam.test:443", "*.jam.test", "127.0.0.1", "jam", "../x", "jäm.test"]
    {
        machine.refuses(&["--domain", name, &pebble.directory], "write a DNS name");
    }
    machine.start(&pebble.flags()).await;
    machine.logs("its port 443 leads to --listen").await;
    machine.logs("for the tls-alpn-01 challenge").await;
}
