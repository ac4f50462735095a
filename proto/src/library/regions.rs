//! Regions: names that an operator gives to accounts and rooms, and to which sources and items can
//! be limited.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use imbl::OrdMap;

use crate::command::Rejection;
use crate::convert::Malformed;
use crate::ids::PersonId;
use crate::reject;
use crate::wire::log::v1 as log;

const NAME_BYTES_MAX: usize = 16;
/// Long enough to list every country.
const LIST_BYTES_MAX: usize = 1000;

/// A set of regions, stored as a sorted list with commas. The empty set limits nothing. It is cheap
/// to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Regions(Arc<str>);

impl Regions {
    /// Reads names that are separated by commas, in any letter case.
    pub fn parse(list: &str) -> Result<Self, Rejection> {
        if list.len() > LIST_BYTES_MAX {
            return Err(reject!(
                Limit::too_many_regions,
                "a list of regions may have {LIST_BYTES_MAX} bytes; name fewer"
            ));
        }

        let list = list.to_ascii_uppercase();
        let names: BTreeSet<_> = list.split_terminator(',').map(str::trim).collect();
        let is_valid = |name: &&str| {
            (1..=NAME_BYTES_MAX).contains(&name.len())
                && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
        };
        if !names.iter().all(is_valid) {
            return Err(reject!(
                Invalid::region_name,
                "a region has 1 to {limit} ASCII letters, digits or hyphens, such as DE or US-CA",
                limit = NAME_BYTES_MAX
            ));
        }

        Ok(Self::from_wire(&Vec::from_iter(names).join(",")))
    }

    /// The names of the regions, in alphabetical order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.split_terminator(',')
    }

    /// Whether it has no region.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether every region of `other` is in this set. That is true if `other` is empty.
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

/// The region of each account that has one.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct AccountRegions(OrdMap<PersonId, Regions>);

impl AccountRegions {
    /// An account's region. It is empty if the account has none, and for somebody without a login.
    pub fn of(&self, account: Option<PersonId>) -> Regions {
        account.and_then(|id| self.0.get(&id)).cloned().unwrap_or_default()
    }

    pub fn iter(&self) -> impl Iterator<Item = (PersonId, &Regions)> {
        self.0.iter().map(|(id, region)| (*id, region))
    }

    /// The empty set removes the account's region.
    pub fn set(&mut self, account: PersonId, region: Regions) {
        if region.is_empty() {
            self.0.remove(&account);
        } else {
            self.0.insert(account, region);
        }
    }

    pub fn to_wire(&self) -> Vec<log::AccountRegion> {
        let stored = |(id, region): (PersonId, &Regions)| log::AccountRegion {
            account: id.to_wire(),
            region: region.to_wire(),
        };
        self.iter().map(stored).collect()
    }

    pub fn from_wire(stored: &[log::AccountRegion]) -> Result<Self, Malformed> {
        let mut regions = Self::default();
        for log::AccountRegion { account, region } in stored {
            regions.0.insert(PersonId::from_wire(account)?, Regions::from_wire(region));
        }
        Ok(regions)
    }
}
