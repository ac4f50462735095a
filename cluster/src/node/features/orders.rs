//! Wires the service for orders, and starts the leader's job that fills queues.

use std::sync::Arc;

use jam_api::calls::routes::Routes;
use jam_features::library::queueing::Queueing;
use jam_features::orders::OrderService;
use jam_features::orders::fill::FillOrders;
use jam_proto::limits::REQUEST_BYTES_MAX;

use crate::node::Parts;
use crate::node::serving_tasks::ServingTasks;

impl Parts {
    pub(super) fn open_orders(
        &self,
        queueing: &Queueing,
        routes: &mut Routes,
        tasks: &mut ServingTasks<'_>,
    ) {
        let leader = self.leader(&queueing.changes.group);
        tasks.spawn(leader.repeat(FillOrders::new(queueing.clone())));
        routes.add_order(&Arc::new(OrderService::new(queueing.clone())), REQUEST_BYTES_MAX);
    }
}
