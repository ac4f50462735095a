//! The audit log: who changed the cluster and accounts through this node. A JSON object a line, in
//! the data folder.
//!
//! It holds ids, and no name, token or address, so it may stay when a person is forgotten. A
//! request gets one line before it is carried out and one after: whoever hangs up in between has
//! left the first.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use jam_engine::task::request;
use jam_proto::people::{Actor, Change, People, Purpose};
use jam_world::{Disk, File, Open, World};
use serde::Serialize;
use serde_json::json;

const FILE: &str = "audit.log";
/// Has the lines of operators once more, where no flood of other lines pushes them out.
const OPERATORS_FILE: &str = "audit-operators.log";
/// A file that has grown to this gets `.1` behind its name.
const BYTES_MAX: u64 = 16 << 20;

/// Who asks for what.
#[derive(Debug, Serialize)]
pub struct Record {
    /// A person's id, `admin` or `anonymous`.
    by: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    device: Option<String>,
    action: String,
    /// The id of the person, device or invite that it is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    subject: Option<String>,
    /// The id of the invite that somebody comes by.
    #[serde(skip_serializing_if = "Option::is_none")]
    invite: Option<String>,
    #[serde(skip)]
    is_operators: bool,
}

impl Record {
    pub fn new(people: &People, actor: Actor, action: &str) -> Self {
        let (by, device) = match actor {
            Actor::Anonymous => ("anonymous".to_owned(), None),
            Actor::Admin => ("admin".to_owned(), None),
            Actor::Device(device) => {
                let person = people.of_device(device).map(|person| hex::encode(person.id.0));
                (person.unwrap_or_default(), Some(hex::encode(device.0)))
            }
        };
        Self {
            by,
            device,
            action: action.to_owned(),
            subject: None,
            invite: None,
            is_operators: people.is_operator(actor),
        }
    }

    /// Of a change. A refresh is recorded only where it is a theft.
    pub fn of_change(people: &People, actor: Actor, change: &Change) -> Self {
        let (action, subject, invite) = match change {
            Change::Register { person, invite, .. } => ("register", Some(person.0), *invite),
            Change::Enter { person, invite, .. } => ("enter", Some(person.0), Some(*invite)),
            Change::LogIn { person, .. } => ("log_in", Some(person.0), None),
            Change::Recover { invite, .. } => ("recover", None, Some(*invite)),
            Change::Refresh { device, .. } => ("reuse_token", Some(device.0), None),
            Change::Accept(invite) => ("accept", None, Some(*invite)),
            Change::EndDevice(device) => ("log_out", Some(device.0), None),
            Change::EndAllDevices => ("log_out_everywhere", None, None),
            Change::SetPassword(_) => ("set_password", None, None),
            Change::Rename(_) => ("rename", None, None),
            Change::Forget(person) => ("forget", Some(person.0), None),
            Change::ForgetUnverified(_) => ("forget", None, None),
            Change::Invite { id, purpose, .. } => match purpose {
                Purpose::Room(..) => ("invite_guest", None, Some(*id)),
                Purpose::Account => ("invite_account", None, Some(*id)),
                Purpose::Operator => ("invite_operator", None, Some(*id)),
                Purpose::Reset(person) => ("reset", Some(person.0), Some(*id)),
                Purpose::Claim => ("claim", None, Some(*id)),
            },
            Change::Withdraw(invite) => ("withdraw", None, Some(*invite)),
            Change::SetKey(..) => ("set_key", None, None),
            Change::Uploaded(_) => ("upload", None, None),
        };
        let (subject, invite) = (subject.map(hex::encode), invite.map(|id| hex::encode(id.0)));
        Self { subject, invite, ..Self::new(people, actor, action) }
    }
}

/// The file.
pub struct Audit {
    world: World,
    path: Arc<Mutex<PathBuf>>,
}

impl Audit {
    pub fn new(world: &World, data: &Path) -> Self {
        Self { world: world.clone(), path: Arc::new(Mutex::new(data.join(FILE))) }
    }

    /// `outcome` is `asked`, `ok` or an error's code. A disk that is full stops no operator from
    /// mending that.
    pub async fn write(&self, record: &Record, outcome: &str) {
        let mut line = json!(record);
        line["at_unix"] = self.world.clock.unix_secs().into();
        line["request"] = request::current().map(|id| id.to_string()).into();
        line["outcome"] = outcome.into();
        let (disk, path) = (self.world.disk.clone(), self.path.clone());
        let (line, is_operators) = (format!("{line}\n"), record.is_operators);
        let written = self.world.try_blocking(move || {
            let path = path.lock().unwrap_or_else(PoisonError::into_inner);
            let mut files = Vec::new();
            if is_operators {
                files.push(append(
                    disk.as_ref(),
                    &path.with_file_name(OPERATORS_FILE),
                    line.as_bytes(),
                )?);
            }
            files.push(append(disk.as_ref(), &path, line.as_bytes())?);
            // Without the lock, guests who arrive together share a sync instead of waiting for one
            // each.
            drop(path);
            files.iter().try_for_each(|file| file.sync_data())
        });
        if let Err(error) = written.await {
            tracing::warn!(%error, action = record.action, "could not write a line of the audit log");
        }
    }
}

fn append(disk: &dyn Disk, path: &Path, line: &[u8]) -> io::Result<Arc<dyn File>> {
    if disk.look(path).is_ok_and(|file| file.len >= BYTES_MAX) {
        disk.rename(path, &path.with_extension("log.1"))?;
    }
    let file = disk.open(path, Open::Make)?;
    let (end, mut last) = (file.len()?, *b"\n");
    file.read_at(&mut last, end.saturating_sub(1))?;
    // A full disk may have cut the last line short. That must not spoil this one.
    let start: &[u8] = if last == *b"\n" { b"" } else { b"\n" };
    file.write_at(&[start, line].concat(), end)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_that_was_cut_short_spoils_no_other() -> io::Result<()> {
        let (world, folder) = (World::real(), tempfile::tempdir()?);
        let path = folder.path().join(FILE);
        for line in ["one\n", "tw", "three\n"] {
            append(world.disk.as_ref(), &path, line.as_bytes())?;
        }
        assert_eq!(world.disk.read(&path)?, b"one\ntw\nthree\n");
        Ok(())
    }

    #[test]
    fn two_files_are_kept_however_many_were_full() -> io::Result<()> {
        let (world, folder) = (World::real(), tempfile::tempdir()?);
        let (disk, path) = (world.disk.as_ref(), folder.path().join(FILE));
        for _ in 0..3 {
            disk.open(&path, Open::Make)?.write_at(b"\n", BYTES_MAX - 1)?;
            append(disk, &path, b"line\n")?;
        }
        let sizes: Vec<u64> = disk.list(folder.path())?.iter().map(|(_, file)| file.len).collect();
        assert_eq!(sizes, [5, BYTES_MAX]);
        Ok(())
    }
}
