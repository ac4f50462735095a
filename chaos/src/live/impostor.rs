//! Processes that pose as a node: on a copy of its data folder, or on the old folder of a node that
//! was replaced. Each must notice that and exit by itself.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Child;

use anyhow::Context;

use super::managed_node::ManagedNode;
use crate::history::What;
use crate::history::recorder::HistoryRecorder;

/// The name of the "sometimes" counter that a scenario can require.
const ENDED: &str = "an impostor ended by itself";
/// An impostor is restarted once, as a supervisor would do. The second time, it must find at
/// startup what it first found while running.
const STARTS_MAX: u32 = 2;

/// All impostors of a run.
#[derive(Default)]
pub struct Impostors {
    all: Vec<Impostor>,
}

struct Impostor {
    node_id: u64,
    /// Describes where its data folder came from.
    origin: &'static str,
    /// Whether it is unable to reach the real node.
    hidden: bool,
    data: PathBuf,
    log: PathBuf,
    starts: u32,
    child: Option<Child>,
}

impl Impostors {
    /// Copies the folder of a running node, and starts a process on the copy. With `hidden`, that
    /// process can't reach the node.
    pub fn copy(&mut self, managed: &ManagedNode, hidden: bool) -> anyhow::Result<()> {
        let impostor = self.set_aside(managed, "a copied folder")?;
        impostor.hidden = hidden;
        self.start(managed)
    }

    /// Keeps a copy of the folder of a node that is about to be replaced.
    pub fn bury(&mut self, managed: &ManagedNode) -> anyhow::Result<()> {
        self.set_aside(managed, "the old folder of a replaced node").map(drop)
    }

    /// Starts the node's impostors that have not run yet.
    pub fn start(&mut self, managed: &ManagedNode) -> anyhow::Result<()> {
        for impostor in &mut self.all {
            if impostor.node_id == managed.node_id && impostor.starts == 0 {
                impostor.start(managed)?;
            }
        }
        Ok(())
    }

    /// Copies a node's folder for an impostor, which is not started yet.
    fn set_aside(
        &mut self,
        managed: &ManagedNode,
        origin: &'static str,
    ) -> anyhow::Result<&mut Impostor> {
        let name = format!("impostor{}", self.all.len() + 1);
        let data = managed.log().with_file_name(&name);
        copy_folder(&managed.data(), &data)
            .with_context(|| format!("can't copy the folder of n{}", managed.node_id))?;

        let log = data.with_extension("log");
        let node_id = managed.node_id;
        self.all.push(Impostor {
            node_id,
            origin,
            hidden: false,
            data,
            log,
            starts: 0,
            child: None,
        });
        Ok(self.all.last_mut().expect("one was just added"))
    }

    /// Records which impostors have exited, and restarts each once. Returns one message for each
    /// exit. `find_node` looks a node up by its id.
    pub fn look<'a>(
        &mut self,
        recorder: &HistoryRecorder,
        find_node: impl Fn(u64) -> Option<&'a ManagedNode>,
    ) -> anyhow::Result<Vec<String>> {
        let mut messages = Vec::new();
        for impostor in &mut self.all {
            let Some(child) = &mut impostor.child else { continue };
            if child.try_wait()?.is_none() {
                continue;
            }
            impostor.child = None;

            let last_line = impostor.last_log_line();
            messages.push(format!("{} ended by itself: {last_line}", impostor.describe()));
            recorder.sometimes(ENDED);
            recorder.note(What::Impostor { what: impostor.describe(), said: Some(last_line) });

            if impostor.starts < STARTS_MAX
                && let Some(managed) = find_node(impostor.node_id)
            {
                impostor.start(managed)?;
            }
        }
        Ok(messages)
    }

    /// Kills the impostors that still run, and records that they did not exit by themselves.
    pub fn end(&mut self, recorder: &HistoryRecorder) -> anyhow::Result<()> {
        for impostor in &mut self.all {
            if impostor.child.is_some() {
                impostor.kill()?;
                recorder.note(What::Impostor { what: impostor.describe(), said: None });
            }
        }
        Ok(())
    }
}

impl Impostor {
    fn describe(&self) -> String {
        format!("{} (n{}, start {})", self.origin, self.node_id, self.starts)
    }

    fn start(&mut self, managed: &ManagedNode) -> anyhow::Result<()> {
        self.starts += 1;
        let log = File::options().create(true).append(true).open(&self.log)?;
        self.child = Some(managed.start_elsewhere(&self.data, log, self.hidden)?);
        Ok(())
    }

    /// Empty if the log can't be read. The exit is recorded all the same.
    fn last_log_line(&self) -> String {
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        log.lines().last().unwrap_or_default().to_owned()
    }

    fn kill(&mut self) -> anyhow::Result<()> {
        let Some(mut child) = self.child.take() else { return Ok(()) };
        child.kill().and_then(|()| child.wait()).map(drop).context("can't kill an impostor")
    }
}

impl Drop for Impostor {
    fn drop(&mut self) {
        if let Err(error) = self.kill() {
            tracing::warn!("can't clean up: {error:#}");
        }
    }
}

/// Copies a folder that is in use. Files that disappear meanwhile are skipped.
fn copy_folder(from: &Path, to: &Path) -> std::io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let to = to.join(entry.file_name());
        let copied = if entry.file_type()?.is_dir() {
            copy_folder(&entry.path(), &to)
        } else {
            fs::copy(entry.path(), to).map(drop)
        };
        match copied {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            copied => copied?,
        }
    }
    Ok(())
}
