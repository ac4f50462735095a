//! Files that other users can't read.
//!
//! They are created with their access control list (ACL), since a later change would not close
//! handles that are open by then.

use std::ffi::c_void;
use std::fs::{File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::windows::io::{AsRawHandle, FromRawHandle, OwnedHandle};
use std::path::Path;
use std::ptr::null_mut;

use windows_sys::Win32::Foundation::{GENERIC_WRITE, INVALID_HANDLE_VALUE, LocalFree};
use windows_sys::Win32::Security::Authorization::{
    ConvertSidToStringSidW, ConvertStringSecurityDescriptorToSecurityDescriptorW as parse_sddl,
    SDDL_REVISION_1,
};
use windows_sys::Win32::Security::{
    GetTokenInformation, SECURITY_ATTRIBUTES, TOKEN_QUERY, TOKEN_USER, TokenUser,
};
use windows_sys::Win32::Storage::FileSystem::{
    CREATE_NEW, CreateDirectoryW, CreateFileW, FILE_SHARE_DELETE, FILE_SHARE_READ, FILE_SHARE_WRITE,
};
use windows_sys::Win32::System::Threading::{GetCurrentProcess, OpenProcessToken};

use super::check;
use super::paths::{wide, wide_path};

/// Opens a file with options that create it if it is missing. A new one is private.
pub fn open_private(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    match create_private_file(path) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error),
        _ => options.open(path),
    }
}

/// Creates a file that must not exist yet, for writing. It is private if the Unix mode is.
pub fn create_with_mode(path: &Path, mode: u32) -> io::Result<File> {
    const GROUP_AND_OTHERS: u32 = 0o077;

    if mode & GROUP_AND_OTHERS == 0 { create_private_file(path) } else { File::create_new(path) }
}

fn create_private_file(path: &Path) -> io::Result<File> {
    let name = wide_path(path)?;
    let sharing = FILE_SHARE_READ | FILE_SHARE_WRITE | FILE_SHARE_DELETE;

    let no_inheritance = "";
    with_private_acl(no_inheritance, |acl| {
        // SAFETY: the name ends with a NUL, and the template is optional.
        let handle = unsafe {
            CreateFileW(name.as_ptr(), GENERIC_WRITE, sharing, acl, CREATE_NEW, 0, null_mut())
        };
        check((handle != INVALID_HANDLE_VALUE).into())?;
        // SAFETY: the handle is open, and has no other owner.
        Ok(unsafe { File::from_raw_handle(handle) })
    })
}

/// Creates a folder and those above it, where they are missing. The new ones are private, and so is
/// all that is created in them.
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    if path.as_os_str().is_empty() || path.is_dir() {
        return Ok(());
    }

    if let Some(parent) = path.parent() {
        create_private_folder(parent)?;
    }

    let name = wide_path(path)?;
    // SAFETY: the name ends with a NUL.
    with_private_acl("OICI", |acl| check(unsafe { CreateDirectoryW(name.as_ptr(), acl) }))
        .or_else(|error| if path.is_dir() { Ok(()) } else { Err(error) })
}

pub(crate) use create_private_folder as create_folder;

/// Windows has no umask. Instead, every folder that a [`crate::Disk`] creates is private.
pub fn restrict_umask() {}

/// Keeps the folder's ACL. Jam has always created it private here, so any other ACL is an
/// administrator's choice.
pub fn restrict_folder(_path: &Path) -> io::Result<()> {
    Ok(())
}

/// Nothing counts as exposed: see [`restrict_folder`].
pub fn is_exposed(_path: &Path) -> bool {
    false
}

/// Keeps the ACLs, as [`restrict_folder`] does.
pub fn restrict_tree(_path: &Path) -> io::Result<()> {
    Ok(())
}

/// A redirected output keeps the ACL that it inherits from its folder.
pub fn restrict_stdout() -> io::Result<()> {
    Ok(())
}

/// Windows has no numeric user ids.
pub fn other_owner(_path: &Path) -> io::Result<Option<u32>> {
    Ok(None)
}

/// Windows has no root. An elevated process still creates files for its user.
pub fn is_root() -> bool {
    false
}

/// Full access for this user, the system and administrators, as in a user's profile. `P` keeps out
/// the parent's entries.
fn with_private_acl<T>(
    inheritance: &str,
    create: impl FnOnce(&SECURITY_ATTRIBUTES) -> io::Result<T>,
) -> io::Result<T> {
    let entries = [&user_sid()?, "SY", "BA"].map(|sid| format!("(A;{inheritance};FA;;;{sid})"));
    let sddl = wide(format!("D:P{}", entries.concat()))?;
    let mut descriptor = Local(null_mut());
    // SAFETY: the text ends with a NUL, `descriptor` is valid for writing, and the size is
    // optional.
    check(unsafe {
        parse_sddl(sddl.as_ptr(), SDDL_REVISION_1, &raw mut descriptor.0, null_mut())
    })?;

    create(&SECURITY_ATTRIBUTES {
        nLength: size_of::<SECURITY_ATTRIBUTES>() as u32,
        lpSecurityDescriptor: descriptor.0,
        bInheritHandle: 0,
    })
}

/// The security identifier of this process's user, as text such as `S-1-5-21-…`.
fn user_sid() -> io::Result<String> {
    let mut token = null_mut();
    // SAFETY: `token` is valid for writing, and on success it is open and has no other owner.
    let token = unsafe {
        check(OpenProcessToken(GetCurrentProcess(), TOKEN_QUERY, &raw mut token))?;
        OwnedHandle::from_raw_handle(token)
    };

    // A TOKEN_USER, followed by a SID of at most 68 bytes.
    let mut buffer = [0_u64; 16];
    let mut bytes = size_of_val(&buffer) as u32;
    let user = buffer.as_mut_ptr().cast();
    let mut text = Local(null_mut());

    // SAFETY: the buffer is aligned and has that size. Each call fills in what the next step reads,
    // and the text ends with a NUL.
    unsafe {
        check(GetTokenInformation(token.as_raw_handle(), TokenUser, user, bytes, &raw mut bytes))?;
        let sid = (*user.cast::<TOKEN_USER>()).User.Sid;
        check(ConvertSidToStringSidW(sid, (&raw mut text.0).cast()))?;
        let units = (0..).map(|at| *text.0.cast::<u16>().add(at)).take_while(|unit| *unit != 0);
        Ok(String::from_utf16_lossy(&Vec::from_iter(units)))
    }
}

/// Memory that a call has allocated for its caller, or null.
struct Local(*mut c_void);

impl Drop for Local {
    fn drop(&mut self) {
        // SAFETY: nothing else frees it, and null is ignored.
        unsafe { LocalFree(self.0) };
    }
}
