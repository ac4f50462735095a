//! What Linux's `/proc` says about mounts and open files. Reading it wakes no disk, and does not
//! hang on a mount.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

/// The position of the mount point among the fields of proc_pid_mountinfo(5).
const MOUNT_POINT: usize = 4;
/// Besides those of the form `fuse.NAME`. A local disk that is read through FUSE is `fuseblk`.
const RELAYING_TYPES: [&str; 6] = ["9p", "afs", "ceph", "fuse", "vboxsf", "virtiofs"];

/// Describes the mounts above, at and below a folder, whose path must have no links. Compare the
/// result for equality only.
///
/// # Errors
/// If the table of mounts can't be read.
pub fn mounts_around(folder: &Path) -> io::Result<Vec<u8>> {
    Ok(select_mounts(&fs::read("/proc/self/mountinfo")?, folder))
}

/// `table` has the format of proc_pid_mountinfo(5). The options that follow the mount point change
/// no file, and are left out.
fn select_mounts(table: &[u8], folder: &Path) -> Vec<u8> {
    let folder = escape_mount_point(folder);
    let folder = Path::new(OsStr::from_bytes(&folder));

    let mut selected = Vec::new();
    for line in table.split(|byte| *byte == b'\n') {
        let fields: Vec<&[u8]> = line.split(|byte| *byte == b' ').take(MOUNT_POINT + 1).collect();
        let Some(point) = fields.get(MOUNT_POINT) else { continue };
        let point = Path::new(OsStr::from_bytes(point));
        if point.starts_with(folder) || folder.starts_with(point) {
            selected.extend(fields.join(&b' '));
            selected.push(b'\n');
        }
    }
    selected
}

/// The type of a file system at or below a folder whose files can change without this kernel, as
/// those of sshfs or of a virtual machine's host do. The folder's path must have no links. Mounts
/// in hidden folders below it do not count.
pub fn relaying_file_system(folder: &Path) -> Option<String> {
    find_relaying(&fs::read("/proc/self/mountinfo").ok()?, folder)
}

fn find_relaying(table: &[u8], folder: &Path) -> Option<String> {
    let folder = escape_mount_point(folder);
    let folder = Path::new(OsStr::from_bytes(&folder));

    // A later mount covers an earlier one at the same point.
    let mut types: BTreeMap<&Path, &[u8]> = BTreeMap::new();
    for line in table.split(|byte| *byte == b'\n') {
        let mut fields = line.split(|byte| *byte == b' ');
        let point = fields.nth(MOUNT_POINT);
        let kind = fields.skip_while(|field| *field != b"-").nth(1);
        if let Some((point, kind)) = point.zip(kind) {
            types.insert(Path::new(OsStr::from_bytes(point)), kind);
        }
    }

    let is_hidden = |path: &Path| path.iter().any(|name| name.as_bytes().starts_with(b"."));
    let is_below = |point: &Path| point.strip_prefix(folder).is_ok_and(|path| !is_hidden(path));
    let own = folder.ancestors().find_map(|point| types.get(point));
    let below = types.iter().filter(|(point, _)| is_below(point)).map(|(_, kind)| kind);

    let mut all =
        own.into_iter().chain(below).map(|kind| String::from_utf8_lossy(kind).into_owned());
    all.find(|kind| kind.starts_with("fuse.") || RELAYING_TYPES.contains(&kind.as_str()))
}

fn escape_mount_point(folder: &Path) -> Vec<u8> {
    let escape = |byte: &u8| match byte {
        b' ' | b'\t' | b'\n' | b'\\' => format!("\\{byte:03o}").into_bytes(),
        _ => vec![*byte],
    };
    folder.as_os_str().as_bytes().iter().flat_map(escape).collect()
}

/// Checks what must hold for any table of mounts. The property test and the fuzz target share this.
pub(crate) fn check_mount_parser(table: &[u8]) {
    let folder = Path::new("/a/b c");
    let selected = select_mounts(table, folder);
    assert_eq!(select_mounts(&selected, folder), selected);
    for row in selected.split(|byte| *byte == b'\n') {
        assert!(table.split(|byte| *byte == b'\n').any(|line| line.starts_with(row)));
    }

    let with_unrelated = [table, b"\n1 2 0:1 / /z rw\n".as_slice()].concat();
    assert_eq!(select_mounts(&with_unrelated, folder), selected);
    let with_nested = [table, b"\n1 2 0:1 / /a/b\\040c/d rw\n".as_slice()].concat();
    assert_ne!(select_mounts(&with_nested, folder), selected);

    let with_share = [table, b"\n1 2 0:1 / /a/b\\040c rw - 9p host rw\n".as_slice()].concat();
    assert_eq!(find_relaying(&with_share, folder).as_deref(), Some("9p"));
}

