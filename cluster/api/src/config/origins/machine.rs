//! The names by which people on the local network reach this machine.

use std::path::Path;

use jam_world::{Disk, system};

/// Domains that mDNS and routers append, and that nobody can register on the internet.
const PRIVATE_DOMAINS: [&str; 6] = ["local", "lan", "home", "home.arpa", "internal", "localdomain"];

/// The host name alone, in the private domains, and in the machine's DNS search domains.
pub(in crate::config) fn names(disk: &dyn Disk) -> Vec<String> {
    if cfg!(windows) {
        return names_of(&system::host_name().unwrap_or_default(), "");
    }
    let read = |path: &str| {
        String::from_utf8_lossy(&disk.read(Path::new(path)).unwrap_or_default()).into_owned()
    };
    names_of(read("/proc/sys/kernel/hostname").trim(), &read("/etc/resolv.conf"))
}

fn names_of(host: &str, resolv_conf: &str) -> Vec<String> {
    let Some(label) = host.split('.').next().filter(|label| !label.is_empty()) else {
        return Vec::new();
    };
    let lines = resolv_conf.lines().filter_map(|line| line.split(['#', ';']).next());
    let lists = lines.filter_map(|it| it.strip_prefix("search").or(it.strip_prefix("domain")));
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
}
