//! Ports for nodes that have to be told each other's addresses before they listen.

use std::net::{TcpListener, TcpStream};

/// Ports of 127.0.0.1 that Linux gives to nobody else for a minute, unless it is asked for them by number.
///
/// A port that is merely closed may be the next one that another test gets. So each is left in TCP's state TIME-WAIT.
pub fn free_ports(count: usize) -> Vec<u16> {
    let reserve = |_| {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("it is bound");
        let _dialled = TcpStream::connect(address).expect("it listens");
        // The end that closes first is the one that waits.
        drop(listener.accept().expect("a connection"));
        address.port()
    };
    (0..count).map(reserve).collect()
}
