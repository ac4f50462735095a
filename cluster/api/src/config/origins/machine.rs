//! The names by which people on the local network reach this machine.

use std::path::Path;
use std::process::Command;

use jam_world::{Disk, system};

/// Domains that mDNS and routers append, and that nobody can register on the internet.
const PRIVATE_DOMAINS: [&str; 6] = ["local", "lan", "home", "home.arpa", "internal", "localdomain"];

/// Returns the machine's host name: alone, in the private domains, and in its DNS search domains.
pub(in crate::config) fn names(disk: &dyn Disk) -> Vec<String> {
    let resolv_conf = if cfg!(unix) { read(disk, "/etc/resolv.conf") } else { None };
    let scutil = cfg!(target_os = "macos").then(|| Command::new("/usr/sbin/scutil"));
    all_names(host_name(disk), scutil, &resolv_conf.unwrap_or_default())
}

/// Returns the machine's host name. On Linux it is read from `disk`, so that a simulated node does
/// not get the name of the real machine.
pub(in crate::config) fn host_name(disk: &dyn Disk) -> Option<String> {
    if cfg!(target_os = "linux") {
        return read(disk, "/proc/sys/kernel/hostname");
    }
    system::host_name()
}

/// Reads a system file as text. A file that can't be read contributes no names.
fn read(disk: &dyn Disk, path: &str) -> Option<String> {
    Some(String::from_utf8_lossy(&disk.read(Path::new(path)).ok()?).into_owned())
}

fn all_names(host: Option<String>, scutil: Option<Command>, resolv_conf: &str) -> Vec<String> {
    let hosts = host.into_iter().chain(scutil.and_then(bonjour_name));
    hosts.flat_map(|host| names_of(host.trim(), resolv_conf)).collect()
}

/// The name that a Mac announces in `.local`. Its host name is another one where DHCP or reverse
/// DNS supplies that.
fn bonjour_name(mut scutil: Command) -> Option<String> {
    let output = scutil.args(["--get", "LocalHostName"]).output().ok()?;
    if !output.status.success() {
        return None;
    }
    String::from_utf8(output.stdout).ok()
}

/// Returns `host`, its first label, and that label in each search domain and private domain.
fn names_of(host: &str, resolv_conf: &str) -> Vec<String> {
    let Some(label) = host.split('.').next().filter(|label| !label.is_empty()) else {
        return Vec::new();
    };

    let uncommented = resolv_conf.lines().filter_map(|line| line.split(['#', ';']).next());
    let lists =
        uncommented.filter_map(|line| line.strip_prefix("search").or(line.strip_prefix("domain")));
    let searched = lists.flat_map(str::split_whitespace).map(|domain| domain.trim_matches('.'));
    let domains = searched.filter(|domain| !domain.is_empty()).chain(PRIVATE_DOMAINS);

    let qualified = domains.map(|domain| format!("{label}.{domain}"));
    [host, label].map(str::to_owned).into_iter().chain(qualified).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_domains_count_and_comments_do_not() {
        let conf = "# search old.example\nnameserver 10.0.0.1\nsearch\trouter.example. . # com\n";
        let all = names_of("nas.example.net", conf);
        assert_eq!(all[..4], ["nas.example.net", "nas", "nas.router.example", "nas.local"]);
        assert!(names_of("", conf).is_empty());
    }

    #[test]
    #[cfg(unix)]
    fn a_mac_has_its_host_name_and_its_bonjour_name() {
        let names_with = |script: &str| {
            let mut scutil = Command::new("sh");
            scutil.args(["-c", script, "scutil"]);
            all_names(Some("dhcp-12.example.net".to_owned()), Some(scutil), "")
        };

        let all = names_with(r#"[ "$*" = "--get LocalHostName" ] && echo Anns-MacBook"#);
        for name in ["dhcp-12.example.net", "Anns-MacBook.local"] {
            assert!(all.contains(&name.to_owned()), "{all:?}");
        }

        let unset = names_with("echo 'LocalHostName: not set'; exit 1");
        assert_eq!(unset, names_of("dhcp-12.example.net", ""));
    }
}
