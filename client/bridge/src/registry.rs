//! Combines the owner's changes with the protocols' reports. Protocols watch the [`Table`] and make
//! their devices follow it.

mod shared_ids;
mod table;

use std::sync::{Arc, Mutex, PoisonError};

use jam_world::Disk;
use tokio::sync::watch;

use crate::config::Config;
use crate::device::{Change, Device, Kind, Problem, State, Status};
use crate::error::Error;
use crate::state::{DEVICES_MAX, Power, Saved, Settings, StateFile, new_secret};
pub(crate) use table::{Live, Request, StreamEnd, Table};

pub(crate) struct Registry {
    table: watch::Sender<Table>,
    status: watch::Sender<Status>,
    /// Orders the writers. The table is not locked during a write, so a slow disk delays no sound.
    file: Mutex<Option<StateFile>>,
}

impl Registry {
    pub fn open(config: &Config, disk: Arc<dyn Disk>) -> Result<Self, Error> {
        let (file, saved) = StateFile::open(disk, &config.state_file, &config.room)?;
        let table = Table::new(config, saved);
        let status = watch::Sender::new(table.status());
        Ok(Self { table: watch::Sender::new(table), status, file: Mutex::new(Some(file)) })
    }

    /// Unlocks the file.
    pub fn close(&self) {
        self.file.lock().unwrap_or_else(PoisonError::into_inner).take();
    }

    /// A read lock: release it before any change.
    pub fn table(&self) -> watch::Ref<'_, Table> {
        self.table.borrow()
    }

    pub fn watch(&self) -> watch::Receiver<Table> {
        self.table.subscribe()
    }

    pub fn status(&self) -> watch::Receiver<Status> {
        self.status.subscribe()
    }

    /// Edits the table, drops devices that are neither connected nor saved, and notifies watchers
    /// of any change.
    fn update(&self, edit: impl FnOnce(&mut Table)) {
        self.table.send_if_modified(|table| {
            let before = table.clone();
            edit(table);
            let saved = &table.saved.devices;
            table
                .live
                .retain(|id, live| live.sessions + live.streams > 0 || saved.contains_key(id));

            if *table == before {
                return false;
            }
            let status = table.status();
            self.status.send_if_modified(|old| std::mem::replace(old, status) != *old);
            true
        });
    }

    /// Records something about a device that is not saved.
    pub fn report(&self, id: &str, edit: impl FnOnce(&mut Live)) {
        self.update(|table| {
            if let Some(live) = table.live.get_mut(id) {
                edit(live);
            }
        });
    }

    /// Writes an edit to disk, and then publishes it in one step with `also`.
    fn commit(
        &self,
        edit: impl FnOnce(&mut Saved),
        also: impl FnOnce(&mut Table),
    ) -> Result<(), Error> {
        let file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        let file = file.as_ref().ok_or_else(|| Error::Invalid("the bridge has stopped".into()))?;

        let mut saved = self.table().saved.clone();
        edit(&mut saved);
        if saved.devices.len() > DEVICES_MAX {
            let text = format!("a bridge remembers {DEVICES_MAX} devices; forget one first");
            return Err(Error::Invalid(text));
        }

        if saved != self.table().saved {
            file.write(&saved)?;
        }
        self.update(|table| {
            table.saved = saved;
            also(table);
        });
        Ok(())
    }

    pub fn save(&self, edit: impl FnOnce(&mut Saved)) -> Result<(), Error> {
        self.commit(edit, |_| ())
    }

    /// Records what happened at a saved device. It holds for this run even if the disk fails.
    pub fn record(&self, id: &str, edit: impl FnOnce(&mut Settings, &mut Live)) {
        let file = self.file.lock().unwrap_or_else(PoisonError::into_inner);
        self.update(|table| {
            if let Some((saved, live)) = table.saved.devices.get_mut(id).zip(table.live.get_mut(id))
            {
                edit(saved, live);
            }
        });

        let saved = self.table().saved.clone();
        if let Some(file) = file.as_ref()
            && let Err(error) = file.write(&saved)
        {
            tracing::warn!(%error, "can't save a device's state");
        }
    }

    pub fn replace_secret(&self) -> Result<(), Error> {
        self.save(|saved| saved.secret = new_secret())
    }

    pub fn change(&self, wanted: &str, change: Change) -> Result<Device, Error> {
        let device = self.table().find(wanted)?;
        let request = if device.state == State::Offline { Request::IfIdle } else { Request::Now };
        self.apply(&device, change, request)?;
        Ok(self.table().device(&device.id).unwrap_or(Device { on: false, ..device }))
    }

    /// Saves a change to a device. Turning it on or off, or forgetting it, also clears its problem
    /// and ends the wait for it. `request` says whether turning it on may interrupt what a renderer
    /// is playing.
    pub fn apply(&self, device: &Device, change: Change, request: Request) -> Result<(), Error> {
        let Device { id, kind, name, .. } = target(&self.table(), device, change)?;
        let is_id_shared = self.table().live.get(&id).is_some_and(|live| live.is_id_shared);

        let edit = |saved: &mut Saved| {
            let new = Settings {
                kind,
                name: String::new(),
                power: Power::Undecided,
                volume: None,
                delay_ms: 0,
                is_id_shared,
            };
            let settings = saved.devices.entry(id.clone()).or_insert(new);
            settings.name.clone_from(&name);
            match change {
                Change::On(on) => settings.power = if on { Power::On } else { Power::Off },
                Change::Volume(volume) => settings.volume = Some(volume),
                Change::Delay(delay_ms) => settings.delay_ms = delay_ms,
                Change::Forget => drop(saved.devices.remove(&id)),
            }
        };

        self.commit(edit, |table| {
            let live = table.live.entry(id.clone()).or_insert_with(|| Live::new(kind, &name));
            if matches!(change, Change::On(_) | Change::Forget) {
                live.problem = None;
                live.renderer.request = (change == Change::On(true)).then_some(request);
                table.awaited.retain(|wanted| !table::is_called(device, wanted));
            }
        })
    }

    /// Turns a device on if [`Config::to`] names it.
    pub fn turn_on_if_awaited(&self, id: &str) {
        let table = self.table();
        let device = table.device(id).filter(|device| {
            table.power(table.player(id)) != Power::Interrupted
                && table.awaited.iter().any(|wanted| table::is_called(device, wanted))
        });
        drop(table);

        if let Some(device) = device
            && let Err(error) = self.apply(&device, Change::On(true), Request::IfIdle)
        {
            self.report(id, |live| live.problem = Some(Problem::Other(error.to_string())));
        }
    }

    /// Starts the interrupted renderers that are online, unless they have already played for this
    /// alarm.
    pub fn wake(&self, due_unix: i64) {
        let devices = self.table().status().devices;
        for device in devices {
            let is_interrupted =
                device.state == State::Available && device.cause == Some(Problem::Interrupted);
            if !is_interrupted && device.state != State::Playing {
                continue;
            }

            let mut last_due_unix = None;
            self.report(&device.id, |live| {
                last_due_unix = live.renderer.alarm_due_unix.replace(due_unix);
            });
            if is_interrupted
                && last_due_unix != Some(due_unix)
                && let Err(error) = self.apply(&device, Change::On(true), Request::Wake)
            {
                tracing::warn!(%error, "can't start a renderer for an alarm");
            }
        }
    }

    /// Lists a device as online while the result lives.
    pub fn connect<'a>(&'a self, id: &'a str, new: Live) -> Online<'a> {
        self.update(|table| {
            let live = table.live.entry(id.into()).or_insert_with(|| new.clone());
            live.name = new.name;
            live.renderer.fixed_volume = new.renderer.fixed_volume;
            live.renderer.location = new.renderer.location;
            live.sessions += 1;
        });
        Online { registry: self, id }
    }

    /// Counts a device, or an anonymous reader, as receiving sound while the result lives.
    pub fn attach<'a>(&'a self, id: Option<&'a str>) -> Attached<'a> {
        match id {
            Some(id) => self.report(id, |live| {
                live.streams += 1;
                live.renderer.stream = StreamEnd::None;
            }),
            None => self.update(|table| table.anonymous += 1),
        }
        Attached { registry: self, id, end: StreamEnd::Broken }
    }
}

