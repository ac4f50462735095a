//! The real disk as a network share: it reports no changes, and parts of it fail or hang.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::time::SystemTime;

use jam_world::{Database, Disk, File, Meta, Open, Stat, World};

/// It applies to a path and all below it.
#[derive(Debug, Default)]
pub enum Fault {
    #[default]
    None,
    Fails(PathBuf),
    Hangs(PathBuf),
}

#[derive(Debug, Default)]
pub struct Share {
    fault: Mutex<Fault>,
    changed: Condvar,
    /// Files opened in music folders.
    pub opened: AtomicUsize,
}

impl Share {
    pub fn set(&self, fault: Fault) {
        *self.fault.lock().expect("no panic") = fault;
        self.changed.notify_all();
    }

    fn at(&self, path: &Path) -> io::Result<Arc<dyn Disk>> {
        let hangs =
            |fault: &mut Fault| matches!(fault, Fault::Hangs(top) if path.starts_with(&*top));
        let fault = self.changed.wait_while(self.fault.lock().expect("no panic"), hangs);
        match &*fault.expect("no panic") {
            Fault::Fails(top) if path.starts_with(top) => {
                Err(io::ErrorKind::PermissionDenied.into())
            }
            _ => Ok(World::real().disk),
        }
    }
}

macro_rules! delegate {
    ($($method:ident($($name:ident: $kind:ty),*) -> $result:ty;)*) => {
        $(fn $method(&self, path: &Path, $($name: $kind),*) -> io::Result<$result> {
            self.at(path)?.$method(path, $($name),*)
        })*
    };
}

impl Disk for Share {
    delegate! {
        open(how: Open) -> Arc<dyn File>;
        read() -> Vec<u8>;
        look() -> Meta;
        list() -> Vec<(String, Meta)>;
        entries() -> Vec<(OsString, io::Result<Stat>)>;
        resolve() -> PathBuf;
        make_folder() -> ();
        rename(to: &Path) -> ();
        remove() -> ();
        touch(now: SystemTime) -> ();
        sync_folder() -> ();
        lock() -> Option<Box<dyn Send + Sync>>;
        free_bytes() -> u64;
        database(cache_bytes: u64) -> Arc<dyn Database>;
    }

    fn open_within(&self, root: &Path, path: &Path) -> io::Result<(Arc<dyn File>, Stat)> {
        self.opened.fetch_add(1, Ordering::Relaxed);
        self.at(&root.join(path))?.open_within(root, path)
    }
}
