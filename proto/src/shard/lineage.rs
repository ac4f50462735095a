//! Records which cluster a recovered or restored one descends from. The record is part of the
//! state, so it survives further backups.

use super::Shard;
use crate::wire::log::v1::Lineage;

impl Shard {
    /// The lineage of the cluster that has this state and this id. An original cluster is its own
    /// origin, founded at time 0.
    pub fn lineage(&self, cluster_id: &[u8]) -> Lineage {
        let original = || Lineage { origin: cluster_id.to_vec(), founded_unix: 0 };
        self.lineage.clone().unwrap_or_else(original)
    }

    /// Records that a new cluster is founded from this state, which is that of the cluster
    /// `parent_id`.
    pub fn descend_from(&mut self, parent_id: &[u8], now_unix: i64) {
        let parent = self.lineage(parent_id);
        // A wrong date must not make the new cluster seem older than its parent.
        let founded_unix = now_unix.max(parent.founded_unix.saturating_add(1));
        self.lineage = Some(Lineage { founded_unix, ..parent });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_recovery_keeps_the_origin_and_is_later_than_its_parent() {
        let mut first = Shard::default();
        assert_eq!(first.lineage(b"a"), Lineage { origin: b"a".to_vec(), founded_unix: 0 });

        first.descend_from(b"a", 500);
        let mut second = first.refounded().expect("a state");
        assert_eq!(second.lineage(b"b"), Lineage { origin: b"a".to_vec(), founded_unix: 500 });

        second.descend_from(b"b", 100);
        let third = second.refounded().expect("a state");
        assert_eq!(third.lineage(b"c"), Lineage { origin: b"a".to_vec(), founded_unix: 501 });
    }
}
