//! The result of a checker.

use std::fmt;

use serde::Serialize;

/// Whether a run kept one promise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// The promise held throughout the history.
    Held {
        /// The number of checks made. Each checker defines what it counts.
        #[serde(rename = "judged")]
        checked: usize,
    },
    /// The promise was violated, as these findings show.
    Violated(Vec<Finding>),
    /// The history cannot decide, for these reasons of one sentence each. This is not a pass.
    Inconclusive(Vec<String>),
}

/// One violation of a promise.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// A description in one sentence.
    pub what: String,
    /// The indexes of the records that show the violation, in order.
    pub shown_by: Vec<usize>,
}

/// A bug usually violates a promise many times. Findings beyond this number are only counted.
const FINDINGS_MAX: usize = 16;

/// Collects the results of a checker while it runs.
#[derive(Debug, Default)]
pub(super) struct Findings {
    violations: Vec<Finding>,
    /// How many violations exceeded [`FINDINGS_MAX`].
    omitted: usize,
    /// The reasons why the result is inconclusive.
    reasons: Vec<String>,
    checks: usize,
}

impl Findings {
    /// Records a violation, with the indexes of the records that show it.
    pub fn violated(&mut self, what: String, shown_by: impl IntoIterator<Item = usize>) {
        if self.violations.len() == FINDINGS_MAX {
            self.omitted += 1;
            return;
        }

        let mut shown_by: Vec<usize> = shown_by.into_iter().collect();
        shown_by.sort_unstable();
        shown_by.dedup();
        self.violations.push(Finding { what, shown_by });
    }

    /// Records why something cannot be checked.
    pub fn inconclusive(&mut self, why: impl Into<String>) {
        let why = why.into();
        if !self.reasons.contains(&why) {
            self.reasons.push(why);
        }
    }

    /// Counts one check, whatever its result.
    pub fn count_check(&mut self) {
        self.checks += 1;
    }

    /// Returns the verdict. If nothing was checked, it is inconclusive with the reason
    /// `if_unchecked`.
    pub fn verdict(mut self, if_unchecked: &str) -> Verdict {
        // Violations are listed in the order in which they became evident.
        self.violations.sort_by_key(|finding| finding.shown_by.last().copied());
        if self.omitted > 0 {
            let what = format!("and {} more like these", self.omitted);
            self.violations.push(Finding { what, shown_by: Vec::new() });
        }
        if !self.violations.is_empty() {
            return Verdict::Violated(self.violations);
        }

        if self.checks == 0 && self.reasons.is_empty() {
            self.inconclusive(if_unchecked);
        }
        if self.reasons.is_empty() {
            Verdict::Held { checked: self.checks }
        } else {
            Verdict::Inconclusive(self.reasons)
        }
    }
}

impl Verdict {
    /// Whether the promise was kept.
    pub fn is_held(&self) -> bool {
        matches!(self, Self::Held { .. })
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Held { checked } => write!(out, "held ({checked} checked)"),
            Self::Violated(findings) => {
                out.write_str("BROKEN")?;
                for finding in findings {
                    write!(out, "\n  {finding}")?;
                }
                Ok(())
            }
            Self::Inconclusive(why) => write!(out, "inconclusive: {}", why.join("; ")),
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.what)?;
        let indexes: Vec<String> = self.shown_by.iter().map(|index| format!("#{index}")).collect();
        if indexes.is_empty() { Ok(()) } else { write!(out, " [{}]", indexes.join(" ")) }
    }
}

/// Assertions for tests.
#[cfg(test)]
impl Verdict {
    /// The descriptions of the findings.
    pub fn sentences(&self) -> Vec<&str> {
        match self {
            Self::Violated(findings) => {
                findings.iter().map(|finding| finding.what.as_str()).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Panics unless the promise was kept.
    #[track_caller]
    pub fn assert_held(&self) {
        assert!(self.is_held(), "{self}");
    }

    /// Panics unless some finding contains `part` and names at least one record.
    #[track_caller]
    pub fn assert_broken(&self, part: &str) {
        let Self::Violated(findings) = self else { panic!("expected '{part}', but: {self}") };
        let found = findings.iter().find(|finding| finding.what.contains(part));
        let found = found.unwrap_or_else(|| panic!("expected '{part}', but: {self}"));
        assert!(!found.shown_by.is_empty(), "nothing shows it: {found}");
    }

    /// Panics unless the verdict is inconclusive for a reason that contains `part`.
    #[track_caller]
    pub fn assert_open(&self, part: &str) {
        let Self::Inconclusive(why) = self else { panic!("expected '{part}', but: {self}") };
        assert!(why.iter().any(|why| why.contains(part)), "expected '{part}', but: {self}");
    }
}
