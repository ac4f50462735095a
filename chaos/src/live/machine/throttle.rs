//! Limits on writes per second to a block device, in either version of cgroups.
//!
//! The formats are those of the kernel's `admin-guide/cgroup-v1/blkio-controller.rst` and
//! `admin-guide/cgroup-v2.rst`.

use std::path::{Path, PathBuf};
use std::{fs, io};

const V1_FILE: &str = "blkio.throttle.write_iops_device";
const V2_FILE: &str = "io.max";

/// The file with the limits that apply to this process, if an I/O controller is enabled for it.
pub(super) fn find() -> Option<PathBuf> {
    find_in(Path::new("/sys/fs/cgroup"), &fs::read_to_string("/proc/self/cgroup").ok()?)
}

/// `groups` is the content of `/proc/self/cgroup`, whose lines are `ID:CONTROLLERS:PATH`.
fn find_in(root: &Path, groups: &str) -> Option<PathBuf> {
    groups.lines().find_map(|line| {
        let (_, rest) = line.split_once(':')?;
        let (controllers, group) = rest.split_once(':')?;
        let group = Path::new(group.trim_start_matches('/'));

        if controllers.is_empty() {
            // In v2, the limit of a group covers the groups below it.
            group.ancestors().map(|group| root.join(group).join(V2_FILE)).find(|file| file.exists())
        } else {
            let file = root.join("blkio").join(group).join(V1_FILE);
            (controllers.split(',').any(|name| name == "blkio") && file.exists()).then_some(file)
        }
    })
}

/// Sets the limit of the device `MAJOR:MINOR`.
pub(super) fn set(file: &Path, device: &str, limit: u64) -> io::Result<()> {
    let key = if file.ends_with(V2_FILE) { "wiops=" } else { "" };
    fs::write(file, format!("{device} {key}{limit}"))
}

/// Lifts the limit of the device `MAJOR:MINOR`.
pub(super) fn lift(file: &Path, device: &str) -> io::Result<()> {
    let unlimited = if file.ends_with(V2_FILE) { "wiops=max" } else { "0" };
    fs::write(file, format!("{device} {unlimited}"))
}

/// The limit of the device `MAJOR:MINOR`, if it has one.
pub(super) fn limit(file: &Path, device: &str) -> Option<u64> {
    let limits = fs::read_to_string(file).ok()?;
    let line = limits.lines().find_map(|line| line.strip_prefix(device)?.strip_prefix(' '))?;
    line.split(' ').find_map(|word| word.trim_start_matches("wiops=").parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn v2_uses_the_nearest_group_with_the_controller() -> io::Result<()> {
        let root = tempfile::tempdir()?;
        fs::create_dir_all(root.path().join("user.slice/shell.scope"))?;
        let groups = "0::/user.slice/shell.scope\n";
        assert_eq!(find_in(root.path(), groups), None);

        let file = root.path().join("user.slice/io.max");
        fs::write(&file, "7:10 rbps=max wbps=9 riops=max wiops=20\n7:1 rbps=5 wiops=max\n")?;
        assert_eq!(find_in(root.path(), groups).as_ref(), Some(&file));
        assert_eq!([limit(&file, "7:10"), limit(&file, "7:1")], [Some(20), None]);
        Ok(())
    }
}
