//! The result types of changes, and the integers that encode them in the log's replies and in
//! snapshots. That encoding may never change.
//!
//! This module is public only for the node's crates. It is not an interface for other programs.

use crate::ids::EntryId;
use crate::library::{ItemId, PlaylistId, SourceId};

/// A value that a change may return as its answer.
pub(crate) trait Encode {
    fn encode(self) -> u64;
}

/// A value that can be read from an answer. The reader must know which change it has proposed.
pub trait Decode {
    /// Reads the stored integer.
    fn decode(stored: u64) -> Self;
}

/// A value, with the version that the changed object has afterwards.
pub(crate) struct Revised<T> {
    pub revision: u64,
    pub value: T,
}

/// The number of things that a change has affected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Count(pub u32);

/// The id of something that has no id type of its own, such as a wish or a weekly time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Id(pub u64);

/// Whether an idempotent change has modified the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The state was already as requested.
    Unchanged,
    /// The state was modified.
    Changed,
}

impl Count {
    /// The limits of the state keep every count far below 2^32.
    pub(crate) fn of(count: usize) -> Self {
        Self(count as u32)
    }
}

/// Encodes a newtype as the number that it wraps.
macro_rules! number {
    ($($name:ident($inner:ty)),*) => {$(
        impl Encode for $name {
            fn encode(self) -> u64 {
                self.0 as u64
            }
        }

        impl Decode for $name {
            fn decode(stored: u64) -> Self {
                Self(stored as $inner)
            }
        }
    )*};
}

number!(Count(u32), Id(u64), EntryId(u64), ItemId(u32), PlaylistId(u64), SourceId(u32));

impl Encode for () {
    fn encode(self) -> u64 {
        0
    }
}

impl Encode for Effect {
    fn encode(self) -> u64 {
        match self {
            Self::Unchanged => 0,
            Self::Changed => 1,
        }
    }
}

impl Decode for Effect {
    fn decode(stored: u64) -> Self {
        if stored == 0 { Self::Unchanged } else { Self::Changed }
    }
}

/// No id is 0, so 0 encodes `None`.
impl<T: Encode> Encode for Option<T> {
    fn encode(self) -> u64 {
        self.map_or(0, T::encode)
    }
}

impl<T: Decode> Decode for Option<T> {
    fn decode(stored: u64) -> Self {
        (stored != 0).then(|| T::decode(stored))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_type_is_stored_as_the_integer_that_released_nodes_store() {
        assert_eq!(Count(7).encode(), 7);
        assert_eq!(PlaylistId(u64::MAX).encode(), u64::MAX);
        assert_eq!([Effect::Unchanged, Effect::Changed].map(Encode::encode), [0, 1]);
        assert_eq!([None, Some(EntryId(3))].map(Encode::encode), [0, 3]);

        assert_eq!(ItemId::decode(9), ItemId(9));
        assert_eq!([0, 1].map(Effect::decode), [Effect::Unchanged, Effect::Changed]);
        assert_eq!([0, 3].map(Option::<EntryId>::decode), [None, Some(EntryId(3))]);
    }
}
