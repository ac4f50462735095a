//! A private LAN: a switch and machines in network namespaces, within one user namespace. It ends
//! with this process.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, ensure};

const NEEDS: &str = "this scenario needs util-linux, iproute2 and user namespaces";

/// A network namespace. The process holds it until its standard input closes.
pub(crate) struct Namespace(Child);

impl Namespace {
    /// Creates the user namespace, and in it the network namespace of the switch.
    pub fn switch() -> Result<Self> {
        let switch = Self::hold(Command::new("unshare").arg("--map-root-user"))?;
        switch.shell("ip link add lan type bridge; ip link set lan up")?;
        Ok(switch)
    }

    /// Connects a new machine to this switch.
    pub fn connect(&self, name: &str) -> Result<Self> {
        let machine = Self::hold(self.command().arg("unshare"))?;
        let pid = machine.0.id();
        self.shell(&format!("ip link add to-{name} type veth peer name eth0 netns {pid}"))?;
        self.shell(&format!("ip link set to-{name} master lan up"))?;
        machine.shell("ip link set lo up; ip link set eth0 up")?;
        Ok(machine)
    }

    pub fn set_address(&self, network: usize, host: usize) -> Result<()> {
        self.shell(&format!("ip -4 addr flush eth0; ip addr add 10.7.{network}.{host}/24 dev eth0"))
    }

    /// A command that runs in this namespace. The caller appends a program and its arguments.
    pub fn command(&self) -> Command {
        let mut command = jam_testkit::program("nsenter");
        command.args(["--user", "--net", "--preserve-credentials", "--target"]);
        command.arg(self.0.id().to_string()).args(["setpriv", "--pdeathsig", "KILL"]);
        command
    }

    /// Starts the process that holds a new namespace, and waits until the namespace exists.
    fn hold(unshare: &mut Command) -> Result<Self> {
        unshare.args(["--net", "sh", "-c", "echo ready; exec cat"]);
        let child = unshare.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().context(NEEDS)?;
        let mut held = Self(child);

        let output = held.0.stdout.take().context("no pipe")?;
        ensure!(BufReader::new(output).lines().next().is_some(), NEEDS);
        Ok(held)
    }

    pub fn pid(&self) -> u32 {
        self.0.id()
    }

    pub fn shell(&self, script: &str) -> Result<()> {
        let line = format!("PATH=$PATH:/usr/sbin:/sbin; {script}");
        let status = self.command().args(["sh", "-ec", &line]).status()?;
        ensure!(status.success(), "`{script}` failed; {NEEDS}");
        Ok(())
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        // Waiting closes its standard input, which ends it. Its exit status does not matter.
        let _ = self.0.wait();
    }
}
