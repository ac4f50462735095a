//! Facts about a run that are not in its history.

use serde::{Deserialize, Serialize};

/// The input of a report, besides the history and its verdicts.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Facts {
    /// The scenario's name.
    pub scenario: String,
    /// What it is for, one sentence.
    pub purpose: String,
    /// The seed of all random draws.
    pub seed: u64,
    /// How long the run was, s.
    pub seconds: f64,
    /// When it began, in RFC 3339. `None` for a run without a date, such as a simulation.
    pub started_at: Option<String>,
    /// The one command that repeats it.
    pub again: String,
    /// Nodes of the cluster.
    pub nodes: u64,
    /// Clients that edit.
    pub clients: u64,
    /// Clients that listen.
    pub listeners: u64,
    /// The name and version of each program and machine.
    pub versions: Vec<(String, String)>,
    /// Files beside the report.
    pub links: Vec<Link>,
    /// Capabilities that the machine lacked and the run did without, one sentence each.
    pub could_not: Vec<String>,
    /// Checks outside the history that could not be made, one sentence each. With any of them, the
    /// run does not pass.
    #[serde(rename = "untold")]
    pub unreported: Vec<String>,
    /// Measurements that are not part of the history.
    pub figures: Vec<Figure>,
}

/// A file beside the report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The text of the link.
    pub text: String,
    /// The path relative to the report's folder, with `/` as the separator.
    pub path: String,
}

/// Something that was measured.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Figure {
    /// The name of the quantity.
    pub name: String,
    /// The value, in `unit`.
    pub value: f64,
    /// Such as `ms`; may be empty.
    pub unit: String,
    /// The allowed value as text for display, if there is a budget.
    pub budget: Option<String>,
    /// Whether the budget was met, or `None` if it was not checked. A missed budget fails the run
    /// like a broken promise.
    pub held: Option<bool>,
}

impl Figure {
    /// Whether the figure is over its budget.
    pub(super) fn missed(&self) -> bool {
        self.held == Some(false)
    }

    /// Its value with the unit.
    pub(super) fn text(&self) -> String {
        let value = super::text::short(self.value);
        if self.unit.is_empty() { value } else { format!("{value} {}", self.unit) }
    }
}