/// The files below a folder that a process has open for writing, relative to it. The folder's path
/// must have no links. Only root sees the processes of other users.
pub fn files_open_for_writing(folder: &Path) -> BTreeSet<PathBuf> {
    // Errors are skipped: processes exit and close files meanwhile, and those of other users can't
    // be read.
    let entries = |path: &Path| fs::read_dir(path).into_iter().flatten().flatten();

    let mut files = BTreeSet::new();
    for process in entries(Path::new("/proc")).map(|entry| entry.path()) {
        for descriptor in entries(&process.join("fd")) {
            let target = fs::read_link(descriptor.path()).unwrap_or_default();
            if let Ok(path) = target.strip_prefix(folder)
                && is_writable(&process.join("fdinfo").join(descriptor.file_name()))
            {
                files.insert(path.to_owned());
            }
        }
    }
    files
}

/// Whether a descriptor is open for writing. The flags in proc_pid_fdinfo(5) are those of open(2),
/// in octal.
fn is_writable(fdinfo: &Path) -> bool {
    const O_ACCMODE: u32 = 0o3;

    // A descriptor that was closed meanwhile is not writable.
    let info = fs::read_to_string(fdinfo).unwrap_or_default();
    let flags = info.lines().find_map(|line| line.strip_prefix("flags:"));
    let flags = flags.and_then(|flags| u32::from_str_radix(flags.trim(), 8).ok());
    flags.is_some_and(|flags| flags & O_ACCMODE != 0)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn any_table_of_mounts_gives_a_stable_selection(
            table in r"(((/|/a|/a/b\\040c|/z|[!-~]{0,4}) ){0,7}\n?){0,6}"
        ) {
            check_mount_parser(table.as_bytes());
        }
    }

    #[test]
    fn only_mounts_that_change_a_folder_are_selected() {
        let select = |point: &str, options: &str| {
            let table = format!("36 35 98:0 / {point} {options} shared:1 - ext4 /dev/sda1 rw\n");
            select_mounts(table.as_bytes(), Path::new("/home/ann/My Music"))
        };
        for point in ["/", "/home", r"/home/ann/My\040Music", r"/home/ann/My\040Music/a/b/nas"] {
            assert!(!select(point, "rw").is_empty(), "{point}");
            assert_eq!(select(point, "rw"), select(point, "ro"));
        }
        for point in ["/media/usb", "/home/ann/My", r"/home/ann/My\040Musicals"] {
            assert!(select(point, "rw").is_empty(), "{point}");
        }
    }

    #[test]
    fn a_relaying_file_system_counts_if_it_has_files_of_the_folder() {
        let table = "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n\
                     2 1 0:2 / /mnt/nas rw shared:1 - fuse.sshfs nas: rw\n\
                     3 2 8:2 / /mnt/nas/usb rw - fuseblk /dev/sdb1 rw\n\
                     4 1 0:3 / /home/ann/.cache/doc rw - fuse.portal portal rw\n";
        let find = |folder: &str| find_relaying(table.as_bytes(), Path::new(folder));
        for folder in ["/mnt", "/mnt/nas", "/mnt/nas/Music"] {
            assert_eq!(find(folder).as_deref(), Some("fuse.sshfs"), "{folder}");
        }
        for folder in ["/mnt/nas/usb/Music", "/mnt/nasal", "/home/ann"] {
            assert_eq!(find(folder), None, "{folder}");
        }
    }

    #[test]
    fn a_file_is_listed_until_its_writer_closes_it() -> io::Result<()> {
        let temporary = tempfile::tempdir()?;
        let folder = temporary.path().canonicalize()?;
        let writer = fs::File::create(folder.join("song.mp3"))?;
        let _reader = fs::File::open(folder.join("song.mp3"))?;
        assert_eq!(files_open_for_writing(&folder), BTreeSet::from([PathBuf::from("song.mp3")]));
        drop(writer);
        assert!(files_open_for_writing(&folder).is_empty());
        Ok(())
    }
}
