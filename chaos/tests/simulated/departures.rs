//! Votes move while a machine loses power.

use std::process::Command;

fn hold(seeds: &str) {
    let ran = Command::new(env!("CARGO_BIN_EXE_jam-chaos"))
        .args(["sim", "--departures", "--seeds", seeds])
        .output()
        .expect("jam-chaos starts");
    let said = String::from_utf8_lossy(&ran.stdout);
    assert!(ran.status.success(), "{said}\n{}", String::from_utf8_lossy(&ran.stderr));
    assert!(said.contains("power cuts"), "{said}");
}

#[test]
fn the_founder_loses_power_at_each_write_while_a_friend_quits() {
    hold("15");
}

#[test]
#[ignore = "takes minutes"]
fn every_machine_loses_power_at_each_write_of_every_departure() {
    hold("1..14");
}
