//! What the commands share.

pub(crate) mod add_items;
pub(crate) mod catalog;
pub(crate) mod decade;
pub(crate) mod edit;
pub(crate) mod file_failures;
pub(crate) mod hosted;
pub(crate) mod locations;
pub(crate) mod look;
pub(crate) mod once;
pub(crate) mod order;
pub(crate) mod order_editor;
pub(crate) mod preparation;
pub(crate) mod progress;
pub(crate) mod prompt;
pub(crate) mod remarks;
pub(crate) mod room_hint;
pub(crate) mod room_library;
pub(crate) mod run;
pub(crate) mod stations;
pub(crate) mod table;
pub(crate) mod values;
pub(crate) mod view;
