//! `jamd claim` and `jamd compact`: commands that work on a data folder from outside its node.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use clap::{Parser, Subcommand};
use jam_cli::Program;
use jam_engine::disk::identity::{Folder, node_id_of};
use jam_engine::raft::compact::compact;
use jam_people::claim::is_waiting;
use jam_people::claim::{self, State};
use jam_proto::people::secrets::InviteSecret;
use jam_world::{Disk, World, system};

/// A running node checks for a new setup code every second.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(6);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

#[derive(Parser)]
#[command(name = "jamd", max_term_width = 100)]
enum Tool {
    /// Create a new setup code (claim) for the first operator; it replaces the previous one
    #[command(
        after_help = "Example:\n  jamd claim --data ./n1\n  jam register ann --invite-file ./n1/claim"
    )]
    Claim {
        /// The data folder of any node of the cluster
        #[arg(long, value_name = "DIR")]
        data: PathBuf,
    },
    /// Rewrite the store of a stopped node to purge data that was deleted before its last snapshot
    #[command(
        after_help = "Example:\n  jam --servers 127.0.0.1:7701 cluster snapshot    then stop that node\n  jamd compact --data ./n1"
    )]
    Compact {
        /// The node's data folder
        #[arg(long, value_name = "DIR")]
        data: PathBuf,
    },
}

/// Whether the command line names one of these commands instead of a node to run.
pub fn is_asked_for() -> bool {
    std::env::args_os().nth(1).is_some_and(|word| word.to_str().is_some_and(Tool::has_subcommand))
}

pub fn run(program: &Program) -> ExitCode {
    let world = World::real();
    let done = match program.read() {
        Ok(Tool::Claim { data }) => make_claim(&world, &data),
        Ok(Tool::Compact { data }) => rewrite(&world, &data),
        Err(code) => return code,
    };

    let is_json = false;
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => program.fail(is_json, "local", &format!("{error:#}"), crate::FAILURE),
    }
}

/// Returns the node id of a data folder. Fails if another user owns the folder, because the node
/// could not read the files that this process writes there.
fn expect_own(world: &World, data: &Path) -> anyhow::Result<u64> {
    let node_id = node_id_of(world.disk.as_ref(), data).with_context(|| {
        format!(
            "{} is not a data folder of a node; pass the --data that jamd runs with",
            data.display()
        )
    })?;

    if let Some(owner) = system::other_owner(&data.join(jam_engine::disk::identity::FILE))? {
        bail!("run this as the user that runs the node: sudo -u '#{owner}' jamd …");
    }
    Ok(node_id)
}

/// Has the node in `data` commit a new setup code, and prints it. Fails if the cluster has an
/// operator already.
fn make_claim(world: &World, data: &Path) -> anyhow::Result<()> {
    expect_own(world, data)?;
    let disk = world.disk.as_ref();

    let mut secret = propose_claim(disk, data)?;
    // A node that has just founded its cluster writes a code of its own, which may have replaced
    // this one.
    if secret.is_none() && is_waiting(disk, data).context("can't read the setup code")? {
        secret = propose_claim(disk, data)?;
    }

    let Some(secret) = secret else {
        bail!(
            "this cluster has an operator; for another one, run `jam people invite --operator --token-file {}`",
            data.join("admin-token").display()
        );
    };
    println!("{}", claim::advice(secret));
    Ok(())
}

/// Writes a setup code, and waits for the node. Returns `None` if the code was removed or replaced.
fn propose_claim(disk: &dyn Disk, data: &Path) -> anyhow::Result<Option<InviteSecret>> {
    let began = Instant::now();
    let secret = claim::propose(disk, data).context("can't write the setup code")?;

    loop {
        match claim::state(disk, data, secret).context("can't read the setup code")? {
            State::Committed => return Ok(Some(secret)),
            State::Refused => return Ok(None),
            State::Proposed if began.elapsed() < CLAIM_TIMEOUT => std::thread::sleep(POLL_INTERVAL),
            State::Proposed => {
                eprintln!(
                    "jamd: the setup code is not valid yet; it will be once this node runs, has a quorum, and all nodes are upgraded"
                );
                return Ok(Some(secret));
            }
        }
    }
}

fn rewrite(world: &World, data: &Path) -> anyhow::Result<()> {
    let node_id = expect_own(world, data)?;
    let folder = Folder::open(world, data, node_id)?;
    ensure!(folder.raft_path().exists(), "this node has no store yet; there is nothing to compact");

    match compact(world, &folder.raft_path(), node_id)? {
        Some(index) => {
            println!("The store has a snapshot up to log entry {index}, and the entries after it.")
        }
        None => println!(
            "The store has no snapshot, so it keeps its whole log. Run `jam cluster snapshot` at this node first."
        ),
    }
    Ok(())
}
