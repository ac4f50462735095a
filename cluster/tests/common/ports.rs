//! Ports for nodes that need each other's addresses before they listen.

pub fn free_ports(count: usize) -> Vec<u16> {
    jam_testkit::free_ports(count).expect("free ports")
}
