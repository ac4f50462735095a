//! Regions: names that an operator gives to accounts and rooms, and to which sources and items can be limited.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use crate::command::Rejection;
use crate::error_code::ErrorCode;

const NAME_BYTES_MAX: usize = 16;
/// Every country fits.
const LIST_BYTES_MAX: usize = 1000;

/// A set of regions. The empty set limits nothing. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Regions(Arc<str>);

impl Regions {
    /// Reads names that are separated by commas, in any letter case.
    pub fn parse(list: &str) -> Result<Self, Rejection> {
        if list.len() > LIST_BYTES_MAX {
            let message = format!("a list of regions may have {LIST_BYTES_MAX} bytes; name fewer");
            return Err(Rejection::other(ErrorCode::Limit, message));
        }
        let list = list.to_ascii_uppercase();
        let names: BTreeSet<_> = list.split_terminator(',').map(str::trim).collect();
        let is_valid = |name: &&str| {
            (1..=NAME_BYTES_MAX).contains(&name.len())
                && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        };
        if !names.iter().all(is_valid) {
            let message = format!(
                "a region has 1 to {NAME_BYTES_MAX} ASCII letters, digits or hyphens, such as DE or US-CA"
            );
            return Err(Rejection::other(ErrorCode::Invalid, message));
        }
        Ok(Self::from_wire(&Vec::from_iter(names).join(",")))
    }

    /// In alphabetical order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.split_terminator(',')
    }

    /// Whether it has no region.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn includes(&self, other: &Self) -> bool {
        other.names().all(|name| self.names().any(|own| own == name))
    }

    pub(crate) fn to_wire(&self) -> String {
        self.0.to_string()
    }

    pub(crate) fn from_wire(list: &str) -> Self {
        // The default allocates nothing.
        if list.is_empty() { Self::default() } else { Self(list.into()) }
    }
}

impl fmt::Display for Regions {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.0.replace(',', ", "))
    }
}
