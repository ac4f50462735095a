//! Reads the node ids in replies.

/// The node that a field names. Protobuf has no absent number, so 0 stands for none.
pub fn from_wire(id: u64) -> Option<u64> {
    (id != 0).then_some(id)
}
