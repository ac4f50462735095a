//! A node's notifications to systemd, and the settings in its package.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::os::unix::net::UnixDatagram;
use std::process::{Command, Stdio};

use crate::cluster::TIMEOUT;
use crate::jam::Ran;
use crate::ports::free_ports;

const SETTINGS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/package.d/jamd.toml");

#[test]
fn the_settings_of_the_package_are_valid() {
    let mut jamd = Command::new(env!("CARGO_BIN_EXE_jamd"));
    let ran = Ran::of(jamd.env_clear().args(["--config", SETTINGS, "--check-config"]));
    assert_eq!(ran.code, 0, "{ran:?}");
}

#[test]
fn a_node_that_may_not_list_interfaces_names_what_the_unit_allows() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut strace = Command::new("strace");
    strace.args(["-o", "trace", "-e", "inject=socket:error=EAFNOSUPPORT"]);
    strace.arg(env!("CARGO_BIN_EXE_jamd")).current_dir(folder.path());
    let ran =
        Ran::of(strace.args(["--found", "--insecure-listen", "--data=data", "--check-config"]));
    assert_eq!((ran.code, ran.stderr.matches("AF_NETLINK").count()), (0, 1), "{ran:?}");

    let unit = include_str!("../../../scripts/package.d/jamd.service");
    let allowed = unit.lines().find(|line| line.starts_with("RestrictAddressFamilies="));
    assert!(allowed.expect("a restriction").contains("AF_NETLINK"));
}

#[test]
fn a_node_notifies_readiness_and_then_pings_the_watchdog() {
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

#[test]
fn the_unit_lets_the_service_read_its_secrets_and_no_others() {
    let unit = include_str!("../../../scripts/package.d/jamd.service");
    for key in ["ExecStartPre=-+", "ExecReload=-+"] {
        let etc = tempfile::tempdir().expect("a folder");
        let files = [
            ("peer-token", 0o640),
            ("node-1-key.pem", 0o640),
            ("ca-key.pem", 0o600),
            ("jamd.env", 0o600),
        ];
        for (name, _) in files {
            fs::write(etc.path().join(name), "secret").expect("a file");
            fs::set_permissions(etc.path().join(name), Permissions::from_mode(0o600))
                .expect("a mode");
        }
        symlink("ca-key.pem", etc.path().join("link")).expect("a link");
        let own = rustix::process::getegid().as_raw();
        // Only root can give a file to any group.
        let service = if rustix::process::geteuid().is_root() { 7701 } else { own };
        let line = unit.lines().find_map(|line| line.strip_prefix(key)).expect(key);
        let words = line.split(' ').map(|word| match word {
            "/etc/jam" => etc.path().display().to_string(),
            "root" => own.to_string(),
            "jam" => service.to_string(),
            word => word.to_owned(),
        });
        let ran = Ran::of(Command::new("env").args(words));
        assert_eq!(ran.code, 0, "{ran:?}");
        for (name, mode) in files {
            let file = etc.path().join(name).metadata().expect("a file");
            let group = if mode == 0o640 { service } else { own };
            assert_eq!((file.mode() & 0o777, file.gid()), (mode, group), "{name}");
        }
    }
}
