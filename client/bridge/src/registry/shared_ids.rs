//! Tells apart devices that claim the same id, as cloned systems, containers and programs with a
//! built-in id do. The first keeps the id, and each other one gets an id that includes its name.

use super::{Live, Registry, Table};

impl Registry {
    /// The id under which a device is listed. If it shares the `claimed` one, that is saved, so
    /// this may block briefly.
    pub fn identify(&self, claimed: &str, device: &Live) -> String {
        let own_id = id_with_name(claimed, device);
        if !self.table().belongs_to_another(claimed, device, &own_id) {
            return claimed.to_owned();
        }

        self.report(claimed, |live| live.is_id_shared = true);
        let is_unsaved = self.table().saved.devices.get(claimed).is_some_and(|it| !it.is_id_shared);
        if is_unsaved {
            self.record(claimed, |settings, _| settings.is_id_shared = true);
        }
        own_id
    }
}

impl Table {
    /// Another name means that a device was renamed, unless there is evidence of a second one.
    fn belongs_to_another(&self, claimed: &str, device: &Live, own_id: &str) -> bool {
        if self.live.contains_key(own_id) {
            return true;
        }
        let Some(holder) = self.live.get(claimed) else { return false };

        let was_shared = self.saved.devices.get(claimed).is_some_and(|it| it.is_id_shared);
        holder.name != device.name && (holder.sessions > 0 || was_shared)
    }
}

fn id_with_name(claimed: &str, device: &Live) -> String {
    let (_kind, stated) = claimed.split_once(':').unwrap_or_default();
    let name_hash = blake3::hash(device.name.as_bytes()).to_hex();
    device.kind.id(&format!("{stated}#{name_hash:.8}"))
}
