//! Background work that waits until the node serves, so that it may assume the floor's rules.

use futures_util::future::BoxFuture;
use jam_engine::group::shard::Group;
use tokio::task::JoinSet;

/// Adds tasks to those of the node. Each begins once [`Group::serves`] holds.
pub(super) struct ServingTasks<'a> {
    pub group: &'a Group,
    pub tasks: &'a mut JoinSet<()>,
}

impl ServingTasks<'_> {
    pub fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_boxed(Box::pin(task));
    }

    /// This is not generic, so the runtime's code for a task is compiled once for all of them.
    fn spawn_boxed(&mut self, task: BoxFuture<'static, ()>) {
        let group = self.group.clone();
        self.tasks.spawn(async move {
            group.until_serving().await;
            task.await;
        });
    }
}
