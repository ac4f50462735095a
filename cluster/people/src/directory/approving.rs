//! Forwards the steps of a device approval from any node to the leader's table.

use std::net::IpAddr;
use std::sync::{MutexGuard, PoisonError};

use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Leader, LeaderEndpoint, RequestKind};
use jam_engine::net::peers::classify;
use jam_proto::ids::check_text;
use jam_proto::limits::USER_NAME_BYTES_MAX;
use jam_proto::people::secrets::RefreshToken;
use jam_proto::wire::peer::v1::approval_step::Kind;
use jam_proto::wire::peer::v1::approvals_client::ApprovalsClient;
use jam_proto::wire::peer::v1::{Applicant, Approval, ApprovalStep};
use tokio::time::{Instant, timeout_at};

use super::{Directory, LEADER_TIMEOUT};
use crate::approvals::Table;

/// A device that waits for approval.
pub struct WaitingDevice {
    pub name: String,
    pub is_wall: bool,
    /// The secret of a QR code, or empty.
    pub offer: String,
}

impl Directory {
    /// Polls on behalf of a device that waits for approval. `None` means that it is logged in.
    pub async fn poll_approval(
        &self,
        token: RefreshToken,
        WaitingDevice { name, is_wall, offer }: WaitingDevice,
        from: Option<IpAddr>,
    ) -> Result<Option<Approval>, ApiError> {
        self.limits.polls.take(from)?;
        check_text("a device's name", USER_NAME_BYTES_MAX, &name)?;
        if self.knows_token(token) {
            return Ok(None);
        }

        let applicant = Applicant {
            device: token.device().to_wire().into(),
            refresh: token.hash().to_wire().into(),
            name,
            is_wall,
            address: from.map(|address| address.to_string()).unwrap_or_default(),
        };
        let kind = Some(Kind::Poll(applicant));
        let step = ApprovalStep { key: offer, person: String::new(), kind };
        self.step_approval(step).await.map(Some)
    }

    /// Whether a token is a recent one of a device that is logged in.
    pub fn knows_token(&self, token: RefreshToken) -> bool {
        let id = token.device();
        let hash = token.hash();
        self.group.read(|shard| {
            let device = shard.people().of_device(id).and_then(|person| person.devices.get(&id));
            device.is_some_and(|device| device.refresh.contains(&hash))
        })
    }

    /// Applies a step to the leader's table.
    pub(crate) async fn step_approval(&self, step: ApprovalStep) -> Result<Approval, ApiError> {
        let deadline = Instant::now() + self.group.distance().extend_timeout(LEADER_TIMEOUT);
        let step = &step;
        let attempt = |leader: Leader| async move {
            let Leader::There(LeaderEndpoint { channel, .. }) = leader else {
                return self.step_approval_here(step.clone());
            };

            let request = self.forwarder.links().request(step.clone());
            let mut client = ApprovalsClient::new(channel);
            let reply = timeout_at(deadline, client.step(request)).await;
            match reply {
                Ok(Ok(reply)) => Ok(reply.into_inner()),
                Ok(Err(status)) => Err(classify(&status)),
                Err(_) => Err(ApiError::Unknown),
            }
        };

        self.forwarder.at_leader(RequestKind::Read, deadline, attempt).await
    }

    /// Applies a step to this node's table.
    pub fn step_approval_here(&self, step: ApprovalStep) -> Result<Approval, ApiError> {
        self.approvals().step(step, Instant::now())
    }

    pub(crate) fn sweep_approvals(&self) {
        self.approvals().sweep(Instant::now());
    }

    fn approvals(&self) -> MutexGuard<'_, Table> {
        self.approvals.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
