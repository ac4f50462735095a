//! What a node tells systemd, and the settings that its package comes with.

use std::os::unix::net::UnixDatagram;
use std::process::{Command, Stdio};

use crate::cluster::TIMEOUT;
use crate::jam::Ran;
use crate::ports::free_ports;

const SETTINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/package.d/jamd.toml");

#[test]
fn the_settings_of_the_package_are_in_order() {
    let mut jamd = Command::new(env!("CARGO_BIN_EXE_jamd"));
    let ran = Ran::of(jamd.env_clear().args(["--config", SETTINGS, "--check-config"]));
    assert_eq!(ran.code, 0, "{ran:?}");
}

#[test]
fn a_node_says_that_it_is_ready_and_then_that_it_lives() {
    let folder = tempfile::tempdir().expect("a folder");
    let systemd = UnixDatagram::bind(folder.path().join("notify")).expect("a socket");
    systemd.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
    let address = format!("127.0.0.1:{}", free_ports(1)[0]);
    // The shell becomes the node, so its pid is the node's.
    let mut node = Command::new("sh")
        .args(["-c", r#"WATCHDOG_PID=$$ exec "$0" "$@""#, env!("CARGO_BIN_EXE_jamd")])
        .args(["--id=1", "--data=data", "--listen=127.0.0.1:0", &format!("--peers=1={address}")])
        .env("NOTIFY_SOCKET", folder.path().join("notify"))
        .env("WATCHDOG_USEC", "100000")
        .current_dir(folder.path())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("jamd starts");
    let heard = [(); 3].map(|()| {
        let mut message = [0; 64];
        let length = systemd.recv(&mut message).unwrap_or(0);
        String::from_utf8_lossy(&message[..length]).trim().to_owned()
    });
    node.kill().expect("it runs");
    node.wait().expect("it ends");
    assert_eq!(heard, ["READY=1", "WATCHDOG=1", "WATCHDOG=1"]);
}
