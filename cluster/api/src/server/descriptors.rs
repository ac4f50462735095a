//! Reserves file descriptors, of which each connection needs one.

use jam_world::system::{open_files_limit, raise_open_files_limit, reserve_open_files};

use super::slots::{NODES_MAX, UNAUTHENTICATED_MAX};

/// An allowance for outgoing connections and files.
const OUTGOING_AND_FILES: usize = 1024;
/// The descriptors that are needed besides those of clients.
const OVERHEAD: u64 = (UNAUTHENTICATED_MAX + NODES_MAX + OUTGOING_AND_FILES) as u64;
/// About twice the number of a port's connection slots. The kernel uses 8 bytes for each.
const RESERVED: u64 = 16_384;

/// Reserves descriptors for all connections. Call it before the process starts a second thread.
///
/// It raises the soft limit, whose usual value is meant for programs that use select(2). It also
/// enlarges the kernel's descriptor table. Linux would otherwise do that whenever the table is
/// full, and a multithreaded process waits for an RCU grace period each time (`expand_fdtable` in
/// `fs/file.c`). A burst of new connections would then stall the thread that serves all clients.
pub fn reserve_descriptors() {
    // The node still works if either call fails, and logs it when it cannot accept a connection.
    raise_open_files_limit();
    reserve_open_files(open_files_limit().map_or(RESERVED, |limit| limit.min(RESERVED)));
}

/// Validates a cap on client connections against the limit that [`reserve_descriptors`] has set.
pub fn check_descriptors(clients_max: usize) -> Result<(), String> {
    let needed = clients_max as u64 + OVERHEAD;
    match open_files_limit() {
        Some(limit) if limit < needed => Err(format!(
            "--max-connections {clients_max} needs {needed} open files, and the limit is {limit}; raise it \
             (`ulimit -Hn`, or LimitNOFILE in systemd), or lower --max-connections"
        )),
        _ => Ok(()),
    }
}

/// Enlarges the kernel's table for a raised cap, before any client has to wait for that.
pub fn reserve_for_clients(clients_max: usize) {
    let needed = clients_max as u64 + OVERHEAD;
    if let Err(reason) = check_descriptors(clients_max) {
        tracing::warn!(%reason, "this node can't reach its connection limit");
    } else if needed > RESERVED {
        reserve_open_files(needed);
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use jam_world::World;

    use super::*;

    #[test]
    fn the_table_is_enlarged_before_any_connection() {
        reserve_descriptors();

        let status = World::real().disk.read(Path::new("/proc/self/status")).expect("Linux");
        let status = String::from_utf8_lossy(&status);
        let size =
            status.lines().find_map(|line| line.strip_prefix("FDSize:")?.trim().parse().ok());

        let allowed = open_files_limit().unwrap_or(RESERVED);
        assert!(size >= Some(allowed.min(RESERVED)), "{status}");
    }
}
