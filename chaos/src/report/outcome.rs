//! The outcome of a whole run.

use super::Facts;
use crate::promises::all::Checked;
use crate::promises::verdict::Verdict;

/// The outcome of a run: the worst result among its promises and budgets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Every promise was kept.
    Held,
    /// One was broken, or a figure is over its budget.
    Broken,
    /// None was broken, but some could not be checked. This is not a pass.
    Inconclusive,
}

impl Outcome {
    /// Computes the outcome of a run.
    pub fn of(facts: &Facts, checked: &Checked) -> Self {
        if checked.broken() || facts.figures.iter().any(super::Figure::missed) {
            Self::Broken
        } else if checked.held() && facts.unreported.is_empty() {
            Self::Held
        } else {
            Self::Inconclusive
        }
    }

    /// `held`, `broken` or `inconclusive`: for scripts, and as a class of the page.
    pub fn name(self) -> &'static str {
        match self {
            Self::Held => "held",
            Self::Broken => "broken",
            Self::Inconclusive => "inconclusive",
        }
    }

    /// A symbol, so that the outcome is not shown by colour alone.
    pub(super) fn mark(self) -> &'static str {
        match self {
            Self::Held => "✓",
            Self::Broken => "✗",
            Self::Inconclusive => "?",
        }
    }

    /// The exit code, which follows Jepsen's.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Held => 0,
            Self::Broken => 1,
            Self::Inconclusive => 2,
        }
    }
}

impl From<&Verdict> for Outcome {
    fn from(verdict: &Verdict) -> Self {
        match verdict {
            Verdict::Held { .. } => Self::Held,
            Verdict::Violated(_) => Self::Broken,
            Verdict::Inconclusive(_) => Self::Inconclusive,
        }
    }
}
