//! Machines on a private LAN, made of unprivileged namespaces. Each has its own `/etc`, `/var/lib`
//! and `/mnt`.

use std::fs::{self, File};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::jam::{Ran, Running};

/// Machine 0, which holds the switch. The hosts are machines 1 to 3.
pub const LAPTOP: usize = 0;

/// Only one user id is mapped, so `jam` is another name for root. The programs may be below a
/// folder that gets hidden.
const LAPTOP_SETUP: &str = r#"
    mkdir bin etc
    mount --bind "$PROGRAMS" bin
    cp -R /etc/ld.so.cache /etc/alternatives etc
    printf 'root:x:0:0::/:\njam:x:0:0::/:\n' >etc/passwd
    echo 'hosts: files' >etc/nsswitch.conf
    for n in 1 2 3; do echo "192.0.2.$n host$n"; done >etc/hosts
    mount --bind etc /etc
    ip link add name lan up type bridge
    ip address add 192.0.2.100/24 dev lan"#;
const HOST_SETUP: &str = r#"
    for folder in /etc /var/lib /mnt; do mkdir -p "host$N$folder"; done
    cp -R etc "host$N"
    for folder in /etc /var/lib /mnt; do mount --bind "host$N$folder" "$folder"; done
    ip link set lo up
    ip link add name eth0 up type veth peer name "port$N" netns "$LAPTOP"
    ip address add "192.0.2.$N/24" dev eth0"#;

/// All machines share one working folder.
pub struct Lan {
    /// For each machine, a process that keeps its namespaces alive.
    machines: Vec<Running>,
    pub folder: TempDir,
}

impl Lan {
    pub fn new() -> Self {
        let mut lan = Self { machines: Vec::new(), folder: tempfile::tempdir().expect("a folder") };
        let programs = Path::new(env!("CARGO_BIN_EXE_jamd")).parent().expect("a folder");
        lan.boot(
            lan.command("unshare").arg("--map-root-user").env("PROGRAMS", programs),
            LAPTOP_SETUP,
        );
        for host in 1..=3 {
            let mut unshare = lan.enter(LAPTOP);
            unshare.arg("unshare").env("N", host.to_string()).env("LAPTOP", lan.pid(LAPTOP));
            lan.boot(&mut unshare, HOST_SETUP);
            lan.done(LAPTOP, &format!("ip link set port{host} master lan up"));
        }
        lan
    }

    /// Runs a script, with a password on its standard input.
    pub fn run(&self, machine: usize, script: &str) -> Ran {
        Ran::of(self.enter(machine).args([
            "bash",
            "-ec",
            &format!("exec <<<'correct horse'\n{script}"),
        ]))
    }

    /// The output of a script that succeeds.
    pub fn done(&self, machine: usize, script: &str) -> String {
        let ran = self.run(machine, script);
        assert_eq!(ran.code, 0, "{script}\n{ran:?}");
        ran.stdout
    }

    /// Leaves one command running.
    pub fn spawn(&self, machine: usize, command: &str) -> Running {
        let log = File::options().create(true).append(true).open(self.folder.path().join("log"));
        let mut shell = self.enter(machine);
        shell.args(["bash", "-c", &format!("exec {command}")]).stdout(Stdio::null());
        Running(shell.stdin(Stdio::null()).stderr(log.expect("a log")).spawn().expect("it runs"))
    }

    fn boot(&mut self, unshare: &mut Command, setup: &str) {
        unshare.args(["--net", "--mount", "sh", "-ec", &format!("{setup}\necho up; exec cat")]);
        let mut machine = Running(
            unshare.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("util-linux"),
        );
        let said = BufReader::new(machine.0.stdout.take().expect("a pipe")).lines().next();
        assert!(said.is_some(), "this test needs user namespaces and iproute2");
        self.machines.push(machine);
    }

    fn enter(&self, machine: usize) -> Command {
        let mut nsenter = self.command("nsenter");
        nsenter.env("HOME", self.folder.path().join(format!("home{machine}")));
        nsenter.args([
            "--user",
            "--net",
            "--mount",
            "--wd",
            "--preserve-credentials",
            "--target",
            &self.pid(machine),
        ]);
        nsenter
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.env_clear().current_dir(self.folder.path());
        command.env(
            "PATH",
            format!("{}/bin:/usr/sbin:/usr/bin:/sbin:/bin", self.folder.path().display()),
        );
        command.env("DBUS_SYSTEM_BUS_ADDRESS", "disabled:");
        // For a busy machine.
        command.envs([
            ("JAM_ELECTION_MS", "400..800"),
            ("JAM_DEADLINE", "30"),
            ("JAM_RENDITIONS", "none"),
        ]);
        command
    }

    fn pid(&self, machine: usize) -> String {
        self.machines[machine].0.id().to_string()
    }
}

impl Drop for Lan {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", fs::read_to_string(self.folder.path().join("log")).unwrap_or_default());
        }
    }
}
