//! The music folder of a simulation. Each node has the same files, as if it had mounted one share.

use std::path::Path;

use jam_cluster::config::{Config, Startup};

use super::machine::Machine;
use super::plan::Plan;
use crate::workload::collector::Mount;

const PATH: &str = "/music";

/// Whether the nodes of a plan have it. With logins it has the collector's songs, and otherwise
/// those of the DJs.
pub(super) fn is_wanted(plan: &Plan) -> bool {
    plan.level.is_none() && (plan.people || !plan.backups)
}

pub(super) fn startup(config: Config, has_music: bool) -> Startup {
    let startup = Startup::from(config);
    if has_music { startup.with_music("tunes", PATH.into()) } else { startup }
}

pub(super) fn mount(machines: Vec<Machine>) -> Mount {
    Box::new(move |files| {
        let folder = Path::new(PATH);
        for disk in machines.iter().map(Machine::disk) {
            disk.install_folder(folder);
            let present = disk.files(folder);
            for gone in
                present.iter().filter(|path| !files.iter().any(|file| path.ends_with(&file.name)))
            {
                disk.uninstall_file(gone);
            }
            for file in files.iter().filter(|file| !present.contains(&folder.join(&file.name))) {
                disk.install_file(&folder.join(&file.name), &file.bytes);
            }
        }
    })
}
