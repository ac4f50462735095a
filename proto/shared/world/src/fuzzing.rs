//! Entry points for the fuzz targets.

/// Panics if the parser of `/proc/self/mountinfo` mishandles `table`.
#[cfg(target_os = "linux")]
pub fn check_mount_parser(table: &[u8]) {
    crate::system::check_mount_parser(table);
}