/// The device whose settings a change edits, if the change is valid.
fn target(table: &Table, device: &Device, change: Change) -> Result<Device, Error> {
    let fixed_volume = table.live.get(&device.id).is_some_and(|live| live.renderer.fixed_volume);
    let least = table.delays_ms.start();
    let most = table.delays_ms.end();

    Err(Error::Invalid(match change {
        Change::Volume(101..) => "the volume must be between 0 and 100".into(),
        Change::Volume(_) if fixed_volume => "set this device's volume on the device".into(),
        Change::Delay(_) if device.kind != Kind::Snapcast => {
            "only Snapcast clients play in step and have a delay".into()
        }
        Change::Delay(ms) if !table.delays_ms.contains(&ms) => {
            format!("the delay must be between {least} and {most} ms; a larger buffer allows more")
        }
        Change::On(_) => return table.find(table.player(&device.id)),
        _ => return Ok(device.clone()),
    }))
}

/// Lists a device as online until it is dropped.
pub(crate) struct Online<'a> {
    registry: &'a Registry,
    id: &'a str,
}

impl Drop for Online<'_> {
    fn drop(&mut self) {
        self.registry.report(self.id, |live| {
            live.sessions -= 1;
            live.renderer.coordinator = None;
            live.renderer.request = live.renderer.request.and(Some(Request::IfIdle));
        });
    }
}

/// Counts a reader as receiving sound until it is dropped.
pub(crate) struct Attached<'a> {
    registry: &'a Registry,
    id: Option<&'a str>,
    end: StreamEnd,
}

impl Attached<'_> {
    pub fn closed_by_device(mut self) {
        self.end = StreamEnd::ClosedByDevice;
    }
}

impl Drop for Attached<'_> {
    fn drop(&mut self) {
        let Some(id) = self.id else { return self.registry.update(|table| table.anonymous -= 1) };
        self.registry.report(id, |live| {
            // The device may have been forgotten just before it was attached.
            live.streams = live.streams.saturating_sub(1);
            if live.streams == 0 || self.end == StreamEnd::ClosedByDevice {
                live.renderer.stream = self.end;
            }
        });
    }
}
