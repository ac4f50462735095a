//! The values in a person's data export. They have the shapes of JSON, which the node writes.

use std::collections::BTreeMap;

use serde::Serialize;

/// A top-level field of the export: its name and its value.
pub(in crate::shard) type Field = (&'static str, Value);

#[derive(Serialize)]
#[serde(untagged)]
pub(in crate::shard) enum Value {
    Text(String),
    Signed(i64),
    Unsigned(u64),
    List(Vec<Value>),
    Record(BTreeMap<&'static str, Value>),
}

impl Value {
    pub fn text(text: impl ToString) -> Self {
        Self::Text(text.to_string())
    }

    pub fn list(values: impl IntoIterator<Item = Self>) -> Self {
        Self::List(values.into_iter().collect())
    }

    pub fn record(fields: impl IntoIterator<Item = (&'static str, Self)>) -> Self {
        Self::Record(fields.into_iter().collect())
    }
}
