//! The rules for addresses, without any socket or name lookup.

use super::*;

fn passes(url: &str, addresses: &str, allowed: &[&str]) -> bool {
    let addresses: Vec<IpAddr> = addresses.split(' ').map(|it| it.parse().expect(it)).collect();
    let allowed: Vec<_> = allowed.iter().map(|it| parse_allowed(it).expect(it)).collect();
    is_allowed(&parse(url).expect(url), &allowed) || addresses.into_iter().all(is_public)
}

#[test]
fn only_public_addresses_pass() {
    let refused = "0.0.0.0 0.1.2.3 10.0.0.1 100.64.0.0 100.127.255.255 127.0.0.1 127.255.0.9 169.254.0.1 172.16.0.0 \
        172.31.255.255 192.0.0.8 192.168.1.1 198.19.0.1 224.0.0.251 255.255.255.255 :: ::1 ::127.0.0.1 ::ffff:10.0.0.1 \
        64:ff9b::a00:1 64:ff9b:1::1 2001::1 2002:7f00:1:: fc00::1 fd12::1 fe80::1 fec0::1 ff02::1";
    for address in refused.split(' ') {
        assert!(!passes("https://a.example/", address, &[]), "{address}");
        assert!(!passes("https://a.example/", &format!("11.0.0.1 {address}"), &[]), "{address}");
    }
    let public = "9.255.255.255 11.0.0.0 100.63.255.255 100.128.0.0 172.15.255.255 172.32.0.0 223.255.255.255 \
        ::ffff:11.0.0.1 64:ff9b::b00:1 2001:200::1 2a00::1";
    assert!(passes("https://a.example/", public, &[]));
}

#[test]
fn allowing_a_host_allows_no_other() {
    assert!(passes("http://NAS.local:81/", "10.0.0.1", &["nas.LOCAL"]));
    assert!(passes("http://nas.local/", "10.0.0.1", &["nas.local:80"]));
    assert!(passes("http://[::1]/", "::1", &["::1"]) && passes("http://[::1]/", "::1", &["[::1]"]));
    assert!(!passes("http://nas.local:81/", "10.0.0.1", &["nas.local:80"]));
    for url in ["http://a.nas.local/", "http://nas.local@a.example/", "http://nas.local.example/"] {
        assert!(!passes(url, "10.0.0.1", &["nas.local", "10.0.0.1"]), "{url}");
    }
    assert!(parse_allowed("http://nas.local/feed").is_err());
}

#[test]
fn urls_are_http_and_their_hosts_have_one_spelling() {
    for url in ["file:///feed.xml", "ftp://a.example/", "data:,x", "a.example/feed", "http://"] {
        assert!(matches!(parse(url), Err(Error::NotHttp)), "{url}");
    }
    for url in ["http://2130706433/", "http://0x7f.1/", " HTTP://0177.0.0.1/#x\n"] {
        assert_eq!(parse(url).expect(url).as_str(), "http://127.0.0.1/");
    }
}

#[test]
fn a_password_goes_to_its_own_origin_only() {
    let base = parse("https://ann:word@a.example/feed").expect("a URL");
    let links = ["/1", "https://a.example/1", "http://a.example/1", "//b.example/1"];
    let kept = links.map(|link| resolve(&base, link).expect(link).password().is_some());
    assert_eq!(kept, [true, true, false, false]);
}
