//! The music folder of a simulation. Each node has the same files, as if it had mounted one share.

use std::path::Path;

use jam_api::config::{Config, Startup};

use super::machine::Machine;
use super::plan::Plan;
use crate::workload::collector::Mount;

const PATH: &str = "/music";

/// Whether the nodes of a plan have a music folder. In a plan with logins, the `collector` workload
/// fills it, and otherwise the `djs` workload.
pub(super) fn is_wanted(plan: &Plan) -> bool {
    plan.level.is_none() && (plan.people || !plan.backups)
}

/// The startup options of a node, with or without the music folder.
pub(super) fn startup(config: Config, has_music: bool) -> Startup {
    let startup = Startup::from(config);
    if has_music { startup.with_music("tunes", PATH.into()) } else { startup }
}

/// Returns a function that makes the music folder of each machine hold exactly the given files.
pub(super) fn mount(machines: Vec<Machine>) -> Mount {
    Box::new(move |files| {
        let folder = Path::new(PATH);
        for disk in machines.iter().map(Machine::disk) {
            disk.install_folder(folder);
            let present = disk.files(folder);

            for path in &present {
                if !files.iter().any(|file| path.ends_with(&file.name)) {
                    disk.uninstall_file(path);
                }
            }

            for file in files {
                let path = folder.join(&file.name);
                if !present.contains(&path) {
                    disk.install_file(&path, &file.bytes);
                }
            }
        }
    })
}
