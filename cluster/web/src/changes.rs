//! A message that changes over time, encoded once as a whole and once as the change from its
//! previous version.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use jam_api::calls::json::encode;
use serde::Serialize;
use serde_json::{Map, Value, json};

/// A page that is further behind gets the whole message.
const CHANGES_KEPT: usize = 16;

/// The newest version of a message. Version 0 is empty.
#[derive(Default)]
pub(super) struct Versioned {
    pub version: usize,
    value: Value,
    whole: Bytes,
    /// The changes that led to it, oldest first.
    changes: VecDeque<Bytes>,
}

impl Versioned {
    /// The next version, or `None` if the message is the same.
    pub fn followed_by(&self, message: &impl Serialize) -> Option<Arc<Self>> {
        let whole = encode(message);
        if whole == self.whole {
            return None;
        }

        let value = json!(message);
        let mut changes = self.changes.clone();
        if self.version > 0 {
            changes.push_back(encode(&change(&self.value, &value)));
        }
        changes.drain(..changes.len().saturating_sub(CHANGES_KEPT));
        Some(Arc::new(Self { version: self.version + 1, value, whole, changes }))
    }

    /// Whether two versions are the same but for these fields.
    pub fn equals_except(&self, other: &Self, fields: &[&str]) -> bool {
        let mut own = self.value.as_object().into_iter().flatten();
        own.all(|(name, value)| fields.contains(&name.as_str()) || other.value[name] == *value)
    }

    /// The messages that bring a page up to date from version `known`.
    pub fn since(&self, known: usize, takes_changes: bool) -> Vec<Bytes> {
        let behind = self.version - known;
        if behind == 0 {
            return Vec::new();
        }

        if takes_changes && let Some(first) = self.changes.len().checked_sub(behind) {
            let changes = self.changes.range(first..);
            let bytes: usize = changes.clone().map(Bytes::len).sum();
            if bytes <= self.whole.len() {
                return changes.cloned().collect();
            }
        }
        vec![self.whole.clone()]
    }
}

/// The message `change`. Both versions have the same fields.
fn change(old: &Value, new: &Value) -> Value {
    let mut set = Map::new();
    let mut lists = Map::new();
    for (name, value) in new.as_object().into_iter().flatten() {
        match (&old[name], value) {
            (old, new) if old == new => None,
            (Value::Array(old), Value::Array(new)) => lists.insert(name.clone(), parts(old, new)),
            _ => set.insert(name.clone(), value.clone()),
        };
    }
    json!({"type": "change", "of": new["type"], "set": set, "lists": lists})
}

/// A list of objects, as new objects and `[start, end]` ranges of the old list.
fn parts(old: &[Value], mut new: &[Value]) -> Value {
    let mut parts = Vec::new();
    while let Some(item) = new.first() {
        let start = old.iter().position(|known| known == item).unwrap_or(old.len());
        let kept = old[start..].iter().zip(new).take_while(|(old, new)| old == new).count();
        parts.push(if kept > 0 { json!([start, start + kept]) } else { item.clone() });
        new = &new[kept.max(1)..];
    }
    parts.into()
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn room(ids: &[u8]) -> Value {
        let entries = ids.iter().map(|id| json!({"entry": id, "title": "x".repeat(200)}));
        json!({"type": "room", "total": ids.len(), "entries": Value::from_iter(entries)})
    }

    fn receive(page: &mut Value, message: &[u8]) {
        let message: Value = serde_json::from_slice(message).expect("JSON");
        let Some(set) = message["set"].as_object() else { return *page = message };
        for (name, value) in set {
            page[name] = value.clone();
        }
        for (name, parts) in message["lists"].as_object().expect("lists") {
            let items = |part: &Value| match serde_json::from_value::<(usize, usize)>(part.clone())
            {
                Ok((start, end)) => page[name].as_array().expect("a list")[start..end].to_vec(),
                Err(_) => vec![part.clone()],
            };
            page[name] = parts.as_array().expect("parts").iter().flat_map(items).collect();
        }
    }

    proptest! {
            #[test]
            fn a_page_has_the_newest_version_however_many_it_missed(
                versions in vec((vec(0..6_u8, 0..12), 0..6_u8), 1..40),
            ) {
                let (mut newest, mut page, mut known) = (Arc::<Versioned>::default(), Value::Null, 0);
                for (ids, turn) in versions {
                    newest = newest.followed_by(&room(&ids)).unwrap_or(newest);
                    if turn == 0 {
    for message in newest.since(known, true) {
                            receive(&mut page, &message);
                        }
                        known = newest.version;
                        prop_assert_eq!(&page, &room(&ids));
                        prop_assert!(newest.since(known, false).is_empty());
                    }
                }
            }
        }
}
